// The calls that the kernel waits for. A process that is killed stays until its call is answered,
// and with all servers away that may take the mount's timeout; so the watch answers in its place.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "common/call_trace.h"
#include "common/cancellation.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/status.h"

namespace cairn::fuse {

// Only fatal signals count, as on a hard NFS mount: a program that handles a signal is not prepared
// for a stat(2) or write(2) of a local disk that was interrupted. The kernel's own message about a
// signal does not say which it was, and comes for the first one only; so the caller itself is
// looked at. What the call was doing goes on, and may still take place; its answer is then refused
// by the kernel, as that to any caller that is gone. Only its unlimited waits, which a hard mount
// has, are cancelled. Thread-safe.
class CallWatch {
 public:
  ~CallWatch() { Stop(); }
  // `descriptor`: the session's. Looks around five times a second until stopped.
  // When the connection ends, as by `umount -f`, it cancels all calls and runs `on_disconnect`.
  void Start(int descriptor, std::function<void()> on_disconnect);
  void Stop();

  // `caller` is a thread as the kernel names it to us; 0: not known, or of nobody.
  std::shared_ptr<const Cancellation> Began(uint64_t call, uint32_t caller, uint32_t opcode,
                                            InodeId inode = InodeId(), uint32_t uid = 0);
  struct Request {
    uint32_t opcode = 0;
    InodeId inode;
    BootTime began;
    uint32_t thread = 0;
    uint32_t uid = 0;
  };
  struct Waiting {
    Request request;
    WaitCause cause = WaitCause::kNone;
  };
  // Returns the unanswered system calls, oldest first. Commands, which may idle, are left out.
  std::vector<Waiting> ListWaiting();
  // Returns what the call was, unless it is unknown or was answered in its caller's place.
  std::optional<Request> Answered(uint64_t call);
  bool IsWaiting(uint32_t caller);
  // A signal of any kind reached the caller. Counts for callers we cannot see, and for ioctl(2).
  void Interrupted(uint64_t call);
  // The ioctl(2) that this thread is making may fail with EINTR after any signal.
  void AllowInterrupt(uint32_t caller);

  // The call only waits. `message` is its request, which a successor can serve again.
  void Keep(uint64_t call, std::string message);
  // Returns those requests. kBusy: another call than `except` is unanswered and was not kept.
  Result<std::vector<std::string>> ListKept(uint64_t except);

  // One look: the calls to be answered now. Each is told once.
  std::vector<uint64_t> TakeAbandoned();
  // The kernel releases a killed caller's handles, perhaps before the thread of its call has looked
  // at them. Keeps `handle` until the abandoned calls that may use it have been answered.
  void KeepForAbandoned(InodeId inode, const std::shared_ptr<void>& handle);

 private:
  struct Call {
    uint32_t patience = 0;  // looks to pass before it is of interest
    bool interrupted = false;
    Request request;
    std::shared_ptr<Cancellation> cancellation;
    std::shared_ptr<const CallTrace> trace;
    bool ends_at_any_signal = false;
    std::string kept{};
  };
  struct Abandoned {
    Request request;
    std::vector<std::shared_ptr<void>> handles;
  };
  void Run(int descriptor, std::function<void()> on_disconnect);
  void CancelAll();

  absl::Mutex mu_;
  absl::flat_hash_map<uint64_t, Call> calls_ ABSL_GUARDED_BY(mu_);
  std::map<uint64_t, Abandoned> abandoned_ ABSL_GUARDED_BY(mu_);
  absl::Mutex stop_mu_;  // a lock of its own: one that somebody waits on costs every call more
  bool stopping_ ABSL_GUARDED_BY(stop_mu_) = false;
  std::thread thread_;
};

}  // namespace cairn::fuse
