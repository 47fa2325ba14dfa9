// The part of FileWriter that saves and restores an open file for a handover (decision 0072).
#include <fcntl.h>

#include "client/write/file_writer.h"
#include "rpc/handover_fields.h"

namespace cairn::client {
namespace {

void SaveRight(const FileTokens::Right& right, v1::SavedFile::Right& saved) {
  saved.set_token(right.token);
  *saved.mutable_opener() = right.opener;
}

}  // namespace

Status FileWriter::Save(v1::SavedFile& saved) const {
  const bool has_work = IsEndingIntent() || Unsynced().HasOwnWrites();
  absl::ReleasableMutexLock lock(&mu_);
  if (has_work || !rounds_.IsClean() || commits_.paused() || intent_.ending() ||
      must_report_loss_ || references_.is_moving()) {
    return Status::Error(ErrorCode::kBusy, "writes to inode {} are not on disk yet", id());
  }
  v1::FileMap map = contents_.map();
  lock.Release();
  Describe(saved);
  *saved.mutable_entry()->mutable_file() = std::move(map);
  return OkStatus();
}

void FileWriter::Describe(v1::SavedFile& saved) const {
  const FileTokens::Rights rights = tokens().rights();
  const absl::MutexLock lock(&mu_);
  v1::EntryResponse& entry = *saved.mutable_entry();
  *entry.mutable_attributes() = contents_.attributes();
  *entry.mutable_file()->mutable_layout() = contents_.map().layout();
  entry.mutable_file()->set_generation(contents_.map().generation());
  entry.set_directory(charges_.directory().value);
  if (rights.read.wanted) SaveRight(rights.read, *saved.mutable_read());
  if (rights.write.wanted) SaveRight(rights.write, *saved.mutable_write());
  saved.set_is_intent_active(intent_.state() != IntentState::kNone);
  saved.set_is_tainted(intent_.state() == IntentState::kTainted);
  if (const std::optional<uint64_t> end = intent_.failed_end()) saved.set_failed_end(*end);
  saved.set_is_unlinked(references_.unlinked());
  saved.set_owes_event(references_.owes_event());
  saved.set_errors(errors_.count());
  if (errors_.count() > 0) *saved.mutable_last_error() = SaveStatus(errors_.last());
  saved.set_is_error_unreported(!errors_.unreported().ok());
  if (!last_loss_.ok()) *saved.mutable_last_loss() = SaveStatus(last_loss_);
  saved.set_marks_with_next_commit(marks_with_next_commit_);
}

// The reservations are not passed on. The next write beyond the size asks for one again.
void FileWriter::Restore(const v1::SavedFile& saved) {
  if (saved.has_read()) tokens().Learn(saved.read().token(), O_RDONLY, saved.read().opener());
  if (saved.has_write()) tokens().Learn(saved.write().token(), O_WRONLY, saved.write().opener());
  const absl::MutexLock lock(&mu_);
  charges_.set_directory(InodeId(saved.entry().directory()));
  if (saved.is_intent_active()) intent_.Begin();
  if (saved.has_failed_end()) intent_.OnWriteFailed(saved.failed_end());
  if (saved.is_tainted() && !saved.has_failed_end()) intent_.Taint();
  if (saved.is_unlinked()) references_.OnUnlinked();
  if (saved.owes_event()) references_.InheritOwedEvent();
  errors_.Restore(RestoreStatus(saved.last_error()), saved.errors(), saved.is_error_unreported());
  last_loss_ = RestoreStatus(saved.last_loss());
  marks_with_next_commit_ = saved.marks_with_next_commit();
}

}  // namespace cairn::client
