// The part of FileWriter that makes the calls of a Promotion, and handles their failures.
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "client/write/file_writer.h"
#include "common/backoff.h"
#include "common/logging.h"
#include "common/retry.h"

namespace cairn::client {

void FileWriter::BeginJournal() {
  absl::MutexLock lock(&mu_);
  is_journal_ = true;
}

bool FileWriter::EndJournal() {
  absl::MutexLock lock(&mu_);
  is_journal_ = false;
  contents_.set_inline_limit(kMaxInlineBytes);
  return contents_.MustPromote();
}

void FileWriter::StartPromotion() {
  {
    absl::MutexLock lock(&mu_);
    contents_.set_inline_forbidden(true);
    if (intent_.state() == IntentState::kNone && rounds_.IsClean()) references_.OnMoveBegun();
  }
  Advance();
}

// Only a commit can end the intent without an event in the change feed.
bool FileWriter::MustEndMove() const {
  return references_.is_moving() && !references_.has_writers() &&
         intent_.state() == IntentState::kActive;
}

// A commit without writes may report a failed promotion, so it must not depend on another one.
bool FileWriter::NextCommitPromotes() const {
  return contents_.MustPromote() && (!rounds_.IsClean() || contents_.inline_forbidden());
}

bool FileWriter::PromotionIsDue() const {
  return (intent_.has_waiting() || contents_.inline_forbidden()) && contents_.MustPromote() &&
         commits_.MayBegin();
}

void FileWriter::BeginPromotion(const v1::CommitWriteRequest& commit) {
  v1::ChunkRun first_chunks;
  first_chunks.set_count(kChunksOfNewFile);
  const Result<v1::EntryResponse> entry = SendExtend(first_chunks);
  if (!entry.has_value()) return FailPromotion(entry.error());
  absl::ReleasableMutexLock lock(&mu_);
  Update(*entry);
  NoteProgress();
  intent_.BeginWithNewFile();
  const auto promotion = std::make_shared<Promotion>(contents_, commit);
  const WriteErrors::Cursor errors = errors_.count();
  lock.Release();
  ContinuePromotion(promotion, errors);
}

bool FileWriter::HasMappedWrites() {
  absl::MutexLock lock(&mu_);
  return last_mapped_write_ != 0;
}

void FileWriter::ContinuePromotion(const std::shared_ptr<Promotion>& promotion,
                                   WriteErrors::Cursor errors) {
  std::optional<ChunkWrite> write = promotion->NextWrite();
  if (!write) return CommitPromotion(*promotion, errors);
  // Mapped pages depend on the promotion, so it must not fail on a full disk either.
  const bool is_mapped = HasMappedWrites();
  if (is_mapped) write->keep = ChunkWrite::Keep::kMappedPages;
  const auto done = [this, promotion, errors, is_mapped](const Status& status,
                                                         const WriteAck& ack) {
    context_.pool->Submit([self = Shared(), promotion, errors, is_mapped, status, ack] {
      if (status.code() == ErrorCode::kNoSpace && !is_mapped && self->HasMappedWrites())
        return self->PostponePromotion(status);
      if (!status.ok()) return self->FailPromotion(status);
      promotion->OnStored(ack);
      self->NoteProgress();
      {
        absl::MutexLock lock(&self->mu_);
        self->syncs_.Add(0, ack.epoch, ack.place);
      }
      self->ContinuePromotion(promotion, errors);
    });
  };
  context_.chunks->Write(Shared(), *std::move(write), Deadline::After(context_.background_timeout),
                         done);
}

void FileWriter::CommitPromotion(const Promotion& promotion, WriteErrors::Cursor errors) {
  if (promotion.NeedsSync()) {
    Status synced = SyncWithin(context_.background_timeout);
    if (synced.ok()) {  // A sync also succeeds after it has recorded a loss of power.
      absl::MutexLock lock(&mu_);
      if (errors_.count() != errors) synced = errors_.last();
    }
    if (!synced.ok()) return FailPromotion(synced);
  }
  Commit(promotion.CommitRequest());
}

// The frames that waited for the promotion are lost with it. The inode keeps its committed bytes.
void FileWriter::FailPromotion(const Status& cause) {
  if (cause.code() == ErrorCode::kStaleGeneration) return RebaseInlineWrites(cause.code());
  if (IsOutage(cause.code()) && !abandoned()) return PostponePromotion(cause);
  if (!abandoned()) {
    LOG_ERROR("could not move small file into chunks inode={} cause=\"{}\"", id(), cause);
  }
  std::vector<Segment> refused;
  {
    absl::MutexLock lock(&mu_);
    contents_.commits().in_flight().small.empty() ? errors_.Record(cause) : RecordLoss(cause);
    contents_.set_inline_forbidden(false);
    NoteFailedWrite(contents_.Size());
    refused = intent_.Refused();
    FinishCommit();
  }
  for (const Segment& frame : refused) OnFrameDone(frame, cause, {});
  Advance();
  owner_.OnMaybeIdle();
}

// The timer begins the promotion anew, and the frames go on waiting for it.
void FileWriter::PostponePromotion(const Status& cause) {
  LOG_WARN("could not move small file into chunks yet inode={} cause=\"{}\"", id(), cause);
  {
    absl::MutexLock lock(&mu_);
    intent_.CommitAnswered(/*accepted=*/false);
    commits_.Retry();
    ArmTimer();
  }
  owner_.OnMaybeIdle();
}

// Another mount changed the file first. Our writes were kept apart from the old contents, so the
// next commit lays them over the new ones.
void FileWriter::RebaseInlineWrites(ErrorCode refusal) {
  auto entry = context_.metadata->FetchOpenFile(id(), session(),
                                                Deadline::After(context_.background_timeout));
  // A user who may not read the file gets its contents only by presenting the write token.
  if (entry.has_value() && !entry->file().has_layout()) entry = SendExtend(std::nullopt);
  absl::MutexLock lock(&mu_);
  if (entry.has_value()) {
    Update(*entry);
    NoteProgress();
  }
  if (refusal == ErrorCode::kWouldBlock) contents_.set_inline_forbidden(true);
  intent_.CommitAnswered(/*accepted=*/false);
  commits_.Retry();
  context_.pool->RunAfter(Backoff().Next(), [self = Shared()] {
    self->Advance();
    self->owner_.OnMaybeIdle();  // Another mount may have promoted the file.
  });
}

}  // namespace cairn::client
