// LevelDB's background work runs when it is told to, on the caller's thread, so that a run is the
// same each time.
#pragma once

#include <deque>

#include "common/file_env.h"

namespace cairn {

// A database waits for its queued work when it closes. Confined to one thread.
class QueuedEnv final : public FileEnv {
 public:
  explicit QueuedEnv(FileSystem& files) : FileEnv(files) {}
  void Schedule(void (*function)(void*), void* argument) override {
    queue_.push_back({function, argument});
  }
  // It also runs what is queued meanwhile.
  void RunQueued() {
    while (!queue_.empty()) {
      const Work work = queue_.front();
      queue_.pop_front();
      work.function(work.argument);
    }
  }

 private:
  struct Work {
    void (*function)(void*);
    void* argument;
  };
  std::deque<Work> queue_;
};

}  // namespace cairn
