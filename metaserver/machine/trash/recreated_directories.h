// Keeps a directory that was created again from exposing the files of the removed one. Pure.
#pragma once

#include "common/ids.h"
#include "common/status.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// Compares the two directories, which have the same path, and their removed ancestors.
// kPermission: more users could reach an entry of `live`.
Status CheckIsGuardedAsBefore(const ReadView& view, InodeId removed, InodeId live, uint32_t caller);

}  // namespace cairn
