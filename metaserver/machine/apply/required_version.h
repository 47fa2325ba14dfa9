// Which cluster version each command needs. A metaserver of an older release skips a command or a
// field that it does not know, and its state would differ from then on. Pure.
#pragma once

#include <cstdint>

#include "cairn/v1/command.pb.h"
#include "common/cluster_version.h"
#include "common/status.h"
#include "metaserver/store/kv_store.h"

namespace cairn {

// Exports, and the certificate and export of a session.
inline constexpr uint32_t kExportsVersion = 2;
// Changes that a mount has made under a delegation.
inline constexpr uint32_t kDelegationsVersion = 2;

// The lowest cluster version in which all metaservers apply `command` alike.
uint32_t RequiredVersion(const v1::Command& command);

// kNotSupported: the cluster has a lower version than `command` needs.
Status CheckRequiredVersion(const v1::Command& command, const v1::StateRecord& state);
Status CheckRequiredVersion(const v1::Command& command, const ReadView& view);

}  // namespace cairn
