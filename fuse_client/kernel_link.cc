#include "fuse_client/kernel_link.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <thread>
#include <tuple>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "fuse_client/fuse_bridge.h"
#include "fuse_client/kernel_messages.h"

namespace cairn::fuse {

namespace {

constexpr uint64_t kKernelRoot = FUSE_ROOT_ID;
// Linux 6.16 speaks 7.44, and is the first to write back mapped pages without copying them.
constexpr uint32_t kFirstMinorWithoutPageCopies = 44;

// What we want of the kernel and libfuse does not ask for: lookups and readings of one directory
// side by side; no question about file capabilities before every write, for we take set-id bits
// away; shared memory maps of files that are open around the page cache.
constexpr uint64_t kWanted = uint64_t{FUSE_PARALLEL_DIROPS} | uint64_t{FUSE_HANDLE_KILLPRIV_V2} |
                             uint64_t{kDirectIoAllowMmap} << 32;

// libfuse serves a request on the thread that has read it.
thread_local uint32_t calling_thread = 0;
thread_local uint32_t calling_user = Squash::kNobody;
thread_local NodeId request_node = 0;
thread_local NodeId rename_target_node = 0;
thread_local fuse_in_header request_header{};  // As the kernel has sent it.
thread_local std::span<const std::byte> request_message;
thread_local std::vector<InodeId> changed_directories;

// The part of a message behind its header; null: it is shorter than that.
template <typename Body>
Body* BodyOf(std::span<std::byte> message) {
  if (message.size() < sizeof(fuse_in_header) + sizeof(Body)) return nullptr;
  return reinterpret_cast<Body*>(message.data() + sizeof(fuse_in_header));
}

// Returns nullopt for a request that is no part of a system call with a path.
std::optional<DirectoryNodes::Step> PathStepOf(uint32_t opcode) {
  using enum DirectoryNodes::Step;
  switch (opcode) {
    case FUSE_LOOKUP: return kLookup;
    case FUSE_GETATTR:
    case FUSE_GETXATTR: return kCheck;
    case FUSE_READLINK: return kFollowLink;
    case FUSE_ACCESS:
    case FUSE_CREATE:
    case FUSE_LINK:
    case FUSE_LISTXATTR:
    case FUSE_MKDIR:
    case FUSE_MKNOD:
    case FUSE_OPEN:
    case FUSE_OPENDIR:
    case FUSE_REMOVEXATTR:
    case FUSE_RENAME:
    case FUSE_RENAME2:
    case FUSE_RMDIR:
    case FUSE_SETATTR:
    case FUSE_SETXATTR:
    case FUSE_STATFS:
    case FUSE_SYMLINK:
    case FUSE_TMPFILE:
    case FUSE_UNLINK:
    case kStatxRequest: return kResolved;
    default: return std::nullopt;
  }
}

// Returns whether no request of the same system call follows. An ACCESS can be a step of the path,
// and the kernel may split a change of attributes into several requests.
bool EndsPathCall(uint32_t opcode) {
  return PathStepOf(opcode) == DirectoryNodes::Step::kResolved && opcode != FUSE_ACCESS &&
         opcode != FUSE_SETATTR && opcode != FUSE_REMOVEXATTR && opcode != FUSE_LISTXATTR;
}

// Returns the file whose mapped pages the request writes back, or 0.
InodeId WrittenBackBy(std::span<std::byte> message) {
  const auto& header = *reinterpret_cast<const fuse_in_header*>(message.data());
  const auto* body = header.opcode == FUSE_WRITE ? BodyOf<fuse_write_in>(message) : nullptr;
  const bool of_pages = body != nullptr && (body->write_flags & FUSE_WRITE_CACHE) != 0;
  return of_pages ? InodeId(header.nodeid) : InodeId();
}

KernelLink& LinkOf(void* user_data) {
  return *static_cast<MountContext*>(user_data)->link;
}

}  // namespace

uint32_t KernelLink::CallingThread() {
  return calling_thread;
}

uint32_t KernelLink::CallingUser() {
  return calling_user;
}

NodeId KernelLink::RequestNode() {
  return request_node;
}

NodeId KernelLink::RenameTargetNode() {
  return rename_target_node;
}

InodeId KernelLink::InodeOfNode(NodeId node) const {
  return node == kKernelRoot ? root_ : nodes_.InodeOf(node);
}

void KernelLink::ForgetAttributesUnlessReplied(InodeId directory) const {
  // The reply updates only the node of the request.
  if (nodes_.HasSeveralNodes(directory)) return ForgetAttributes(directory);
  changed_directories.push_back(directory);
}

void KernelLink::ForgetAttributes(const std::vector<InodeId>& inodes) const {
  for (const InodeId inode : inodes) ForgetAttributes(inode);
}

void KernelLink::ForgetAttributes(InodeId inode) const {
  ForgetNodeAttributes(inode == root_ ? kKernelRoot : inode.value);
  for (const NodeId alias : nodes_.AliasesOf(inode)) ForgetNodeAttributes(alias);
}

void KernelLink::AwaitNewInode(InodeId inode) {
  constexpr Duration kPollInterval = std::chrono::microseconds(100);
  const Deadline deadline = Deadline::After(KernelNames::kMaxTakeTime);
  while (created_.CancelOrIsPending(inode) && !deadline.Passed())
    std::this_thread::sleep_for(kPollInterval);
  while (const std::optional<InodeId> directory = names_.FindUntakenGrant(inode)) {
    if (ForgetNodeAttributes(inode.value) || deadline.Passed()) return;
    std::this_thread::sleep_for(kPollInterval);
    names_.ObserveThreads(*directory);  // The kernel may have evicted the inode again.
  }
}

bool KernelLink::ForgetNodeAttributes(NodeId node) const {
  if (stopped_) return true;
  const int saved_errno = errno;
  fuse_notify_inval_inode_out body{.ino = node, .off = -1, .len = 0};
  fuse_out_header header{
      .len = sizeof(header) + sizeof(body), .error = FUSE_NOTIFY_INVAL_INODE, .unique = 0};
  const std::array<iovec, 2> pieces{{{&header, sizeof(header)}, {&body, sizeof(body)}}};
  const bool is_known = ::writev(descriptor_, pieces.data(), pieces.size()) >= 0 || errno != ENOENT;
  errno = saved_errno;
  return is_known;
}

Status KernelLink::Install(fuse_session* session, int descriptor, const std::string& device,
                           std::function<void()> on_disconnect) {
  device_ = device;
  processes_.SetDevice(device);
  fuse_custom_io io{};
  io.read = Read;
  io.writev = Write;
  const int error = fuse_session_custom_io(session, &io, descriptor);
  if (error != 0) return Status::FromErrno(-error, "cannot install custom I/O handlers in libfuse");
  descriptor_ = descriptor;
  page_notifier_.Start(descriptor);
  calls_.Start(descriptor, std::move(on_disconnect));
  return OkStatus();
}

// No notification sets a size, but one that stores bytes past the end moves the end before it reads
// them. The last byte is announced at an address that cannot be read, so the call then fails with
// EFAULT. A true byte could overwrite a newer one in the page, and a store of none moves nothing.
void KernelLink::RaiseSize(InodeId inode, uint64_t size) {
  if (stopped_) return;
  const KernelGate::Writing writing(gate_);
  fuse_notify_store_out store{.nodeid = inode.value, .offset = size - 1, .size = 1, .padding = 0};
  fuse_out_header header{
      .len = sizeof(header) + sizeof(store) + 1, .error = FUSE_NOTIFY_STORE, .unique = 0};
  const std::array<iovec, 3> pieces{
      {{&header, sizeof(header)}, {&store, sizeof(store)}, {nullptr, 1}}};
  if (!page_notifier_.TrySend(pieces))
    std::ignore = ::writev(descriptor_, pieces.data(), pieces.size());
}

void KernelLink::ForgetPages(InodeId inode) {
  if (stopped_) return;
  const KernelGate::Writing writing(gate_);
  fuse_notify_inval_inode_out body{.ino = inode.value, .off = 0, .len = 0};
  fuse_out_header header{
      .len = sizeof(header) + sizeof(body), .error = FUSE_NOTIFY_INVAL_INODE, .unique = 0};
  const std::array<iovec, 2> pieces{{{&header, sizeof(header)}, {&body, sizeof(body)}}};
  if (!page_notifier_.TrySend(pieces))
    std::ignore = ::writev(descriptor_, pieces.data(), pieces.size());
}

bool KernelLink::AwaitPageWrites(InodeId inode, Deadline deadline) {
  if (!copies_pages_ || stopped_) return true;
  const KernelGate::Writing writing(gate_);  // Like a notification, it waits for requests.
  return page_writes_.Await(inode, deadline);
}

void KernelLink::EnableNameCache() {
  if (((offered_ >> 32) & kHasExpireOnly) != 0) expirer_.Start(descriptor_);
  names_.Enable();
}

bool KernelLink::IsChanging(InodeId directory) {
  return std::ranges::any_of(calls_.ListWaiting(), [&](const CallWatch::Waiting& call) {
    return call.request.inode == directory && ChangesNames(call.request.opcode);
  });
}

bool KernelLink::HasQueuedRequests() const {
  pollfd connection{.fd = descriptor_, .events = POLLIN, .revents = 0};
  return ::poll(&connection, 1, 0) < 0 || (connection.revents & POLLIN) != 0;
}

uint64_t KernelLink::CallingRequest() {
  return request_header.unique;
}

std::string KernelLink::RecordWholeRequest() {
  std::string message(reinterpret_cast<const char*>(request_message.data()),
                      request_message.size());
  message.replace(0, sizeof(request_header), reinterpret_cast<const char*>(&request_header),
                  sizeof(request_header));
  slots_.KeepWhole(request_header.unique, message);
  return message;
}

void KernelLink::KeepRequest() {
  calls_.Keep(request_header.unique, RecordWholeRequest());
}

void KernelLink::Replay(std::deque<InheritedRequest> requests) {
  for (const InheritedRequest& request : requests) slots_.Add(request);
  const absl::MutexLock lock(&replays_mu_);
  replays_ = std::move(requests);
  has_replays_ = is_inherited_ = true;
}

ssize_t KernelLink::ReadNext(int descriptor, void* buffer, size_t size) {
  if (has_replays_) {
    const absl::MutexLock lock(&replays_mu_);
    has_replays_ = !replays_.empty();
    if (has_replays_) {
      const size_t count = replays_.front().message.copy(static_cast<char*>(buffer), size);
      replays_.pop_front();
      return static_cast<ssize_t>(count);
    }
  }
  return gate_.Read([&] { return slots_.Read(descriptor, buffer, size); });
}

ssize_t KernelLink::Read(int descriptor, void* buffer, size_t size, void* user_data) {
  KernelLink& link = LinkOf(user_data);
  link.page_writes_.BeforeRead();
  // libfuse cancels its threads inside read(2), after which TSan misses their synchronization.
  Cancellation::BindToThread(nullptr);
  const ssize_t count = link.ReadNext(descriptor, buffer, size);
  if (count < static_cast<ssize_t>(sizeof(fuse_in_header))) return count;
  const std::span<std::byte> message(static_cast<std::byte*>(buffer), static_cast<size_t>(count));
  link.page_writes_.AfterRead(WrittenBackBy(message));
  const auto& header = *static_cast<const fuse_in_header*>(buffer);
  const InodeId inode = link.InodeOfNode(header.nodeid);
  calling_thread = header.pid;
  std::shared_ptr<const Cancellation> call;
  if (IsAnswered(header))
    call = link.calls_.Began(header.unique, header.pid, header.opcode, inode, header.uid);
  request_header = header;
  request_message = message;
  if (header.opcode == FUSE_SETLKW) link.KeepRequest();
  // The kernel drops a page whose writeback fails, so that must outlast any caller.
  Cancellation::BindToThread(WrittenBackBy(message) == InodeId() ? std::move(call) : nullptr);
  if (ChangesNames(header.opcode)) link.names_.OnChange(inode);
  if (const auto step = PathStepOf(header.opcode)) {
    // The thread waits for such a request. Others may be sent in the background.
    link.names_.OnRequest(header.pid);
    link.nodes_.OnRequest(header.pid, header.nodeid, *step);
  }
  link.AdaptRequest(message);
  return count;
}

ssize_t KernelLink::Write(int descriptor, iovec* pieces, int count, void* user_data) {
  KernelLink& link = LinkOf(user_data);
  const std::span<const iovec> all(pieces, static_cast<size_t>(count));
  const uint64_t call = static_cast<const fuse_out_header*>(pieces[0].iov_base)->unique;
  if (call == 0 && link.stopped_) {  // news, and the descriptor may be somebody else's by now
    errno = ENOTCONN;
    return -1;
  }
  if (link.is_inherited_ && call == link.init_)
    return static_cast<const fuse_out_header*>(pieces[0].iov_base)->len;
  const KernelGate::Writing writing(link.gate_);
  // The only notifications that libfuse sends for us invalidate pages, and nobody needs the result.
  if (call == 0 && link.page_notifier_.TrySend(all))
    return static_cast<const fuse_out_header*>(pieces[0].iov_base)->len;
  link.AdaptReply(all);
  const std::optional<CallWatch::Request> request = link.calls_.Answered(call);
  if (request.has_value() && link.meter_ != nullptr) {
    link.meter_->Record(*request, all);
  }
  const int error = -static_cast<const fuse_out_header*>(pieces[0].iov_base)->error;
  if (request.has_value()) link.NoteReply(request->opcode, error);
  if (call == 0) return ::writev(descriptor, pieces, count);
  const absl::Cleanup free_slot = [&link, call] {
    const int saved_errno = errno;
    link.slots_.OnAnswered(call);
    errno = saved_errno;
  };
  if (changed_directories.empty()) return ::writev(descriptor, pieces, count);
  const std::vector<InodeId> changed = std::exchange(changed_directories, {});
  if (error != 0) link.ForgetAttributes(changed);
  const ssize_t written = ::writev(descriptor, pieces, count);
  if (written < 0) link.ForgetAttributes(changed);  // The caller was killed.
  return written;
}

// Requests that follow a path are answered by the thread that has read them.
void KernelLink::NoteReply(uint32_t opcode, int error) {
  if (!PathStepOf(opcode)) return;
  if (error == ESTALE) return retries_.Begin(calling_thread);
  retries_.OnReply(calling_thread, EndsPathCall(opcode));
}

void KernelLink::AdaptRequest(std::span<std::byte> message) {
  auto& header = *reinterpret_cast<fuse_in_header*>(message.data());
  if (header.opcode == FUSE_INIT) return NoteOffer(message);
  if (header.opcode == FUSE_INTERRUPT) {
    if (const auto* body = BodyOf<fuse_interrupt_in>(message)) calls_.Interrupted(body->unique);
    return;
  }
  if (header.opcode == FUSE_FORGET || header.opcode == FUSE_BATCH_FORGET) {
    return NoteForgotten(message);
  }
  request_node = header.nodeid;
  header.nodeid = InodeOfNode(request_node).value;
  known_.Asked(request_node);
  created_.OnRequest(InodeId(header.nodeid));
  calling_user = header.uid;
  // Groups are looked up by the process: one that is squashed has none.
  if (squash_.AppliesTo(header.uid)) {
    header.uid = squash_.uid;
    header.gid = squash_.gid;
    header.pid = 0;
  } else if (squash_.AppliesToGroup(header.gid)) {
    header.gid = squash_.gid;
  }
  if (header.opcode == FUSE_RENAME || header.opcode == FUSE_RENAME2) {
    auto* body = BodyOf<fuse_rename_in>(message);
    if (body == nullptr) return;
    rename_target_node = body->newdir;
    body->newdir = InodeOfNode(rename_target_node).value;
  } else if (header.opcode == FUSE_TMPFILE) {
    header.opcode = FUSE_CREATE;  // same body, and the kernel calls it kNoName
  } else if (header.opcode == kStatxRequest) {
    auto* body = BodyOf<fuse_getattr_in>(message);
    if (body == nullptr) return;
    header.opcode = FUSE_GETATTR;
    body->getattr_flags = FUSE_GETATTR_FH;
    body->fh = kBirthTimeWanted;
  }
}

void KernelLink::NoteForgotten(std::span<std::byte> message) {
  const auto& header = *reinterpret_cast<const fuse_in_header*>(message.data());
  if (header.opcode == FUSE_FORGET) return known_.Forgotten(header.nodeid);
  const auto* body = BodyOf<fuse_batch_forget_in>(message);
  if (body == nullptr) return;
  const std::span<std::byte> list = message.subspan(sizeof(fuse_in_header) + sizeof(*body));
  const auto* one = reinterpret_cast<const fuse_forget_one*>(list.data());
  const size_t count = std::min<size_t>(body->count, list.size() / sizeof(*one));
  for (const fuse_forget_one& forgotten : std::span(one, count)) known_.Forgotten(forgotten.nodeid);
}

void KernelLink::AdaptReply(std::span<const iovec> pieces) {
  const auto& header = *static_cast<const fuse_out_header*>(pieces[0].iov_base);
  if (pieces.size() < 2) return;
  if (header.unique == 0) {
    Announce(header.error, pieces[1]);
  } else if (header.unique == init_ && header.error == 0) {
    AcceptOffer(pieces[1]);
  }
}

void KernelLink::NoteOffer(std::span<const std::byte> message) {
  const auto& header = *reinterpret_cast<const fuse_in_header*>(message.data());
  if (message.size() < sizeof(fuse_in_header) + offsetof(fuse_init_in, flags2)) return;
  const auto& offer =
      *reinterpret_cast<const fuse_init_in*>(message.data() + sizeof(fuse_in_header));
  uint64_t flags = offer.flags;
  const bool extended = message.size() >= sizeof(fuse_in_header) + sizeof(fuse_init_in);
  if (extended && (flags & FUSE_INIT_EXT) != 0) flags |= uint64_t{offer.flags2} << 32;
  init_request_.assign(reinterpret_cast<const char*>(message.data()), message.size());
  init_ = header.unique;
  offered_ = flags;
  copies_pages_ = offer.minor < kFirstMinorWithoutPageCopies;
}

// Only what the kernel has offered; the second half counts if libfuse has said that there is one.
void KernelLink::AcceptOffer(const iovec& answer) const {
  if (answer.iov_len < sizeof(fuse_init_out)) return;
  auto& accepted = *static_cast<fuse_init_out*>(answer.iov_base);
  const uint64_t more = kWanted & offered_;
  accepted.flags |= static_cast<uint32_t>(more);
  if ((accepted.flags & FUSE_INIT_EXT) != 0) accepted.flags2 |= static_cast<uint32_t>(more >> 32);
}

// An announcement names an inode first, or a directory and then one of its names.
void KernelLink::Announce(int code, const iovec& body) const {
  const bool names_inode = code == FUSE_NOTIFY_INVAL_INODE || code == FUSE_NOTIFY_INVAL_ENTRY ||
                           code == FUSE_NOTIFY_DELETE || code == FUSE_NOTIFY_STORE;
  if (!names_inode || body.iov_len < sizeof(uint64_t)) return;
  uint64_t& inode = *static_cast<uint64_t*>(body.iov_base);
  if (inode == root_.value) inode = kKernelRoot;
}

}  // namespace cairn::fuse
