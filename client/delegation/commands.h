// Turns the requests that a mount may answer itself into commands, and says what they name.
#pragma once

#include <string_view>
#include <vector>

#include "cairn/v1/command.pb.h"
#include "common/ids.h"

namespace cairn::client {

inline void PutInto(v1::Command& command, const v1::CreateRequest& request) {
  *command.mutable_create() = request;
}
inline void PutInto(v1::Command& command, const v1::MakeNodeRequest& request) {
  *command.mutable_make_node() = request;
}
inline void PutInto(v1::Command& command, const v1::MakeDirectoryRequest& request) {
  *command.mutable_make_directory() = request;
}
inline void PutInto(v1::Command& command, const v1::MakeSymlinkRequest& request) {
  *command.mutable_make_symlink() = request;
}
inline void PutInto(v1::Command& command, const v1::LinkRequest& request) {
  *command.mutable_link() = request;
}
inline void PutInto(v1::Command& command, const v1::UnlinkRequest& request) {
  *command.mutable_unlink() = request;
}
inline void PutInto(v1::Command& command, const v1::RemoveDirectoryRequest& request) {
  *command.mutable_remove_directory() = request;
}
inline void PutInto(v1::Command& command, const v1::RenameRequest& request) {
  *command.mutable_rename() = request;
}
inline void PutInto(v1::Command& command, const v1::SetAttributesRequest& request) {
  *command.mutable_set_attributes() = request;
}
inline void PutInto(v1::Command& command, const v1::SetXattrRequest& request) {
  *command.mutable_set_xattr() = request;
}
inline void PutInto(v1::Command& command, const v1::CommitWriteRequest& request) {
  *command.mutable_commit_write() = request;
  command.mutable_commit_write()->clear_token();
}
inline void PutInto(v1::Command& command, const v1::ExtendRequest& request) {
  *command.mutable_extend() = request;
  command.mutable_extend()->clear_token();
}
inline void PutInto(v1::Command& command, const v1::LockRequest& request) {
  *command.mutable_lock() = request;
}
// Every open takes this form. One without O_TRUNC changes no row and is never sent as a command.
inline void PutInto(v1::Command& command, const v1::OpenRequest& request) {
  *command.mutable_open_truncate()->mutable_request() = request;
}

bool IsPlainOpen(const v1::Command& command);
// Returns whether the command only opens or locks a file, or reports a read. Such a command needs
// no place in the order of the mount's changes, and an fsync does not wait for it.
bool OnlyUsesFile(const v1::Command& command);

struct NamedEntry {
  InodeId directory;
  std::string_view name;  // It points into the command.
};
struct CommandTargets {
  InodeId inode;                    // The command names it by number. It may be 0.
  std::vector<NamedEntry> entries;  // A rename has two, with the new name last.
  InodeId closed;                   // The session holds it open no more. It may be 0.
};
CommandTargets TargetsOf(const v1::Command& command);

// Names the session in the commands whose effect depends on it.
void SetSession(v1::Command& command, SessionId session);

}  // namespace cairn::client
