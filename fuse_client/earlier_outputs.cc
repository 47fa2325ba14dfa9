#include "fuse_client/earlier_outputs.h"

#include <algorithm>
#include <set>
#include <sstream>
#include <tuple>

#include "common/retry.h"

namespace cairn::fuse {
namespace {

constexpr size_t kMaxOutputsInHistory = 46;  // Each has up to 20 digits.
constexpr size_t kMaxOutputsFollowed = 1U << 16;
constexpr size_t kMaxSkippedPaths = 16;

}  // namespace

EarlierOutputs::EarlierOutputs(MountedFileSystem& files, uint32_t uid, const JobDescription& job)
    : files_(files),
      uid_(uid),
      repeats_work_(job.repeats_work),
      job_file_(job.id),
      lock_file_(job.subject == job_file_ ? InodeId() : job.subject),
      own_{job.id} {
  if (job.history.empty()) return;
  std::istringstream numbers(job.history);
  numbers >> last_.job >> last_.files_written;
  for (uint64_t number = 0; numbers >> number;) outputs_[InodeId(number)] = Use::kNone;
  includes_any_ = outputs_.erase(InodeId()) > 0;
}

bool EarlierOutputs::empty() const {
  const absl::MutexLock lock(&mu_);
  return outputs_.empty() && !includes_any_;
}

bool EarlierOutputs::Contains(InodeId file) const {
  const absl::MutexLock lock(&mu_);
  const auto output = outputs_.find(file);
  return output != outputs_.end() && output->second != Use::kModified;
}

bool EarlierOutputs::IsOlderThan(const Entry& entry, InodeId other) const {
  const Result<Entry> file = files_.GetAttributes(other);
  const timespec& changed = entry.attributes.st_ctim;
  return file &&
         std::tie(changed.tv_sec, changed.tv_nsec) <
             std::tuple<int64_t, int64_t>(file->birth_time.seconds, file->birth_time.nanoseconds);
}

// A lock's last holder may have crashed, or been unable to write the lock file, and nothing shows
// that. In a queue, another user's worker may have made the last attempt.
bool EarlierOutputs::IsSuspect(const Entry& entry) const {
  const bool is_own = entry.attributes.st_uid == uid_;
  if (!entry.is_incomplete)
    return includes_any_ && is_own && !files_.IsSettled(InodeId(entry.attributes.st_ino));
  const bool has_overflowed = includes_any_ && last_.job != 0;
  if (entry.attributes.st_ino == lock_file_.value) return false;  // Its holder keeps examining it.
  // If this mount has seen the loss, it has also recorded which job, if any, wrote the file.
  const auto may_be_of_crash = [&] {
    return files_.ListUnconfirmed({{InodeId(entry.attributes.st_ino)}}).empty();
  };
  if (lock_file_ != InodeId() && (has_overflowed || (is_own && may_be_of_crash())) &&
      !IsOlderThan(entry, lock_file_))
    return true;
  return includes_any_ && (is_own || IsQueued()) && !IsOlderThan(entry, job_file_);
}

// Such a holder of the lock could neither rewrite the file nor accept it.
bool EarlierOutputs::IsOfAnotherUsersCommand(const Entry& entry) const {
  const absl::MutexLock lock(&mu_);
  return lock_file_ != InodeId() && !(repeats_work_ && own_.job == last_.job) && uid_ != 0 &&
         entry.attributes.st_uid != uid_ && (entry.attributes.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

void EarlierOutputs::OnLookedUp(const Entry& entry) {
  if (IsOfAnotherUsersCommand(entry)) return;
  const InodeId inode(entry.attributes.st_ino);
  const bool is_suspect = IsSuspect(entry);
  const absl::MutexLock lock(&mu_);
  if (outputs_.contains(inode) || (is_suspect && outputs_.size() < kMaxOutputsFollowed))
    outputs_[inode] = std::max(outputs_[inode], Use::kReliedOn);
}

void EarlierOutputs::OnListed(InodeId file) {
  const absl::MutexLock lock(&mu_);
  if (repeats_work_ && own_.job == last_.job && outputs_.contains(file))
    outputs_[file] = std::max(outputs_[file], Use::kReliedOn);
}

bool EarlierOutputs::IsQueued() const {
  return repeats_work_ && files_.GetAttributes(job_file_).has_value();
}

void EarlierOutputs::OnOpenedIncomplete(InodeId file) {
  const absl::MutexLock lock(&mu_);
  if (!outputs_.contains(file)) only_read_.insert(file);
  outputs_[file] = std::max(outputs_[file], Use::kRead);
}

void EarlierOutputs::OnOpenedReadWrite(InodeId file) {
  const absl::MutexLock lock(&mu_);
  const auto output = outputs_.find(file);
  if (output == outputs_.end() || output->second != Use::kRead) return;
  output->second = Use::kReliedOn;
  if (only_read_.erase(file) > 0) outputs_.erase(output);
}

void EarlierOutputs::OnModified(InodeId file) {
  const absl::MutexLock lock(&mu_);
  if (const auto output = outputs_.find(file); output != outputs_.end())
    output->second = Use::kModified;
}

// A job may skip its work because of a marker file, without a look at the output.
std::vector<InodeId> EarlierOutputs::Finish(uint64_t files_written) {
  const absl::MutexLock lock(&mu_);
  const bool has_skipped_work = repeats_work_ && own_.job == last_.job && last_.files_written > 0 &&
                                files_written <= last_.files_written / 2;
  own_.files_written = has_skipped_work ? last_.files_written : files_written;
  if (own_.job == last_.job && !has_skipped_work) forgets_count_ = true;
  std::vector<InodeId> inodes;
  for (auto& [inode, use] : outputs_) {
    if (has_skipped_work) use = std::max(use, Use::kReliedOn);
    if (use == Use::kReliedOn) inodes.push_back(inode);
  }
  return inodes;
}

Result<LostFiles> EarlierOutputs::FindSkipped() {
  absl::ReleasableMutexLock copying(&mu_);
  std::erase_if(outputs_, [](const auto& output) { return output.second == Use::kModified; });
  const std::map<InodeId, Use> outputs = outputs_;
  copying.Release();
  LostFiles skipped;
  bool is_derived = false;
  bool has_read = false;
  for (const auto& [inode, use] : outputs) {
    const Result<Entry> entry = files_.GetAttributes(inode);
    if (!entry && MayRetryUnchanged(entry.error().code())) return Fail(entry.error());
    const bool is_gone = !entry || entry->attributes.st_nlink == 0;
    if (is_gone && use == Use::kRead) is_derived = true;
    const bool is_marked = !is_gone && entry->is_incomplete;
    // The lock's next holder can neither repair another user's input nor avoid listing it.
    if (!is_marked ||
        (use == Use::kRead && lock_file_ != InodeId() && uid_ != entry->attributes.st_uid)) {
      const absl::MutexLock lock(&mu_);
      outputs_.erase(inode);
    }
    if (is_marked && use != Use::kNone && ++skipped.count <= kMaxSkippedPaths) {
      has_read |= use == Use::kRead;
      const bool is_own = use == Use::kRead || uid_ == 0 || uid_ == entry->attributes.st_uid;
      skipped.paths.push_back(is_own ? files_.DescribePath(inode)
                                     : fmt::format("<inode {}>", inode));
    }
  }
  if (is_derived) {
    return LostFiles{
        1,
        Status::Error(ErrorCode::kIoError,
                      "the job has read an incomplete file, so its outputs may be wrong. {}",
                      kDerivedFilesAdvice),
        {"<a removed file>"}};
  }
  if (skipped.count == 0) return skipped;
  // An incremental command under a lock may never write as many files again.
  const bool is_queued = IsQueued();
  const absl::MutexLock lock(&mu_);
  forgets_count_ |= !is_queued && own_.job == last_.job;
  skipped.error = Status::Error(
      ErrorCode::kIoError, "{}. {}",
      has_read ? "the job has read incomplete files, so its outputs may be wrong"
               : "this run has skipped incomplete files that an earlier one may have left",
      kDerivedFilesAdvice);
  return skipped;
}

std::string EarlierOutputs::Describe(const std::vector<InodeId>& unconfirmed) const {
  const absl::MutexLock lock(&mu_);
  std::set<InodeId> inodes(unconfirmed.begin(), unconfirmed.end());
  for (const auto& [inode, use] : outputs_) inodes.insert(inode);
  if (inodes.empty()) return "";
  if (includes_any_ || inodes.size() > kMaxOutputsInHistory) inodes.emplace();
  while (inodes.size() > kMaxOutputsInHistory) inodes.erase(std::prev(inodes.end()));
  const bool is_own = !unconfirmed.empty() || std::ranges::any_of(outputs_, [](const auto& output) {
    return output.second == Use::kRead;
  });
  Attempt attempt = is_own ? own_ : last_;
  if (!is_own && forgets_count_) attempt.files_written = 0;
  std::string text = fmt::format("{} {}", attempt.job, attempt.files_written);
  for (const InodeId inode : inodes) text += fmt::format(" {}", inode.value);
  return text;
}

}  // namespace cairn::fuse
