#include "client/chunks/chunk_client.h"

#include <algorithm>
#include <utility>

#include "client/chunks/token_renewal.h"
#include "common/backoff.h"
#include "common/call_trace.h"
#include "common/crc32c.h"
#include "common/logging.h"
#include "common/retry.h"
#include "namespace/snapshot_ids.h"
#include "rpc/attempt_deadline.h"

namespace cairn::client {

namespace {

// A silent primary is replaced within kMemberRemoved, so waiting longer for one reply is useless.
constexpr Duration kLongestRead = timing::kMemberRemoved + std::chrono::milliseconds(500);
constexpr int kReadsOfDamage = 2;

Payload Zeros(size_t length) {
  Payload zeros = Payload::Allocate(length);
  std::fill(zeros.writable().begin(), zeros.writable().end(), std::byte{0});
  return zeros;
}

Result<Payload> VerifyRead(const ReadRange& range, bool must_exist, const RawReply& reply) {
  ASSIGN_OR_RETURN(v1::ReadChunkResponse response, reply.Parse<v1::ReadChunkResponse>());
  if (response.absent()) {
    if (!must_exist) return Zeros(range.length);
    return Fail(ErrorCode::kIoError, "chunk {}/{} is missing", range.chunk.inode.value,
                range.chunk.index);
  }
  std::vector<uint32_t> crcs(response.crcs().begin(), response.crcs().end());
  if (reply.payload.size() != range.length || PieceCrcs(reply.payload.bytes(), 0) != crcs) {
    return Fail(ErrorCode::kCorruption, "checksum mismatch in chunk {}/{} at offset {}",
                range.chunk.inode.value, range.chunk.index, range.offset);
  }
  return reply.payload;
}

v1::ReadChunkRequest MakeReadRequest(v1::ChunkAddress chunk, uint64_t offset, size_t length,
                                     bool must_exist) {
  v1::ReadChunkRequest request;
  request.set_offset(static_cast<uint32_t>(offset % chunk.chunk_size()));
  request.set_length(static_cast<uint32_t>(length));
  request.set_must_exist(must_exist);
  *request.mutable_chunk() = std::move(chunk);
  return request;
}

std::vector<bool> BitsOf(const v1::MapChunkResponse& map, uint32_t chunk_size) {
  // A chunk that was written and is missing is no hole. The read mends it, or fails (rule C10).
  if (map.absent()) return std::vector<bool>(chunk_size / kBlockSize, true);
  std::vector<bool> present(std::min<size_t>(map.present().size() * 8, chunk_size / kBlockSize));
  for (size_t block = 0; block < present.size(); ++block) {
    const auto byte = static_cast<unsigned char>(map.present()[block / 8]);
    present[block] = (byte >> block % 8 & 1) != 0;
  }
  return present;
}

}  // namespace

std::vector<uint32_t> PieceCrcs(std::span<const std::byte> data, uint64_t offset) {
  std::vector<uint32_t> crcs;
  crcs.reserve(data.size() / kBlockSize + 2);
  while (!data.empty()) {
    size_t piece = std::min<size_t>(data.size(), kBlockSize - offset % kBlockSize);
    crcs.push_back(Crc32c(data.first(piece)));
    data = data.subspan(piece);
    offset += piece;
  }
  return crcs;
}

ChunkClient::ChunkClient(ChannelPool* channels, ClusterMapCache* map, MetadataClient* metadata,
                         ThreadPool* pool, NearFull* near_full, LocalReads* local,
                         std::optional<uint64_t> write_window_bytes)
    : channels_(channels),
      map_(map),
      metadata_(metadata),
      pool_(pool),
      near_full_(near_full),
      local_(local),
      scheduler_(write_window_bytes) {
  // A mount that restarts and resumes its session must not reuse earlier sequence numbers.
  WallTime now = SystemClock().WallNow();
  next_sequence_ = static_cast<uint64_t>(now.seconds) * 1'000'000'000 + now.nanoseconds;
}

Result<ChunkClient::Target> ChunkClient::FindTarget(ChunkFile& file, uint32_t index, TokenUse use,
                                                    Deadline deadline) {
  if (Status alive = metadata_->session().CheckAlive(file.session(), file.id()); !alive.ok()) {
    local_->EndSession(file.session());
    return Fail(std::move(alive));
  }
  if (file.tokens().For(use) == kDeferredToken) {
    RenewTokens(*metadata_, file, SystemClock().Now(), deadline);
  }
  if (use == TokenUse::kRead && file.tokens().IsReadOutdated()) {
    RenewTokens(*metadata_, file, SystemClock().Now(), Earlier(deadline, kLongestRefresh));
    if (file.tokens().IsReadOutdated()) {
      return Fail(ErrorCode::kTokenRefused, "inode {} has no token for its new layer", file.id());
    }
  }
  if (IsInSnapshot(file.id()) && file.tokens().IsGone()) {
    return Fail(ErrorCode::kStaleHandle, "the snapshot of inode {} was removed", file.id());
  }
  Target target;
  target.address = file.AddressOf(index);
  target.address.set_inode(file.id().value);
  target.address.set_session(file.session().value);
  target.address.set_token(file.tokens().For(use));
  ASSIGN_OR_RETURN(target.route, map_->Locate(file.layout(), index, deadline));
  target.address.set_group(target.route.group.value);
  target.address.set_epoch(target.route.epoch.value);
  return target;
}

Status ChunkClient::RefetchFile(ChunkFile& file, Deadline deadline) {
  ASSIGN_OR_RETURN(const v1::EntryResponse entry,
                   metadata_->FetchOpenFile(file.id(), file.session(), deadline));
  file.Learn(entry);
  return OkStatus();
}

bool ChunkClient::PrepareRetry(ChunkFile& file, const FailedTry& failure, Deadline deadline) {
  deadline = Earlier(deadline, kLongestRefresh);
  const ErrorCode code = failure.status.code();
  // Nothing in a snapshot is cut, but its chunks may have been moved or removed.
  if (code == ErrorCode::kTokenRefused ||
      (code == ErrorCode::kStaleGeneration && IsInSnapshot(file.id()))) {
    RenewTokens(*metadata_, file, failure.began, deadline);
    return file.tokens().WasAnsweredSince(failure.began);
  }
  if (code == ErrorCode::kStaleGeneration) {
    return !MayRetryUnchanged(RefetchFile(file, deadline).code());
  }
  if (code == ErrorCode::kUnknownSession) {
    metadata_->session().CheckSoon();
  } else if (code == ErrorCode::kFenced) {
    metadata_->session().Lost(file.session());  // The next try fails with kIoError (rule L1).
  } else if (const Status map = map_->Refresh(failure.failed, file.layout(), deadline); !map.ok()) {
    LOG_DEBUG("could not fetch the cluster map cause=\"{}\"", map);
  }
  return true;
}

std::vector<Copy> ChunkClient::RankCopies(const Route& route, const ReadRange& range) const {
  std::vector<Copy> copies = map_->GetCopies(route);
  balancer_->Rank(copies, range);
  return copies;
}

std::shared_ptr<HedgedRead> ChunkClient::MakeRead(ChunkFile& file, const std::vector<Copy>& copies,
                                                  v1::ReadChunkRequest request, Deadline deadline) {
  if (const std::optional<BootTime> quiet_since = file.QuietSince()) {
    const auto quiet = (clock_.Now() - *quiet_since) / std::chrono::milliseconds(1);
    request.set_quiet_ms(static_cast<uint64_t>(std::max<int64_t>(quiet, 0)));
  }
  if (map_->ClaimRefresh()) {
    pool_->Submit([this, layout = file.layout()] {
      (void)map_->Refresh(clock_.Now(), layout, Deadline::After(kLongestRefresh));
    });
  }
  const bool is_bulk = TrafficOf(request.length()) == Traffic::kBulk;
  if (!is_bulk && copies.front().distance != Distance::kOwnHost) scheduler_.NoteSmallRead();
  return std::make_shared<HedgedRead>(*channels_, balancer_, copies, std::move(request),
                                      kLongestRead, deadline);
}

Result<Payload> ChunkClient::ReadOnce(ChunkFile& file, uint64_t offset, size_t length,
                                      bool must_exist, Deadline deadline) {
  const uint32_t chunk_size = file.chunk_size();
  const auto index = static_cast<uint32_t>(offset / chunk_size);
  ASSIGN_OR_RETURN(Target target, FindTarget(file, index, TokenUse::kRead, deadline));
  must_exist = must_exist && file.HasChunk(index);  // The file may have been truncated meanwhile.
  v1::ReadChunkRequest request =
      MakeReadRequest(std::move(target.address), offset, length, must_exist);
  const ReadRange range = RangeOf(request);
  const std::vector<Copy> copies = RankCopies(target.route, range);
  if (file.tokens().MayReadLocally(request.chunk().generation())) {
    std::optional<Payload> here =
        local_->Read(copies.front().route, request.chunk(), range.offset, range.length);
    if (here.has_value()) return *std::move(here);
  }
  ASSIGN_OR_RETURN(const RawReply reply,
                   MakeRead(file, copies, std::move(request), deadline)->Run());
  Result<Payload> bytes = VerifyRead(range, must_exist, reply);
  if (!bytes.has_value()) balancer_->PreferPrimary(target.route.group);
  return bytes;
}

Result<Payload> ChunkClient::Read(ChunkFile& file, uint64_t offset, size_t length, bool must_exist,
                                  Deadline deadline) {
  const ScopedWait waiting(WaitCause::kChunkserver);
  Backoff backoff;
  int damaged = 0;
  bool missed = false;
  for (;;) {
    const BootTime began = SystemClock().Now();
    Result<Payload> bytes = ReadOnce(file, offset, length, must_exist, deadline);
    if (bytes.has_value()) return bytes;
    BootTime failed = SystemClock().Now();
    Status status = bytes.error();
    if (status.code() == ErrorCode::kCorruption) {
      if (++damaged < kReadsOfDamage) continue;
      LOG_ERROR("checksum mismatch on read inode={} offset={}", file.id(), offset);
      return Fail(ErrorCode::kIoError, "{}", status.message());
    }
    if (file.QuietSince()) return bytes;
    if (status.code() == ErrorCode::kChunkMissing) {
      // Either our map is old, or every copy is gone.
      if (std::exchange(missed, true)) return Fail(ErrorCode::kIoError, "{}", status.message());
      status = Status(ErrorCode::kStaleGeneration, status.message());
    }
    if (!IsRetryable(status.code()) || !backoff.Sleep(deadline)) return bytes;
    PrepareRetry(file, {status, began, failed}, deadline);
  }
}

std::weak_ptr<HedgedRead> ChunkClient::Prefetch(ChunkFile& file, uint64_t offset, size_t length,
                                                Deadline deadline, PrefetchDone done) {
  const auto index = static_cast<uint32_t>(offset / file.chunk_size());
  Result<Target> target = FindTarget(file, index, TokenUse::kRead, deadline);
  if (!target.has_value()) {
    done(std::nullopt);
    return {};
  }
  v1::ReadChunkRequest request =
      MakeReadRequest(std::move(target->address), offset, length, /*must_exist=*/true);
  const std::vector<Copy> copies = RankCopies(target->route, RangeOf(request));
  const std::shared_ptr<HedgedRead> read = MakeRead(file, copies, std::move(request), deadline);
  read->Start([length, done = std::move(done)](const Result<RawReply>& reply) {
    if (!reply.has_value() || reply->payload.size() != length) return done(std::nullopt);
    const auto response = reply->Parse<v1::ReadChunkResponse>();
    if (!response.has_value() || response->absent()) return done(std::nullopt);
    done(UnverifiedBlocks{reply->payload, {response->crcs().begin(), response->crcs().end()}});
  });
  return read;
}

bool ChunkClient::ReadsLocally(const ChunkFile& file, uint32_t index) const {
  const Result<Route> route = map_->Get(file.layout(), index);
  if (!route.has_value() || !file.tokens().MayReadLocally()) return false;
  const ChunkId chunk{file.id(), index};
  return local_->WillRead(RankCopies(*route, {chunk}).front().route, chunk);
}

Result<std::vector<bool>> ChunkClient::FetchPresent(ChunkFile& file, uint32_t index,
                                                    bool with_zeros, Deadline deadline) {
  v1::MapChunkRequest request;
  request.set_with_zeros(with_zeros);
  ASSIGN_OR_RETURN(const v1::MapChunkResponse map, FetchMap(file, index, request, deadline));
  return BitsOf(map, request.chunk().chunk_size());
}

Result<v1::MapChunkResponse> ChunkClient::FetchMap(ChunkFile& file, uint32_t index,
                                                   v1::MapChunkRequest& request,
                                                   Deadline deadline) {
  Backoff backoff;
  for (;;) {
    const BootTime began = SystemClock().Now();
    Status status;
    if (Result<Target> target = FindTarget(file, index, TokenUse::kSync, deadline);
        target.has_value()) {
      *request.mutable_chunk() = std::move(target->address);
      auto map = ChannelTo(target->route)
                     ->Call<v1::MapChunkResponse>(v1::CHUNK_MAP, request,
                                                  AttemptDeadline(deadline, kLongestRead));
      if (map.has_value()) return map;
      status = map.error();
    } else {
      status = target.error();
    }
    if (file.QuietSince() || !IsRetryable(status.code()) || !backoff.Sleep(deadline)) {
      return Fail(status);
    }
    PrepareRetry(file, {status, began, SystemClock().Now()}, deadline);
  }
}

}  // namespace cairn::client
