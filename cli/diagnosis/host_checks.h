// Checks whether this host could mount the cluster that /etc/cairn/client.toml names.
#pragma once

#include "cairn/v1/diagnosis.pb.h"
#include "common/status.h"

namespace cairn {

// Returns the certificate and the metaservers as a mount would report them, or what the host lacks.
Result<v1::MountReport> CheckUnmountedHost();

}  // namespace cairn
