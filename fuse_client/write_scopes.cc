#include "fuse_client/write_scopes.h"

#include <algorithm>
#include <utility>

#include "common/mount_request.h"

namespace cairn::fuse {
namespace {

constexpr Duration kLineageLifetime = std::chrono::milliseconds(250);  // No id is reused so soon.
constexpr size_t kMaxCachedLineages = 4096;
constexpr size_t kMaxLineageLength = 1024;
constexpr size_t kMaxMovedTrees = 1U << 16;

}  // namespace

std::shared_ptr<const WriteScopes::Lineage> WriteScopes::FindCached(uint32_t thread) {
  const absl::MutexLock lock(&mu_);
  const auto known = lineages_.find(thread);
  const bool is_fresh =
      known != lineages_.end() && clock_.Now() - known->second->read < kLineageLifetime;
  return is_fresh ? known->second : nullptr;
}

// Nothing links a container to its `docker run`, so it counts for the ancestors of all such
// commands.
std::shared_ptr<const WriteScopes::Lineage> WriteScopes::FindContainerStarters() {
  constexpr uint32_t kCacheKey = UINT32_MAX;  // No thread has this id.
  if (auto cached = FindCached(kCacheKey)) return cached;
  const auto starters = std::make_shared<Lineage>();
  for (uint32_t at : ListContainerClients()) {
    while (at != 0 && std::ranges::count(starters->processes, at) == 0) {
      starters->processes.push_back(at);
      at = read_process_(at).value_or(ProcessIds()).parent;
    }
  }
  starters->read = clock_.Now();
  const absl::MutexLock lock(&mu_);
  return lineages_[kCacheKey] = starters;
}

std::shared_ptr<const WriteScopes::Lineage> WriteScopes::FindLineage(uint32_t thread) {
  if (auto cached = FindCached(thread)) return cached;
  const auto lineage = std::make_shared<Lineage>();
  lineage->read = clock_.Now();
  std::vector<uint32_t>& processes = lineage->processes;
  for (uint32_t at = thread; at != 0 && processes.size() < kMaxLineageLength;) {
    if (const auto above = FindCached(at)) {
      processes.insert(processes.end(), above->processes.begin(), above->processes.end());
      lineage->is_complete = above->is_complete;
      if (above->starters != nullptr) lineage->starters = FindContainerStarters();
      break;
    }
    const std::optional<ProcessIds> ids = read_process_(at);
    if (!ids) break;
    if (processes.empty()) lineage->group = ids->group;
    processes.push_back(ids->process);
    if (ids->is_container_shim) lineage->starters = FindContainerStarters();
    at = ids->parent;
    lineage->is_complete = at == 0;
  }
  const absl::MutexLock lock(&mu_);
  if (lineages_.size() >= kMaxCachedLineages) lineages_.clear();
  return lineages_[thread] = lineage;
}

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
    const std::shared_ptr<const Lineage> opener = FindLineage(each.opener.thread);
    if (descends(*opener, lineage) || descends(lineage, *opener)) files.push_back(each.file);
  }
  return files;
}

void WriteScopes::OnScopesChanged() {
  has_scopes_ = !scopes_.empty();
  has_retries_ = std::any_of(scopes_.begin(), scopes_.end(),
                             [](const auto& scope) { return !scope.second.earlier->empty(); });
}

void WriteScopes::Begin(uint64_t handle, Actor owner, bool includes_all, std::string_view history,
                        bool is_queued) {
  const std::shared_ptr<const Lineage> lineage = FindLineage(owner.thread);
  Scope scope{.process = lineage->processes.empty() ? 0 : lineage->processes.front(),
              .group = lineage->group,
              .uid = owner.uid,
              .start = {{}, files_.LastLoss(), includes_all},
              .earlier = std::make_shared<EarlierOutputs>(files_, owner.uid, history, is_queued)};
  {
    const absl::MutexLock lock(&mu_);
    scopes_[handle] = std::move(scope);
    OnScopesChanged();
  }
  const std::vector<InodeId> mapped = FindMapped(owner, *lineage);
  const absl::MutexLock lock(&mu_);
  const auto begun = scopes_.find(handle);
  if (begun == scopes_.end()) return;
  for (const InodeId file : mapped) begun->second.files[file] = ++writes_;
}

