#include "chunkserver/replication/write/write_forwarder.h"

#include <algorithm>
#include <utility>

#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/write/removal_path.h"
#include "common/cluster_version.h"
#include "common/logging.h"
#include "common/retry.h"

namespace cairn {
namespace {

// It names the last earlier write that the member has not confirmed, so that no write is applied
// across a gap.
v1::ChainHop HopTo(ServerId server, const PendingWritePtr& write,
                   const std::vector<PendingWritePtr>& in_flight) {
  v1::ChainHop hop;
  hop.set_server(server.value);
  for (const PendingWritePtr& before : in_flight) {
    if (before == write) break;
    if (!before->IsUnconfirmedAt(server)) continue;
    hop.set_after_epoch(before->ordered().version.epoch.value);
    hop.set_after_counter(before->ordered().version.counter);
  }
  return hop;
}

// Where the earlier writes of a chunk are that one member has not confirmed. The member refuses a
// write that overtakes them, and its bytes have then filled the links for nothing.
struct EarlierWrites {
  bool wait_for_resend = false;
  bool are_relayed = false;
  bool go_directly = false;  // Only large ones count, because a chain does not overtake small ones.
};

EarlierWrites FindEarlier(ServerId server, const PendingWritePtr& write,
                          const std::vector<PendingWritePtr>& in_flight) {
  EarlierWrites earlier;
  for (const PendingWritePtr& before : in_flight) {
    if (before == write) break;
    if (before->IsRelayedTo(server)) {
      earlier.are_relayed = true;
    } else if (before->HasFailedAt(server)) {
      earlier.wait_for_resend = true;
    } else if (before->ordered().is_bulk && before->IsUnconfirmedAt(server)) {
      earlier.go_directly = true;
    }
  }
  return earlier;
}

v1::ReplicateRequest RequestFor(const WriteInFlight& flight, std::span<const ServerId> chain,
                                Epoch epoch) {
  const OrderedWrite& ordered = flight.write->ordered();
  v1::ReplicateRequest request;
  *request.mutable_write() = ordered.request;
  request.set_must_exist(ordered.request.must_exist());
  request.mutable_write()->mutable_chunk()->set_epoch(epoch.value);
  request.set_version_epoch(ordered.version.epoch.value);
  request.set_version_counter(ordered.version.counter);
  const std::vector<PendingWritePtr> in_flight = flight.gate->Writes();
  const v1::ChainHop first = HopTo(chain.front(), flight.write, in_flight);
  request.set_after_epoch(first.after_epoch());
  request.set_after_counter(first.after_counter());
  for (const ServerId server : chain.subspan(1)) {
    *request.add_chain() = HopTo(server, flight.write, in_flight);
  }
  if (flight.gate->WasTrimmedSince(ordered.request.chunk().generation())) {
    *request.mutable_trim() = AddressOf(*flight.gate->trim);
  }
  return request;
}

}  // namespace

void WriteForwarder::Forward(const WriteInFlight& flight, const std::shared_ptr<void>& keep_alive) {
  flight.group->AddWrite(flight);
  const v1::ReplicateRequest::Sync sync = flight.write->ordered().sync;
  const std::vector<PendingWritePtr> in_flight = flight.gate->Writes();
  const GroupRowPtr row = parts_.table.Current(flight.group->id()).row;
  const bool may_chain =
      flight.write->ordered().is_bulk && parts_.table.cluster_version() >= kDataPathClusterVersion;
  std::vector<ServerId> chain;
  bool is_shorter = false;  // The chain lacks a member that earlier writes still pass.
  for (const ServerId server : flight.write->Targets()) {
    const EarlierWrites earlier = FindEarlier(server, flight.write, in_flight);
    const bool joins_chain = may_chain && row->IsActive(server) &&
                             parts_.peer_health.MayChain(server) &&
                             (chain.empty() || !earlier.go_directly);
    const bool is_relayed = joins_chain && !chain.empty();
    is_shorter = is_shorter || (earlier.are_relayed && !is_relayed);
    const bool would_overtake = earlier.wait_for_resend || (earlier.are_relayed && is_shorter);
    // Writes must not pile up at a silent member either.
    if (would_overtake || parts_.peer_health.WasUnreachable(server)) {
      PutOff(flight, server);
    } else if (joins_chain) {
      if (is_relayed) flight.write->NoteRelayed(server);
      chain.push_back(server);
    } else {
      Send(flight, {server}, sync, keep_alive);
    }
  }
  if (!chain.empty()) Send(flight, std::move(chain), sync, keep_alive);
  if (sync != v1::ReplicateRequest::SYNC_NONE) {
    parts_.disk.queue().SubmitFromTask(DiskWork::kSync,
                                       [this, write = flight.write] { SyncHere(write); });
  }
  Settle(flight);
}

void WriteForwarder::Resume(PlacementGroup& group) {
  for (const WriteInFlight& flight : group.WritesByVersion()) {
    GiveUpOldChain(flight);
    Settle(flight);
    for (const ServerId server : flight.write->FailedTargets()) ResendLater(flight, server, 0);
  }
}

// A chain answers as a whole, and may wait for a member that the new epoch has dropped.
void WriteForwarder::GiveUpOldChain(const WriteInFlight& flight) {
  PendingWrite& write = *flight.write;
  const GroupRowPtr row = parts_.table.Current(flight.group->id()).row;
  if (row == nullptr || row->epoch == write.ordered().version.epoch) return;
  const std::vector<ServerId> targets = write.Targets();
  if (std::ranges::none_of(targets, [&](ServerId each) { return write.IsRelayedTo(each); })) return;
  for (const ServerId server : targets) {
    const bool is_awaited = row->IsActive(server) && write.IsUnconfirmedAt(server);
    if (is_awaited || write.IsRelayedTo(server)) write.NoteFailed(server);
  }
}

v1::WriteChunkResponse WriteForwarder::MakeAnswer(PgId group, ChunkVersion version,
                                                  uint32_t present_blocks) const {
  bool near_full = parts_.disk.space().near_full();
  const auto others = parts_.table.Current(group).row->Active(parts_.table.self());
  for (const ServerId server : others) {
    near_full = near_full || parts_.peer_health.IsNearFull(server);
  }
  v1::WriteChunkResponse answer;
  answer.set_near_full(near_full);
  answer.set_present_blocks(present_blocks);
  answer.set_version_epoch(version.epoch.value);
  answer.set_version_counter(version.counter);
  answer.set_mean_mount_rate_kib(parts_.peer_health.writer_rates().MeanWith(others));
  return answer;
}

void WriteForwarder::Send(const WriteInFlight& flight, std::vector<ServerId> chain,
                          v1::ReplicateRequest::Sync sync, std::shared_ptr<void> keep_alive) {
  const OrderedWrite& ordered = flight.write->ordered();
  const ServerId first = chain.front();
  const GroupRowPtr row = parts_.table.Current(flight.group->id()).row;
  v1::ReplicateRequest request = RequestFor(flight, chain, row->epoch);
  request.set_sync(sync);
  // Each hop has a queue of its own, and perhaps a connection to make.
  Duration patience{0};
  for (const ServerId server : chain) patience += parts_.peer_health.PatienceWith(server);
  patience = std::min(patience, PeerHealth::kMaxPatience);
  const BootTime sent = SystemClock().Now();
  const Deadline deadline = Deadline::WithoutProgress(patience);
  const auto done = [this, flight, chain = std::move(chain), sync, sent,
                     alive = std::move(keep_alive),
                     trim = request.trim().generation()](const Result<RawReply>& reply) {
    const auto response = reply ? reply->Parse<v1::ReplicateResponse>() : Fail(reply.error());
    if (response.has_value()) {
      // A flush or a broken chain says nothing about the queues.
      if (sync == v1::ReplicateRequest::SYNC_NONE && !response->has_next_failure()) {
        parts_.peer_health.NoteLatency(SystemClock().Now() - sent);
      }
      return OnChainAnswer(flight, chain, trim, *response);
    }
    for (const ServerId later : std::span(chain).subspan(1)) PutOff(flight, later);
    // A sync may take longer than a write, so the member is not to blame yet.
    const bool is_slow = sync != v1::ReplicateRequest::SYNC_NONE &&
                         response.error().code() == ErrorCode::kDeadlineExceeded;
    is_slow ? PutOff(flight, chain.front()) : OnFailed(flight, chain.front(), response.error());
  };
  // Writes end without a syncing member, so a later one cannot name them as missing. One connection
  // keeps them in order. An overtaken write would be confirmed and never applied.
  if (ordered.is_bulk || !row->IsActive(first)) {
    parts_.peers.CallBulkAsync(first, v1::CHUNK_REPLICATE, request, ordered.data, deadline, done);
  } else {
    parts_.peers.CallAsync(first, v1::CHUNK_REPLICATE, request, ordered.data, deadline, done);
  }
}

// Hearsay blames nobody. A member behind a break gets a resend, and is judged by that.
void WriteForwarder::OnChainAnswer(const WriteInFlight& flight, std::span<const ServerId> chain,
                                   uint64_t sent_trim, const v1::ReplicateResponse& response) {
  OnAnswer(flight, chain.front(), sent_trim, response);
  const std::span<const ServerId> rest = chain.subspan(1);
  if (rest.empty()) return;
  if (response.has_next() || ReplicationBugIs(ReplicationBug::kChainTrusted)) {
    return OnChainAnswer(flight, rest, sent_trim, response.next());
  }
  const auto code = static_cast<ErrorCode>(response.next_failure().code());
  if (!IsPeerLagging(code)) parts_.peer_health.NoteChainBroken(rest.front());
  for (const ServerId later : rest) PutOff(flight, later);
}

void WriteForwarder::OnAnswer(const WriteInFlight& flight, ServerId server, uint64_t sent_trim,
                              const v1::ReplicateResponse& response) {
  const uint64_t their_trim = std::max(sent_trim, response.trim().generation());
  const auto confirm = [this, flight, server, their_trim, answer = response] {
    const bool counts = flight.write->IsTrimSufficient(their_trim);
    counts ? OnConfirmed(flight, server, answer) : PutOff(flight, server);
  };
  if (!response.has_trim()) return confirm();
  flight.gate->OrderResend([this, flight, server, confirm, trim = FileOf(response.trim())] {
    const Status made = MakeTrim(flight, server, trim);
    if (made.ok()) return confirm();
    LOG_WARN("cannot apply a truncation made by another replica chunk={} server={} reason={}",
             flight.write->ordered().id, server, made);
    PutOff(flight, server);
  });
}

void WriteForwarder::OnConfirmed(const WriteInFlight& flight, ServerId server,
                                 const v1::ReplicateResponse& response) {
  // Another thread may answer the write as soon as it is confirmed, and that answer tells the room.
  parts_.peer_health.Answered(*flight.group, server);
  parts_.peer_health.NoteSpace(server, response.available_bytes(), response.near_full(),
                               response.has_mapped_reserve());
  parts_.peer_health.writer_rates().NotePeer(server, response.writers());
  const bool held_others_back =
      flight.write->IsRelayedTo(server) || !flight.write->ordered().is_bulk;
  flight.write->NoteConfirmed(server, response.synced());
  Settle(flight);
  const auto waits = [server](const PendingWritePtr& other) { return other->HasFailedAt(server); };
  if (held_others_back && std::ranges::any_of(flight.gate->Writes(), waits)) {
    Resend(*flight.group, flight.gate, server);
  }
}

void WriteForwarder::OnFailed(const WriteInFlight& flight, ServerId server, const Status& status) {
  const int attempts = flight.write->NoteFailed(server);
  const GroupRowPtr row = parts_.table.Current(flight.group->id()).row;
  if (status.code() == ErrorCode::kStaleEpoch) parts_.table.WantRefresh();
  if (row->IsActive(server)) parts_.peer_health.Failed(*flight.group, row->epoch, server, status);
  ResendLater(flight, server, attempts);
  Settle(flight);
}

// This server has missed the trim because it was being backfilled or was restarted. Other members
// may have missed it too.
Status WriteForwarder::MakeTrim(const WriteInFlight& flight, ServerId source,
                                const FileState& trim) {
  if (flight.gate->KnowsTrim(trim.generation)) return OkStatus();
  const Assignment assignment = parts_.table.Current(flight.group->id());
  if (assignment.role != OwnRole::kPrimary) return OkStatus();
  ASSIGN_OR_RETURN(const EpochOperation operation,
                   parts_.groups.BeginOperation(flight.group->id(), assignment.row->epoch));
  RETURN_IF_ERROR(RemoveHere(parts_.disk, operation.group, *flight.gate, flight.write->ordered().id,
                             trim, /*whole=*/false));
  for (const ServerId server : flight.write->RequireTrim(trim.generation, source)) {
    PutOff(flight, server);
  }
  return OkStatus();
}

void WriteForwarder::PutOff(const WriteInFlight& flight, ServerId server) {
  const int earlier_attempts = flight.write->NoteFailed(server) - 1;
  ResendLater(flight, server, std::max(earlier_attempts, 0));
}

void WriteForwarder::ResendLater(const WriteInFlight& flight, ServerId server, int attempts) {
  if (flight.write->finished()) return;
  const auto delay = std::chrono::milliseconds(std::min(5 << std::min(attempts, 6), 300));
  // A resend covers all failed writes, and each failure sets a timer. Only the timer of a write's
  // latest attempt acts, or their number would multiply with every round.
  const int made = flight.write->AttemptsAt(server);
  parts_.workers.urgent.RunAfter(delay, [this, flight, server, made] {
    if (flight.write->AttemptsAt(server) <= made) Resend(*flight.group, flight.gate, server);
  });
}

void WriteForwarder::Resend(PlacementGroup& group, const ChunkGatePtr& gate, ServerId server) {
  gate->OrderResend([this, &group, gate, server] {
    bool follows_small_write = false;
    for (const PendingWritePtr& write : gate->Writes()) {
      // Only a faulty client writes one chunk in two groups. That write has timers of its own.
      if (PgId(write->ordered().request.chunk().group()) != group.id()) continue;
      const RequiredMembers required = group.Required();
      if (required.assignment.role != OwnRole::kPrimary) continue;
      if (std::ranges::count(required.servers, server) == 0) continue;
      if (write->IsRelayedTo(server)) return;  // The later ones are sent when its relay has ended.
      // A small write takes another connection, which may be stalled. The member would refuse this
      // one until then, and be reported for it. The confirmation of the small one resumes here.
      if (follows_small_write && write->ordered().is_bulk) return;
      follows_small_write |= !write->ordered().is_bulk && write->IsUnconfirmedAt(server) &&
                             required.assignment.row->IsActive(server);
      if (!write->BeginResend(server)) continue;
      Send({write, gate, &group}, {server}, v1::ReplicateRequest::SYNC_NONE, nullptr);
    }
  });
}

void WriteForwarder::Settle(const WriteInFlight& flight) {
  PendingWrite& write = *flight.write;
  const RequiredMembers required = flight.group->RequiredForWrite(write.ordered().id);
  const GroupRow& row = *required.assignment.row;
  if (required.assignment.role != OwnRole::kPrimary) {
    if (!End(flight, /*is_complete=*/false)) return;
    return write.Reject(
        Status::Error(ErrorCode::kStaleEpoch, "placement group {} has a newer epoch", row.id));
  }
  const std::optional<WriteProgress::Verdict> verdict = write.Judge(required.servers);
  if (!verdict) return;
  for (const ServerId server : verdict->joined) ResendLater(flight, server, 0);
  // Nothing is answered before the activation (rule C3). That changes the map, which resumes this.
  if (!verdict->complete || !row.activated || !End(flight, /*is_complete=*/true)) return;
  const ChunkVersion version = write.ordered().version;
  write.Acknowledge(MakeAnswer(row.id, version, flight.gate->present_blocks),
                    verdict->synced && row.epoch == version.epoch);
}

bool WriteForwarder::End(const WriteInFlight& flight, bool is_complete) {
  if (!flight.write->Finish(is_complete)) return false;
  if (is_complete) flight.group->CloseVersion(flight.write->ordered().version);
  flight.group->RemoveWrite(*flight.write);
  flight.gate->EndWrite(*flight.write, is_complete);
  return true;
}

// If this fails, the reply says that the write is not synced, and the client's sync gets the error.
void WriteForwarder::SyncHere(const PendingWritePtr& write) {
  const OrderedWrite& ordered = write->ordered();
  write->NoteSyncedHere(parts_.disk.SyncAfterWrite(ordered.id, ordered.sync).ok());
}

}  // namespace cairn
