#include "metaserver/machine/trash/trash_selection.h"

#include <algorithm>
#include <utility>

#include "metaserver/machine/rows/tree_job_rows.h"
#include "namespace/rows/rows.h"

namespace cairn {

bool PassesFilter(const v1::TrashFilter& filter, const v1::TrashEntry& entry) {
  const auto has = [](const auto& sorted, uint64_t value) {
    return std::binary_search(sorted.begin(), sorted.end(), value);
  };
  return (filter.deletions().empty() || has(filter.deletions(), entry.deletion().id())) &&
         !has(filter.skipped_entries(), entry.id());
}

bool FitsSelection(const v1::TrashSelection& selection, const v1::TrashEntry& entry) {
  return entry.id() <= selection.last_entry() && entry.removed_ms() >= selection.since_ms() &&
         (!selection.has_remover() || entry.remover() == selection.remover()) &&
         PassesFilter(selection.filter(), entry);
}

Result<RunningRestores> RunningRestores::Load(const ReadView& view) {
  RunningRestores restores;
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  if (state.books().tree_job_count() == 0) return restores;
  ASSIGN_OR_RETURN(const std::vector<v1::TreeJobRecord> jobs, FindTreeJobs(view));
  for (const v1::TreeJobRecord& job : jobs) {
    if (IsDecided(job) || !job.order().has_trash()) continue;
    v1::TrashSelection selection;
    if (selection.ParseFromString(job.order().trash()))
      restores.selections_.push_back(std::move(selection));
  }
  return restores;
}

bool RunningRestores::MayNeed(const v1::TrashEntry& entry) const {
  return std::ranges::any_of(selections_, [&](const v1::TrashSelection& selection) {
    return entry.id() == selection.entry() || FitsSelection(selection, entry);
  });
}

}  // namespace cairn
