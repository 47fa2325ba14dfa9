#include "client/chunks/chunk_client.h"

#include <algorithm>
#include <utility>

#include "client/chunks/token_renewal.h"
#include "common/backoff.h"
#include "common/call_trace.h"
#include "common/code_geometry.h"
#include "common/crc32c.h"
#include "common/logging.h"
#include "common/retry.h"
#include "namespace/snapshot_ids.h"
#include "rpc/attempt_deadline.h"
#include "rpc/pool_layout.h"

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

std::optional<UnverifiedBlocks> BlocksOfReply(const Result<RawReply>& reply, size_t length) {
  if (!reply.has_value() || reply->payload.size() != length) return std::nullopt;
  const auto response = reply->Parse<v1::ReadChunkResponse>();
  if (!response.has_value() || response->absent()) return std::nullopt;
  if (static_cast<size_t>(response->crcs_size()) != length / kBlockSize) return std::nullopt;
  return UnverifiedBlocks{reply->payload, {response->crcs().begin(), response->crcs().end()}};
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

// A pool can be removed once its files have moved. No disk is then left to refuse an old token.
Status ChunkClient::RenewTokenOfRemovedPool(ChunkFile& file, uint32_t index, TokenUse use,
                                            Deadline deadline) {
  const auto places = file.tokens().GetPlaced(use).places;
  const v1::Layout layout = places == nullptr         ? file.layout()
                            : use == TokenUse::kWrite ? places->layout
                                                      : places->ForRead(index);
  const auto is_retired = [&](const v1::BaseLayer& base) {
    return CountsForChunk(base, index) && map_->IsRetired(LayoutIn(base.place(), layout), index);
  };
  const bool syncs_bases = use == TokenUse::kSync && places != nullptr;
  const bool is_outdated = map_->IsRetired(layout, index) ||
                           (syncs_bases && std::ranges::any_of(places->bases, is_retired));
  if (!is_outdated) return OkStatus();
  const BootTime began = SystemClock().Now();
  RenewTokens(*metadata_, file, began, Earlier(deadline, kLongestRefresh));
  if (file.tokens().WasAnsweredSince(began) && !file.tokens().IsGone()) return OkStatus();
  return Status::Error(ErrorCode::kTokenRefused, "inode {} has left a removed pool", file.id());
}

Result<ChunkClient::Access> ChunkClient::GetAccess(ChunkFile& file, uint32_t index, TokenUse use,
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
  if (map_->has_retired_groups()) {
    RETURN_IF_ERROR(RenewTokenOfRemovedPool(file, index, use, deadline));
  }
  // The layout is taken first. A newer one then comes with its generation, which an older token
  // does not serve (rule E1).
  Access access{{}, file.layout(), nullptr};
  access.address = file.AddressOf(index);
  access.address.set_inode(file.id().value);
  access.address.set_session(file.session().value);
  FileTokens::PlacedToken token = file.tokens().GetPlaced(use);
  access.address.set_token(std::move(token.token));
  access.places = std::move(token.places);
  if (access.places != nullptr) access.layout = access.places->layout;
  return access;
}

Result<ChunkClient::Target> ChunkClient::RouteTo(v1::ChunkAddress address, v1::Layout layout,
                                                 Deadline deadline) {
  ASSIGN_OR_RETURN(Route route, map_->Locate(layout, address.index(), deadline));
  address.set_group(route.group.value);
  address.set_epoch(route.epoch.value);
  return Target{std::move(route), std::move(address), std::move(layout)};
}

Result<ChunkClient::Target> ChunkClient::FindTarget(ChunkFile& file, uint32_t index, TokenUse use,
                                                    Deadline deadline) {
  const BootTime began = SystemClock().Now();
  ASSIGN_OR_RETURN(Access access, GetAccess(file, index, use, deadline));
  if (access.places != nullptr && use != TokenUse::kWrite) {
    access.layout = access.places->ForRead(index);
  }
  Result<Target> target = RouteTo(std::move(access.address), access.layout, deadline);
  // The map that shows the pool as removed may have come only now.
  if (!target && map_->IsRetired(access.layout, index) && !file.tokens().WasAnsweredSince(began)) {
    return Fail(ErrorCode::kTokenRefused, "inode {} has left a removed pool", file.id());
  }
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
  } else if (const Status map = map_->Refresh(failure.failed, file.LayoutForRead(0), deadline);
             !map.ok()) {
    LOG_DEBUG("could not fetch the cluster map cause=\"{}\"", map);
  } else if (IsOutage(code) && map_->HasSeveralPools()) {
    // The file may have moved, and no disk of its former pool is left to refuse the token.
    constexpr Duration kTokenRecheck = std::chrono::seconds(3);
    RenewTokens(*metadata_, file, failure.began + -kTokenRecheck, deadline);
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
    pool_->Submit([this, layout = file.LayoutForRead(0)] {
      (void)map_->Refresh(clock_.Now(), layout, Deadline::After(kLongestRefresh));
    });
  }
  const bool is_bulk = TrafficOf(request.length()) == Traffic::kBulk;
  if (!is_bulk && copies.front().distance != Distance::kOwnHost) scheduler_.NoteSmallRead();
  return std::make_shared<HedgedRead>(*channels_, balancer_, copies, std::move(request),
                                      kLongestRead, deadline);
}

