// Syncs a file that this mount may move but not open, as under an export that squashes its users.
#pragma once

#include "client/mount_parts.h"

namespace cairn::client {

// Makes all mounts' writes to the file durable. kNotSupported before cluster version 4.
Status SyncWithoutOpen(const MountParts& mount, InodeId inode);

}  // namespace cairn::client
