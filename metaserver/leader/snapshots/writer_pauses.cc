#include "metaserver/leader/snapshots/writer_pauses.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "common/printable.h"
#include "metaserver/machine/snapshots/snapshot_steps.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

constexpr Duration kLookAtRecalls = std::chrono::milliseconds(3);
// The writers that have waited get so much time between two tries.
constexpr Duration kRestBetweenPauses = std::chrono::milliseconds(500);
// A mount that has just resumed or reconnected looks silent until it listens again.
constexpr Duration kRestAfterSilence = std::chrono::seconds(1);
// A mount whose link has slowed down can need minutes for what it has buffered. The other writers
// then get longer breaks, and no pause comes near their timeout.
constexpr Duration kBacklogPatience = std::chrono::minutes(10);
constexpr Duration kRestDuringBacklog = std::chrono::seconds(5);
constexpr Duration kLongestPause = std::chrono::seconds(24);

// The rows decide whether a snapshot can be taken, so they also say whom to ask.
Result<std::set<SessionId>> FindDelegatesOf(const ReadView& view, std::vector<InodeId> inodes) {
  std::set<SessionId> delegates;
  if (inodes.empty()) return delegates;
  std::ranges::sort(inodes);
  const auto add = [&](std::string_view key, std::string_view) {
    const auto [session, directory] = schema::ParseDelegationKey(key);
    if (std::ranges::binary_search(inodes, directory)) delegates.insert(session);
  };
  RETURN_IF_ERROR(VisitRawRows(view, schema::kDelegationPrefix, add));
  return delegates;
}

// It is confined to the loop, and lives as long as one of its tasks does.
class PauseRun : public std::enable_shared_from_this<PauseRun> {
 public:
  PauseRun(const SnapshotParts& parts, PauseScope scope, Duration patience,
           std::function<void(Result<QuietScope>)> done)
      : parts_(parts),
        scope_(std::move(scope)),
        began_(parts.clock.Now()),
        deadline_(began_ + patience),
        backlog_deadline_(began_ + (patience < kPausePatience ? Duration() : kBacklogPatience)),
        done_(std::move(done)) {
    quiet_.term = parts.LeadingTerm();
  }

  void BeginTry() {
    quiet_.pause = std::make_shared<WriteGate::Pause>(gate(), scope_, WriteGate::Stage::kRecalling);
    quiet_.undelegable = parts_.leases.BarDelegation(scope_.files);
    try_ends_ = std::min(parts_.clock.Now() + length_, deadline_);
    Look();
  }

 private:
  WriteGate& gate() const { return parts_.proposer.gate(); }

  void Look() {
    const Result<std::set<SessionId>> holders = Recall();
    if (!holders) return GiveUp(holders.error());
    if (holders->empty()) return is_sealed_ ? done_(std::move(quiet_)) : Seal();
    if (std::exchange(is_sealed_, false)) quiet_.pause->SetStage(WriteGate::Stage::kRecalling);
    for (const SessionId holder : *holders) {
      if (IsSilent(holder)) return OnSilence(holder);
    }
    const BootTime now = parts_.clock.Now();
    if (now < try_ends_) {
      return parts_.loop.RunAfter(kLookAtRecalls, [self = shared_from_this()] { self->Look(); });
    }
    RetryLater(*holders, now);
  }

  void OnSilence(SessionId holder) {
    if (std::exchange(has_met_silence_, true)) return GiveUp(Blame(holder, "is unresponsive"));
    deadline_ = deadline_ + kRestAfterSilence;
    RetryAfter(kRestAfterSilence);
  }

  void RetryLater(const std::set<SessionId>& holders, BootTime now) {
    length_ = std::min(2 * length_, kLongestPause);
    Duration rest = kRestBetweenPauses;
    if (now + rest >= deadline_) {
      for (const SessionId holder : holders) {
        if (parts_.leases.IsDraining(holder) && now < backlog_deadline_) continue;
        return GiveUp(Blame(holder, "did not flush them in time"));
      }
      rest = kRestDuringBacklog;
      deadline_ = now + rest + length_;
    }
    RetryAfter(rest);
  }

  void RetryAfter(Duration rest) {
    EndTry();
    parts_.loop.RunAfter(rest, [self = shared_from_this()] { self->BeginTry(); });
  }

  // Returns the sessions that may still buffer or queue something.
  Result<std::set<SessionId>> Recall() {
    RETURN_IF_ERROR(parts_.CheckLeadsIn(quiet_.term));
    if (scope_.tree == InodeId()) {
      quiet_.recalled = scope_.files;
      return parts_.leases.AskToSettle(scope_.files, {});
    }
    const std::unique_ptr<ReadView> view = parts_.state.View();
    ASSIGN_OR_RETURN(quiet_.recalled, FindBusyInodes(*view, scope_.tree));
    ASSIGN_OR_RETURN(std::set<SessionId> delegates, FindDelegatesOf(*view, quiet_.recalled));
    return parts_.leases.AskToSettle(quiet_.recalled, std::move(delegates));
  }

  // The first drain ends the moves into the tree. The second one ends the commands that had found
  // their file outside it before such a move.
  void Seal() {
    is_sealed_ = true;
    quiet_.pause->SetStage(WriteGate::Stage::kSealed);
    gate().Drain([self = shared_from_this()] {
      self->gate().Drain([self] { self->parts_.loop.Post([self] { self->Look(); }); });
    });
  }

  bool IsSilent(SessionId session) const {
    const Duration silence =
        parts_.notices.SilentFor(session).value_or(parts_.clock.Now() - began_);
    return silence >= timing::kMountLeaseEnded ||
           parts_.notices.GoneFor(session).value_or(Duration::zero()) >= timing::kRecallClosed;
  }

  Status Blame(SessionId session, std::string_view fault) const {
    const std::optional<v1::SessionRecord> row =
        LoadRow<v1::SessionRecord>(*parts_.state.View(), schema::SessionKey(session))
            .value_or(std::nullopt);
    if (!row) {
      return Status::Error(ErrorCode::kTextBusy,
                           "a mount that has ended (session {}) may have pending writes in the "
                           "directory; retry when they have been recovered from the chunkservers",
                           session);
    }
    return Status::Error(
        ErrorCode::kTextBusy,
        "the mount {} on {} (session {}) may have pending writes in the directory, and {}",
        Printable(row->mount_point()), Printable(row->host()), session, fault);
  }

  void EndTry() {
    quiet_.pause.reset();
    quiet_.undelegable.reset();
  }

  void GiveUp(const Status& cause) {
    EndTry();
    done_(Fail(cause));
  }

  const SnapshotParts& parts_;
  const PauseScope scope_;
  const BootTime began_;
  BootTime deadline_;
  const BootTime backlog_deadline_;
  const std::function<void(Result<QuietScope>)> done_;
  QuietScope quiet_;
  Duration length_ = kFirstPause;
  BootTime try_ends_;
  bool is_sealed_ = false;
  bool has_met_silence_ = false;
};

}  // namespace

void QuietScope::Vouch(v1::Command& command) const {
  command.set_only_in_term(term.value);
  for (const InodeId inode : recalled) command.add_recalled(inode.value);
}

void PauseWriters(const SnapshotParts& parts, PauseScope scope, Duration patience,
                  std::function<void(Result<QuietScope>)> done) {
  const auto run = std::make_shared<PauseRun>(parts, std::move(scope), patience, std::move(done));
  parts.loop.Post([run] { run->BeginTry(); });
}

}  // namespace cairn
