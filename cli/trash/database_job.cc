#include "cli/trash/database_job.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "cli/jobs/job_wait.h"
#include "cli/trash/trash_pages.h"

namespace cairn {

void JoinJournalSteps(const std::vector<std::pair<const UndoScope*, UndoPlan*>>& plans) {
  std::map<std::string, UndoStep*> files;
  for (const auto& [scope, plan] : plans) {
    if (!scope->tree().is_in_place || !scope->tree().supports_filters) continue;
    for (UndoStep& step : plan->steps) {
      if (step.request.is_merge() || !S_ISREG(step.items.front()->mode())) continue;
      if (scope->IsWritten(*step.items.front())) continue;  // A merge would leave it out.
      files[ShownPath(scope->SourceOf(step.path))] = &step;
    }
  }
  for (const auto& [path, step] : files) {
    const auto found = files.find(std::string(DatabaseOfJournal(path)));
    if (found == files.end() || found->second->items.empty()) continue;
    UndoStep& database = *found->second;
    if (database.items.front()->directory() != step->items.front()->directory()) continue;
    database.journals.push_back(step->items.front());
    step->items.clear();
  }
  for (const auto& [scope, plan] : plans) {
    std::erase_if(plan->steps, [](const UndoStep& step) { return step.items.empty(); });
  }
}

Status SelectWithJournals(const MountCaller& mount, const UndoStep& step,
                          v1::RestoreTrashRequest& request) {
  TrashItems wanted = step.journals;
  wanted.push_back(step.items.front());
  std::set<uint64_t> deletions;
  for (const v1::TrashItem* item : wanted) {
    request.set_since_ms(std::min(request.since_ms(), item->removed_ms()));
    request.set_last_entry(std::max(request.last_entry(), item->id()));
    deletions.insert(item->deletion().id());
  }
  request.set_is_merge(true);
  request.set_source(ParentInTrashTree(request.source()));
  request.set_target(request.source());
  request.clear_id();
  request.clear_remover();
  request.clear_filter();
  request.mutable_filter()->mutable_deletions()->Assign(deletions.begin(), deletions.end());

  v1::ListTrashRequest siblings;
  siblings.set_is_complete(true);
  siblings.set_below(request.source());
  return FetchTrashPages(mount, siblings, [&](const v1::ListTrashResponse& page) {
    for (const v1::TrashItem& item : page.items()) {
      const bool is_within = item.id() <= request.last_entry() &&
                             item.removed_ms() >= request.since_ms() &&
                             deletions.contains(item.deletion().id());
      if (is_within && std::ranges::count(wanted, item.id(), &v1::TrashItem::id) == 0)
        request.mutable_filter()->add_skipped_entries(item.id());
    }
  });
}

}  // namespace cairn
