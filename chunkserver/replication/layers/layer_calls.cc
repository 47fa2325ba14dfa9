#include "chunkserver/replication/layers/layer_calls.h"

#include <memory>
#include <optional>

#include "chunkserver/replication/core/wire.h"
#include "common/await.h"
#include "common/retry.h"

namespace cairn {
namespace {

constexpr Duration kForeignRowWait = std::chrono::seconds(1);
constexpr Duration kForeignRowLook = std::chrono::milliseconds(2);
constexpr Duration kSilenceRemembered = std::chrono::seconds(5);
constexpr Duration kLayerWritePatience = std::chrono::seconds(15);

}  // namespace

// The answers to calls that run in parallel.
class LayerCalls::Replies : public std::enable_shared_from_this<Replies> {
 public:
  explicit Replies(size_t count) : replies_(count) {}

  Channel::Callback Expect(size_t call) {
    absl::MutexLock lock(&mu_);
    ++pending_;
    return [self = shared_from_this(), call](Result<RawReply> reply) {
      absl::MutexLock locked(&self->mu_);
      self->replies_[call] = std::move(reply);
      --self->pending_;
    };
  }

  // Each call has its own deadline.
  std::vector<Result<RawReply>> Await() {
    absl::MutexLock lock(&mu_);
    const auto has_all = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return pending_ == 0; };
    while (!AwaitUntil(mu_, has_all, Deadline::After(std::chrono::hours(1)))) continue;
    return std::move(replies_);
  }

 private:
  absl::Mutex mu_;
  size_t pending_ ABSL_GUARDED_BY(mu_) = 0;
  std::vector<Result<RawReply>> replies_ ABSL_GUARDED_BY(mu_);
};

void LayerCalls::AwaitRows(const ChunkGroups& groups, std::span<const uint64_t> epochs) {
  const auto is_known = [&](uint32_t part) {
    const GroupRowPtr row = parts_.table.Current(groups.Of(part)).row;
    return row != nullptr && (epochs.empty() || row->epoch >= Epoch(epochs[part]));
  };
  const Deadline deadline = Deadline::After(kForeignRowWait);
  std::optional<uint64_t> asked_at;
  do {
    const uint64_t refreshes = parts_.table.refreshes();
    bool knows_all = true;
    for (uint32_t part = 0; part < groups.count(); ++part) {
      if (is_known(part)) continue;
      knows_all = false;
      if (asked_at != refreshes) parts_.table.Want(groups.Of(part));
    }
    if (knows_all) return;
    if (std::exchange(asked_at, refreshes) != refreshes) parts_.table.WantRefresh();
  } while (!deadline.Passed() && parts_.workers.foreign.Pause(kForeignRowLook));
}

// The first refresh may have been requested before the rows were wanted.
void LayerCalls::RenewRows(const GroupSet& set) {
  const Deadline deadline = Deadline::After(kForeignRowWait);
  for (int round = 0; round < 2; ++round) {
    const uint64_t refreshes = parts_.table.refreshes();
    for (uint32_t part = 0; part < set.code.parts(); ++part) parts_.table.Want(set.At(part));
    parts_.table.WantRefresh();
    while (parts_.table.refreshes() == refreshes) {
      if (deadline.Passed() || !parts_.workers.foreign.Pause(kForeignRowLook)) return;
    }
  }
}

Result<ServerId> LayerCalls::FindPrimary(PgId group) const {
  const GroupRowPtr row = parts_.table.Current(group).row;
  if (row != nullptr && row->is_lost) {
    return Fail(ErrorCode::kIoError, "placement group {} was given up", group);
  }
  const std::optional<ServerId> primary = row == nullptr ? std::nullopt : row->primary();
  if (primary) return *primary;
  return Fail(ErrorCode::kUnavailable, "placement group {} has no known primary", group);
}

// A group that is bypassed for its row gets no call, so no failure would request a newer row.
bool LayerCalls::IsSilent(PgId group) const {
  const GroupRowPtr row = parts_.table.Current(group).row;
  const Result<ServerId> primary = FindPrimary(group);
  if (!primary || row == nullptr || row->IsRebuilding()) parts_.table.Want(group);
  if (!primary) return true;
  absl::MutexLock lock(&mu_);
  const auto until = silent_until_.find(*primary);
  return until != silent_until_.end() && clock_.Now() < until->second;
}

void LayerCalls::NoteFailure(PgId group, const Status& status) {
  const ErrorCode code = status.code();
  if (code == ErrorCode::kCorruption || code == ErrorCode::kIoError) return;
  parts_.table.Want(group);
  if (code == ErrorCode::kStaleEpoch || code == ErrorCode::kNotPrimary) parts_.table.WantRefresh();
  const Result<ServerId> primary = FindPrimary(group);
  if (!primary || !IsPeerUnreachable(code)) return;
  absl::MutexLock lock(&mu_);
  silent_until_[*primary] = clock_.Now() + kSilenceRemembered;
}

