#include "cli/trash/database_servers.h"

#include <filesystem>

#include "cli/files/change_text.h"
#include "cli/jobs/job_text.h"
#include "cli/trash/trash_text.h"
#include "common/database_files.h"

namespace cairn {

Status CheckServersHaveClosed(const UndoScope& scope, const std::vector<TrashDeletion>& deletions) {
  if (!scope.tree().is_in_place) return OkStatus();
  for (const TrashDeletion& deletion : deletions) {
    for (const v1::TrashItem* item : deletion.items) {
      if (!item->is_open() || !HasWholePages(item->size())) continue;
      std::error_code error;
      const std::string shown = ShownPath(scope.SourceOf(item->path()));
      const std::filesystem::path parent =
          std::filesystem::weakly_canonical(std::filesystem::path(shown).parent_path(), error);
      if (!IsServerFile(parent.parent_path().filename().string(), parent.filename().string(),
                        std::filesystem::path(shown).filename().string())) {
        continue;
      }
      return Status::Error(
          ErrorCode::kTextBusy,
          "a database server still has the removed file {} open: dump its data if it still "
          "responds, stop it without a checkpoint (SIGQUIT for PostgreSQL), and repeat the command",
          QuotedPath(shown));
    }
  }
  return OkStatus();
}

}  // namespace cairn
