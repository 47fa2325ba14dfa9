// Asks a mount for the trash of a directory, which may itself have been removed.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cairn/v1/trash.pb.h"
#include "cli/files/mount_caller.h"

namespace cairn {

struct TrashPlace {
  MountCaller mount;  // Of the base.
  std::string below;  // The directory that is meant, relative to the base.
};

// The last name is followed only if a slash ends the path.
bool IsExistingDirectory(const std::string& path);

// Returns the highest directory of the paths' mount that the caller may list, and makes them
// relative to it. A removed directory whose name was reused is found only from above.
Result<std::string> FindTrashBase(const std::vector<std::string*>& paths);

// Without `with_former`, an existing directory is its own base.
Result<TrashPlace> OpenTrashPlace(const std::string& directory, bool with_former);

Status FetchTrashPages(const MountCaller& mount, v1::ListTrashRequest request,
                       const std::function<void(const v1::ListTrashResponse&)>& take);

// Returns the path of an item as the user would type it.
std::string PathOfTrashItem(const std::string& directory, const std::string& relative);

}  // namespace cairn
