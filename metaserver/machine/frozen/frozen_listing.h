// Lists frozen trees for one caller. Pure.
#pragma once

#include "cairn/v1/files.pb.h"
#include "namespace/rows/rows.h"

namespace cairn {

// `scope` is the directory of the caller's export, or the root.
Result<v1::ListFrozenTreesResponse> ListFrozenTrees(const ReadView& view,
                                                    const v1::ListFrozenTreesRequest& request,
                                                    InodeId scope);

}  // namespace cairn
