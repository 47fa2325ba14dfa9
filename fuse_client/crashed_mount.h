// Records the handles of the FUSE layer for a crash, and restores them afterwards (decision 0073).
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "fuse_client/fuse_bridge.h"
#include "fuse_client/interrupted_requests.h"

namespace cairn::fuse {

// Returns InterruptedWork.directories.
v1::SavedNames ListKnownDirectories(const v1::CrashState& state, std::string_view mounted_path);
// Fills the FUSE layer. `files` are those of the recorded descriptors.
void RestoreCrashedMount(const CrashedMount& crashed, const std::vector<OpenFilePtr>& files,
                         MountContext& mount);

// These keep the records of the FUSE layer. They do nothing if the mount has none.
// `request` is the one that opens the directory, or 0.
void RecordDirectory(MountContext& mount, uint64_t handle, uint64_t request = 0);
void EraseDirectoryRecord(MountContext& mount, uint64_t handle);

}  // namespace cairn::fuse
