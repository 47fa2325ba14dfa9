// Starts the jobs that build trees, and drives them on the leader, one command at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/job_records.pb.h"
#include "metaserver/leader/jobs/job_proposer.h"
#include "metaserver/leader/proposals/proposer.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

class ColdFiles;
class SnapshotTaker;

// Turns the end of a wait for the disks into an error that a mount passes on. With
// kDeadlineExceeded it would ask again until its own timeout, and then blame the metaservers.
Status AsFinalFailure(const Status& status);

// Thread-safe. No call waits: each continues in `done`.
class TreeJobRunner {
 public:
  struct Parts {
    ReplicatedState& state;
    LeaseTable& leases;
    Proposer& proposer;
    SnapshotTaker& taker;
    ColdFiles& cold_files;
    const Clock& clock;
    SessionTable& sessions;
    OrphanRelease& orphans;
    const ClusterSpace& space;
    TaskLoop& loop;
  };
  using Done = std::function<void(const Result<v1::TreeJobRecord>&)>;

  TreeJobRunner(const Parts& parts, TaskScheduler& tasks);

  // The handler has checked that the caller can get to the source and to the target's directory.
  // All other rights are checked here. Unless the source is a directory, the job has ended in
  // `done`.
  void StartJob(v1::TreeJobOrder order, Done done);
  // Returns kNotFound once the result has appeared.
  void Cancel(uint64_t id, Done done);

 private:
  // What this leader knows of a job beside its row.
  struct Drive {
    bool is_under_way = false;
    BootTime due{};  // Of the jobs that wait for a turn, the one with the earliest goes first.
    int failures = 0;
    Status fatal{};  // The next step records it.
  };

  // Begins the steps that are due.
  Result<Duration> RunOnce();
  void StartWithLiveFile(v1::Command start, const Proposer::Done& done);
  Proposer::Done AnswerWithJob(Done done);
  void ForgetEnded(const std::vector<v1::TreeJobRecord>& running);
  // Returns the time until it is to be called again, if it could begin none.
  Duration BeginStep(const ReadView& view, const v1::TreeJobRecord& job, const Status& fatal,
                     uint64_t applied_index);
  // Returns how many inodes the step may take.
  uint32_t BeginTurn(uint64_t applied_index) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void EndStep(uint64_t id, const Status& status, bool had_turn);

  const Parts parts_;
  JobProposer recalling_proposer_{{parts_.state, parts_.sessions, parts_.leases, parts_.proposer,
                                   parts_.orphans, parts_.space, parts_.loop, parts_.clock}};
  absl::Mutex mu_;
  std::map<uint64_t, Drive> drives_ ABSL_GUARDED_BY(mu_);
  // Steps that build or clean take turns.
  std::optional<BootTime> turn_began_ ABSL_GUARDED_BY(mu_);  // It is set during one.
  BootTime next_turn_ ABSL_GUARDED_BY(mu_){};
  uint64_t quiet_index_ ABSL_GUARDED_BY(mu_) = 0;  // The log ends here unless others write too.
  BootTime others_write_until_ ABSL_GUARDED_BY(mu_){};
  ScheduledTask& task_;
};

}  // namespace cairn
