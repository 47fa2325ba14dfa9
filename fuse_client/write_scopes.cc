#include "fuse_client/write_scopes.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace cairn::fuse {
namespace {

constexpr size_t kMaxRememberedHistories = 4096;
constexpr size_t kMaxMovedInodes = 1U << 16;

}  // namespace

// A mapping is inherited by a fork, and outlives the thread that has made it.
std::vector<InodeId> WriteScopes::FindMapped(Actor owner, const Lineage& lineage) {
  std::vector<Mappable> open;
  {
    const absl::MutexLock lock(&mu_);
    for (const auto& [handle, each] : mappable_) {
      if (each.opener.uid == owner.uid) open.push_back(each);
    }
  }
  const auto descends = [](const Lineage& lower, const Lineage& upper) {
    return upper.processes.empty() ||
           std::ranges::count(lower.processes, upper.processes.front()) > 0;
  };
  std::vector<InodeId> files;
  for (const Mappable& each : open) {
    const std::shared_ptr<const Lineage> opener = lineages_.Find(each.opener.thread);
    if (descends(*opener, lineage) || descends(lineage, *opener)) files.push_back(each.file);
  }
  return files;
}

void WriteScopes::OnScopesChanged() {
  has_scopes_ = !scopes_.empty();
  has_retries_ = std::any_of(scopes_.begin(), scopes_.end(),
                             [](const auto& scope) { return !scope.second.earlier->empty(); });
}

void WriteScopes::Remember(const Scope& scope, const std::string& history) {
  histories_.erase({scope.uid, scope.job.id});
  if (history.empty()) return;
  if (histories_.size() >= kMaxRememberedHistories) histories_.erase(histories_.begin());
  histories_[{scope.uid, scope.job.id}] = history;
}

// The inodes of both count. They follow the first two numbers.
std::string WriteScopes::CompleteHistory(uint32_t uid, const JobDescription& job) {
  const absl::MutexLock lock(&mu_);
  const auto known = histories_.find({uid, job.id});
  if (known == histories_.end()) return job.history;
  const size_t inodes = job.history.find(' ', job.history.find(' ') + 1);
  return known->second + job.history.substr(std::min(inodes, job.history.size()));
}

void WriteScopes::Begin(uint64_t handle, Actor owner, bool includes_all, JobDescription job) {
  End(handle);
  job.history = CompleteHistory(owner.uid, job);
  const std::shared_ptr<const Lineage> lineage = lineages_.Find(owner.thread);
  Scope scope{.process = lineage->processes.empty() ? 0 : lineage->processes.front(),
              .group = lineage->group,
              .uid = owner.uid,
              .start = {{}, files_.LastLoss(), includes_all},
              .job = job,
              .earlier = std::make_shared<EarlierOutputs>(files_, owner.uid, job)};
  scope.owner = lineage;
  if (!job.adopts_orphans) {
    scope.cgroup = lineage->cgroup;
    scope.older_processes = lineage->processes;
    for (const uint32_t reaper : lineage->reapers)
      std::ranges::copy(ListChildrenOf(reaper), std::back_inserter(scope.older_processes));
  }
  {
    const absl::MutexLock lock(&mu_);
    Record(handle, scope);
    scopes_[handle] = std::move(scope);
    OnScopesChanged();
  }
  const std::vector<InodeId> mapped = FindMapped(owner, *lineage);
  const absl::MutexLock lock(&mu_);
  const auto begun = scopes_.find(handle);
  if (begun == scopes_.end()) return;
  for (const InodeId file : mapped) begun->second.files[file].last_write = ++writes_;
}

// An orphan has lost the leader of its process group as an ancestor, or is a new child of a
// reaper above the job. The cgroup tells it from another service.
bool WriteScopes::Scope::MayHaveOrphaned(const Lineage& lineage) const {
  const std::vector<uint32_t>& chain = lineage.processes;
  if (job.adopts_orphans) return false;
  if (lineage.group == group && group != 0 && std::ranges::count(chain, group) == 0) return true;
  const auto reaper = std::ranges::find_first_of(chain, owner->reapers);
  return lineage.cgroup == cgroup && reaper != chain.begin() && reaper != chain.end() &&
         std::ranges::count(older_processes, *std::prev(reaper)) == 0;
}

