#include "fuse_client/write_scopes.h"

#include <algorithm>
#include <utility>

namespace cairn::fuse {
namespace {

constexpr Duration kLineageLifetime = std::chrono::milliseconds(250);  // No id is reused so soon.
constexpr size_t kMaxCachedLineages = 4096;
constexpr size_t kMaxLineageLength = 1024;

}  // namespace

std::shared_ptr<const WriteScopes::Lineage> WriteScopes::FindCached(uint32_t thread) {
  const absl::MutexLock lock(&mu_);
  const auto known = lineages_.find(thread);
  const bool is_fresh =
      known != lineages_.end() && clock_.Now() - known->second->read < kLineageLifetime;
  return is_fresh ? known->second : nullptr;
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
      break;
    }
    const std::optional<ProcessIds> ids = read_process_(at);
    if (!ids) break;
    processes.push_back(ids->process);
    at = ids->parent;
    lineage->is_complete = at == 0;
  }
  const absl::MutexLock lock(&mu_);
  if (lineages_.size() >= kMaxCachedLineages) lineages_.clear();
  return lineages_[thread] = lineage;
}

void WriteScopes::Begin(uint64_t handle, Actor owner, bool includes_all) {
  const std::shared_ptr<const Lineage> lineage = FindLineage(owner.thread);
  Scope scope{.process = lineage->processes.empty() ? 0 : lineage->processes.front(),
              .uid = owner.uid,
              .start = {{}, files_.LastLoss(), includes_all}};
  const absl::MutexLock lock(&mu_);
  scopes_[handle] = std::move(scope);
  has_scopes_ = true;
}

// A process whose ancestors cannot be seen counts for all scopes of its user.
void WriteScopes::Add(Actor actor, InodeId file, bool is_calling) {
  const std::shared_ptr<const Lineage> lineage = FindLineage(actor.thread);
  const bool is_hidden = actor.thread == 0 || (is_calling && !lineage->is_complete);
  std::vector<uint64_t> overgrown;
  {
    const absl::MutexLock lock(&mu_);
    for (auto& [handle, scope] : scopes_) {
      const bool may_belong = scope.uid == actor.uid && (is_hidden || scope.process == 0);
      if (!may_belong && std::ranges::count(lineage->processes, scope.process) == 0) continue;
      scope.files[file] = ++writes_;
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
    if (file != files.end() && file->second == last_write) files.erase(file);
  }
  scope->second.prune_at = std::max(kMinFilesToPrune, 2 * files.size());
}

void WriteScopes::OnWritten(Actor writer, InodeId file) {
  if (has_scopes_) Add(writer, file, /*is_calling=*/true);
}

void WriteScopes::OnOpenedMappable(uint64_t handle, Actor opener, InodeId file) {
  const absl::MutexLock lock(&mu_);
  mappable_[handle] = {opener, file};
}

void WriteScopes::OnReleased(uint64_t handle) {
  mu_.Lock();
  if (scopes_.erase(handle) > 0) has_scopes_ = !scopes_.empty();
  if (const auto open = mappable_.find(handle); open != mappable_.end() && has_scopes_) {
    const Mappable released = open->second;
    mu_.Unlock();
    Add(released.opener, released.file, /*is_calling=*/false);
    mu_.Lock();
  }
  mappable_.erase(handle);
  mu_.Unlock();
}

std::optional<WrittenFiles> WriteScopes::Collect(uint64_t handle) {
  std::vector<Mappable> open;
  {
    const absl::MutexLock lock(&mu_);
    const auto scope = scopes_.find(handle);
    if (scope == scopes_.end()) return std::nullopt;
    for (const auto& [other, each] : mappable_) {
      if (each.opener.uid == scope->second.uid) open.push_back(each);
    }
  }
  for (const Mappable& each : open) Add(each.opener, each.file, /*is_calling=*/false);
  const absl::MutexLock lock(&mu_);
  const auto scope = scopes_.find(handle);
  if (scope == scopes_.end()) return std::nullopt;
  WrittenFiles written = scope->second.start;
  for (const auto& [inode, last_write] : scope->second.files) written.inodes.push_back(inode);
  std::ranges::sort(written.inodes);
  return written;
}

}  // namespace cairn::fuse
