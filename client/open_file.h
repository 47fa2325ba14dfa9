// What everything may know about one open(2). The rest is in FileHandle (file_state.h).
#pragma once

#include <atomic>
#include <cstdint>

#include "common/ids.h"

namespace cairn {

// A file that is open without a lease has this in the place of a session.
inline constexpr SessionId kUnleased{UINT64_MAX};

// This stands for the sessions that have ended with an earlier process of the mount.
inline constexpr SessionId kBeforeCrash{UINT64_MAX - 1};

class OpenFile {
 public:
  const InodeId inode;
  const SessionId session;  // The file was opened under this session.
  const int flags;
  std::atomic<uint64_t> number{0};  // The kernel's handle, if CrashRecorder knows it.

 protected:
  OpenFile(InodeId opened, SessionId opened_under, int open_flags)
      : inode(opened), session(opened_under), flags(open_flags) {}
  ~OpenFile() = default;
};

}  // namespace cairn
