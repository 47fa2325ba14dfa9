// The part of ChunkClient that writes.
#include <algorithm>
#include <utility>

#include "client/chunks/chunk_client.h"
#include "client/chunks/token_renewal.h"
#include "client/metadata/conversions.h"
#include "client/window.h"
#include "common/backoff.h"
#include "common/retry.h"
#include "rpc/attempt_deadline.h"

namespace cairn::client {

namespace {

// A primary finishes its writes once a silent member is removed.
constexpr Duration kLongestWrite = timing::kMemberRemoved * 2;
// A write that has not got through after this time counts as kept.
constexpr Duration kAwayAfter = std::chrono::seconds(1);

}  // namespace

// Carries one write through all of its retries. Its callbacks keep it alive.
class ChunkClient::PendingWrite final : public KeptWrites::Write,
                                        public std::enable_shared_from_this<PendingWrite> {
 public:
  PendingWrite(ChunkClient* client, ChunkFilePtr file, ChunkWrite write, Deadline deadline,
               WriteDone done)
      : client_(client),
        scheduler_(write.source != nullptr ? client->copy_scheduler_ : client->scheduler_),
        file_(std::move(file)),
        write_(std::move(write)),
        patience_(deadline.Left()),
        deadline_(deadline),
        done_(std::move(done)) {
    for (uint32_t crc : PieceCrcs(write_.data.bytes(), write_.offset % kBlockSize)) {
      request_.add_crcs(crc);
    }
    request_.set_sequence(client->next_sequence_++);
    SetSending(true);
    request_.set_fill(write_.fill);
    request_.set_sync(write_.durability.sync);
    request_.set_is_mapped(write_.keep == ChunkWrite::Keep::kMappedPages);
    if (write_.data.empty()) request_.set_length(static_cast<uint32_t>(write_.length));
  }

  // Queues the next try.
  void Send() {
    began_ = SystemClock().Now();
    const Result<Target> target = FindTarget();
    if (!target.has_value()) return OnFailure(target.error());
    const uint64_t bytes = write_.source != nullptr ? write_.length : write_.data.size();
    load_ = {target->route.group, client_->map_->GetMembers(target->route),
             std::max<uint64_t>(bytes, kBlockSize)};
    const auto start = [self = shared_from_this(), left = deadline_.Left()](const Status& status) {
      self->began_ = SystemClock().Now();
      if (!status.ok()) return self->OnFailure(status);
      self->deadline_ = Deadline::After(left);  // Time in the queue does not count.
      self->Start();
    };
    // The other kept writes of the group wait for this one's outcome.
    const bool is_urgent = write_.is_urgent || kept_in_.has_value();
    scheduler_.SetSingleHost(client_->map_->IsSingleHost());
    scheduler_.Submit({load_, file_->id(), is_urgent, start});
  }

  void Probe(BootTime now, Deadline deadline) override {
    client_->PrepareRetry(*file_, {outage_, began_, now}, deadline);
    deadline_ = Deadline::After(patience_);
    Send();
  }
  // The outage is over, however long the write now waits in the queue.
  void Resend() override {
    SetSending(true);
    StopKeeping(/*answered=*/false);
    deadline_ = Deadline::After(patience_);
    Send();
  }
  bool IsAbandoned() const override { return file_->abandoned(); }
  void Cancel() override { End(Status(ErrorCode::kCancelled, "the file was removed"), {}); }

 private:
  bool is_kept() const { return write_.keep != ChunkWrite::Keep::kNo; }

  void SetSending(bool is_sending) {
    if (std::exchange(is_sending_, is_sending) != is_sending)
      file_->CountPendingWrites(is_sending ? 1 : -1);
  }

  Result<Target> FindTarget() {
    const auto index = static_cast<uint32_t>(write_.offset / file_->chunk_size());
    return client_->FindTarget(*file_, index, TokenUse::kWrite, deadline_);
  }

  // The map, the cuts and the token may all have changed while the write was queued.
  void Start() {
    Result<Target> target = FindTarget();
    const bool was_cut =
        target && write_.only_generation && *write_.only_generation != target->address.generation();
    const Status found = target && !was_cut ? FindSource() : internal::StatusOf(target);
    // This check comes after the address has listed the truncations, because a later truncation
    // drops the write anyway. A hole stores no bytes and so needs no reservation.
    const bool needs_reservation =
        write_.fill != v1::WriteChunkRequest::FILL_HOLE &&
        file_->NeedsReservation(write_.offset, write_.offset + write_.length);
    if (found.ok() && !was_cut && !needs_reservation) return Transmit(*std::move(target));
    scheduler_.OnFailed(load_);
    if (was_cut)
      return End(Status(ErrorCode::kStaleGeneration, "the file was truncated after the write"), {});
    found.ok() ? End(OkStatus(), {.needs_reservation = true}) : OnFailure(found);
  }

  void Transmit(Target target) {
    *request_.mutable_chunk() = std::move(target.address);
    place_ = WritePlace::Of(target.layout);
    request_.set_offset(static_cast<uint32_t>(write_.offset % file_->chunk_size()));
    const bool exists = file_->HasChunk(request_.chunk().index()) ||
                        write_.chunk_made_in == request_.chunk().generation();
    request_.set_must_exist(exists || write_.is_shared);
    request_.set_may_create(!exists);
    if (const std::optional<WallTime>& time = write_.durability.append_time) {
      v1::AppendRecord& append = *request_.mutable_append();
      append.set_session(request_.chunk().session());
      append.set_generation(request_.chunk().generation());
      append.set_size(write_.offset + write_.length);
      *append.mutable_modify_time() = ToTime(*time);
    }
    request_.set_mount_rate_kib(scheduler_.RateToReport());
    // On a slow link a stream consists of small frames, which must not delay reads and syncs.
    const bool streams = write_.data.size() >= SendWindow::kChainedFrameBytes &&
                         !write_.durability.sync &&
                         client_->map_->GetDistance(target.route.server) != Distance::kOwnHost;
    const std::shared_ptr<Channel> channel =
        client_->ChannelTo(target.route, streams ? Traffic::kBulk : TrafficOf(write_.data.size()));
    // The connection shows no progress while the write waits for a disk behind other mounts.
    const Duration timeout = std::max(kLongestWrite, 4 * scheduler_.latency());
    channel->CallAsync(
        v1::CHUNK_WRITE, request_, write_.data,
        is_kept() ? Deadline::WithoutProgress(timeout) : AttemptDeadline(deadline_, timeout),
        [self = shared_from_this(), primary = target.route.server,
         round_trip = channel->round_trip()](const Result<RawReply>& reply) {
          self->OnReply(reply, primary, round_trip);
        });
  }

  void OnReply(const Result<RawReply>& reply, ServerId primary, Duration round_trip) {
    if (reply.has_value()) {
      const auto response =
          reply->Parse<v1::WriteChunkResponse>().value_or(v1::WriteChunkResponse());
      scheduler_.OnAcknowledged(load_, {SystemClock().Now() - began_, round_trip,
                                        response.mean_mount_rate_kib(), response.service_us()});
      return OnSuccess(response);
    }
    if (IsUnreachable(reply.error().code()) && SystemClock().Now() - began_ >= kAwayAfter) {
      scheduler_.OnUnreachable(primary, reply.error());
    }
    scheduler_.OnFailed(load_);
    OnFailure(reply.error());
  }

  void StopKeeping(bool answered) {
    if (!kept_in_) return;
    file_->CountKeptWrites(-1);
    client_->kept_.End(*kept_in_, answered);
    kept_in_.reset();
  }

  void End(const Status& status, const WriteAck& ack) {
    StopKeeping(/*answered=*/status.code() != ErrorCode::kCancelled);
    SetSending(false);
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
      // A refusal may have taken long only because the link is slow.
      first_failed_try_ = IsUnreachable(status.code()) ? began_ : SystemClock().Now();
      // One failure proves no outage, however long the try has taken.
      if (IsAbandoned()) return RetryAfter(backoff_.Next(), status);
    }
    KeptWrites& kept = client_->kept_;
    if (kept_in_) SetSending(false);
    if (kept_in_) return kept.Park(*kept_in_, shared_from_this(), status);
    const auto index = static_cast<uint32_t>(write_.offset / file_->chunk_size());
    const PgId group = client_->map_->GetGroup(file_->LayoutForWrites(), index);
    const bool known = kept.IsAway(group);
    if (known || SystemClock().Now() - *first_failed_try_ >= kAwayAfter) {
      if (IsAbandoned()) return Cancel();
      kept_in_ = group;
      SetSending(false);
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

  void OnSuccess(const v1::WriteChunkResponse& response) {
    if (response.near_full()) client_->near_full_->HeardOfDisk();
    client_->balancer_->PreferPrimary(PgId(request_.chunk().group()));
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
    const Deadline deadline = Deadline::WithoutProgress(kLongestSync);
    Result<Target> target = client_->GetAccess(*file_, chunk.index(), TokenUse::kSync, deadline)
                                .and_then([&](Access access) {
                                  return client_->RouteTo(std::move(access.address),
                                                          place_.ApplyTo(access.layout), deadline);
                                });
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
    const bool is_recorded = request_.has_append() && response.append().SerializeAsString() ==
                                                          request_.append().SerializeAsString();
    End(OkStatus(), {.generation = chunk.generation(),
                     .epoch = Epoch(chunk.epoch()),
                     .place = place_,
                     .present_blocks = response.present_blocks(),
                     .synced = response.synced(),
                     .version = {Epoch(response.version_epoch()), response.version_counter()},
                     .append_time = is_recorded ? write_.durability.append_time : std::nullopt});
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
    if (is_kept() && needs_metaserver && status.code() != ErrorCode::kFenced &&
        !client_->metadata_->leases().IsRenewed()) {
      return OnOutage(status);
    }
    if (status.code() == ErrorCode::kNoSpace) return OnFullDisk(status);
    if (is_kept() && IsOutage(status.code())) return OnOutage(status);
    // A kept write runs out of time only if the same refusal comes again after a refresh.
    if (is_kept() && refreshed_after_ != status.code()) deadline_ = Deadline::After(patience_);
    if (status.code() == ErrorCode::kChunkMissing) return OnChunkMissing(status);
    const Duration pause = backoff_.Next();
    if (!IsRetryable(status.code()) || deadline_.Left() <= pause) return End(status, {});
    RetryAfter(pause, status);
  }

  void OnFullDisk(const Status& status) {
    client_->near_full_->HeardOfDisk();
    // A chunkserver of 0.3 ignores `is_mapped`. Dropping these pages would lose SQLite's commits.
    if (write_.keep == ChunkWrite::Keep::kMappedPages && file_->tokens().WritesAboveBase()) {
      return OnOutage(status);
    }
    // A write that follows `rm` gets one more try, when the disk has learned of the removal.
    const Duration pause = client_->near_full_->TimeUntilReleased();
    if (pause == Duration::zero() || deadline_.Left() <= pause ||
        std::exchange(has_awaited_release_, true)) {
      return End(status, {});
    }
    client_->pool_->RunAfter(pause, [self = shared_from_this()] { self->Send(); });
  }

  void RetryAfter(Duration pause, const Status& status) {
    ++client_->write_retries_;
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
    return is_kept() ? Deadline::After(kLongestRefresh) : Earlier(deadline_, kLongestRefresh);
  }

  // A leader that renews the session may still be late with other answers, which is an outage too.
  void SendAfterRefresh(const Status& failure, bool was_answered) {
    if (is_kept() && !was_answered) return OnOutage(failure);
    refreshed_after_ = failure.code();
    Send();
  }

  ChunkClient* const client_;
  SendScheduler& scheduler_;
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
  WritePlace place_;
  FrameLoad load_;
  bool is_sending_ = false;
  bool has_awaited_release_ = false;
  BootTime began_;
  Backoff backoff_;
  std::optional<uint64_t> confirmed_generation_;  // The leader was asked after a miss in it.
};

void ChunkClient::Write(ChunkFilePtr file, ChunkWrite write, Deadline deadline, WriteDone done) {
  std::make_shared<PendingWrite>(this, std::move(file), std::move(write), deadline, std::move(done))
      ->Send();
}

WriteWindow ChunkClient::WindowOf(const v1::Layout& layout, uint32_t index) const {
  const Result<Route> route = map_->Get(layout, index);
  return scheduler_.WindowOf(route ? WriteLane(route->server, route->group) : WriteLane());
}

uint64_t ChunkClient::CopyFrameBytes() const {
  if (map_->IsSingleHost()) return kWindowBytes;
  return std::max(copy_scheduler_.WindowOf({}).frame_bytes, SendWindow::kChainedFrameBytes);
}

void ChunkClient::StopSending() {
  scheduler_.Stop();
  copy_scheduler_.Stop();
}

// Kept writes do not drain. They must not stop other files while the links have capacity.
uint64_t ChunkClient::DirtyLimit() const {
  return kept_.Any() && !scheduler_.HasQueuedFrames() ? UINT64_MAX : scheduler_.DirtyLimit();
}

bool ChunkClient::IsAway(const ChunkFile& file, uint32_t index) const {
  return kept_.IsAway(map_->GetGroup(file.LayoutForWrites(), index));
}

}  // namespace cairn::client
