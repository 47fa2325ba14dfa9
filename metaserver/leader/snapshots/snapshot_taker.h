// Takes and removes snapshots on the leader (rules S2 and S4). README.md draws the steps.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cairn/v1/snapshot_records.pb.h"
#include "metaserver/leader/snapshots/writer_pauses.h"

namespace cairn {

// Thread-safe. No call waits: each continues in `done`, which runs once, as a task of the loop.
class SnapshotTaker {
 public:
  using Taken = std::function<void(const Result<v1::SnapshotRow>&)>;
  using Removed = std::function<void(const Status&)>;

  explicit SnapshotTaker(const SnapshotParts& parts) : parts_(parts) {}

  // `done` gets the snapshot when it is ready. One without a name is named after its time. A call
  // with the nonce of an earlier one joins that one, also under a new leader. kTextBusy: a mount
  // that writes in the tree is silent, and the message names it. kIoError: its bytes may not be on
  // disk, so it is removed.
  void Take(InodeId directory, v1::SnapshotOrigin origin, Taken done);
  // `done` runs when the snapshot is shown no longer. The collector removes its rows.
  void Remove(const v1::SnapshotRow& snapshot, Removed done);

  // Guards the trees of the snapshots that an earlier leader was taking, and returns the task that
  // finishes them. Call it before this leader serves, and run the task when it does.
  TaskLoop::Task Recover();

 private:
  struct Attempt {
    Term term;
    v1::SnapshotRow row;  // Until it is taken, it has only its directory and its origin.
    std::vector<Taken> waiters{};
    QuietScope quiet{};
    int tries = 0;
  };
  using AttemptPtr = std::shared_ptr<Attempt>;

  Status Begin(InodeId directory, const v1::SnapshotOrigin& origin, const Taken& done);
  void Pause(const AttemptPtr& attempt);
  void ProposeQuietOnes();
  void ProposeTakes(const std::vector<AttemptPtr>& attempts);
  void OnTaken(const AttemptPtr& attempt, const Result<v1::Outcome>& outcome);
  void AwaitEra(const AttemptPtr& attempt, Eras::Stage stage);
  void Finish(const AttemptPtr& attempt);
  void Discard(const AttemptPtr& attempt, const Status& cause);
  void End(const AttemptPtr& attempt, const Result<v1::SnapshotRow>& result);

  std::string FreeName(InodeId directory) const;
  Result<v1::SnapshotRow> LoadTaken(InodeId directory, uint64_t era) const;
  WriteGate::Stage StageUntilPassed() const;
  void ChangeDirectory(const v1::SnapshotRow& snapshot, v1::SnapshotCommand::Kind kind,
                       const Removed& done);
  void RecallSlot(uint32_t slot, Term term, BootTime deadline, Removed done);

  const SnapshotParts& parts_;
  // These are confined to the loop.
  std::list<AttemptPtr> attempts_;
  uint32_t nonces_ = 0;
  std::vector<AttemptPtr> quiet_;  // They are about to share a command.
};

}  // namespace cairn
