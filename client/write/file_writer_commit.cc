// The part of FileWriter that sends its changes to the leader, and handles the replies to commits.
#include <optional>
#include <utility>

#include "client/chunks/token_renewal.h"
#include "client/metadata/conversions.h"
#include "client/metadata/quota_calls.h"
#include "client/write/file_writer.h"
#include "common/cluster_version.h"
#include "common/logging.h"
#include "common/retry.h"

namespace cairn::client {
namespace {

bool IsPermissionError(ErrorCode code) {
  return code == ErrorCode::kPermission || code == ErrorCode::kAccessDenied ||
         code == ErrorCode::kReadOnly;
}

// Another mount has replaced the inline data that the commit was based on (rule L6).
bool IsInlineConflict(const v1::CommitWriteRequest& request, ErrorCode code) {
  return (request.has_inline_data() || request.inline_version() != 0) &&
         (code == ErrorCode::kStaleGeneration || code == ErrorCode::kWouldBlock);
}

bool PromotesCommittedData(const v1::CommitWriteRequest& request) {
  return request.inline_version() != 0 && !request.has_inline_data();
}

// A new leader does not know what a confined mount has opened under a delegation. If the file has
// another owner by now, it takes only a token for proof.
template <typename Request>
Result<v1::EntryResponse> ChangeAsWriter(MetadataClient& metadata, ChunkFile& file,
                                         v1::Method method, const Request& request) {
  auto reply = metadata.Change<v1::EntryResponse>(method, request, file.session());
  if (reply || request.token() != kDeferredToken) return reply;
  const ErrorCode code = reply.error().code();
  if (code != ErrorCode::kPermission && code != ErrorCode::kAccessDenied) return reply;
  RenewTokens(metadata, file, SystemClock().Now(), Deadline::After(metadata.timeout()));
  Request again = request;
  again.set_token(file.tokens().For(TokenUse::kWrite));
  return metadata.Change<v1::EntryResponse>(method, std::move(again), file.session());
}

}  // namespace

Result<v1::EntryResponse> FileWriter::SendExtend(const std::optional<v1::ChunkRun>& chunks,
                                                 v1::ExtendRequest request) {
  request.set_inode(id().value);
  if (chunks) *request.mutable_chunks() = *chunks;
  request.set_token(tokens().For(TokenUse::kWrite));
  auto entry = ChangeAsWriter(*context_.metadata, *this, v1::METADATA_EXTEND, request);
  if (entry) tokens().LearnAfterChange(entry->token());
  return entry;
}

bool FileWriter::IsClosingSmallFile() const {
  return references_.closing() && contents_.FitsInline() && !intent_.failed_end() &&
         !admission_.rest_of_append();
}

bool FileWriter::IsEmptyCommitDue() const {
  // Under a delegation this commit is free, and saves the next directory sync a log entry.
  const bool closes_journal = is_journal_ && IsClosingSmallFile();
  const bool has_only_readers =
      must_end_intent_ && references_.has_handles() && !references_.has_writers();
  const bool ends_intent =
      (closes_journal || has_only_readers) && intent_.state() == IntentState::kActive;
  return (ends_intent || MustEndMove() || must_report_loss_ || MustReportFailedWrites()) &&
         commits_.MayBegin() && rounds_.IsClean();
}

void FileWriter::MaybeCommit() {
  absl::ReleasableMutexLock lock(&mu_);
  if (!commits_.IsDue() && !PromotionIsDue() && !IsEmptyCommitDue()) return;
  const bool promotes = NextCommitPromotes();
  v1::CommitWriteRequest begun = BeginCommit();
  lock.Release();
  // The contents of a small file thus enter the queue before its close(2) returns (rule L11).
  if (!promotes && context_.metadata->delegation().AnswersAtOnce(id())) {
    return Commit(std::move(begun));
  }
  context_.pool->Submit([self = Shared(), promotes, request = std::move(begun)]() mutable {
    promotes ? self->BeginPromotion(request) : self->Commit(std::move(request));
  });
}

v1::CommitWriteRequest FileWriter::BeginCommit() {
  const bool promotes = NextCommitPromotes();
  v1::CommitWriteRequest request = commits_.Begin();
  request.set_inode(id().value);
  request.set_token(tokens().For(TokenUse::kWrite));

  // The last commit of a closed file ends the intent. A small file needs no chunkserver, so its
  // commit begins before the kernel has released the handle.
  const bool closed = !references_.has_writers() || IsClosingSmallFile();
  const bool complete = contents_.buffer().empty() && !contents_.commits().has_waiting();
  request.set_last(closed && complete && !promotes && intent_.EndWithCommit());
  if (const auto end = intent_.failed_end(); end && request.last()) request.set_failed_end(*end);
  const bool has_feed = context_.metadata->session().cluster_version() >= kBooksClusterVersion;
  if (request.last() && references_.OnIntentEnding(has_feed)) request.set_keeps_open(true);
  if (complete && !promotes) must_end_intent_ = false;
  if (closed) is_journal_ = false;
  if (!promotes) {
    request.set_has_lost_writes(must_report_loss_ || marks_with_next_commit_);
    must_report_loss_ = marks_with_next_commit_ = false;
  }
  appends_.OnCommitBegun(rounds_.newest(), request);
  ReleaseLeaseIfLast(request);
  return request;
}

bool FileWriter::IsClosedSmallFile() const {
  return !references_.has_handles() && contents_.FitsInline() && !contents_.buffer().empty() &&
         contents_.commits().empty() && commits_.MayBegin() && CheckLease().ok();
}

bool FileWriter::MayJoinBatch() const {
  absl::MutexLock lock(&mu_);
  return IsClosedSmallFile();
}

std::optional<v1::CommitWriteRequest> FileWriter::BeginBatchedCommit() {
  const bool is_delegated = context_.metadata->delegation().AnswersAtOnce(id());
  absl::ReleasableMutexLock lock(&mu_);
  rounds_.RequestFlush();
  if (!is_delegated && IsClosedSmallFile()) {
    contents_.QueueBufferInline();
    return BeginCommit();
  }
  lock.Release();
  Advance();
  return std::nullopt;
}

void FileWriter::Commit(v1::CommitWriteRequest request) {
  const std::optional<v1::Time> access_time = context_.access_times->Pending(id());
  if (access_time) *request.mutable_access_time() = *access_time;
  EndCommit(request, ChangeAsWriter(*context_.metadata, *this, v1::METADATA_COMMIT_WRITE, request));
}

void FileWriter::EndCommit(const v1::CommitWriteRequest& request,
                           const Result<v1::EntryResponse>& reply) {
  if (!reply.has_value() && IsInlineConflict(request, reply.error().code())) {
    return RebaseInlineWrites(reply.error().code());
  }
  if (!reply && PromotesCommittedData(request) && !MayRetryUnchanged(reply.error().code())) {
    return FailPromotion(reply.error());
  }
  // A reply that came while the commit was in flight may have brought the write lease back.
  if (reply.has_value()) ReleaseLeaseIfLast(request);
  {
    absl::MutexLock lock(&mu_);
    if (reply.has_value()) appends_.OnCommitAccepted(request);
    if (!OnCommitReply(reply)) {
      marks_with_next_commit_ |= request.has_lost_writes();
      return ArmTimer();
    }
  }
  if (request.has_access_time()) context_.access_times->Committed(id(), request.access_time());
  Advance();
  owner_.OnMaybeIdle();
}

bool FileWriter::OnCommitReply(const Result<v1::EntryResponse>& reply) {
  const ErrorCode code = reply.has_value() ? ErrorCode::kOk : reply.error().code();
  const bool deleted = code == ErrorCode::kStaleHandle || code == ErrorCode::kNotFound;
  intent_.CommitAnswered(reply.has_value());
  if (reply.has_value()) {
    if (reply->attributes().version() > contents_.attributes().version()) {
      charges_.set_directory(DirectoryOf(*reply));
    }
    Update(*reply, Origin::kOwnChange);
    NoteProgress();
  } else if (MayRetryUnchanged(code) && IsUnlimited(context_.timeout)) {
    commits_.Retry();  // The call that ran the commit was cancelled. Other callers keep waiting.
    return false;
  } else if (appends_.IsDurable(rounds_.newest()) &&
             context_.metadata->session().Current() != session()) {
    AssumeAppendsRecovered();
  } else if (!deleted) {
    const UncommittedWrites& writes = contents_.commits().in_flight();
    // Giving up would cut off appends that an fsync has confirmed.
    const bool again = MayRetryUnchanged(code) ||
                       (IsPermissionError(code) && appends_.HasDurableFrom(writes.first_write));
    LOG_ERROR("written data not committed inode={} end={} again={} cause=\"{}\"", id(), writes.end,
              again, reply.error());
    if (again) {
      if (commits_.error().ok())
        errors_.Record(reply.error());  // Further tries report nothing new.
      commits_.RetryAfterError(reply.error());
      return false;
    }
    if (writes.first_write != kNoWrite) RecordLoss(reply.error());
    if (!writes.runs.empty()) NoteFailedWrite(writes.end);
  }
  // The same report would be refused again.
  if (!reply && intent_.failed_end() && contents_.commits().in_flight().first_write == kNoWrite)
    intent_.Taint();
  FinishCommit();
  return true;
}

// The leader commits them for the lost session. That must not look like another mount's write.
void FileWriter::AssumeAppendsRecovered() {
  v1::EntryResponse entry;
  *entry.mutable_attributes() = contents_.attributes();
  *entry.mutable_file() = contents_.map();
  commits_.Overlay(/*is_shared=*/false, *entry.mutable_attributes());
  contents_.Update(entry);
}

void FileWriter::FinishCommit() {
  context_.budget->Release(commits_.Finish());
  charges_.ReleaseCommitted();
}

void FileWriter::ReleaseLeaseIfLast(const v1::CommitWriteRequest& request) const {
  if (request.last()) context_.metadata->leases().Downgrade(id(), v1::LEASE_READ);
}

}  // namespace cairn::client
