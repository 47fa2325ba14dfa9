#include "fuse_client/interrupted_requests.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "fuse_client/kernel_messages.h"
#include "rpc/handover_fields.h"

namespace cairn::fuse {
namespace {

// A request that is in flight in two crashes may be their cause. A kill says less about it.
constexpr uint32_t kSuspicionOfKill = 1;
constexpr uint32_t kSuspicionOfCrash = 5;
constexpr uint32_t kSuspicionOfFailedRequest = 2 * kSuspicionOfCrash;

template <typename Body>
Body CopyBody(std::string_view message) {
  Body body{};
  message.substr(sizeof(fuse_in_header)).copy(reinterpret_cast<char*>(&body), sizeof(body));
  return body;
}

// Returns whether serving the request twice could differ from serving it once.
bool IsChange(std::string_view message) {
  const fuse_in_header header = HeaderOf(message);
  switch (header.opcode) {
    case FUSE_COPY_FILE_RANGE:
    case FUSE_FALLOCATE:
    case FUSE_REMOVEXATTR:
    case FUSE_SETATTR:
    case FUSE_SETXATTR:
    case FUSE_TMPFILE:
    case FUSE_WRITE:
      return true;
    case FUSE_OPEN:
      return (CopyBody<fuse_open_in>(message).flags & O_TRUNC) != 0;
    // A call that only reads or waits is kept whole.
    case FUSE_IOCTL:
      return CopyBody<fuse_ioctl_in>(message).cmd == kCallRequest && message.size() < header.len;
    default:
      return ChangesNames(header.opcode);
  }
}

// They wait for long, so any crash is likely to find them in flight. A handle must be released.
bool IsAlwaysRepeated(uint32_t opcode) {
  return opcode == FUSE_SETLKW || opcode == FUSE_IOCTL || opcode == FUSE_RELEASE ||
         opcode == FUSE_RELEASEDIR || opcode == FUSE_FLUSH;
}

// A write is recorded before its reply, with the generation of its file. Counted as interrupted,
// it would also mark a file that another mount has rewritten since.
bool HasRecordedWrites(const v1::CrashState& state, uint64_t handle) {
  const auto& descriptors = state.descriptors();
  const auto descriptor = std::ranges::find(descriptors, handle, &v1::RecordedDescriptor::handle);
  if (descriptor == descriptors.end()) return false;
  return std::ranges::any_of(state.writes(), [&](const v1::RecordedWrites& writes) {
    return writes.inode() == descriptor->saved().inode() &&
           writes.state() == v1::RecordedWrites::VOLATILE &&
           std::ranges::count(writes.users(), descriptor->saved().opener().uid()) > 0;
  });
}

void NoteInterrupted(const v1::CrashState& state, std::string_view message, bool is_unanswered,
                     v1::InterruptedWork& work) {
  const uint32_t opcode = HeaderOf(message).opcode;
  const bool is_lock = opcode == FUSE_SETLK || opcode == FUSE_SETLKW;
  // The call of a killed caller goes on after it has been answered.
  if (IsChange(message) || (is_lock && !is_unanswered)) work.set_has_changes(true);
  const uint64_t handle = CopyBody<fuse_write_in>(message).fh;
  if (opcode == FUSE_WRITE && (is_unanswered || !HasRecordedWrites(state, handle)))
    work.add_written_handles(handle);
  const auto lock = CopyBody<fuse_lk_in>(message);
  if (opcode == FUSE_SETLKW && lock.lk.type != F_UNLCK) work.add_lock_waits(lock.owner);
}

// This is how a server asks for an interrupt to be sent again, which a crash may have lost too. The
// kernel answers ENOENT only if it does not know the request.
bool IsUnansweredAt(int connection, uint64_t request) {
  const fuse_out_header header{.len = sizeof(header), .error = -EAGAIN, .unique = request | 1};
  return ::write(connection, &header, sizeof(header)) >= 0 || errno != ENOENT;
}

}  // namespace

CrashedMount SortRequests(v1::CrashState state, int signal,
                          const std::function<bool(uint64_t)>& is_unanswered) {
  CrashedMount crashed;
  RequestSlots::Contents slots = RequestSlots::Parse(state);
  std::set<uint64_t> unanswered;
  for (InheritedRequest& request : slots.requests) {
    const fuse_in_header header = HeaderOf(request.message);
    const bool is_awaited = is_unanswered(header.unique);
    NoteInterrupted(state, request.message, is_awaited, crashed.work);
    if (!is_awaited) {
      slots.last_reply = SystemClock().Now();
      continue;
    }
    unanswered.insert(header.unique);
    request.suspicion += signal == SIGKILL ? kSuspicionOfKill : kSuspicionOfCrash;
    const bool is_suspect =
        request.suspicion >= kSuspicionOfFailedRequest && !IsAlwaysRepeated(header.opcode);
    if (header.opcode == FUSE_IOCTL && IsChange(request.message)) {
      crashed.failed_calls.push_back(header.unique);
    } else if (IsChange(request.message) || request.message.size() < header.len || is_suspect) {
      crashed.failed.push_back(header.unique);
    } else {
      crashed.repeated.push_back(std::move(request));
    }
  }
  crashed.work.set_caches_expire(SaveTime(slots.last_reply + timing::kMountLeaseEnded));

  std::set<uint64_t> handles;
  const auto keep_delivered = [&](auto& records, const auto& handle_of) {
    const auto is_undelivered = [&](const auto& each) {
      return unanswered.contains(each.request());
    };
    records.erase(std::remove_if(records.begin(), records.end(), is_undelivered), records.end());
    for (const auto& record : records) handles.insert(handle_of(record));
  };
  keep_delivered(*state.mutable_descriptors(), [](const auto& each) { return each.handle(); });
  keep_delivered(*state.mutable_directories(),
                 [](const auto& each) { return each.directory().handle(); });
  // The kernel ignores the result of a release.
  std::erase_if(crashed.repeated, [&](const InheritedRequest& request) {
    const fuse_in_header header = HeaderOf(request.message);
    const bool is_done = (header.opcode == FUSE_RELEASE || header.opcode == FUSE_RELEASEDIR) &&
                         !handles.contains(CopyBody<fuse_release_in>(request.message).fh);
    if (is_done) crashed.failed.push_back(header.unique);
    return is_done;
  });
  crashed.state = std::move(state);
  return crashed;
}

Result<CrashedMount> LoadCrashedMount(int state, int connection, int signal) {
  v1::CrashState records;
  RETURN_IF_ERROR(RecordStore::Load(state, records));
  if (!records.has_launch() || !records.has_connection() || !records.has_session())
    return Fail(ErrorCode::kCorruption, "the state of the crashed mount is incomplete");
  return SortRequests(std::move(records), signal, std::bind_front(IsUnansweredAt, connection));
}

void FailInterruptedRequests(const CrashedMount& crashed, int connection) {
  for (const uint64_t request : crashed.failed) {
    const fuse_out_header header{.len = sizeof(header), .error = -EIO, .unique = request};
    std::ignore = ::write(connection, &header, sizeof(header));
  }
  MountCall answer = DescribeInterruptedCall();
  const size_t size = offsetof(MountCall, bytes) + answer.size;
  fuse_ioctl_out result{};
  for (const uint64_t request : crashed.failed_calls) {
    fuse_out_header header{.len = static_cast<uint32_t>(sizeof(header) + sizeof(result) + size),
                           .error = 0,
                           .unique = request};
    const std::array<iovec, 3> pieces{
        {{&header, sizeof(header)}, {&result, sizeof(result)}, {&answer, size}}};
    std::ignore = ::writev(connection, pieces.data(), pieces.size());
  }
}

MountCall DescribeInterruptedCall() {
  constexpr std::string_view kText = "the mount crashed, so the command may or may not have run";
  MountCall answer;
  answer.code = static_cast<uint32_t>(ErrorCode::kOutcomeUnknown);
  answer.size = static_cast<uint32_t>(kText.copy(answer.bytes.data(), answer.bytes.size()));
  return answer;
}

}  // namespace cairn::fuse
