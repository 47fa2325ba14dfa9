// What passes between the kernel and libfuse. Debian's libfuse (3.14) is older than the kernel, so
// both read and write the session's descriptor through here: what the library does not know is told
// to it in words it knows, and what holds for every call is done in this one place.
#pragma once

#include <sys/uio.h>

#include <atomic>
#include <cstddef>
#include <deque>
#include <span>
#include <string>
#include <vector>

#include "common/ids.h"
#include "fuse_client/call_watch.h"
#include "fuse_client/created_inodes.h"
#include "fuse_client/directory_nodes.h"
#include "fuse_client/isolated_notifier.h"
#include "fuse_client/kernel_gate.h"
#include "fuse_client/kernel_names.h"
#include "fuse_client/known_inodes.h"
#include "fuse_client/lock_fence.h"
#include "fuse_client/name_expirer.h"
#include "fuse_client/page_writes.h"
#include "fuse_client/path_retries.h"
#include "fuse_client/request_meter.h"
#include "fuse_client/request_slots.h"
#include "fuse_client/squash.h"

struct fuse_session;

namespace cairn::fuse {

// A file without a name (O_TMPFILE) is created under this one, which no file can have.
inline constexpr char kNoName[] = "/";
// Attributes that are asked for with this handle are to tell the time of birth too: ReplyStatx.
inline constexpr uint64_t kBirthTimeWanted = UINT64_MAX;

// Thread-safe.
class KernelLink {
 public:
  // `root` is what the kernel's inode 1 stands for: the directory that is mounted.
  // `meter` and `records` may be null.
  KernelLink(InodeId root, const Squash& squash, RequestMeter* meter = nullptr,
             RecordStore* records = nullptr)
      : root_(root),
        squash_(squash),
        meter_(meter),
        slots_(records),
        lock_fence_(processes_, records),
        nodes_(ticks_, records) {
    if (meter_ != nullptr) meter_->SetCalls(&calls_);
  }
  ~KernelLink() {
    if (meter_ != nullptr) meter_->SetCalls(nullptr);
  }

  // From now on all that `session` reads and writes passes through here.
  // REQUIRES: `descriptor` is mounted as `device`. The session is not served yet, and its user data
  // is a MountContext that names us.
  Status Install(fuse_session* session, int descriptor, const std::string& device,
                 std::function<void()> on_disconnect);
  // REQUIRES: nobody serves the session any more; called before its descriptor is closed. The
  // kernel is told nothing any more.
  void Stop() {
    stopped_ = true;
    calls_.Stop();
  }

  InodeId root() const { return root_; }
  // It is spelled as in the table of mounts.
  const std::string& device() const { return device_; }
  const Squash& squash() const { return squash_; }
  KernelNames& names() { return names_; }
  CreatedInodes& created() { return created_; }
  const ProcDirectory& processes() const { return processes_; }
  NameExpirer& expirer() { return expirer_; }
  IsolatedNotifier& page_notifier() { return page_notifier_; }
  // Lets the kernel cache names. REQUIRES: it checks permissions, and INIT is being answered.
  void EnableNameCache();
  DirectoryNodes& nodes() { return nodes_; }
  CallWatch& calls() { return calls_; }
  RequestMeter* meter() { return meter_; }
  PathRetries& retries() { return retries_; }
  LockFence& lock_fence() { return lock_fence_; }
  // Returns who made the request that this thread serves. Unlike libfuse, it also names a caller
  // that is squashed. It is 0 for one outside our pid namespace.
  static uint32_t CallingThread();
  // Returns the user who made that request, as it was before any squashing.
  static uint32_t CallingUser();
  // Callbacks get inode numbers. These return the node that the kernel has named in that request,
  // and the new parent's node if it is a rename.
  static NodeId RequestNode();
  static NodeId RenameTargetNode();

