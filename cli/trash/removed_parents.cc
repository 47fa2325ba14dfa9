#include "cli/trash/removed_parents.h"

#include <optional>
#include <sstream>

#include "cli/jobs/job_wait.h"
#include "cli/trash/trash_pages.h"
#include "common/hash.h"
#include "common/printable.h"

namespace cairn {

Status RestoreRemovedParents(const std::filesystem::path& directory, uint64_t inode,
                             bool only_checks, const Console& console) {
  if (std::error_code error; std::filesystem::exists(directory, error) || error) return OkStatus();
  ASSIGN_OR_RETURN(const TrashPlace place,
                   OpenTrashPlace(directory.parent_path().string(), /*with_former=*/true));
  v1::ListTrashRequest list;
  list.set_is_complete(true);
  list.set_below(place.below);
  list.set_name(directory.filename().string());
  std::optional<v1::TrashItem> entry;
  RETURN_IF_ERROR(FetchTrashPages(place.mount, list, [&](const v1::ListTrashResponse& page) {
    for (const v1::TrashItem& item : page.items()) {
      if (item.inode() == inode) entry = item;
    }
  }));
  if (!entry || !entry->may_restore() || entry->is_read_only()) {
    return Status::Error(
        ErrorCode::kNotFound,
        "the directory {} was removed too, and you cannot restore it partially: use --to PATH, or "
        "ask its owner or the user who removed it to restore all of it",
        Printable(directory.string()));
  }
  RETURN_IF_ERROR(
      RestoreRemovedParents(directory.parent_path(), entry->directory(), only_checks, console));
  if (only_checks) return OkStatus();

  v1::RestoreTrashRequest request;
  request.set_source(PathOfTrashItem(place.below, list.name()));
  request.set_target(request.source());
  request.set_shown_source(directory.string());
  request.set_shown_target(directory.string());
  request.set_id(entry->id());
  request.set_since_ms(UINT64_MAX);
  request.set_nonce(RandomBits());
  v1::TreeJobInfo job;
  RETURN_IF_ERROR(place.mount.Change(v1::FILES_RESTORE_TRASH, request, job));
  std::ostringstream unshown;
  RETURN_IF_ERROR(FollowJob(place.mount, job, {}, {unshown, console.err}));
  console.err << fmt::format("cairn: restored the directory {} too, without its other entries\n",
                             Printable(directory.string()));
  return OkStatus();
}

}  // namespace cairn
