// The commands of administrators and of the leader's background tasks: upgrade, accounting scans,
// quotas, snapshots and the trash. They have no request id, so the network may repeat them or
// deliver them late. FeatureRules therefore checks the state instead of their replies.
#pragma once

#include <optional>

#include "cairn/v1/command.pb.h"
#include "namespace/rows/read_view.h"
#include "tests/simulation/client_files.h"
#include "tests/simulation/random.h"

namespace cairn::simulation {

// Draws a command that suits `view`, which may be outdated. Returns nothing if the cluster has an
// older version and `may_finalize` is false.
std::optional<v1::Command> DrawAdministration(const ReadView& view, const ClientFiles& files,
                                              bool may_finalize, Random& random);

}  // namespace cairn::simulation
