// Counts the files and bytes below a directory, a page at a time. Pure.
//
// It serves `cairn du --walk`, and clusters that keep no sums yet (metaserver/machine/usage).
#pragma once

#include "cairn/v1/monitoring.pb.h"
#include "common/status.h"
#include "metaserver/reports/search/tree_walk.h"
#include "metaserver/store/kv_store.h"

namespace cairn {

// kNotFound or kNotDirectory: the top is none. kInvalidArgument: the stack is not one of ours.
// A directory that is moved between two pages may be missed or counted twice, as by du(1).
Result<v1::SumTreeResponse> SumTree(const ReadView& view, const v1::SumTreeRequest& request,
                                    int max_entries = kEntriesPerTreePage);

}  // namespace cairn
