// What everything may know about one open(2). The rest is in FileHandle (file_state.h).
#pragma once

#include "common/ids.h"

namespace cairn {

// A file that is open without a lease has this in the place of a session.
inline constexpr SessionId kUnleased{UINT64_MAX};

class OpenFile {
 public:
  const InodeId inode;
  const SessionId session;  // The file was opened under this session.
  const int flags;

 protected:
  OpenFile(InodeId opened, SessionId opened_under, int open_flags)
      : inode(opened), session(opened_under), flags(open_flags) {}
  ~OpenFile() = default;
};

}  // namespace cairn
