// What fuse_file_info::fh points to between open and release.
#pragma once

#include <atomic>

#include "fuse_client/fuse_bridge.h"

namespace cairn::fuse {

struct Handle {
  OpenFilePtr file;
  bool is_writable = false;
  WriteScopes::Moment opened{};
  std::atomic<bool> was_read{false};
};

// For whoever lets go of it.
inline Handle* HandleOf(const fuse_file_info* file) {
  return reinterpret_cast<Handle*>(file->fh);  // NOLINT(performance-no-int-to-ptr)
}

// A copy: when the caller of a call is killed his release comes while that call is under way.
inline OpenFilePtr FileOf(const fuse_file_info* file) { return HandleOf(file)->file; }

inline void NoteRead(fuse_req_t request, fuse_ino_t inode, const fuse_file_info* file) {
  Handle& handle = *HandleOf(file);
  handle.was_read = true;
  if (handle.opened.is_incomplete && !handle.is_writable)
    ScopesOf(request).OnIncompleteInput(CallingActor(), InodeOf(inode), handle.opened, true);
}

}  // namespace cairn::fuse