// A process whose ancestors cannot be seen counts for all scopes of its user. A hidden job of root
// may become any user.
bool WriteScopes::Scope::Includes(const Lineage& lineage, uint32_t user) const {
  if (std::ranges::count(lineage.processes, process) > 0) return true;
  if (lineage.starters != nullptr && std::ranges::count(lineage.starters->processes, process) > 0)
    return true;
  if (uid == 0 && process == 0 && lineage.processes.empty()) return true;
  return user == uid && (process == 0 || !lineage.is_complete || MayHaveOrphaned(lineage));
}

void WriteScopes::OnWritten(Actor writer, InodeId file, bool changes_bytes) {
  if (!has_scopes_) return;
  const std::shared_ptr<const Lineage> lineage = lineages_.Find(writer.thread);
  std::vector<uint64_t> overgrown;
  {
    const absl::MutexLock lock(&mu_);
    for (auto& [handle, scope] : scopes_) {
      if (!scope.Includes(*lineage, writer.uid)) continue;
      const auto [output, is_first] = scope.files.try_emplace(file);
      if (is_first) ++scope.files_written;
      output->second.last_write = ++writes_;
      output->second.has_new_bytes |= changes_bytes;
      if (changes_bytes && has_retries_) scope.OnModified(file);
      if (scope.files.size() < scope.prune_at) continue;
      scope.prune_at = SIZE_MAX;
      overgrown.push_back(handle);
    }
  }
  for (const uint64_t handle : overgrown) ForgetSettled(handle);
}

// A service may hold its lock for months.
void WriteScopes::ForgetSettled(uint64_t handle) {
  std::vector<std::pair<InodeId, Output>> settled;
  {
    const absl::MutexLock lock(&mu_);
    const auto scope = scopes_.find(handle);
    if (scope != scopes_.end())
      settled.assign(scope->second.files.begin(), scope->second.files.end());
  }
  std::erase_if(settled, [this](const auto& file) { return !files_.IsSettled(file.first); });
  const absl::MutexLock lock(&mu_);
  const auto scope = scopes_.find(handle);
  if (scope == scopes_.end()) return;
  auto& files = scope->second.files;
  for (const auto& [inode, output] : settled) {
    const auto file = files.find(inode);
    if (file == files.end() || file->second.last_write != output.last_write) continue;
    files.erase(file);
  }
  scope->second.prune_at = std::max(kMinFilesToPrune, 2 * files.size());
}

void WriteScopes::OnMoved(Actor mover, absl::FunctionRef<Result<Entry>()> look_up) {
  if (!has_scopes_) return;
  const std::shared_ptr<const Lineage> lineage = lineages_.Find(mover.thread);
  const auto has_mover = [&](const auto& scope) {
    return scope.second.Includes(*lineage, mover.uid);
  };
  {
    const absl::MutexLock lock(&mu_);
    if (std::none_of(scopes_.begin(), scopes_.end(), has_mover)) return;
  }
  const Result<Entry> moved = look_up();
  if (!moved) return;
  const InodeId inode(moved->attributes.st_ino);
  const bool is_tree = S_ISDIR(moved->attributes.st_mode);
  const bool is_settled_file = S_ISREG(moved->attributes.st_mode) && files_.IsSettled(inode);
  absl::ReleasableMutexLock lock(&mu_);
  for (auto& each : scopes_) {
    if (!has_mover(each)) continue;
    Scope& scope = each.second;
    std::deque<InodeId>& list = is_tree ? scope.trees : scope.moved_files;
    const bool is_listed = is_tree || (is_settled_file && !scope.files.contains(inode));
    if (is_listed) list.push_back(inode);
    if (list.size() > kMaxMovedInodes) list.pop_front();
    const bool is_own = scope.files.contains(inode) && scope.files.at(inode).has_new_bytes;
    if (!is_own && MayHaveUnsyncedChunks(moved->attributes)) scope.moved_recent.push_back(inode);
    if (scope.moved_recent.size() > kMaxMovedInodes) scope.moved_recent.pop_front();
    if (is_listed || !is_own) Record(each.first, scope);
  }
  lock.Release();
  if (!is_tree) OnWritten(mover, inode, /*changes_bytes=*/false);
}

void WriteScopes::OnOpenedEmpty(InodeId file, bool is_new) {
  if (!has_scopes_) return;
  const absl::MutexLock lock(&mu_);
  for (auto& [handle, scope] : scopes_) {
    if (const auto output = scope.files.find(file); output != scope.files.end())
      output->second.was_empty |= is_new || scope.earlier->Contains(file);
  }
}

