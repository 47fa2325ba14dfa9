#include "chunkserver/replication/recovery/peering.h"

#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/recovery/member_comparer.h"
#include "common/logging.h"
#include "common/retry.h"

namespace cairn {
namespace {

Status SilenceOf(ServerId member, const Status& cause) {
  return Status::Error(ErrorCode::kUnavailable, "server {} has not been compared: {}", member,
                       cause);
}

}  // namespace

Status Peering::Run() {
  if (ReplicationBugIs(ReplicationBug::kPeeringSkipped)) {
    group_.FinishPeering(row_->epoch, 0);
    return OkStatus();
  }
  if (!group_.barrier().WaitForOlder(row_->epoch)) {
    return Status::Error(ErrorCode::kBusy, "operations from an older epoch are still in progress");
  }
  RETURN_IF_ERROR(HearReplicas());
  const bool restarted = WasRestarted(*row_, parts_.table.self(), parts_.table.incarnation());
  if (restarted) RETURN_IF_ERROR(HearReturning());
  ChunkCollector collector(parts_, repair_, *row_, witnesses_, restarted, expects_witness_);
  // Neither seals nor sums show that a disk has gone back to a time before a cut.
  bool equal = false;
  if (!restarted) {
    ASSIGN_OR_RETURN(equal, Equalize(collector, ListScope::kUnsealed));
  }
  if (!equal) RETURN_IF_ERROR(Equalize(collector, ListScope::kAll));
  // The activation ends the witnesses' part as sources, so what it took must be durable (rule C4).
  if (restarted && !row_->activated && parts_.disk.store().Usage(row_->id).chunks > 0) {
    const Status synced = parts_.disk.store().SyncAll();
    parts_.disk.StopIfFailed(synced);
    RETURN_IF_ERROR(synced);
  }
  RETURN_IF_ERROR(ChoosePartners());
  uint64_t copied_bytes = 0;
  for (const RemoteMember& replica : replicas_) {
    parts_.peer_health.Answered(group_, replica.server());
    copied_bytes += replica.copied_bytes();
  }
  group_.FinishPeering(row_->epoch, collector.highest_counter());
  LOG_INFO("became primary; replicas are consistent pg={} epoch={} copied_bytes={} whole={}",
           row_->id, row_->epoch, copied_bytes, !equal);
  return OkStatus();
}

Status Peering::HearReplicas() {
  for (const ServerId server : row_->Active(parts_.table.self())) {
    RemoteMember& replica = replicas_.emplace_back(parts_.peers, row_, server);
    RETURN_IF_ERROR(ReportIfAtFault(replica, internal::StatusOf(probes_.Begin(replica))));
    witnesses_.push_back({&replica});
  }
  return OkStatus();
}

// Of this server and any one witness, at least one is sound if only one disk is damaged.
Status Peering::HearReturning() {
  if (ReplicationBugIs(ReplicationBug::kWitnessesIgnored)) return OkStatus();
  // The wait begins before the first call.
  group_.peering_history().TimeWaited(row_->epoch, clock_.Now());
  std::vector<ServerId> silent;
  Status silence;
  const auto has_answered = [&](ServerId server, const Status& answer) {
    if (answer.ok()) return true;
    silence = SilenceOf(server, answer);
    silent.push_back(server);
    return false;
  };
  std::vector<Witness> begun;
  for (const ActivatedMember& earlier : ReturningMembers(*row_)) {
    RemoteMember& member = returning_.emplace_back(parts_.peers, row_, earlier.server);
    if (!has_answered(earlier.server, internal::StatusOf(probes_.Begin(member)))) continue;
    begun.push_back({&member, IsCompleteWitness(*row_, earlier, member.boot_id())});
  }
  // Listings are long, so none is fetched for an attempt that has to be repeated anyway.
  if (!silence.ok() && IsPatient(!witnesses_.empty() || !begun.empty())) return silence;
  for (const Witness& witness : begun) {
    const ServerId server = witness.member->server();
    if (!has_answered(server, witness.member->FetchListing(ListScope::kAll))) continue;
    parts_.peer_health.Answered(group_, server);
    witnesses_.push_back(witness);
  }
  if (silence.ok() || IsPatient(!witnesses_.empty())) return silence;
  expects_witness_ = IsPatient(/*has_witness=*/false);
  LOG_WARN("placement group continues without comparing all replicas pg={} compared={} reason={}",
           row_->id, witnesses_.size(), silence.message());
  if (!witnesses_.empty()) return OkStatus();
  for (const ServerId server : silent) group_.peering_history().NoteUnheard(server);
  return OkStatus();
}

bool Peering::IsPatient(bool has_witness) {
  return group_.peering_history().TimeWaited(row_->epoch, clock_.Now()) <
         WitnessWait(limits_.patience, *row_, has_witness);
}

Result<bool> Peering::Equalize(ChunkCollector& collector, ListScope scope) {
  // What only one member has comes here first, so that all of them get it.
  RETURN_IF_ERROR(Collect(collector, scope));
  // Decoding needs the other groups of the set, which may be peering too. It follows in the
  // background.
  if (!row_->holds_parts) RETURN_IF_ERROR(repair_.HealSuspects(*row_, limits_.patience));
  bool equal = true;
  for (RemoteMember& replica : replicas_) {
    MemberComparer comparer(parts_, repair_, replica);
    RETURN_IF_ERROR(ReportIfAtFault(replica, comparer.Compare(scope)));
    const Result<uint64_t> sum = replica.FetchVersionSum();
    RETURN_IF_ERROR(ReportIfAtFault(replica, internal::StatusOf(sum)));
    if (*sum != parts_.disk.store().Usage(row_->id).sum) equal = false;
  }
  return equal;
}

Status Peering::Collect(ChunkCollector& collector, ListScope scope) {
  for (RemoteMember& replica : replicas_) {
    RETURN_IF_ERROR(ReportIfAtFault(replica, replica.FetchListing(scope)));
  }
  Status collected = collector.Collect(scope);
  parts_.disk.StopIfFailed(collected);
  for (const RemoteMember& replica : replicas_) {
    collected = ReportIfAtFault(replica, std::move(collected));
  }
  if (collected.ok()) group_.SetWaitsForRoom(false);
  if (collected.code() == ErrorCode::kNoSpace && group_.SetWaitsForRoom(true)) {
    LOG_ERROR(
        "placement group is unavailable until this disk has space for the data on other replicas; "
        "files can still be removed pg={} reason={}",
        row_->id, collected.message());
  }
  return collected;
}

// A disk that has lost its index lacks everything, and the group must not wait for its refill.
Status Peering::ChoosePartners() {
  PeeringHistory::Partners partners;
  for (const Witness& witness : witnesses_) {
    if (row_->activated || !replicas_.empty()) break;  // This disk does not become the only source.
    uint64_t lacking_bytes = 0;
    RETURN_IF_ERROR(parts_.disk.ForEachChunk(row_->id, ListScope::kAll, [&](const ChunkInfo& own) {
      if (!witness.member->listing().contains(own.id)) lacking_bytes += PresentBytes(own);
      return OkStatus();
    }));
    if (lacking_bytes > limits_.most_lacking_bytes) continue;
    partners.by_lacking_bytes.emplace(lacking_bytes, witness.member->server());
  }
  partners.chosen = clock_.Now();
  if (ReplicationBugIs(ReplicationBug::kSourceActivatedAlone)) partners = {};
  group_.peering_history().SetPartners(std::move(partners));
  return OkStatus();
}

Status Peering::ReportIfAtFault(const RemoteMember& replica, Status status) {
  const Status answer = replica.last_answer();
  if (!status.ok() && !answer.ok() && !IsPeerLagging(answer.code())) {
    parts_.peer_health.Failed(group_, row_->epoch, replica.server(), answer);
  }
  return status;
}

}  // namespace cairn