// A process whose ancestors cannot be seen counts for all scopes of its user. An orphan has lost
// them, and counts for those of its process group. A hidden job of root may become any user.
bool WriteScopes::Scope::Includes(const Lineage& lineage, uint32_t user) const {
  if (std::ranges::count(lineage.processes, process) > 0) return true;
  if (lineage.starters != nullptr && std::ranges::count(lineage.starters->processes, process) > 0)
    return true;
  if (uid == 0 && process == 0 && lineage.processes.empty()) return true;
  const bool is_orphan =
      lineage.group == group && group != 0 && std::ranges::count(lineage.processes, group) == 0;
  return user == uid && (process == 0 || !lineage.is_complete || is_orphan);
}

void WriteScopes::OnWritten(Actor writer, InodeId file) {
  if (!has_scopes_) return;
  const std::shared_ptr<const Lineage> lineage = FindLineage(writer.thread);
  std::vector<uint64_t> overgrown;
  {
    const absl::MutexLock lock(&mu_);
    for (auto& [handle, scope] : scopes_) {
      if (!scope.Includes(*lineage, writer.uid)) continue;
      if (scope.files.insert_or_assign(file, ++writes_).second) ++scope.files_written;
      if (scope.files.size() < scope.prune_at) continue;
      scope.prune_at = SIZE_MAX;
      overgrown.push_back(handle);
    }
  }
  for (const uint64_t handle : overgrown) ForgetSettled(handle);
}

// A service may hold its lock for months.
void WriteScopes::ForgetSettled(uint64_t handle) {
  std::vector<std::pair<InodeId, uint64_t>> settled;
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
  for (const auto& [inode, last_write] : settled) {
    const auto file = files.find(inode);
    if (file == files.end() || file->second != last_write) continue;
    files.erase(file);
    scope->second.read_back.erase(inode);
  }
  scope->second.prune_at = std::max(kMinFilesToPrune, 2 * files.size());
}

void WriteScopes::OnMoved(Actor mover, absl::FunctionRef<Result<Entry>()> look_up) {
  if (!has_scopes_) return;
  const std::shared_ptr<const Lineage> lineage = FindLineage(mover.thread);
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
  if (!S_ISDIR(moved->attributes.st_mode)) return OnWritten(mover, inode);
  const absl::MutexLock lock(&mu_);
  for (auto& scope : scopes_) {
    if (has_mover(scope)) scope.second.trees.push_back(inode);
    if (scope.second.trees.size() > kMaxMovedTrees) scope.second.trees.pop_front();
  }
}

void WriteScopes::OnLookedUp(Actor caller, const Entry& entry) {
  if (!has_retries_) return;
  const std::shared_ptr<const Lineage> lineage = FindLineage(caller.thread);
  std::vector<std::shared_ptr<EarlierOutputs>> retries;
  {
    const absl::MutexLock lock(&mu_);
    for (const auto& [handle, scope] : scopes_) {
      if (scope.Includes(*lineage, caller.uid) && scope.earlier->MayInclude(entry))
        retries.push_back(scope.earlier);
    }
  }
  for (const auto& retry : retries) retry->OnLookedUp(entry);
}

