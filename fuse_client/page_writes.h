// Finds out when the kernel has no more pages of a file on their way to the mount.
//
// Before Linux 6.16 the kernel writes back a copy of a mapped page, and counts the page itself as
// clean at once. Dropping the file's pages then does not wait for the copy, which may arrive after
// another mount has written there. No notification waits for such copies. An fsync(2) through the
// mount would, but it takes the inode's lock, which a call that waits for a lease may hold (rule
// L4).
//
// A copy is in the kernel's queue or with one of the threads that serve the mount, so this class
// looks at both.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "common/clock.h"
#include "common/ids.h"

namespace cairn::fuse {

// Thread-safe.
class PageWrites {
 public:
  struct Probes {
    std::function<bool()> has_queued_requests;  // Nobody has read them from the kernel yet.
    std::function<bool(uint32_t thread)> is_asleep;
  };
  // With this many requests in the background, a kernel may hold further ones back outside its
  // queue. It allows an ordinary user's mount so many if the host has 1 GiB of memory.
  static constexpr size_t kMinBackgroundLimit = 256;

  explicit PageWrites(Probes probes);

  // A serving thread has answered its last request, if any, and is about to read the next.
  void BeforeRead();
  // It has read one. `written_back` is the file whose pages it brings, or 0. This must come before
  // anything that may sleep. Neither call makes a system call or takes a lock, but for the first.
  void AfterRead(InodeId written_back);

  // Waits until all pages of the file that the kernel has sent are answered, and those that it
  // sends in response. Returns false at the deadline.
  bool Await(InodeId inode, Deadline deadline);

 private:
  struct Server;
  struct Registry;
  class Registration;

  Registration& ThisThread();
  bool IsNoneUnderWay(InodeId inode, Deadline deadline);

  const Probes probes_;
  const std::shared_ptr<Registry> registry_;  // libfuse does not join every thread.
};

// Returns whether a thread of this process sleeps interruptibly, or cannot be seen.
bool IsOwnThreadAsleep(uint32_t thread);

}  // namespace cairn::fuse
