// For fsck: checks that layers and their users refer to each other (decision 0049). Pure.
#pragma once

#include <set>

#include "common/ids.h"
#include "common/status.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// Looks at the layers and files with numbers from `first` to `last`. Returns the numbers of those
// that name a row which is missing or does not name them, and of unused layers without a mark.
Result<std::set<InodeId>> FindBrokenLayers(const ReadView& view, InodeId first, InodeId last);

}  // namespace cairn
