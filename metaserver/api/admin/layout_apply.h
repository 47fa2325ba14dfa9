// One page of `cairn layout apply`: it finds what files and their snapshots have to move, and the
// steps that order it (decision 0071). A page can be repeated. Pure.
#pragma once

#include <set>
#include <vector>

#include "cairn/v1/command.pb.h"
#include "cairn/v1/layouts.pb.h"
#include "metaserver/runtime/map_cache.h"
#include "namespace/rows/read_view.h"

namespace cairn {

struct ApplyPage {
  v1::ApplyLayoutResponse response;
  v1::LayerCommand steps;
  // These merge damaged layers with what has been written over them. They follow `steps`, and need
  // a recall of the files.
  v1::LayerCommand repairs;
  std::vector<InodeId> repaired_files;
};

// `damaged` are the layers with a chunk that cannot be read.
Result<ApplyPage> PlanLayoutApply(const ReadView& view, const MapSnapshot& map,
                                  const v1::ApplyLayoutRequest& request,
                                  const std::set<InodeId>& damaged, int max_entries = 2000);

}  // namespace cairn
