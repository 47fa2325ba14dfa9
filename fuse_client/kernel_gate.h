// Pauses the traffic between the kernel and the mount for a handover (decision 0072).
//
// Replacing the program kills its threads. A request that one of them has just read would never be
// answered, and a thread that waits in a notification would block the replacement. While the gate
// is *closed*, no request is read, so they queue in the kernel. While it is also *sealed*, nothing
// is written either.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstddef>
#include <memory>

#include "absl/functional/function_ref.h"

namespace cairn::fuse {

// Thread-safe. While the gate is open, no method takes a lock, except a thread's first Read().
class KernelGate {
 public:
  KernelGate();

  // Calls `read`, which works like read(2). The thread counts as serving its request until it calls
  // this again or ends.
  ssize_t Read(absl::FunctionRef<ssize_t()> read);

  // Exists while a reply or a notification is written. Creating it waits while the gate is sealed.
  class Writing {
   public:
    explicit Writing(KernelGate& gate);
    ~Writing();
    Writing(const Writing&) = delete;
    Writing& operator=(const Writing&) = delete;

   private:
    KernelGate& gate_;
  };
  bool HasWriters() const { return writers_ > 0; }

  // One thread at a time calls the rest.
  void Close();
  // Interrupts the threads that wait for a request. Returns whether all are waiting at the gate.
  bool HaveReadersStopped();
  // Returns false, and leaves the gate unsealed, if something is being written.
  bool TrySeal();
  void Unseal();
  void Open();

 private:
  struct Reader;
  struct State;
  class Registration;

  const std::shared_ptr<State> state_;  // libfuse does not join every thread.
  std::atomic<bool> is_closed_{false};
  std::atomic<bool> is_sealed_{false};
  std::atomic<int> writers_{0};
};

}  // namespace cairn::fuse
