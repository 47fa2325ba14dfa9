#include "metaserver/leader/snapshots/snapshot_taker.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/logging.h"
#include "common/printable.h"
#include "metaserver/leader/snapshots/sync_wait.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/snapshots/retention.h"
#include "metaserver/machine/snapshots/snapshot_steps.h"
#include "namespace/snapshot_ids.h"

namespace cairn {
namespace {

constexpr int kMostTakeTries = 8;
constexpr size_t kMostRecoveredSnapshots = 100'000;
constexpr Duration kEraPatience = std::chrono::seconds(30);
// A session that is silent has ended by itself within this time.
constexpr Duration kDirectoryPatience = timing::kSessionLife + timing::kRecall;
constexpr Duration kLookAtSlot = std::chrono::milliseconds(10);

// Only what is to be shown changes its directory.
bool IsForJob(const v1::SnapshotRow& snapshot) {
  return snapshot.origin().maker() == v1::SnapshotOrigin::JOB;
}

bool IsRetryOf(const v1::SnapshotOrigin& origin, const v1::SnapshotRow& snapshot) {
  const v1::SnapshotOrigin& first = snapshot.origin();
  return origin.nonce() != 0 && origin.nonce() == first.nonce() && origin.uid() == first.uid() &&
         origin.maker() == first.maker() && snapshot.state() != v1::SnapshotRow::REMOVING &&
         (origin.name().empty() || origin.name() == first.name());
}

}  // namespace

// ---- Until it is taken ----

void SnapshotTaker::Take(InodeId directory, v1::SnapshotOrigin origin, Taken done) {
  parts_.loop.Post([this, directory, origin = std::move(origin), done = std::move(done)] {
    if (const Status begun = Begin(directory, origin, done); !begun.ok()) done(Fail(begun));
  });
}

Status SnapshotTaker::Begin(InodeId directory, const v1::SnapshotOrigin& origin,
                            const Taken& done) {
  const Term term = parts_.LeadingTerm();
  RETURN_IF_ERROR(parts_.CheckLeadsIn(term));
  RETURN_IF_ERROR(parts_.CheckHasEras());
  for (const AttemptPtr& attempt : attempts_) {
    const v1::SnapshotRow& row = attempt->row;
    if (attempt->term != term || row.directory() != directory.value) continue;
    if (!IsRetryOf(origin, row)) continue;
    attempt->waiters.push_back(done);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const auto snapshots, FindSnapshots(*parts_.state.View(), directory));
  for (const v1::SnapshotRow& row : snapshots) {
    if (IsRetryOf(origin, row) && row.state() == v1::SnapshotRow::READY) {
      done(row);
      return OkStatus();
    }
    // Recover() has not got to it yet.
    if (IsRetryOf(origin, row)) return {ErrorCode::kUnavailable, "the new leader is not ready yet"};
    if (IsShown(row) && origin.maker() != v1::SnapshotOrigin::JOB &&
        row.origin().name() == origin.name()) {
      return Status::Error(ErrorCode::kExists, "a snapshot named {} already exists",
                           Printable(origin.name()));
    }
  }
  const AttemptPtr& attempt = attempts_.emplace_back(new Attempt{term, {}, {done}});
  attempt->row.set_directory(directory.value);
  parts_.loop.SetBacklog(attempts_.size());
  *attempt->row.mutable_origin() = origin;
  // The command would take two snapshots with the same name and no nonce for one.
  if (origin.nonce() == 0) attempt->row.mutable_origin()->set_nonce((term.value << 32) + ++nonces_);
  Pause(attempt);
  return OkStatus();
}

void SnapshotTaker::Pause(const AttemptPtr& attempt) {
  attempt->quiet = {};
  const auto take = [this, attempt](Result<QuietScope> quiet) {
    if (!quiet) return End(attempt, Fail(quiet.error()));
    if (parts_.awaits_loss_marks()) return Pause(attempt);
    attempt->quiet = *std::move(quiet);
    quiet_.push_back(attempt);
    parts_.loop.Post([this] { ProposeQuietOnes(); });
  };
  AfterLossMarks(parts_, [this, attempt, take] {
    PauseWriters(parts_, {InodeId(attempt->row.directory())}, kPausePatience, take);
  });
}

std::string SnapshotTaker::FreeName(InodeId directory) const {
  std::set<std::string> taken;
  for (const AttemptPtr& attempt : attempts_) {
    if (attempt->row.directory() == directory.value) taken.insert(attempt->row.origin().name());
  }
  // The command meets the same error.
  const auto snapshots = FindSnapshots(*parts_.state.View(), directory);
  for (const v1::SnapshotRow& row : snapshots.value_or(std::vector<v1::SnapshotRow>())) {
    taken.insert(row.origin().name());
  }
  return NameAfterTime(parts_.state.Now(), taken);
}

// Each era costs every writer a token and every disk a flush, so trees share one if they can.
void SnapshotTaker::ProposeQuietOnes() {
  std::vector<AttemptPtr> together;
  std::set<uint64_t> directories;
  for (const AttemptPtr& attempt : std::exchange(quiet_, {})) {
    v1::SnapshotRow& row = attempt->row;
    if (row.origin().name().empty() && !IsForJob(row)) {
      row.mutable_origin()->set_name(FreeName(InodeId(row.directory())));
    }
    const bool fits = directories.insert(row.directory()).second &&
                      (together.empty() || together.front()->quiet.term == attempt->quiet.term);
    fits ? together.push_back(attempt) : ProposeTakes({attempt});
  }
  if (!together.empty()) ProposeTakes(together);
}

void SnapshotTaker::ProposeTakes(const std::vector<AttemptPtr>& attempts) {
  v1::Command command;
  for (const AttemptPtr& attempt : attempts) {
    v1::SnapshotCommand::Step& step = *command.mutable_snapshot()->add_steps();
    step.set_kind(v1::SnapshotCommand::TAKE);
    step.set_directory(attempt->row.directory());
    *step.mutable_origin() = attempt->row.origin();
    attempt->quiet.Vouch(command);
  }
  parts_.proposer.Propose(std::move(command), [this, attempts](const Result<v1::Outcome>& outcome) {
    parts_.loop.Post([this, attempts, outcome] {
      // One step that fails takes the others with it.
      const bool tries_alone = !outcome && attempts.size() > 1;
      for (const AttemptPtr& attempt : attempts) {
        tries_alone ? ProposeTakes({attempt}) : OnTaken(attempt, outcome);
      }
    });
  });
}

Result<v1::SnapshotRow> SnapshotTaker::LoadTaken(InodeId directory, uint64_t era) const {
  ASSIGN_OR_RETURN(auto row, LoadRow<v1::SnapshotRow>(*parts_.state.View(),
                                                      schema::SnapshotKey(directory, era)));
  if (row && row->state() != v1::SnapshotRow::REMOVING) return *std::move(row);
  return Fail(ErrorCode::kNotFound, "the snapshot was removed while it was being taken");
}

void SnapshotTaker::OnTaken(const AttemptPtr& attempt, const Result<v1::Outcome>& outcome) {
  // A delegation that was reserved before the pause may get its row during it.
  if (!outcome && outcome.error().code() == ErrorCode::kBusy && ++attempt->tries < kMostTakeTries) {
    return Pause(attempt);
  }
  if (!outcome) return End(attempt, Fail(outcome.error()));
  // The next lease of a writer brings a new top layer, but a delegate would give itself the lease.
  attempt->quiet.pause->SetStage(StageUntilPassed());
  Result<v1::SnapshotRow> row = LoadTaken(InodeId(attempt->row.directory()), outcome->era() - 1);
  if (!row) return End(attempt, row);
  attempt->row = *std::move(row);
  AwaitEra(attempt, Eras::Stage::kPassed);
}

// ---- Until it is shown ----

// A disk that has heard of no era yet would let an old token read past a new top. So after the
// first snapshot of a cluster, the writers wait a little longer.
WriteGate::Stage SnapshotTaker::StageUntilPassed() const {
  const bool is_first = parts_.eras->Reached(Eras::Stage::kPassed) == 0;
  return is_first ? WriteGate::Stage::kAwaitingFirstEra : WriteGate::Stage::kAwaitingEra;
}

// The rows make a writer again of each session that the snapshot had recalled. Such a one must not
// hear that it may write, for a disk may still take its old token.
TaskLoop::Task SnapshotTaker::Recover() {
  const std::unique_ptr<ReadView> view = parts_.state.View();
  const auto unsettled = FindUnsettledSnapshots(*view, kMostRecoveredSnapshots);
  if (!unsettled) {
    LOG_ERROR("cannot load unfinished snapshots error={}", unsettled.error());
    return [] {};
  }
  std::vector<AttemptPtr> found;
  for (const v1::SnapshotRow& row : *unsettled) {
    if (row.state() != v1::SnapshotRow::TAKING || parts_.eras == nullptr) continue;
    found.emplace_back(new Attempt{Term(), row})->quiet.pause = std::make_shared<WriteGate::Pause>(
        parts_.proposer.gate(), PauseScope{InodeId(row.directory())}, StageUntilPassed());
    const auto busy = FindBusyInodes(*view, InodeId(row.directory()));
    if (busy) parts_.leases.AskToSettle(*busy, {});
  }
  return [this, found] {
    for (const AttemptPtr& attempt : found) {
      attempt->term = parts_.LeadingTerm();
      const auto is_same = [&](const AttemptPtr& other) {
        return other->term == attempt->term && other->row.slot() == attempt->row.slot();
      };
      if (std::ranges::any_of(attempts_, is_same)) continue;
      attempts_.push_back(attempt);
      parts_.loop.SetBacklog(attempts_.size());
      AwaitEra(attempt, Eras::Stage::kPassed);
    }
  };
}

void SnapshotTaker::AwaitEra(const AttemptPtr& attempt, Eras::Stage stage) {
  const auto go_on = [this, attempt, stage](const Status& reached) {
    const Status leads = parts_.CheckLeadsIn(attempt->term);
    if (!leads.ok()) return End(attempt, Fail(leads));
    if (reached.code() == ErrorCode::kNotLeader) return End(attempt, Fail(reached));
    if (!reached.ok()) return Discard(attempt, reached);
    attempt->quiet = {};
    stage == Eras::Stage::kPassed ? AwaitEra(attempt, Eras::Stage::kSynced) : Finish(attempt);
  };
  if (parts_.loop.IsStopped()) return go_on(OkStatus());
  if (stage == Eras::Stage::kSynced) {
    return AwaitTreeSynced(
        parts_, {RootOf(attempt->row), attempt->row.era() + 1, attempt->row.map_version()},
        Deadline::After(kEraPatience), go_on);
  }
  parts_.eras->Await(stage, attempt->row.era() + 1, Deadline::After(kEraPatience),
                     [this, go_on](const Status& reached) {
                       parts_.loop.Post([go_on, reached] { go_on(reached); });
                     });
}

void SnapshotTaker::Finish(const AttemptPtr& attempt) {
  ChangeDirectory(attempt->row, v1::SnapshotCommand::FINISH, [this, attempt](const Status& done) {
    if (!done.ok() && parts_.CheckLeadsIn(attempt->term).ok()) return Discard(attempt, done);
    if (!done.ok()) return End(attempt, Fail(done));
    const v1::SnapshotRow& row = attempt->row;
    LOG_INFO("snapshot taken directory={} name={} era={}", row.directory(),
             Printable(row.origin().name()), row.era());
    End(attempt, LoadTaken(InodeId(row.directory()), row.era()));
  });
}

// It was never shown, so no mount has to hear of it. The error must not make a mount ask again.
void SnapshotTaker::Discard(const AttemptPtr& attempt, const Status& cause) {
  LOG_WARN("snapshot aborted directory={} era={} cause=\"{}\"", attempt->row.directory(),
           attempt->row.era(), cause);
  ChangeDirectory(attempt->row, v1::SnapshotCommand::REMOVE, [=, this](const Status& removed) {
    if (!removed.ok()) return End(attempt, Fail(removed));
    End(attempt, Fail(ErrorCode::kIoError, "the snapshot was aborted: {}", cause.message()));
  });
}

void SnapshotTaker::End(const AttemptPtr& attempt, const Result<v1::SnapshotRow>& result) {
  attempt->quiet = {};
  const std::vector<Taken> waiters = std::move(attempt->waiters);
  attempts_.remove(attempt);
  parts_.loop.SetBacklog(attempts_.size());
  for (const Taken& done : waiters) done(result);
}

void SnapshotTaker::ChangeDirectory(const v1::SnapshotRow& snapshot, v1::SnapshotCommand::Kind kind,
                                    const Removed& done) {
  const InodeId directory(snapshot.directory());
  const Term term = parts_.LeadingTerm();
  if (const Status leads = parts_.CheckLeadsIn(term); !leads.ok()) return done(leads);
  v1::Command command;
  command.set_only_in_term(term.value);
  v1::SnapshotCommand::Step& step = *command.mutable_snapshot()->add_steps();
  step.set_kind(kind);
  step.set_directory(directory.value);
  step.set_era(snapshot.era());

  // The recall and the timer race for it.
  const auto waiter = std::make_shared<Removed>(done);
  const auto propose = [this, command, waiter](const LeaseTable::Change& change) {
    if (*waiter == nullptr) return;
    auto tell = [this, done = std::exchange(*waiter, nullptr)](const Result<v1::Outcome>& outcome) {
      parts_.loop.Post([done, status = internal::StatusOf(outcome)] { done(status); });
    };
    parts_.proposer.Propose(command, std::move(tell), change);
  };
  const bool is_shown = kind == v1::SnapshotCommand::FINISH || IsShown(snapshot);
  if (IsForJob(snapshot) || !is_shown) return propose(nullptr);
  parts_.leases.BeginPatientChange({directory, InodeInSlot(kListingSlot, directory)},
                                   [this, propose](const LeaseTable::Change& change) {
                                     parts_.loop.Post([propose, change] { propose(change); });
                                   });
  parts_.loop.RunAfter(kDirectoryPatience, [this, waiter, term] {
    if (*waiter == nullptr) return;
    const Status leads = parts_.CheckLeadsIn(term);
    const Status late(ErrorCode::kTextBusy,
                      "a mount did not return its delegation of the directory in time");
    std::exchange(*waiter, nullptr)(leads.ok() ? late : leads);
  });
}

// ---- Removing ----

void SnapshotTaker::Remove(const v1::SnapshotRow& snapshot, Removed done) {
  parts_.loop.Post([this, snapshot, done = std::move(done)] {
    // One that was still being taken may be shown by now.
    const v1::SnapshotRow row =
        LoadTaken(InodeId(snapshot.directory()), snapshot.era()).value_or(snapshot);
    ChangeDirectory(row, v1::SnapshotCommand::REMOVE, [this, row, done](const Status& removed) {
      if (!removed.ok()) return done(removed);
      LOG_INFO("snapshot removed directory={} name={} era={}", row.directory(),
               Printable(row.origin().name()), row.era());
      RecallSlot(row.slot(), parts_.LeadingTerm(), parts_.clock.Now() + timing::kRecall, done);
    });
  });
}

// A mount that keeps a lease beyond the deadline reads the snapshot only until its token ends. The
// snapshot keeps its bytes for that long (rule S7).
void SnapshotTaker::RecallSlot(uint32_t slot, Term term, BootTime deadline, Removed done) {
  if (!parts_.CheckLeadsIn(term).ok() || !parts_.leases.RecallSlot(slot) ||
      parts_.clock.Now() >= deadline) {
    return done(OkStatus());
  }
  parts_.loop.RunAfter(kLookAtSlot, [this, slot, term, deadline, done = std::move(done)] {
    RecallSlot(slot, term, deadline, done);
  });
}

}  // namespace cairn
