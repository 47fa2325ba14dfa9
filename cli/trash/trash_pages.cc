#include "cli/trash/trash_pages.h"

#include <filesystem>
#include <utility>

#include "cli/coordination/transaction_paths.h"

namespace cairn {

Result<TrashPlace> OpenTrashPlace(const std::string& directory) {
  Result<MountCaller> live = MountCaller::OpenDirectory(directory);
  if (live) return TrashPlace{*std::move(live), ""};
  const ErrorCode code = live.error().code();
  if (code != ErrorCode::kNotFound && code != ErrorCode::kNotDirectory) return Fail(live.error());
  std::string below = directory;
  ASSIGN_OR_RETURN(const std::filesystem::path above, CommonDirectoryOf({&below}));
  ASSIGN_OR_RETURN(MountCaller mount, MountCaller::OpenDirectory(above.string()));
  return TrashPlace{std::move(mount), std::move(below)};
}

Status FetchTrashPages(const MountCaller& mount, v1::ListTrashRequest request,
                       const std::function<bool(const v1::ListTrashResponse&)>& take) {
  while (true) {
    v1::ListTrashResponse page;
    RETURN_IF_ERROR(mount.Call(v1::FILES_LIST_TRASH, request, page));
    if (!take(page) || page.cursor().empty()) return OkStatus();
    request.set_cursor(page.cursor());
  }
}

std::string PathOfTrashItem(const std::string& directory, const std::string& relative) {
  if (directory == "." || relative.empty()) return relative.empty() ? directory : relative;
  return directory + (directory.ends_with('/') ? "" : "/") + relative;
}

}  // namespace cairn