void WriteScopes::OnRead(InodeId file, const OpenFilePtr& handle) {
  if (!has_scopes_) return;
  bool is_read_back = false;
  {
    const absl::MutexLock lock(&mu_);
    for (auto& [key, scope] : scopes_) {
      if (!scope.files.contains(file)) continue;
      scope.read_back.insert(file);
      is_read_back = true;
    }
  }
  const Status synced = is_read_back ? files_.SyncIfUnnamed(handle) : OkStatus();
  if (synced.ok() || synced.code() == ErrorCode::kCancelled) return;
  const absl::MutexLock lock(&mu_);
  for (auto& [key, scope] : scopes_) {
    if (scope.files.contains(file)) scope.of_removed = {1, synced, {"<a temporary file>"}};
  }
}

void WriteScopes::BeforeRemoval(absl::FunctionRef<Result<Entry>()> look_up) {
  if (!has_scopes_) return;
  {
    const absl::MutexLock lock(&mu_);
    const auto has_read = [](const auto& scope) { return !scope.second.read_back.empty(); };
    if (std::none_of(scopes_.begin(), scopes_.end(), has_read)) return;
  }
  const InodeId file(look_up().value_or(Entry()).attributes.st_ino);
  std::vector<std::pair<uint64_t, WrittenFiles>> readers;
  {
    const absl::MutexLock lock(&mu_);
    for (auto& [handle, scope] : scopes_) {
      if (scope.read_back.erase(file) == 0 || scope.of_removed.count > 0) continue;
      readers.emplace_back(handle, WrittenFiles{{file}, scope.start.last_earlier_loss});
    }
  }
  if (readers.empty() || files_.IsSettled(file)) return;
  for (const auto& [handle, written] : readers) {
    const Result<LostFiles> lost = files_.SyncWritten(written, kLongestWriteBack);
    const absl::MutexLock lock(&mu_);
    const auto scope = scopes_.find(handle);
    if (scope == scopes_.end() || (lost && lost->count == 0)) continue;
    scope->second.of_removed = lost ? *lost : LostFiles{1, lost.error(), {}};
  }
}

void WriteScopes::OnOpenedMappable(uint64_t handle, Actor opener, InodeId file) {
  const absl::MutexLock lock(&mu_);
  mappable_[handle] = {opener, file};
}

void WriteScopes::OnReleased(uint64_t handle) {
  const absl::MutexLock lock(&mu_);
  if (scopes_.erase(handle) > 0) OnScopesChanged();
  mappable_.erase(handle);
}

std::optional<WrittenFiles> WriteScopes::Collect(uint64_t handle) {
  const absl::MutexLock lock(&mu_);
  const auto scope = scopes_.find(handle);
  if (scope == scopes_.end()) return std::nullopt;
  WrittenFiles written = scope->second.start;
  written.inodes.assign(scope->second.trees.begin(), scope->second.trees.end());
  written.has_trees = !written.inodes.empty();
  for (const auto& [inode, last_write] : scope->second.files) written.inodes.push_back(inode);
  std::ranges::sort(written.inodes);
  return written;
}

std::optional<WriteScopes::Outcome> WriteScopes::Sync(uint64_t handle, Duration timeout) {
  std::optional<WrittenFiles> written = Collect(handle);
  absl::ReleasableMutexLock lock(&mu_);
  const auto scope = scopes_.find(handle);
  if (!written || scope == scopes_.end()) return std::nullopt;
  const std::shared_ptr<EarlierOutputs> earlier = scope->second.earlier;
  const LostFiles of_removed = scope->second.of_removed;
  const std::vector<InodeId> relied_on = earlier->Finish(scope->second.files_written);
  lock.Release();
  written->inodes.insert(written->inodes.end(), relied_on.begin(), relied_on.end());
  std::ranges::sort(written->inodes);

  Result<LostFiles> lost = files_.SyncWritten(*written, timeout);
  const bool is_confirmed = lost && lost->count == 0;
  if (is_confirmed) lost = of_removed.count > 0 ? of_removed : earlier->FindSkipped();
  return Outcome{
      std::move(lost),
      earlier->Describe(is_confirmed ? std::vector<InodeId>() : files_.ListUnconfirmed(*written)),
      written->includes_all};
}

}  // namespace cairn::fuse
