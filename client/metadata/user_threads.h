// Runs blocking tasks on threads that each serve one user, so that no user waits for another.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>

#include "absl/synchronization/mutex.h"
#include "common/thread.h"

namespace cairn::client {

// A thread ends when its user has no more tasks. Thread-safe.
class UserThreads {
 public:
  static constexpr int kThreadsPerUser = 8;

  ~UserThreads() { Stop(); }

  void Submit(uint32_t uid, std::function<void()> task);
  // Waits for the running tasks. Queued and later ones are dropped.
  void Stop();

 private:
  struct User {
    std::deque<std::function<void()>> tasks;
    int threads = 0;
  };
  using Threads = std::list<Thread>;

  // Returns null if the thread is to end.
  std::function<void()> TakeTask(uint32_t uid, Threads::iterator thread);
  void JoinEnded() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  absl::Mutex mu_;
  std::map<uint32_t, User> users_ ABSL_GUARDED_BY(mu_);
  Threads running_ ABSL_GUARDED_BY(mu_);
  Threads ended_ ABSL_GUARDED_BY(mu_);
  bool is_stopped_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn::client
