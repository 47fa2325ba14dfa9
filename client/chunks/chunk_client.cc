#include "client/chunks/chunk_client.h"

#include <algorithm>
#include <utility>

#include "client/chunks/token_renewal.h"
#include "common/backoff.h"
#include "common/crc32c.h"
#include "common/logging.h"
#include "common/retry.h"
#include "namespace/snapshot_ids.h"

namespace cairn::client {

namespace {

// A silent primary is replaced within kMemberRemoved, so waiting longer for one reply is useless.
constexpr Duration kLongestRead = timing::kMemberRemoved + std::chrono::milliseconds(500);
// A primary finishes its writes once a silent member is removed.
constexpr Duration kLongestWrite = timing::kMemberRemoved * 2;
constexpr Duration kLongestRefresh = std::chrono::seconds(2);
constexpr int kReadsOfDamage = 2;
// A write that has not got through after this time counts as kept.
constexpr Duration kAwayAfter = std::chrono::seconds(1);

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
    return Fail(ErrorCode::kCorruption, "chunk {}/{} does not match its checksums at {}",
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
      windows_(write_window_bytes) {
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
    LOG_DEBUG("cluster map not fetched cause=\"{}\"", map);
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
  if (!is_bulk && copies.front().distance != Distance::kOwnHost)
    windows_.NoteSmallRead(clock_.Now());
  const bool queues_up = copies.size() > 1 && is_bulk;
  const Duration timeout = kLongestRead + (queues_up ? balancer_->Backlog() : Duration::zero());
  return std::make_shared<HedgedRead>(*channels_, balancer_, copies, std::move(request), timeout,
                                      deadline);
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
      LOG_ERROR("read fails its checksums inode={} offset={}", file.id(), offset);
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

WriteWindow ChunkClient::WindowOf(const v1::Layout& layout, uint32_t index,
                                  bool is_new_chunk) const {
  const Result<Route> route = map_->Get(layout, index);
  // The first frame fetches the map. It is whole, because the primary may be on this host.
  if (!route.has_value()) return windows_.Of({}, Distance::kOwnHost);
  return windows_.Of({route->server, route->group}, map_->GetDistance(route->server), is_new_chunk);
}

Result<std::vector<bool>> ChunkClient::FetchPresent(ChunkFile& file, uint32_t index,
                                                    Deadline deadline) {
  Backoff backoff;
  for (;;) {
    const BootTime began = SystemClock().Now();
    Status status;
    if (Result<Target> target = FindTarget(file, index, TokenUse::kSync, deadline);
        target.has_value()) {
      v1::MapChunkRequest request;
      *request.mutable_chunk() = std::move(target->address);
      const uint32_t chunk_size = request.chunk().chunk_size();
      const auto map =
          ChannelTo(target->route)
              ->Call<v1::MapChunkResponse>(v1::CHUNK_MAP, request, Earlier(deadline, kLongestRead));
      if (map.has_value()) return BitsOf(*map, chunk_size);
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

// Carries one write through all of its retries. Its callbacks keep it alive.
class ChunkClient::PendingWrite final : public KeptWrites::Write,
                                        public std::enable_shared_from_this<PendingWrite> {
 public:
  PendingWrite(ChunkClient* client, ChunkFilePtr file, ChunkWrite write, Deadline deadline,
               WriteDone done)
      : client_(client),
        file_(std::move(file)),
        write_(std::move(write)),
        patience_(deadline.Left()),
        deadline_(deadline),
        done_(std::move(done)) {
    for (uint32_t crc : PieceCrcs(write_.data.bytes(), write_.offset % kBlockSize)) {
      request_.add_crcs(crc);
    }
    request_.set_sequence(client->next_sequence_++);
    request_.set_fill(write_.fill);
    request_.set_sync(write_.sync);
    if (write_.data.empty()) request_.set_length(static_cast<uint32_t>(write_.length));
  }

  void Send() {
    began_ = SystemClock().Now();
    const uint32_t chunk_size = file_->chunk_size();
    const auto index = static_cast<uint32_t>(write_.offset / chunk_size);
    Result<Target> target = client_->FindTarget(*file_, index, TokenUse::kWrite, deadline_);
    if (!target.has_value()) return OnFailure(target.error());
    if (write_.only_generation && *write_.only_generation != target->address.generation()) {
      return End(Status(ErrorCode::kStaleGeneration, "the file was cut since"), {});
    }
    if (const Status found = FindSource(); !found.ok()) return OnFailure(found);
    // This check comes after the address has listed the truncations, because a later truncation
    // drops the write anyway. A hole stores no bytes and so needs no reservation.
    if (write_.fill != v1::WriteChunkRequest::FILL_HOLE &&
        file_->NeedsReservation(write_.offset, write_.offset + write_.length)) {
      return End(OkStatus(), {.needs_reservation = true});
    }
    *request_.mutable_chunk() = std::move(target->address);
    request_.set_offset(static_cast<uint32_t>(write_.offset % chunk_size));
    const bool exists =
        file_->HasChunk(index) || write_.chunk_made_in == request_.chunk().generation();
    request_.set_must_exist(exists || write_.is_shared);
    request_.set_may_create(!exists);
    primary_ = target->route.server;
    client_->ChannelTo(target->route, TrafficOf(write_.data.size()))
        ->CallAsync(
            v1::CHUNK_WRITE, request_, write_.data,
            write_.keep ? Deadline::After(kLongestWrite) : Earlier(deadline_, kLongestWrite),
            [self = shared_from_this()](const Result<RawReply>& reply) {
              reply.has_value() ? self->OnSuccess(*reply) : self->OnFailure(reply.error());
            });
  }

  void Probe(BootTime now, Deadline deadline) override {
    client_->PrepareRetry(*file_, {outage_, began_, now}, deadline);
    Resend();
  }
  void Resend() override {
    deadline_ = Deadline::After(patience_);
    Send();
  }
  bool IsAbandoned() const override { return file_->abandoned(); }
  void Cancel() override { End(Status(ErrorCode::kCancelled, "the file was removed"), {}); }

 private:
  void End(const Status& status, const WriteAck& ack) {
    if (kept_in_) {
      file_->CountKeptWrites(-1);
      client_->kept_.End(*kept_in_, /*answered=*/status.code() != ErrorCode::kCancelled);
    }
    done_(status, ack);
  }

  // A write retries by itself at first, and is parked once its group is known to be away. That of
  // an abandoned file is dropped then, and no sooner, because the trash may bring the file back.
  void OnOutage(const Status& status) {
    if (IsAbandoned() && kept_in_) return Cancel();
    outage_ = status;
    refreshed_after_.reset();
    deadline_ = Deadline::After(patience_);
    if (!first_failed_try_) {
      first_failed_try_ = began_;
      // One failure proves no outage, however long the try has taken.
      if (IsAbandoned()) return RetryAfter(backoff_.Next(), status);
    }
    KeptWrites& kept = client_->kept_;
    if (kept_in_) return kept.Park(*kept_in_, shared_from_this(), status);
    const auto index = static_cast<uint32_t>(write_.offset / file_->chunk_size());
    const PgId group = client_->map_->GetGroup(file_->layout(), index);
    const bool known = kept.IsAway(group);
    if (known || SystemClock().Now() - *first_failed_try_ >= kAwayAfter) {
      if (IsAbandoned()) return Cancel();
      kept_in_ = group;
      file_->CountKeptWrites(1);
      kept.Begin(group, status);
    }
    known ? kept.Park(group, shared_from_this(), status) : RetryAfter(backoff_.Next(), status);
  }

  Status FindSource() {
    if (write_.source == nullptr) return OkStatus();
    const uint32_t chunk_size = write_.source->chunk_size();
    const auto index = static_cast<uint32_t>(write_.source_offset / chunk_size);
    v1::CopySource& copy = *request_.mutable_copy();
    copy.set_must_exist(write_.source->HasChunk(index));
    ASSIGN_OR_RETURN(Target source,
                     client_->FindTarget(*write_.source, index, TokenUse::kRead, deadline_));
    *copy.mutable_chunk() = std::move(source.address);
    copy.set_offset(static_cast<uint32_t>(write_.source_offset % chunk_size));
    return OkStatus();
  }

  void Measure() {
    const bool is_bulk = TrafficOf(write_.data.size()) == Traffic::kBulk;
    if (!is_bulk || write_.in_flight_bytes == 0) return;
    if (client_->map_->GetDistance(primary_) == Distance::kOwnHost) return;
    const BootTime now = SystemClock().Now();
    client_->windows_.CountBytes(write_.data.size(), now);
    client_->windows_.NoteAcknowledged(primary_, write_.in_flight_bytes, now - began_,
                                       request_.may_create() || request_.sync());
  }

  void OnSuccess(const RawReply& reply) {
    const auto response = reply.Parse<v1::WriteChunkResponse>().value_or(v1::WriteChunkResponse());
    if (response.near_full()) client_->near_full_->HeardOfDisk();
    client_->balancer_->PreferPrimary(PgId(request_.chunk().group()));
    Measure();
    if (request_.may_create() && !response.index_synced()) {
      // Finding the primary may block, which the thread that brings replies must not.
      return client_->pool_->Submit(
          [self = shared_from_this(), response] { self->SyncNewChunk(response); });
    }
    Finish(response);
  }

  // A commit may list the chunk once this write is done, so a power cut must not take the chunk
  // away (rule C10). A write that was sent again, or to a server of release 0.1, has not made sure.
  void SyncNewChunk(v1::WriteChunkResponse response) {
    const v1::ChunkAddress& chunk = request_.chunk();
    if (file_->HasChunk(chunk.index())) return Finish(response);  // Another write has done it.
    // The write has succeeded, so the time that it took does not count against the sync.
    const Deadline deadline = Deadline::After(kLongestSync);
    Result<Target> target = client_->FindTarget(*file_, chunk.index(), TokenUse::kSync, deadline);
    if (!target.has_value()) return OnFailure(target.error());
    v1::SyncChunksRequest sync;
    *sync.add_chunks() = std::move(target->address);
    sync.add_oldest_write_epochs(chunk.epoch());
    response.set_synced(true);
    client_->ChannelTo(target->route)
        ->CallAsync(v1::CHUNK_SYNC, sync, {}, deadline,
                    [self = shared_from_this(), response](const Result<RawReply>& reply) {
                      reply.has_value() ? self->Finish(response) : self->OnFailure(reply.error());
                    });
  }

  void Finish(const v1::WriteChunkResponse& response) {
    const v1::ChunkAddress& chunk = request_.chunk();
    End(OkStatus(), {.generation = chunk.generation(),
                     .epoch = Epoch(chunk.epoch()),
                     .present_blocks = response.present_blocks(),
                     .synced = response.synced(),
                     .version = {Epoch(response.version_epoch()), response.version_counter()}});
  }

  // Either the file was truncated meanwhile, or every copy is gone. Only the leader can tell.
  void OnChunkMissing(const Status& status) {
    const uint64_t generation = request_.chunk().generation();
    const Duration pause = backoff_.Next();
    if (confirmed_generation_ == generation || deadline_.Left() <= pause) {
      return End(Status(ErrorCode::kIoError, status.message()), {});
    }
    client_->pool_->RunAfter(pause, [self = shared_from_this(), generation, status] {
      const Status fetched = self->client_->RefetchFile(*self->file_, self->RefreshDeadline());
      if (fetched.ok()) self->confirmed_generation_ = generation;
      self->SendAfterRefresh(status, !MayRetryUnchanged(fetched.code()));
    });
  }

  void OnFailure(const Status& status) {
    // Only a metaserver can renew a token or tell of a truncation.
    const bool needs_metaserver =
        IsRetryable(status.code()) || status.code() == ErrorCode::kChunkMissing;
    if (write_.keep && needs_metaserver && status.code() != ErrorCode::kFenced &&
        !client_->metadata_->leases().IsRenewed()) {
      return OnOutage(status);
    }
    if (status.code() == ErrorCode::kNoSpace) client_->near_full_->HeardOfDisk();
    if (write_.keep && IsOutage(status.code())) return OnOutage(status);
    // A kept write runs out of time only if the same refusal comes again after a refresh.
    if (write_.keep && refreshed_after_ != status.code()) deadline_ = Deadline::After(patience_);
    if (status.code() == ErrorCode::kChunkMissing) return OnChunkMissing(status);
    const Duration pause = backoff_.Next();
    if (!IsRetryable(status.code()) || deadline_.Left() <= pause) return End(status, {});
    RetryAfter(pause, status);
  }

  void RetryAfter(Duration pause, const Status& status) {
    const FailedTry failure{status, began_, SystemClock().Now()};
    client_->pool_->RunAfter(pause, [self = shared_from_this(), failure] {
      const bool is_prepared =
          self->client_->PrepareRetry(*self->file_, failure, self->RefreshDeadline());
      if (self->write_.source != nullptr && failure.status.code() == ErrorCode::kTokenRefused) {
        self->client_->PrepareRetry(*self->write_.source, failure, self->deadline_);
      }
      self->SendAfterRefresh(failure.status, is_prepared);
    });
  }

  // The end of a kept write's own time must not make the leader look late.
  Deadline RefreshDeadline() const {
    return write_.keep ? Deadline::After(kLongestRefresh) : Earlier(deadline_, kLongestRefresh);
  }

  // A leader that renews the session may still be late with other answers, which is an outage too.
  void SendAfterRefresh(const Status& failure, bool was_answered) {
    if (write_.keep && !was_answered) return OnOutage(failure);
    refreshed_after_ = failure.code();
    Send();
  }

  ChunkClient* const client_;
  const ChunkFilePtr file_;
  const ChunkWrite write_;
  const Duration patience_;
  // Only one try runs at a time, so these need no lock.
  Deadline deadline_;
  const WriteDone done_;
  Status outage_;
  std::optional<BootTime> first_failed_try_;
  std::optional<PgId> kept_in_;
  std::optional<ErrorCode> refreshed_after_;  // The leader has answered since this failure.
  v1::WriteChunkRequest request_;
  ServerId primary_;
  BootTime began_;
  Backoff backoff_;
  std::optional<uint64_t> confirmed_generation_;  // The leader was asked after a miss in it.
};

void ChunkClient::Write(ChunkFilePtr file, ChunkWrite write, Deadline deadline, WriteDone done) {
  std::make_shared<PendingWrite>(this, std::move(file), std::move(write), deadline, std::move(done))
      ->Send();
}

bool ChunkClient::IsAway(const ChunkFile& file, uint32_t index) const {
  return kept_.IsAway(map_->GetGroup(file.layout(), index));
}

}  // namespace cairn::client