Result<LayerReply> LayerCalls::Take(const v1::ReadLayerRequest& request, Result<RawReply> raw) {
  const PgId group(request.chunk().group());
  if (!raw) {
    NoteFailure(group, raw.error());
    return Fail(raw.error());
  }
  ASSIGN_OR_RETURN(v1::ReadLayerResponse response, raw->Parse<v1::ReadLayerResponse>());
  const size_t size = raw->payload.size();
  const bool reads = request.action() == v1::ReadLayerRequest::READ && !response.absent();
  const bool has_size =
      reads ? size == size_t{request.block_count()} * kBlockSize : size % kBlockSize == 0;
  if (!has_size || (size > 0 && !CrcsMatch(0, raw->payload.bytes(), ToVector(response.crcs())))) {
    return Fail(ErrorCode::kBusy, "blocks from placement group {} were corrupt on arrival", group);
  }
  return LayerReply{std::move(response), std::move(raw->payload)};
}

std::vector<Result<LayerReply>> LayerCalls::ReadAll(std::span<const v1::ReadLayerRequest> requests,
                                                    Duration patience) {
  const auto pending = std::make_shared<Replies>(requests.size());
  const auto send = [&](size_t i) {
    const v1::ReadLayerRequest& request = requests[i];
    const Result<ServerId> primary = FindPrimary(PgId(request.chunk().group()));
    if (!primary) return pending->Expect(i)(Fail(primary.error()));
    const bool is_bulk = TrafficOf(size_t{request.block_count()} * kBlockSize) == Traffic::kBulk;
    (parts_.peers.*(is_bulk ? &Peers::CallBulkAsync : &Peers::CallAsync))(
        *primary, v1::CHUNK_READ_LAYER, request, {}, Deadline::WithoutProgress(patience),
        pending->Expect(i));
  };
  std::vector<size_t> own;
  for (size_t i = 0; i < requests.size(); ++i) {
    IsOwn(PgId(requests[i].chunk().group())) ? own.push_back(i) : send(i);
  }
  std::vector<std::optional<Result<LayerReply>>> local(requests.size());
  for (const size_t i : own) {
    Result<LayerReply> reply = ReadStoredLayer(parts_, requests[i]);
    // Only the service asks the other replicas, or repairs from them.
    const bool holds_parts =
        parts_.table.Current(PgId(requests[i].chunk().group())).row->holds_parts;
    reply || holds_parts ? void(local[i] = std::move(reply)) : send(i);
  }
  std::vector<Result<RawReply>> raw = pending->Await();
  std::vector<Result<LayerReply>> replies;
  replies.reserve(requests.size());
  for (size_t i = 0; i < requests.size(); ++i) {
    replies.push_back(local[i] ? *std::move(local[i]) : Take(requests[i], std::move(raw[i])));
  }
  return replies;
}

std::vector<Result<LayerReply>> LayerCalls::ReadFromMembers(const v1::ReadLayerRequest& request) {
  std::vector<Result<LayerReply>> replies;
  const GroupRowPtr row = parts_.table.Current(PgId(request.chunk().group())).row;
  if (row == nullptr) return replies;
  const std::vector<ServerId> members = row->Active(ServerId());
  const auto pending = std::make_shared<Replies>(members.size());
  for (size_t i = 0; i < members.size(); ++i) {
    parts_.peers.CallAsync(members[i], v1::CHUNK_READ_LAYER, request, {},
                           Deadline::WithoutProgress(kLayerWritePatience), pending->Expect(i));
  }
  for (Result<RawReply>& raw : pending->Await()) replies.push_back(Take(request, std::move(raw)));
  return replies;
}

std::vector<Result<v1::WriteLayerResponse>> LayerCalls::WriteAll(std::span<const Write> writes) {
  const auto pending = std::make_shared<Replies>(writes.size());
  for (size_t i = 0; i < writes.size(); ++i) {
    const Result<ServerId> primary = FindPrimary(PgId(writes[i].request.chunk().group()));
    if (!primary) {
      pending->Expect(i)(Fail(primary.error()));
      continue;
    }
    parts_.peers.CallBulkAsync(*primary, v1::CHUNK_WRITE_LAYER, writes[i].request,
                               writes[i].payload, Deadline::WithoutProgress(kLayerWritePatience),
                               pending->Expect(i));
  }
  std::vector<Result<v1::WriteLayerResponse>> replies;
  for (const Result<RawReply>& raw : pending->Await()) {
    replies.push_back(raw ? raw->Parse<v1::WriteLayerResponse>() : Fail(raw.error()));
  }
  return replies;
}

void LayerCalls::RequestRepair(PgId group, ChunkId part) {
  const Result<ServerId> primary = FindPrimary(group);
  if (!primary) return;
  v1::ReadLayerRequest request;
  request.set_action(v1::ReadLayerRequest::REPAIR);
  request.mutable_chunk()->set_group(group.value);
  request.mutable_chunk()->set_inode(part.inode.value);
  request.mutable_chunk()->set_index(part.index);
  parts_.peers.CallAsync(*primary, v1::CHUNK_READ_LAYER, request, {},
                         Deadline::After(kLongLayerPatience), [](const Result<RawReply>&) {});
}

}  // namespace cairn