Result<absl::InlinedVector<ChunkClient::PlannedRead, 1>> ChunkClient::PlanReads(
    Target target, uint64_t offset, size_t length, bool must_exist) const {
  absl::InlinedVector<PlannedRead, 1> reads;
  if (!target.route.is_coded) {
    PlannedRead& read = reads.emplace_back();
    read.request = MakeReadRequest(std::move(target.address), offset, length, must_exist);
    read.copies = RankCopies(target.route, RangeOf(read.request));
    return reads;
  }
  for (const uint64_t end = offset + length; offset < end;) {
    const size_t size = std::min(kCellBytes - (offset % kCellBytes), end - offset);
    PlannedRead& read = reads.emplace_back();
    read.request = MakeReadRequest(target.address, offset, size, must_exist);
    read.copies = map_->GetCopiesOfCell(target.layout, target.address.index(),
                                        read.request.offset() / kBlockSize);
    if (read.copies.empty())
      return Fail(ErrorCode::kUnavailable, "no part of the chunk has a disk");
    read.request.mutable_chunk()->set_group(read.copies.front().route.group.value);
    read.request.mutable_chunk()->set_epoch(read.copies.front().route.epoch.value);
    balancer_->Rank(read.copies, RangeOf(read.request));
    offset += size;
  }
  return reads;
}

Result<Payload> ChunkClient::ReadCells(ChunkFile& file, std::span<PlannedRead> reads,
                                       Deadline deadline) {
  std::vector<std::shared_ptr<HedgedRead>> started;
  for (const PlannedRead& read : reads) {
    started.push_back(MakeRead(file, read.copies, read.request, deadline));
    started.back()->Start(nullptr);
  }
  std::vector<Payload> cells;
  for (size_t i = 0; i < reads.size(); ++i) {
    ASSIGN_OR_RETURN(const RawReply reply, started[i]->Await(deadline));
    ASSIGN_OR_RETURN(cells.emplace_back(),
                     VerifyRead(RangeOf(reads[i].request), reads[i].request.must_exist(), reply));
  }
  return Concatenate(cells);
}

Result<Payload> ChunkClient::ReadOnce(ChunkFile& file, uint64_t offset, size_t length,
                                      bool must_exist, Deadline deadline) {
  const uint32_t chunk_size = file.chunk_size();
  const auto index = static_cast<uint32_t>(offset / chunk_size);
  ASSIGN_OR_RETURN(Target target, FindTarget(file, index, TokenUse::kRead, deadline));
  must_exist = must_exist && file.HasChunk(index);  // The file may have been truncated meanwhile.
  ASSIGN_OR_RETURN(auto reads, PlanReads(std::move(target), offset, length, must_exist));
  if (reads.size() > 1) return ReadCells(file, {reads.data(), reads.size()}, deadline);
  auto& [request, copies] = reads.front();
  const ReadRange range = RangeOf(request);
  if (file.tokens().MayReadLocally(request.chunk().generation())) {
    std::optional<Payload> here =
        local_->Read(copies.front().route, request.chunk(), range.offset, range.length);
    if (here.has_value()) return *std::move(here);
  }
  ASSIGN_OR_RETURN(const RawReply reply,
                   MakeRead(file, copies, std::move(request), deadline)->Run());
  Result<Payload> bytes = VerifyRead(range, must_exist, reply);
  if (!bytes.has_value()) balancer_->PreferPrimary(copies.front().route.group);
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

std::vector<std::weak_ptr<HedgedRead>> ChunkClient::Prefetch(ChunkFile& file, uint64_t offset,
                                                             size_t length, Deadline deadline,
                                                             PrefetchDone done) {
  const auto index = static_cast<uint32_t>(offset / file.chunk_size());
  auto reads = FindTarget(file, index, TokenUse::kRead, deadline).and_then([&](Target target) {
    return PlanReads(std::move(target), offset, length, /*must_exist=*/true);
  });
  if (!reads.has_value()) {
    done(std::nullopt);
    return {};
  }
  const auto joined = std::make_shared<JoinedRead>(reads->size(), std::move(done));
  std::vector<std::weak_ptr<HedgedRead>> started;
  for (auto& [request, copies] : *reads) {
    const auto on_reply = [joined, piece = started.size(),
                           size = request.length()](const Result<RawReply>& reply) {
      joined->Add(piece, BlocksOfReply(reply, size));
    };
    const std::shared_ptr<HedgedRead> read = MakeRead(file, copies, std::move(request), deadline);
    started.push_back(read);
    read->Start(on_reply);
  }
  return started;
}

bool ChunkClient::ReadsLocally(const ChunkFile& file, uint32_t index) const {
  if (!file.tokens().MayReadLocally()) return false;
  const Result<Route> route = map_->Get(file.LayoutForRead(index), index);
  if (!route.has_value()) return false;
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
  for (size_t tries = 0;; ++tries) {
    const BootTime began = SystemClock().Now();
    Status status;
    if (Result<Target> target = FindTarget(file, index, TokenUse::kSync, deadline);
        target.has_value()) {
      if (target->route.is_coded) {  // The disk of any part can answer.
        std::vector<Copy> disks = map_->GetCopiesOfCell(target->layout, index, 0);
        balancer_->Rank(disks, {{file.id(), index}});
        if (!disks.empty()) target->route = disks[tries % disks.size()].route;
      }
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
