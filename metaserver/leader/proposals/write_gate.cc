#include "metaserver/leader/proposals/write_gate.h"

#include <algorithm>
#include <utility>

#include "metaserver/machine/rows/snapshot_rows.h"

namespace cairn {
namespace {

// A batch is never held, because it is how a delegation ends.
bool MayBringWriter(const v1::Command& command) {
  return command.has_extend() || command.has_create() || command.has_link() ||
         command.has_rename() || command.has_transact() || command.has_commit_changes();
}

// What cannot be read counts as inside.
bool IsInScope(const ReadView& view, const PauseScope& scope, uint64_t inode) {
  if (scope.tree == InodeId()) return std::ranges::count(scope.files, InodeId(inode)) > 0;
  const Result<bool> inside = LiesInTree(view, InodeId(inode), scope.tree);
  return inside ? *inside : inside.error().code() != ErrorCode::kStaleHandle;
}

bool PauseHolds(const ReadView& view, const PauseScope& scope, WriteGate::Stage stage,
                const v1::Command& command) {
  if (stage == WriteGate::Stage::kAwaitingEra) return false;
  const bool is_sealed = stage == WriteGate::Stage::kSealed;
  if (command.has_extend()) {
    return (is_sealed || !command.extend().has_chunks()) &&
           IsInScope(view, scope, command.extend().inode());
  }
  if (scope.tree == InodeId()) return false;
  if (command.has_create()) return IsInScope(view, scope, command.create().parent());
  if (!is_sealed) return false;
  if (command.has_link()) return IsInScope(view, scope, command.link().new_parent());
  if (!command.has_rename()) return command.has_transact();
  return IsInScope(view, scope, command.rename().parent()) ||
         IsInScope(view, scope, command.rename().new_parent());
}

}  // namespace

WriteGate::Pause::Pause(WriteGate& gate, PauseScope scope, Stage stage)
    : gate_(gate), scope_(std::make_shared<const PauseScope>(std::move(scope))) {
  absl::MutexLock lock(&gate_.mu_);
  gate_.pauses_.emplace(this, Paused{scope_, stage});
}

void WriteGate::Set(const Pause* pause, std::optional<Stage> stage) {
  std::vector<std::function<void()>> held;
  {
    absl::MutexLock lock(&mu_);
    if (stage) pauses_.at(pause).stage = *stage;
    if (!stage) pauses_.erase(pause);
    if (stage == Stage::kSealed) return;  // It lets nothing go.
    ++version_;
    held.swap(held_);
  }
  for (const auto& again : held) again();
}

std::vector<WriteGate::Paused> WriteGate::CopyPauses() const {
  std::vector<Paused> pauses;
  pauses.reserve(pauses_.size());
  for (const auto& [pause, paused] : pauses_) pauses.push_back(paused);
  return pauses;
}

// The ticket is taken before the view, so a drain finds every command that has seen an older tree.
WriteGate::Passage WriteGate::Enter(const v1::Command& command) {
  if (!MayBringWriter(command)) return {};
  absl::ReleasableMutexLock lock(&mu_);
  Passage passage{cohort_, std::nullopt};
  if (pauses_.empty()) return passage;
  const std::vector<Paused> pauses = CopyPauses();
  const uint64_t version = version_;
  lock.Release();
  const std::unique_ptr<ReadView> view = state_.View();
  const auto holds = [&](const Paused& paused) {
    return PauseHolds(*view, *paused.scope, paused.stage, command);
  };
  return std::ranges::any_of(pauses, holds) ? Passage{nullptr, version} : passage;
}

void WriteGate::Await(uint64_t held_by, std::function<void()> again) {
  {
    absl::MutexLock lock(&mu_);
    if (held_by == version_) return held_.push_back(std::move(again));
  }
  again();
}

void WriteGate::Drain(std::function<void()> drained) {
  std::shared_ptr<Cohort> earlier;  // It must end without the lock.
  absl::MutexLock lock(&mu_);
  earlier = std::exchange(cohort_, std::make_shared<Cohort>());
  earlier->next = cohort_;
  earlier->drained = std::move(drained);
}

bool WriteGate::BarsDelegation(const ReadView& view, InodeId directory) const {
  absl::ReleasableMutexLock lock(&mu_);
  const std::vector<Paused> pauses = CopyPauses();
  lock.Release();
  return std::ranges::any_of(pauses, [&](const Paused& paused) {
    return paused.scope->tree != InodeId() &&
           (paused.stage != Stage::kRecalling || IsInScope(view, *paused.scope, directory.value));
  });
}

}  // namespace cairn
