#include "client/metadata/loss_log.h"

#include <algorithm>
#include <chrono>

#include "common/logging.h"
#include "common/printable.h"

namespace cairn::client {

namespace {

constexpr size_t kMaxLostPathBytes = 1024;
constexpr size_t kMaxLossListeners = 1U << 16;
constexpr uint64_t kDirectorySync = uint64_t{1} << 63;  // A listener with this bit is no user.
constexpr uint64_t kPublication = uint64_t{1} << 62;
// The cluster keeps a thousand events, and a full disk can lose writes for hours.
constexpr Duration kFirstReportPause = std::chrono::seconds(2);
constexpr Duration kLongestReportPause = std::chrono::minutes(10);

Status ChangesWereLost() {
  return {ErrorCode::kIoError, "queued changes were lost with the session"};
}

}  // namespace

void LossLog::RecordWrite(InodeId file, LossCause cause, const Status& error,
                          std::optional<v1::LossMark> mark, std::vector<uint32_t> users,
                          bool is_news) {
  const std::string path = names_->PathOf(file);
  bool due = false;
  {
    absl::MutexLock lock(&mu_);
    const bool is_new = Add(file, error, /*told=*/false);
    if (numbers_.contains(file)) losses_.at(newest_).users = std::move(users);
    if (mark && pending_marks_.size() < capacity_)
      pending_marks_[file] = {file, newest_, *std::move(mark)};
    if (!is_new && !is_news) return;
    AddToReport(path, file, cause);
    due = next_report_.files() == 1 && IsReportDue();
  }
  LOG_ERROR("file has lost writes path=\"{}\" inode={} cause=\"{}\"", Printable(path), file, error);
  if (due) on_report_due_();
}

std::vector<LossLog::PendingMark> LossLog::ListPendingMarks() const {
  absl::MutexLock lock(&mu_);
  std::vector<PendingMark> marks;
  marks.reserve(pending_marks_.size());
  for (const auto& [file, mark] : pending_marks_) marks.push_back(mark);
  return marks;
}

std::optional<LossLog::PendingMark> LossLog::FindPendingMark(InodeId file) const {
  absl::MutexLock lock(&mu_);
  const auto listed = pending_marks_.find(file);
  if (listed == pending_marks_.end()) return std::nullopt;
  return listed->second;
}

void LossLog::OnMarkAnswered(const PendingMark& pending, bool is_stored) {
  absl::MutexLock lock(&mu_);
  const auto listed = pending_marks_.find(pending.file);
  if (listed == pending_marks_.end() || listed->second.loss != pending.loss) return;
  pending_marks_.erase(listed);
  const auto loss = losses_.find(pending.loss);
  // A mark with a time may have been ignored, and the reply does not say so.
  if (loss != losses_.end())
    loss->second.is_marked = is_stored && !pending.mark.has_change_time() && !pending.commit;
}

void LossLog::RecordChanges(const std::vector<InodeId>& inodes,
                            const std::vector<std::string>& paths, LossCause cause) {
  const Status error = ChangesWereLost();
  {
    absl::MutexLock lock(&mu_);
    for (const InodeId inode : inodes) Add(inode, error, /*told=*/true);
    newest_of_changes_ = newest_;
    for (const std::string& path : paths) AddToReport(path, InodeId(), cause);
  }
  on_report_due_();
}

void LossLog::RecordCommit(InodeId file, const v1::CommitWriteRequest& commit) {
  absl::MutexLock lock(&mu_);
  const auto number = numbers_.find(file);
  if (number == numbers_.end() || pending_marks_.size() >= capacity_) return;
  untold_.insert(file);
  v1::LossMark mark;
  mark.set_generation(commit.generation());
  mark.set_token(commit.token());
  pending_marks_[file] = {file, number->second, std::move(mark), commit};
}

bool LossLog::Add(InodeId inode, const Status& error, bool told) {
  Loss loss{names_->Ancestry(inode), Printable(names_->PathOf(inode), kMaxLostPathBytes), error};
  if (numbers_.size() >= capacity_ && !numbers_.contains(inode)) {
    inode = InodeId();
    loss.ancestry = {inode};
    loss.path = "additional files (see the mount's log)";
  }
  const uint64_t earlier = std::exchange(numbers_[inode], ++newest_);
  losses_.erase(earlier);
  if (!told) untold_.insert(inode);
  losses_[newest_] = std::move(loss);
  return earlier <= reported_through_ || inode == InodeId();
}

void LossLog::AddToReport(const std::string& path, InodeId file, LossCause cause) {
  next_report_.set_files(next_report_.files() + 1);
  if (static_cast<size_t>(next_report_.paths_size()) < kMaxPaths) {
    next_report_.add_paths(Printable(path, kMaxLostPathBytes));
    next_report_.add_inodes(file.value);
  }
  const auto& causes = next_report_.causes();
  if (std::ranges::find(causes, cause) == causes.end()) next_report_.add_causes(cause);
}

void LossLog::OnToldToProgram(InodeId file) {
  absl::MutexLock lock(&mu_);
  untold_.erase(file);
}

void LossLog::OnRemoved(InodeId file) {
  absl::MutexLock lock(&mu_);
  const auto number = numbers_.extract(file);
  if (!number) return;
  auto loss = losses_.extract(number.mapped());
  if (untold_.erase(file) == 0) return;
  removed_losses_.insert(std::move(loss));
  removed_files_.insert(file);
  if (removed_losses_.size() <= capacity_) return;
  removed_files_.erase(removed_losses_.begin()->second.ancestry.front());
  removed_losses_.erase(removed_losses_.begin());
}

Status LossLog::UntoldErrorOf(InodeId file) const {
  absl::MutexLock lock(&mu_);
  return untold_.contains(file) ? losses_.at(numbers_.at(file)).error : OkStatus();
}

bool LossLog::HasUntold() const {
  absl::MutexLock lock(&mu_);
  return !untold_.empty();
}

// A file counts where it was at the loss and where it is now, and everywhere if that is unknown.
bool LossLog::IsBelow(const Loss& loss, InodeId inode) const {
  const auto has_inode = [inode](const std::vector<InodeId>& ancestry) {
    return std::ranges::find(ancestry, inode) != ancestry.end();
  };
  return loss.ancestry.back() != kRootInode || has_inode(loss.ancestry) ||
         has_inode(names_->Ancestry(loss.ancestry.front()));
}

uint64_t LossLog::Advance(const Listener& listener) {
  if (losses_.empty()) return newest_;
  if (heard_.size() >= kMaxLossListeners) heard_.clear();  // Some will hear of a loss again.
  return std::exchange(heard_[listener], newest_);
}

Status LossLog::TakeUntoldBelow(InodeId directory, uint64_t program,
                                std::optional<uint32_t> only_user) {
  absl::MutexLock lock(&mu_);
  const uint64_t heard = Advance({kDirectorySync | program, directory});
  for (auto it = losses_.upper_bound(heard); it != losses_.end(); ++it) {
    const Loss& loss = it->second;
    if (only_user && !loss.users.empty() && std::ranges::count(loss.users, *only_user) == 0)
      continue;
    if (untold_.contains(loss.ancestry.front()) && IsBelow(loss, directory)) return loss.error;
  }
  return OkStatus();
}

LostFiles LossLog::TakeBelow(uint32_t uid, InodeId inode) {
  absl::MutexLock lock(&mu_);
  return ListBelow(inode, Advance({uid, inode}));
}

LostFiles LossLog::PeekBelow(uint32_t uid, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const auto heard = heard_.find({uid, inode});
  return ListBelow(inode, heard == heard_.end() ? 0 : heard->second);
}

LostFiles LossLog::TakeUnmarkedBelow(uint32_t uid, InodeId inode) {
  absl::MutexLock lock(&mu_);
  const auto synced = heard_.find({uid, inode});
  const uint64_t known = synced == heard_.end() ? 0 : synced->second;
  return ListBelow(inode, std::max(known, Advance({kPublication | uid, inode})),
                   /*with_marked=*/false);
}

LostFiles LossLog::ListBelow(InodeId inode, uint64_t after, bool with_marked) const {
  LostFiles lost;
  for (auto it = losses_.upper_bound(after); it != losses_.end(); ++it) {
    if ((with_marked || !it->second.is_marked) && IsBelow(it->second, inode))
      Count(it->second, lost);
  }
  return lost;
}

void LossLog::Count(const Loss& loss, LostFiles& lost) {
  if (lost.count++ == 0) lost.error = loss.error;
  if (lost.paths.size() < kMaxPaths) lost.paths.push_back(loss.path);
}

LostFiles LossLog::ListOf(const WrittenFiles& files) const {
  absl::MutexLock lock(&mu_);
  LostFiles lost;
  for (const auto* losses : {&losses_, &removed_losses_}) {
    for (auto it = losses->upper_bound(files.last_earlier_loss); it != losses->end(); ++it) {
      const InodeId inode = it->second.ancestry.front();
      if (inode == InodeId() || IsAmong(files, inode)) Count(it->second, lost);
    }
  }
  if (lost.count > 0 || newest_of_changes_ <= files.last_earlier_loss) return lost;
  return {1, ChangesWereLost(), {}};
}

bool LossLog::IsAmong(const WrittenFiles& files, InodeId file) const {
  const auto is_listed = [&](InodeId id) { return std::ranges::binary_search(files.inodes, id); };
  return files.includes_all || is_listed(file) ||
         (files.has_trees && std::ranges::any_of(names_->Ancestry(file), is_listed));
}

bool LossLog::MayHaveLost(InodeId file) const {
  absl::MutexLock lock(&mu_);
  return numbers_.contains(file) || removed_files_.contains(file);
}

bool LossLog::IsMarked(InodeId file) const {
  absl::MutexLock lock(&mu_);
  return numbers_.contains(file) && losses_.at(numbers_.at(file)).is_marked;
}

std::vector<InodeId> LossLog::ListFiles() const {
  absl::MutexLock lock(&mu_);
  std::vector<InodeId> files;
  files.reserve(numbers_.size());
  for (const auto& [inode, number] : numbers_) files.push_back(inode);
  return files;
}

uint64_t LossLog::newest() const {
  absl::MutexLock lock(&mu_);
  return newest_;
}

bool LossLog::IsReportDue() const {
  return clock_.Now() - last_report_ >= report_pause_;
}

std::optional<v1::MountLoss> LossLog::NextReport(bool at_once) {
  absl::MutexLock lock(&mu_);
  if (unanswered_ || next_report_.files() == 0 || !(at_once || IsReportDue())) return unanswered_;
  const BootTime now = clock_.Now();
  const bool was_quiet = now - last_report_ >= 2 * kLongestReportPause;
  report_pause_ = was_quiet ? kFirstReportPause
                            : std::clamp(2 * report_pause_, kFirstReportPause, kLongestReportPause);
  last_report_ = now;
  reported_through_ = newest_;
  unanswered_ = std::exchange(next_report_, {});
  unanswered_->set_number(newest_);
  return unanswered_;
}

void LossLog::OnReported(uint64_t number) {
  absl::MutexLock lock(&mu_);
  if (unanswered_ && unanswered_->number() == number) unanswered_.reset();
}

}  // namespace cairn::client