void WriteScopes::OnOpenedMappable(uint64_t handle, Actor opener, InodeId file) {
  const absl::MutexLock lock(&mu_);
  mappable_[handle] = {opener, file};
}

void WriteScopes::OnPageWritten(InodeId file) {
  if (!has_retries_) return;
  const absl::MutexLock lock(&mu_);
  for (const auto& [handle, scope] : scopes_) {
    if (scope.files.contains(file)) scope.earlier->OnModified(file);
  }
}

// The next attempt of a job that was killed may keep what this one has written.
void WriteScopes::End(uint64_t handle) {
  if (!has_scopes_) return;
  absl::ReleasableMutexLock taking(&mu_);
  const auto ended = scopes_.extract(handle);
  if (ended.empty()) return;
  EraseRecord(handle);
  OnScopesChanged();
  taking.Release();
  const Scope& scope = ended.mapped();
  if (scope.is_synced) return;
  const std::vector<InodeId> unconfirmed = files_.ListUnconfirmed(scope.Collect());
  files_.OnJobInterrupted(scope.job.subject, unconfirmed, scope.began);
  scope.earlier->Finish(scope.files_written);
  const std::string history = scope.earlier->Describe(unconfirmed);
  if (!unconfirmed.empty() && scope.job.history_writer)
    files_.StoreHistorySoon(*scope.job.history_writer, scope.job.subject, history);
  const absl::MutexLock lock(&mu_);
  Remember(scope, history);
}

void WriteScopes::OnReleased(uint64_t handle) {
  End(handle);
  const absl::MutexLock lock(&mu_);
  mappable_.erase(handle);
}

WrittenFiles WriteScopes::Scope::Collect() const {
  WrittenFiles written = start;
  written.inodes.assign(trees.begin(), trees.end());
  written.moved_recent.assign(moved_recent.begin(), moved_recent.end());
  written.moved.assign(moved_files.begin(), moved_files.end());
  written.moved.insert(written.moved.end(), trees.begin(), trees.end());
  written.has_trees = !written.inodes.empty();
  for (const auto& [inode, output] : files) written.inodes.push_back(inode);
  std::ranges::sort(written.inodes);
  return written;
}

std::optional<WrittenFiles> WriteScopes::Collect(uint64_t handle) {
  const absl::MutexLock lock(&mu_);
  const auto scope = scopes_.find(handle);
  return scope == scopes_.end() ? std::nullopt : std::optional(scope->second.Collect());
}

std::optional<WriteScopes::Outcome> WriteScopes::Sync(uint64_t handle, Duration timeout) {
  std::optional<WrittenFiles> written = Collect(handle);
  absl::ReleasableMutexLock copying(&mu_);
  const auto scope = scopes_.find(handle);
  if (!written || scope == scopes_.end()) return std::nullopt;
  const std::shared_ptr<EarlierOutputs> earlier = scope->second.earlier;
  const LostFiles of_read = scope->second.of_read;
  const std::vector<InodeId> relied_on = earlier->Finish(scope->second.files_written);
  copying.Release();
  written->inodes.insert(written->inodes.end(), relied_on.begin(), relied_on.end());
  std::ranges::sort(written->inodes);

  Result<LostFiles> lost = files_.SyncWritten(*written, timeout);
  const bool is_confirmed = lost && lost->count == 0;
  if (is_confirmed) lost = of_read.count > 0 ? of_read : earlier->FindSkipped();
  std::vector<InodeId> suspects = lost ? FindDerived(handle) : std::vector<InodeId>();
  if (!suspects.empty() && lost->count == 0) {
    lost = LostFiles{suspects.size(),
                     Status::Error(ErrorCode::kIoError,
                                   "the job wrote files after reading an incomplete one. {}",
                                   kDerivedFilesAdvice),
                     {files_.DescribePath(suspects.front())}};
  }
  if (const Status marked = suspects.empty() ? OkStatus() : files_.MarkIncomplete(suspects);
      !marked.ok())
    lost = Fail(marked);
  if (!is_confirmed)
    std::ranges::copy(files_.ListUnconfirmed(*written), std::back_inserter(suspects));
  const std::string history = earlier->Describe(suspects);
  const absl::MutexLock lock(&mu_);
  if (const auto synced = scopes_.find(handle); synced != scopes_.end()) {
    synced->second.is_synced = lost.has_value();
    Remember(synced->second, history);
  }
  return Outcome{std::move(lost), history, written->includes_all};
}

}  // namespace cairn::fuse
