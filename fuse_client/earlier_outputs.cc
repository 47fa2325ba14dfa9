#include "fuse_client/earlier_outputs.h"

#include <algorithm>
#include <set>
#include <sstream>

#include "common/mount_request.h"
#include "common/retry.h"

namespace cairn::fuse {
namespace {

constexpr size_t kMaxOutputsInHistory = 46;  // Each has up to 20 digits.
constexpr size_t kMaxOutputsFollowed = 1U << 16;
constexpr size_t kMaxSkippedPaths = 16;

// A time that could not be fetched is zero.
bool IsModifiedSince(const timespec& before, const Entry& entry) {
  const timespec& now = entry.attributes.st_mtim;
  return before.tv_sec != 0 && (now.tv_sec != before.tv_sec || now.tv_nsec != before.tv_nsec);
}

}  // namespace

EarlierOutputs::EarlierOutputs(MountedFileSystem& files, uint32_t uid, std::string_view history,
                               bool is_queued)
    : files_(files), uid_(uid), is_queued_(is_queued) {
  if (history.empty()) return;
  std::istringstream numbers{std::string(history)};
  numbers >> files_written_;
  bool is_unanswered = false;
  for (uint64_t number = 0; outputs_.size() < kMaxOutputsInHistory && numbers >> number;) {
    includes_any_ |= number == 0;
    if (number == 0) continue;
    const Result<Entry> entry = is_unanswered ? Entry() : files_.GetAttributes(InodeId(number));
    is_unanswered |= !entry && IsTransient(entry.error().code());
    outputs_[InodeId(number)] = {entry.value_or(Entry()).attributes.st_mtim};
  }
}

bool EarlierOutputs::empty() const {
  const absl::MutexLock lock(&mu_);
  return outputs_.empty() && !includes_any_;
}

bool EarlierOutputs::MayInclude(const Entry& entry) const {
  const absl::MutexLock lock(&mu_);
  return outputs_.contains(InodeId(entry.attributes.st_ino)) ||
         (includes_any_ && entry.attributes.st_uid == uid_ && S_ISREG(entry.attributes.st_mode));
}

void EarlierOutputs::OnLookedUp(const Entry& entry) {
  const InodeId inode(entry.attributes.st_ino);
  const bool is_suspect = entry.is_incomplete || !files_.IsSettled(inode);
  const absl::MutexLock lock(&mu_);
  if (outputs_.contains(inode) || (is_suspect && outputs_.size() < kMaxOutputsFollowed))
    outputs_.try_emplace(inode, Output{entry.attributes.st_mtim}).first->second.is_relied_on = true;
}

// A job may skip its work because of a marker file or a listing, without a look at the output.
std::vector<InodeId> EarlierOutputs::Finish(uint64_t files_written) {
  const absl::MutexLock lock(&mu_);
  const bool has_skipped_work = is_queued_ && files_written < files_written_;
  files_written_ = std::max(files_written_, files_written);
  std::vector<InodeId> inodes;
  for (auto& [inode, output] : outputs_) {
    output.is_relied_on |= has_skipped_work;
    if (output.is_relied_on) inodes.push_back(inode);
  }
  return inodes;
}

// A log or a database stays marked, but the job that goes on writing it has not skipped it.
Result<LostFiles> EarlierOutputs::FindSkipped() {
  absl::ReleasableMutexLock copying(&mu_);
  const std::map<InodeId, Output> outputs = outputs_;
  copying.Release();
  LostFiles skipped;
  for (const auto& [inode, output] : outputs) {
    const Result<Entry> entry = files_.GetAttributes(inode);
    if (!entry && IsTransient(entry.error().code())) return Fail(entry.error());
    if (!entry || entry->attributes.st_nlink == 0 || !entry->is_incomplete ||
        IsModifiedSince(output.modify_time, *entry)) {
      const absl::MutexLock lock(&mu_);
      outputs_.erase(inode);
    } else if (output.is_relied_on && ++skipped.count <= kMaxSkippedPaths) {
      const bool is_own = uid_ == 0 || uid_ == entry->attributes.st_uid;
      skipped.paths.push_back(is_own ? files_.DescribePath(inode)
                                     : fmt::format("<inode {}>", inode));
    }
  }
  if (skipped.count == 0) return skipped;
  skipped.error = Status::Error(
      ErrorCode::kIoError,
      "an earlier run left incomplete files, and this one has skipped them. {}", kIncompleteAdvice);
  return skipped;
}

std::string EarlierOutputs::Describe(const std::vector<InodeId>& unconfirmed) const {
  const absl::MutexLock lock(&mu_);
  std::set<InodeId> inodes(unconfirmed.begin(), unconfirmed.end());
  for (const auto& [inode, output] : outputs_) inodes.insert(inode);
  if (inodes.empty() && !(includes_any_ && is_queued_)) return "";
  if (includes_any_ || inodes.size() > kMaxOutputsInHistory) inodes.emplace();
  while (inodes.size() > kMaxOutputsInHistory) inodes.erase(std::prev(inodes.end()));
  std::string text = std::to_string(files_written_);
  for (const InodeId inode : inodes) text += fmt::format(" {}", inode.value);
  return text;
}

}  // namespace cairn::fuse
