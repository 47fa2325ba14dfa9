// What fuse_file_info::fh points to between open and release.
#pragma once

#include "fuse_client/fuse_bridge.h"

namespace cairn::fuse {

struct Handle {
  OpenFilePtr file;
  bool is_writable = false;
  WriteScopes::Moment opened{};
};

// For whoever lets go of it.
inline Handle* HandleOf(const fuse_file_info* file) {
  return reinterpret_cast<Handle*>(file->fh);  // NOLINT(performance-no-int-to-ptr)
}

// A copy: when the caller of a call is killed his release comes while that call is under way.
inline OpenFilePtr FileOf(const fuse_file_info* file) { return HandleOf(file)->file; }

}  // namespace cairn::fuse
