// Holds back the commands that would give a paused tree a writer (rule S2). Every proposal of a
// request passes it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// It is either a tree or some files.
struct PauseScope {
  InodeId tree;
  std::vector<InodeId> files{};
};

// Soft state of the leader. Thread-safe. Continuations run without its lock.
class WriteGate {
 public:
  // No directory of a paused tree is delegated. From kSealed on none at all is, because a file of
  // the snapshot may move out of the tree while its old token still writes.
  enum class Stage {
    kRecalling,         // No session begins to write, but one that flushes may go on.
    kSealed,            // No session gets a write lease at all, and nothing moves into the tree.
    kAwaitingFirstEra,  // Commands pass as in kRecalling.
    kAwaitingEra,       // Every command passes.
  };

  // It lasts until it is destroyed, and must not outlive the gate.
  class Pause {
   public:
    Pause(WriteGate& gate, PauseScope scope, Stage stage);
    ~Pause() { gate_.Set(this, std::nullopt); }
    Pause(const Pause&) = delete;
    Pause& operator=(const Pause&) = delete;

    void SetStage(Stage stage) { gate_.Set(this, stage); }

   private:
    friend WriteGate;
    WriteGate& gate_;
    const std::shared_ptr<const PauseScope> scope_;
  };

  struct Passage {
    std::shared_ptr<void> ticket;     // It is to be kept until the lease table shows the outcome.
    std::optional<uint64_t> held_by;  // If this is set, the command has to Await() it.
  };

  explicit WriteGate(ReplicatedState& state) : state_(state) {}

  // It reads no row while nothing is paused.
  Passage Enter(const v1::Command& command);
  // `again` runs when a pause has changed since the command was held.
  void Await(uint64_t held_by, std::function<void()> again);
  // `drained` runs when all tickets that exist now have gone.
  void Drain(std::function<void()> drained);

  bool BarsDelegation(const ReadView& view, InodeId directory) const;

 private:
  struct Paused {
    std::shared_ptr<const PauseScope> scope;
    Stage stage;
  };
  // These are the tickets between two drains. The next ones do not end before them.
  struct Cohort {
    ~Cohort() {
      if (drained) drained();
    }
    std::shared_ptr<Cohort> next;
    std::function<void()> drained;
  };

  void Set(const Pause* pause, std::optional<Stage> stage);
  std::vector<Paused> CopyPauses() const ABSL_SHARED_LOCKS_REQUIRED(mu_);

  ReplicatedState& state_;
  mutable absl::Mutex mu_;
  std::map<const Pause*, Paused> pauses_ ABSL_GUARDED_BY(mu_);
  uint64_t version_ ABSL_GUARDED_BY(mu_) = 0;  // It grows with each change of `pauses_`.
  std::vector<std::function<void()>> held_ ABSL_GUARDED_BY(mu_);
  std::shared_ptr<Cohort> cohort_ ABSL_GUARDED_BY(mu_) = std::make_shared<Cohort>();
};

}  // namespace cairn
