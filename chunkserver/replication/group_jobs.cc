#include "chunkserver/replication/group_jobs.h"

#include <algorithm>

#include "common/logging.h"

namespace cairn {
namespace {
constexpr Duration kSendsWait = std::chrono::seconds(10);
constexpr Duration kAnnounceRetry = std::chrono::milliseconds(50);
constexpr auto kFirstRetry = std::chrono::milliseconds(10);
constexpr auto kLastRetry = std::chrono::milliseconds(1000);
constexpr Duration kAilingMemberTurn = std::chrono::seconds(5);

// An ailing member may never finish, so it gets only a short turn while a reliable one waits.
std::optional<Deadline> CatchUpLimit(const GroupTable& table, const Group& group, ServerId member) {
  const auto ails = [&](ServerId server) { return table.IsAiling(server); };
  if (!ails(member) || std::ranges::all_of(group.Syncing(), ails)) return std::nullopt;
  return Deadline::After(kAilingMemberTurn);
}
}  // namespace

void GroupJobs::GroupChanged(PgId group) {
  {
    absl::MutexLock lock(&mu_);
    Job& job = jobs_[group];
    job.again = true;
    job.failures = 0;
    if (job.running) return;
    job.running = true;
  }
  Schedule(group, Duration::zero());
}

void GroupJobs::Schedule(PgId group, Duration delay) {
  if (context_.primaries.IsReady(group)) {
    context_.background.RunAfter(delay, [this, group] { Run(group, Phase::kCatchUp); });
  } else {
    context_.takeovers.RunAfter(delay, [this, group] { Run(group, Phase::kTakeOver); });
  }
}

void GroupJobs::RunAgain(PgId group) {
  absl::MutexLock lock(&mu_);
  Job& job = jobs_[group];
  job.again = true;
  job.failures = 0;
}

void GroupJobs::Run(PgId group, Phase phase) {
  {
    absl::MutexLock lock(&mu_);
    jobs_[group].again = false;
  }
  const Status status = Work(group, phase);
  Duration delay = Duration::zero();
  {
    absl::MutexLock lock(&mu_);
    Job& job = jobs_[group];
    if (status.ok() && !job.again) {
      jobs_.erase(group);
      return;
    }
    if (!status.ok()) {
      delay = std::min<Duration>(kFirstRetry * (1 << std::min(job.failures, 8)), kLastRetry);
      ++job.failures;
    }
  }
  if (!status.ok()) {
    LOG_DEBUG("group job will be tried again pg={} reason={}", group, status);
    if (status.code() == ErrorCode::kStaleEpoch) context_.table.WantRefresh();
  }
  Schedule(group, delay);
}

Status GroupJobs::Work(PgId group, Phase phase) {
  const Standing standing = context_.table.Current(group);
  if (standing.group == nullptr || standing.role != OwnRole::kPrimary) return OkStatus();
  RETURN_IF_ERROR(context_.table.CheckLease());
  const bool ready = context_.primaries.IsReady(group);
  if (phase == Phase::kTakeOver && !ready) {
    RETURN_IF_ERROR(TakeOver(standing));
    if (!context_.primaries.IsReady(group)) {
      return Status::Error(ErrorCode::kBusy, "the map of group {} is on its way", group);
    }
  }
  if (phase == Phase::kTakeOver || !ready) {
    RunAgain(group);  // on the threads for what comes next
    return OkStatus();
  }
  // The members for which suspect blocks have waited may have been given up.
  if (standing.group->members.size() == 1) return takeover_.Heal(*standing.group);
  Status result;
  for (const ServerId member : standing.group->Syncing()) {
    // Writes would wait for it while it catches up, and again when it next fails.
    if (context_.table.IsAiling(member) && standing.group->active_count() >= standing.min_active) {
      if (result.ok()) result = Status::Error(ErrorCode::kBusy, "server {} is passed by", member);
      continue;
    }
    const Status status =
        CatchUp(standing, member, CatchUpLimit(context_.table, *standing.group, member));
    // Each success is a new epoch; the change brings this job back for the next member.
    if (status.ok()) return OkStatus();
    result = status;
  }
  return result;
}

Status GroupJobs::TakeOver(const Standing& standing) {
  const Group& group = *standing.group;
  if (!context_.primaries.IsEqual(group.id)) RETURN_IF_ERROR(takeover_.Equalize(standing));
  if (group.activated) return OkStatus();
  const auto catch_up = [&](ServerId member, Deadline limit) {
    return CatchUp(standing, member, limit);
  };
  ASSIGN_OR_RETURN(const bool has_new_epoch, takeover_.CatchUpPartner(group, catch_up));
  return has_new_epoch ? OkStatus() : takeover_.Activate(standing.group);
}

Status GroupJobs::CatchUp(const Standing& standing, ServerId member,
                          std::optional<Deadline> limit) {
  MemberComparer comparer(context_, repair_, standing.group, member, nullptr);
  ASSIGN_OR_RETURN(const Incarnation incarnation, probes_.Begin(comparer));
  // It is back: writes need not take the detour for servers that cannot be reached.
  context_.faults.Answered(standing.group->id, member);
  if (standing.group->active_count() == 1) {
    RETURN_IF_ERROR(takeover_.Heal(*standing.group));
    // With a second active member, a write could adopt them.
    if (!context_.store.Suspects(standing.group->id).empty()) {
      return Status::Error(ErrorCode::kUnavailable, "blocks in doubt wait for another member");
    }
  }
  const std::shared_ptr<Attachment> attachment = context_.primaries.Attach(*standing.group, member);
  if (attachment == nullptr) return Status::Error(ErrorCode::kStaleEpoch, "the group moved on");
  MemberComparer attached(context_, repair_, standing.group, member, attachment);
  if (limit) attached.EndCallsAt(*limit);
  if (takeover_.ServedWithout(standing.group->id, member)) attached.KeepAllThatIsOverwritten();
  Status status = attached.Compare(MemberComparer::Scope::kAll);
  if (status.ok()) status = FinishCatchUp(*standing.group, attached, *attachment, incarnation);
  if (!status.ok()) {
    context_.primaries.Detach(standing.group->id, *attachment);
    // Writes that waited for this member need not any more.
    writes_.GroupChanged(standing.group->id);
    return status;
  }
  takeover_.CaughtUp(standing.group->id, member);
  LOG_INFO("member is up to date pg={} server={} copied_bytes={}", standing.group->id, member,
           attached.copied_bytes());
  return OkStatus();
}

Status GroupJobs::FinishCatchUp(const Group& group, MemberComparer& comparer,
                                Attachment& attachment, Incarnation incarnation) {
  while (!attachment.Pledge()) {
    if (attachment.failed()) {
      return Status::Error(ErrorCode::kUnavailable, "a write to server {} failed during catch-up",
                           attachment.member());
    }
    if (const std::optional<ChunkId> missed = attachment.NextMissed(); missed.has_value()) {
      RETURN_IF_ERROR(comparer.CompareNow(*missed));
    }
  }
  if (!attachment.AwaitSends(Deadline::After(kSendsWait))) {
    return Status::Error(ErrorCode::kUnavailable, "server {} did not answer the writes before it",
                         attachment.member());
  }
  RETURN_IF_ERROR(comparer.Finish(incarnation));
  return Announce(group, attachment.member(), incarnation, comparer.copied_bytes());
}

Status GroupJobs::Announce(const Group& group, ServerId member, Incarnation incarnation,
                           uint64_t copied_bytes) {
  const auto moved_on = [&] {
    return context_.table.Current(group.id).group->epoch != group.epoch;
  };
  // Only the pool that runs this job says when it has to end.
  ThreadPool& pool = group.activated ? context_.background : context_.takeovers;
  Status status;
  do {
    status = context_.reports.MemberSynced(group.id, group.epoch, member, incarnation,
                                           copied_bytes);
    if (status.ok()) return status;
  } while (OutcomeIsUnknown(status) && !moved_on() && pool.Pause(kAnnounceRetry));
  // An attempt whose answer was lost may have made the member active in an epoch not known here.
  // Until the map says what became of it, every write waits for the member.
  const uint64_t refreshes = context_.table.refreshes();
  while (!moved_on() && context_.table.refreshes() < refreshes + 2) {
    context_.table.WantRefresh();
    if (!pool.Pause(kAnnounceRetry)) break;
  }
  return status;
}

}  // namespace cairn
