// Asks a mount for the trash of a directory, which may itself have been removed.
#pragma once

#include <functional>
#include <string>

#include "cairn/v1/trash.pb.h"
#include "cli/files/mount_caller.h"

namespace cairn {

struct TrashPlace {
  MountCaller mount;  // It is about the nearest directory that exists.
  std::string below;  // The directory that is meant lies so below that.
};

Result<TrashPlace> OpenTrashPlace(const std::string& directory);

// `take` gets each page, and returns false to end early.
Status FetchTrashPages(const MountCaller& mount, v1::ListTrashRequest request,
                       const std::function<bool(const v1::ListTrashResponse&)>& take);

// Returns the path of an item as the user would type it.
std::string PathOfTrashItem(const std::string& directory, const std::string& relative);

}  // namespace cairn
