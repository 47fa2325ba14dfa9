#include "chunkserver/replication/takeover.h"

#include <algorithm>
#include <set>
#include <vector>

#include "chunkserver/replication/seeded_bug.h"
#include "common/logging.h"

namespace cairn {
namespace {

using Scope = MemberComparer::Scope;

bool HasLostPower(const Group& group) {
  return group.power_lost > group.last_activated;
}

Duration LongestWait(const WitnessPatience& patience, const Group& group) {
  return HasLostPower(group) ? patience.first_after_power_loss : patience.first;
}

Status SilenceOf(ServerId member, const Status& cause) {
  return Status::Error(ErrorCode::kUnavailable, "server {} has not been compared: {}", member,
                       cause);
}

// Its map is behind or ahead, or it is still busy with something older: no fault.
bool IsOnlyLate(ErrorCode code) {
  return code == ErrorCode::kStaleEpoch || code == ErrorCode::kNotPrimary ||
         code == ErrorCode::kBusy;
}

}  // namespace

Status Takeover::Equalize(const Standing& standing) {
  const Group& group = *standing.group;
  if (ReplicationBugIs(ReplicationBug::kTakeOverWithoutLook)) {
    context_.primaries.SetEqual(group.id, group.epoch);
    return OkStatus();
  }
  if (!context_.barrier.WaitForOlder(group.id, group.epoch,
                                     Deadline::After(EpochBarrier::kPatience))) {
    return Status::Error(ErrorCode::kBusy, "operations of an older epoch are under way");
  }
  Members members;
  for (const ServerId member : group.Active(context_.table.self())) {
    MemberComparer& comparer =
        members.active.emplace_back(context_, repair_, standing.group, member, nullptr);
    RETURN_IF_ERROR(Judged(group, comparer, internal::StatusOf(probes_.Begin(comparer))));
    members.witnesses.push_back({&comparer});
  }
  const bool restarted = WasRestarted(group);
  if (restarted) RETURN_IF_ERROR(HearReturning(standing.group, members));
  ChunkCollector collector(context_, repair_, group, members.witnesses, restarted, members.patient);
  // Neither seals nor sums show that a disk has gone back to a time before a cut.
  bool equal = false;
  if (!restarted) {
    ASSIGN_OR_RETURN(equal, EqualizeScope(group, members, collector, Scope::kUnsealed));
  }
  if (!equal) RETURN_IF_ERROR(EqualizeScope(group, members, collector, Scope::kAll));
  // The activation ends the witnesses' part as sources, so what it took must be on it (rule C4).
  if (restarted && !group.activated && context_.store.Usage(group.id).chunks > 0) {
    const Status synced = context_.store.SyncAll();
    context_.HeardStore(synced);
    RETURN_IF_ERROR(synced);
  }
  RETURN_IF_ERROR(ChoosePartners(group, members));
  uint64_t copied = 0;
  for (const MemberComparer& comparer : members.active) {
    context_.faults.Answered(group.id, comparer.member());
    copied += comparer.copied_bytes();
  }
  context_.primaries.SetEqual(group.id, group.epoch, collector.highest_counter());
  LOG_INFO("primary of a group, copies are equal pg={} epoch={} copied_bytes={} whole={}", group.id,
           group.epoch, copied, !equal);
  return OkStatus();
}

// A disk that has lost its index lacks everything, and the group must not wait for its refill.
Status Takeover::ChoosePartners(const Group& group, const Members& members) {
  std::multimap<uint64_t, ServerId> partners;
  if (!group.activated && members.active.empty()) {
    for (const Witness& witness : members.witnesses) {
      ASSIGN_OR_RETURN(const uint64_t lacking, witness.member->CountLackingBytes());
      if (lacking > context_.most_lacking_bytes) continue;
      partners.emplace(lacking, witness.member->member());
    }
  }
  absl::MutexLock lock(&mu_);
  partners_.erase(group.id);
  if (partners.empty() || ReplicationBugIs(ReplicationBug::kSourceActivatedAlone)) {
    return OkStatus();
  }
  partners_[group.id] = {std::move(partners), clock_.Now()};
  return OkStatus();
}

std::optional<Takeover::Partners> Takeover::PartnersOf(const Group& group) {
  absl::MutexLock lock(&mu_);
  const auto found = partners_.find(group.id);
  if (found == partners_.end() || group.active_count() > 1) return std::nullopt;
  return found->second;
}

// The threads are few, so one stalled member must not cost each of a thousand groups its wait.
Duration Takeover::SpendOnPartners(Duration spent) {
  absl::MutexLock lock(&mu_);
  spent_on_partners_ += spent;
  return context_.witness_patience.all_partners - spent_on_partners_;
}

Result<bool> Takeover::CatchUpPartner(const Group& group, CatchUp catch_up) {
  const std::optional<Partners> partners = PartnersOf(group);
  if (!partners) return false;
  const Duration patience = context_.witness_patience.partner;
  Status status(ErrorCode::kDeadlineExceeded, "other groups have used up the time");
  Duration left = SpendOnPartners(Duration::zero());
  for (const auto& [lacking, server] : partners->by_lacking_bytes) {
    if (left <= Duration::zero()) break;
    const BootTime began = clock_.Now();
    status = catch_up(server, Deadline::After(std::min(left, patience)));
    left = SpendOnPartners(clock_.Now() - began);
    if (status.ok()) return true;
  }
  // This disk may have failed meanwhile.
  RETURN_IF_ERROR(context_.table.CheckLease());
  if (left > Duration::zero() && clock_.Now() - partners->chosen < patience) return Fail(status);
  LOG_WARN("the group goes on from this disk alone pg={} reason={}", group.id, status.message());
  absl::MutexLock lock(&mu_);
  partners_.erase(group.id);
  return false;
}

// An epoch that is activated before its takeover is either a new group's first, or another process
// has served in it under this incarnation, which only an old image of the disk brings about. Two
// restarted members are active together only after one has heard the witnesses for both.
bool Takeover::WasRestarted(const Group& group) const {
  const auto is_earlier_self = [this](const ActivatedMember& member) {
    return member.server == context_.table.self() &&
           member.incarnation != context_.table.incarnation();
  };
  if (group.activated) return true;
  return group.active_count() == 1 && std::ranges::any_of(group.last_active, is_earlier_self);
}

// Of this server and any one witness, at least one is sound if only one disk is damaged.
Status Takeover::HearReturning(const GroupPtr& group, Members& members) {
  if (ReplicationBugIs(ReplicationBug::kWitnessesIgnored)) return OkStatus();
  TimeWaited(*group);  // The wait begins before the first call.
  const std::vector<ServerId> syncing = group->Syncing();
  std::vector<ServerId> silent;
  std::vector<Witness> begun;
  Status silence;
  for (const ActivatedMember& member : group->last_active) {
    if (std::find(syncing.begin(), syncing.end(), member.server) == syncing.end()) continue;
    MemberComparer& comparer =
        members.returning.emplace_back(context_, repair_, group, member.server, nullptr);
    if (const Status heard = internal::StatusOf(probes_.Begin(comparer)); !heard.ok()) {
      silence = SilenceOf(member.server, heard);
      silent.push_back(member.server);
      continue;
    }
    const bool same_boot = !member.boot_id.empty() && comparer.boot_id() == member.boot_id;
    begun.push_back({&comparer, HasLostPower(*group) || same_boot});
  }
  // Listings are long, so none is fetched for an attempt that has to be repeated anyway.
  RETURN_IF_ERROR(AwaitWitnesses(*group, !members.witnesses.empty() || !begun.empty(), silence));
  for (const Witness& witness : begun) {
    const ServerId server = witness.member->member();
    if (const Status listed = witness.member->ListMember(Scope::kAll); !listed.ok()) {
      silence = SilenceOf(server, listed);
      silent.push_back(server);
      continue;
    }
    context_.faults.Answered(group->id, server);
    members.witnesses.push_back(witness);
  }
  if (silence.ok()) return silence;
  RETURN_IF_ERROR(AwaitWitnesses(*group, !members.witnesses.empty(), silence));
  members.patient = TimeWaited(*group) < LongestWait(context_.witness_patience, *group);
  LOG_WARN("the group goes on without comparing every member pg={} compared={} reason={}",
           group->id, members.witnesses.size(), silence.message());
  if (!members.witnesses.empty()) return OkStatus();
  absl::MutexLock lock(&mu_);
  for (const ServerId server : silent) unheard_.emplace(group->id, server);
  return OkStatus();
}

Status Takeover::AwaitWitnesses(const Group& group, bool has_witness, const Status& silence) {
  const WitnessPatience& patience = context_.witness_patience;
  const Duration limit = has_witness ? patience.all : LongestWait(patience, group);
  return TimeWaited(group) < limit ? silence : OkStatus();
}

bool Takeover::ServedWithout(PgId group, ServerId member) {
  absl::MutexLock lock(&mu_);
  return unheard_.contains({group, member});
}

void Takeover::CaughtUp(PgId group, ServerId member) {
  absl::MutexLock lock(&mu_);
  unheard_.erase({group, member});
}

Result<bool> Takeover::EqualizeScope(const Group& group, Members& members,
                                     ChunkCollector& collector, Scope scope) {
  // First what only one of them has comes here, so that all of them get it.
  RETURN_IF_ERROR(Collect(group, members, collector, scope));
  RETURN_IF_ERROR(Heal(group));
  bool equal = true;
  for (MemberComparer& comparer : members.active) {
    RETURN_IF_ERROR(Judged(group, comparer, comparer.Compare(scope)));
    const Result<bool> sums = comparer.SumsAreEqual();
    RETURN_IF_ERROR(Judged(group, comparer, internal::StatusOf(sums)));
    equal = equal && *sums;
  }
  return equal;
}

Status Takeover::Collect(const Group& group, Members& members, ChunkCollector& collector,
                         Scope scope) {
  for (MemberComparer& comparer : members.active) {
    RETURN_IF_ERROR(Judged(group, comparer, comparer.ListMember(scope)));
  }
  Status collected = collector.Collect(scope);
  context_.HeardStore(collected);
  for (const MemberComparer& comparer : members.active) {
    collected = Judged(group, comparer, std::move(collected));
  }
  if (collected.ok()) context_.primaries.SetWaitsForRoom(group.id, false);
  if (collected.code() == ErrorCode::kNoSpace &&
      context_.primaries.SetWaitsForRoom(group.id, true)) {
    LOG_ERROR("the group does not serve until this disk has room for what other members have; "
              "files can still be removed pg={} reason={}",
              group.id, collected.message());
  }
  return collected;
}

Duration Takeover::TimeWaited(const Group& group) {
  const BootTime now = clock_.Now();
  absl::MutexLock lock(&mu_);
  auto& [epoch, since] = waiting_since_.try_emplace(group.id, group.epoch, now).first->second;
  if (epoch != group.epoch) since = now;
  epoch = group.epoch;
  return now - since;
}

Status Takeover::Heal(const Group& group) {
  const std::vector<ChunkId> suspects = context_.store.Suspects(group.id);
  std::set<ServerId> hung;
  for (const ChunkId id : suspects) {
    RETURN_IF_ERROR(repair_.HealSuspects(group, id, TimeWaited(group), hung));
  }
  return OkStatus();
}

Status Takeover::Activate(const GroupPtr& group) {
  std::vector<ServerId> heard;
  for (const ServerId member : group->Leaving()) {
    MemberComparer comparer(context_, repair_, group, member, nullptr);
    if (comparer.MakeHear().ok()) heard.push_back(member);
  }
  return context_.reports.ActivateGroup(group->id, group->epoch, heard);
}

Status Takeover::Judged(const Group& group, const MemberComparer& comparer, Status status) {
  const Status& answer = comparer.member_answer();
  if (!status.ok() && !answer.ok() && !IsOnlyLate(answer.code())) {
    context_.faults.Failed(group.id, group.epoch, comparer.member(), answer);
  }
  return status;
}

}  // namespace cairn
