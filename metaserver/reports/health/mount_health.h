// What mounts say of servers they cannot work with and of writes they have lost, as health items.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cairn/v1/admin.pb.h"
#include "common/clock.h"
#include "common/ids.h"
#include "metaserver/store/kv_store.h"

namespace cairn {

// One sentence for each server.
using MountTroubles = std::map<SessionId, std::vector<std::string>>;

// MOUNT_TROUBLE for each sentence of a session that has a row in `view`. Of more than a hundred the
// last item tells only how many.
std::vector<v1::HealthItem> DiagnoseMounts(const ReadView& view, const MountTroubles& troubles);

// Returns WRITES_LOST for each mount that has such an event from the last hour, with the text of
// the newest and no path. Of more than a hundred the last item tells only how many.
std::vector<v1::HealthItem> DiagnoseLostWrites(const ReadView& view, WallTime now);

}  // namespace cairn
