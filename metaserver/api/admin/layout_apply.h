// One page of `cairn layout apply`: it finds what files and their snapshots have to move, and the
// steps that order it (decision 0071). A page can be repeated. Pure.
#pragma once

#include "cairn/v1/command.pb.h"
#include "cairn/v1/layouts.pb.h"
#include "metaserver/runtime/map_cache.h"
#include "namespace/rows/read_view.h"

namespace cairn {

struct ApplyPage {
  v1::ApplyLayoutResponse response;
  v1::LayerCommand steps;
};

Result<ApplyPage> PlanLayoutApply(const ReadView& view, const MapSnapshot& map,
                                  const v1::ApplyLayoutRequest& request, int max_entries = 2000);

}  // namespace cairn