  // Invalidates the attributes of all nodes of the inode.
  void ForgetAttributes(InodeId inode) const;
  // Returns false if the kernel does not have the node.
  bool ForgetNodeAttributes(NodeId node) const;
  // The kernel ignores the invalidation of an inode that a grant or a create has yet to give it.
  // This waits until it has that inode, for KernelNames::kMaxTakeTime at most (rule L3).
  void AwaitNewInode(InodeId inode);
  // Has the kernel write back and drop the file's pages. It waits for those that are locked.
  void ForgetPages(InodeId inode);
  // Implements that method of KernelCache. REQUIRES: this thread is going to reply to its request.
  void ForgetAttributesUnlessReplied(InodeId directory) const;

  // The kernel has asked about the inode itself, and not let it go since: it hears when it is told
  // to forget its attributes. Of an inode that it is just about to learn of it would not.
  bool KernelKnows(InodeId inode) const { return known_.Contains(inode); }

  // Makes the kernel's size of a file at least `size`, which is not 0. It changes no byte, but
  // waits for the lock of the last page.
  void RaiseSize(InodeId inode, uint64_t size);

  // Implements KernelCache::AwaitPageWrites. A kernel that waits by itself costs nothing here.
  bool AwaitPageWrites(InodeId inode, Deadline deadline);

  // Handovers (decision 0072).

  KernelGate& gate() { return gate_; }
  // Keeps the request that this thread serves with its call.
  void KeepRequest();
  // Keeps it only in the records of a crash, and returns it.
  std::string RecordWholeRequest();
  // Returns the id of that request.
  static uint64_t CallingRequest();
  // REQUIRES: a request is being served, so INIT has been read.
  const std::string& init_request() const { return init_request_; }
  // These requests of a predecessor are read before any from the kernel. The first is INIT, whose
  // reply is dropped. REQUIRES: the session is not served yet.
  void Replay(std::deque<InheritedRequest> requests);

  // Changes a message of the kernel in place. One that is shorter than it should be is left alone.
  void AdaptRequest(std::span<std::byte> message);
  // Changes what libfuse answers or announces. REQUIRES: `pieces` begins with a fuse_out_header.
  void AdaptReply(std::span<const iovec> pieces);

 private:
  static ssize_t Read(int descriptor, void* buffer, size_t size, void* user_data);
  static ssize_t Write(int descriptor, iovec* pieces, int count, void* user_data);
  ssize_t ReadNext(int descriptor, void* buffer, size_t size);
  void ForgetAttributes(const std::vector<InodeId>& inodes) const;
  InodeId InodeOfNode(NodeId node) const;
  void NoteReply(uint32_t opcode, int error);
  bool HasQueuedRequests() const;
  bool IsChanging(InodeId directory);
  void NoteOffer(std::span<const std::byte> message);
  void AcceptOffer(const iovec& answer) const;
  void Announce(int code, const iovec& body) const;
  void NoteForgotten(std::span<std::byte> message);

  const InodeId root_;
  const Squash squash_;
  RequestMeter* const meter_;
  RequestSlots slots_;
  std::string device_;
  CallWatch calls_;
  std::atomic<int> descriptor_{-1};
  // Of the first message, INIT, which is answered before any other is read.
  std::atomic<uint64_t> init_{0};
  std::atomic<uint64_t> offered_{0};
  std::string init_request_;
  KernelGate gate_;
  bool is_inherited_ = false;
  std::atomic<bool> has_replays_{false};
  absl::Mutex replays_mu_;
  std::deque<InheritedRequest> replays_ ABSL_GUARDED_BY(replays_mu_);
  std::atomic<bool> copies_pages_{true};  // page_writes.h says what that means.
  PageWrites page_writes_{{[this] { return HasQueuedRequests(); }, IsOwnThreadAsleep}};
  KnownInodes known_;
  ProcDirectory processes_;
  LockFence lock_fence_;
  const TickClock ticks_;
  KernelNames names_{ticks_, TickClock::Tick(), ObserveThread};
  CreatedInodes created_{ticks_, ObserveThread};
  DirectoryNodes nodes_;
  PathRetries retries_{[this](uint32_t thread) { return calls_.IsWaiting(thread); }};
  std::atomic<bool> stopped_{false};
  IsolatedNotifier page_notifier_;
  NameExpirer expirer_{names_,
                       {[this](InodeId directory) { ForgetAttributes(directory); },
                        [this](InodeId directory) { return IsChanging(directory); }}};
};

}  // namespace cairn::fuse
