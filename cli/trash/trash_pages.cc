#include "cli/trash/trash_pages.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <utility>

#include "cli/coordination/transaction_paths.h"

namespace cairn {
namespace {

bool MayClimbFrom(const std::filesystem::path& directory) {
  struct statx own{};
  struct statx parent{};
  const std::filesystem::path above = directory.parent_path();
  return directory.has_relative_path() &&
         ::statx(AT_FDCWD, directory.c_str(), 0, STATX_MNT_ID, &own) == 0 &&
         ::statx(AT_FDCWD, above.c_str(), 0, STATX_MNT_ID, &parent) == 0 &&
         own.stx_mnt_id == parent.stx_mnt_id && own.stx_dev_major == parent.stx_dev_major &&
         own.stx_dev_minor == parent.stx_dev_minor && ::access(above.c_str(), R_OK | X_OK) == 0;
}

}  // namespace

bool IsExistingDirectory(const std::string& path) {
  struct stat found{};
  return ::lstat(path.c_str(), &found) == 0 && S_ISDIR(found.st_mode);
}

// A directory may be the top of the mount, so it is named by way of an entry that it could have.
Result<std::string> FindTrashBase(const std::vector<std::string*>& paths) {
  std::vector<std::string*> directories = paths;
  std::erase_if(directories, [](const std::string* path) { return !IsExistingDirectory(*path); });
  for (std::string* path : directories) *path += "/_";
  ASSIGN_OR_RETURN(std::filesystem::path base, CommonDirectoryOf(paths));
  if (*paths.front() != *paths.back() &&
      internal::StatusOf(FindLocalFile(base.string())).code() == ErrorCode::kInvalidArgument) {
    return Fail(ErrorCode::kCrossDevice, "the path and --to must be on one Cairn mount");
  }
  const bool must_stay = AreOwnMountsUnknown(base.string());
  for (; !must_stay && MayClimbFrom(base); base = base.parent_path()) {
    for (std::string* path : paths) *path = (base.filename() / *path).string();
  }
  for (std::string* path : directories) *path = std::filesystem::path(*path).parent_path().string();
  return base.string();
}

Result<TrashPlace> OpenTrashPlace(const std::string& directory, bool with_former) {
  Result<MountCaller> live = MountCaller::OpenDirectory(directory);
  if (live && !with_former) return TrashPlace{*std::move(live), ""};
  const ErrorCode code = internal::StatusOf(live).code();
  if (!live && code != ErrorCode::kNotFound && code != ErrorCode::kNotDirectory) {
    return Fail(live.error());
  }
  std::string below = live ? directory + "/" : directory;
  ASSIGN_OR_RETURN(const std::string base, FindTrashBase({&below}));
  ASSIGN_OR_RETURN(MountCaller mount, MountCaller::OpenDirectory(base));
  return TrashPlace{std::move(mount), std::move(below)};
}

Status FetchTrashPages(const MountCaller& mount, v1::ListTrashRequest request,
                       const std::function<void(const v1::ListTrashResponse&)>& take) {
  while (true) {
    v1::ListTrashResponse page;
    RETURN_IF_ERROR(mount.Call(v1::FILES_LIST_TRASH, request, page));
    take(page);
    if (page.cursor().empty()) return OkStatus();
    request.set_cursor(page.cursor());
  }
}

std::string PathOfTrashItem(const std::string& directory, const std::string& relative) {
  if (relative.empty()) return directory;
  if (directory == "." || directory.empty()) return relative;
  return directory + (directory.ends_with('/') ? "" : "/") + relative;
}

}  // namespace cairn
