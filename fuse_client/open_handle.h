// What fuse_file_info::fh stands for between open and release.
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

inline std::shared_ptr<Handle> HandleOf(fuse_req_t request, const fuse_file_info* file) {
  std::shared_ptr<Handle> handle = ContextOf(request).open_files.Find(file->fh);
  CAIRN_CHECK(handle != nullptr);
  return handle;
}

// A copy: when the caller of a call is killed his release comes while that call is under way.
inline OpenFilePtr FileOf(fuse_req_t request, const fuse_file_info* file) {
  return HandleOf(request, file)->file;
}

inline void NoteRead(fuse_req_t request, fuse_ino_t inode, Handle& handle) {
  handle.was_read = true;
  if (handle.opened.is_incomplete && !handle.is_writable)
    ScopesOf(request).OnIncompleteInput(CallingActor(), InodeOf(inode), handle.opened, true);
}

}  // namespace cairn::fuse
