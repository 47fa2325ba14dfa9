// The part of FileWriter that commits a small file's bytes into its inode, and moves them into
// chunk 0 when the file grows (rule L6).
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/write/file_writer.h"
#include "common/backoff.h"
#include "common/logging.h"
#include "common/retry.h"

namespace cairn::client {

void FileWriter::AttachInlineData(v1::CommitWriteRequest& request) const {
  std::string bytes = contents_.map().inline_data();
  if (!bytes.empty()) request.set_inline_version(contents_.attributes().version());
  bytes.resize(contents_.attributes().size());
  contents_.commits().in_flight().small.LayOver(bytes);
  request.set_end(bytes.size());
  request.set_inline_data(std::move(bytes));
}

// A promotion reserves chunk 0, writes it, and commits it. Its commit is in flight all that time.
struct FileWriter::Promotion {
  v1::CommitWriteRequest commit;
  std::vector<WriteBuffer::Slice> unwritten;
  uint32_t present_blocks = 0;
  // This is set if the inode has committed bytes. Another mount may promote them too, and they must
  // not overwrite what it writes afterwards.
  std::optional<uint64_t> generation;
  uint64_t errors_before = 0;
};

bool FileWriter::PromotionIsDue() const {
  return (intent_.has_waiting() || contents_.inline_forbidden()) && contents_.MustPromote() &&
         !contents_.commits().committing() && commit_pauses_ == 0;
}

void FileWriter::BeginPromotion(const v1::CommitWriteRequest& commit) {
  v1::ChunkRun first_chunks;
  first_chunks.set_count(kChunksOfNewFile);
  const Result<v1::EntryResponse> entry = SendExtend(first_chunks);
  if (!entry.has_value()) return FailPromotion(entry.error());
  const auto promotion = std::make_shared<Promotion>();
  promotion->commit = commit;
  {
    absl::MutexLock lock(&mu_);
    Update(*entry);
    last_progress_ = SystemClock().Now();
    intent_.BeginWithNewFile();
    promotion->errors_before = errors_.count();
    promotion->commit.set_generation(contents_.map().generation());
    if (contents_.HasInlineData()) promotion->commit.add_runs()->set_count(1);
    const SmallWrites& small = contents_.commits().in_flight().small;
    if (std::string bytes = contents_.map().inline_data(); !bytes.empty()) {
      promotion->generation = contents_.map().generation();
      promotion->commit.set_inline_version(contents_.attributes().version());
      small.LayOver(bytes);
      promotion->unwritten.push_back({0, Payload::CopyOf(bytes)});
    } else {  // Other mounts may have written between our bytes.
      for (const auto& [first, end] : small.written().runs()) {
        promotion->unwritten.push_back({first, Payload::CopyOf(small.Bytes(first, end))});
      }
    }
  }
  ContinuePromotion(promotion);
}

void FileWriter::ContinuePromotion(const std::shared_ptr<Promotion>& promotion) {
  if (promotion->unwritten.empty()) {
    // Committed inline data is durable, so its copy must be on disk before it is replaced.
    if (promotion->generation) {
      Status synced = Sync();
      if (synced.ok()) {  // A sync also succeeds after it has recorded a loss of power.
        absl::MutexLock lock(&mu_);
        if (errors_.count() != promotion->errors_before) synced = errors_.last();
      }
      if (!synced.ok()) return FailPromotion(synced);
    }
    const uint32_t blocks = promotion->present_blocks;
    if (blocks > 0) promotion->commit.add_present()->set_blocks(blocks);
    return Commit(std::move(promotion->commit));
  }
  const WriteBuffer::Slice& part = promotion->unwritten.back();
  ChunkWrite write = ChunkWrite::Of(part.offset, part.bytes);
  write.only_generation = promotion->generation;
  write.keep = true;
  promotion->unwritten.pop_back();
  const auto done = [this, promotion](const Status& status, const WriteAck& ack) {
    context_.pool->Submit([self = Shared(), promotion, status, ack] {
      status.ok() ? self->OnPromotionAck(promotion, ack) : self->FailPromotion(status);
    });
  };
  context_.chunks->Write(Shared(), std::move(write), Deadline::After(context_.timeout), done);
}

void FileWriter::OnPromotionAck(const std::shared_ptr<Promotion>& promotion, const WriteAck& ack) {
  promotion->commit.set_generation(std::min(promotion->commit.generation(), ack.generation));
  promotion->present_blocks = ack.present_blocks;
  {
    absl::MutexLock lock(&mu_);
    last_progress_ = SystemClock().Now();
    AddUnsynced(0, ack.epoch);
  }
  ContinuePromotion(promotion);
}

// The frames that waited for the promotion are lost with it. The inode keeps its committed bytes.
void FileWriter::FailPromotion(const Status& cause) {
  if (cause.code() == ErrorCode::kStaleGeneration) return RebaseInlineWrites(cause.code());
  if (IsOutage(cause.code()) && !abandoned()) return PostponePromotion(cause);
  if (!abandoned()) {
    LOG_ERROR("small file not moved into chunks inode={} cause=\"{}\"", id(), cause);
  }
  std::vector<Segment> refused;
  {
    absl::MutexLock lock(&mu_);
    contents_.commits().in_flight().small.empty() ? errors_.Record(cause) : RecordLoss(cause);
    contents_.set_inline_forbidden(false);
    intent_.Taint();
    refused = intent_.Refused();
    FinishCommit();
  }
  for (const Segment& frame : refused) OnFrameDone(frame, cause, {});
  Advance();
  owner_.OnMaybeIdle();
}

// The timer begins the promotion anew, and the frames go on waiting for it.
void FileWriter::PostponePromotion(const Status& cause) {
  LOG_WARN("small file not moved into chunks yet inode={} cause=\"{}\"", id(), cause);
  {
    absl::MutexLock lock(&mu_);
    intent_.CommitAnswered(/*accepted=*/false);
    RetryCommit();
    ArmTimer();
  }
  owner_.OnMaybeIdle();
}

// Another mount changed the file first. Our writes were kept apart from the old contents, so the
// next commit lays them over the new ones.
void FileWriter::RebaseInlineWrites(ErrorCode refusal) {
  auto entry = context_.metadata->FetchOpenFile(id(), session(), Deadline::After(context_.timeout));
  // A user who may not read the file gets its contents only by presenting the write token.
  if (entry.has_value() && !entry->file().has_layout()) entry = SendExtend(std::nullopt);
  absl::MutexLock lock(&mu_);
  if (entry.has_value()) {
    Update(*entry);
    last_progress_ = SystemClock().Now();
  }
  if (refusal == ErrorCode::kWouldBlock) contents_.set_inline_forbidden(true);
  intent_.CommitAnswered(/*accepted=*/false);
  RetryCommit();
  context_.pool->RunAfter(Backoff().Next(), [self = Shared()] { self->Advance(); });
}

}  // namespace cairn::client
