// Turns the requests of mounts into commands, and says what a command names.
#pragma once

#include <string_view>

#include "absl/container/inlined_vector.h"
#include "cairn/v1/command.pb.h"
#include "common/ids.h"

namespace cairn {

// Returns the field of Command that holds messages of this type. REQUIRES: there is one.
const google::protobuf::FieldDescriptor* CommandFieldOf(const google::protobuf::Descriptor* type);

// Makes the request the operation of the command. A token is left out, for it must not be logged.
template <typename Request>
void PutInto(v1::Command& command, const Request& request) {
  static const auto* const field = CommandFieldOf(Request::descriptor());
  auto& inside =
      static_cast<Request&>(*v1::Command::GetReflection()->MutableMessage(&command, field));
  inside = request;
  if constexpr (requires { inside.clear_token(); }) inside.clear_token();
}
// Every open takes this form. One without O_TRUNC changes no row and is never sent as a command.
inline void PutInto(v1::Command& command, const v1::OpenRequest& request) {
  *command.mutable_open_truncate()->mutable_request() = request;
}
inline void PutInto(v1::Command& command, const v1::CloneFileRequest& request) {
  v1::CloneFileRequest& inside = *command.mutable_clone_file()->mutable_request() = request;
  inside.clear_token();
  inside.clear_source_token();
}

template <typename Request>
v1::Command CommandOf(const Request& request) {
  v1::Command command;
  PutInto(command, request);
  return command;
}

struct NamedEntry {
  InodeId directory;
  std::string_view name;  // It points into the request.
};
struct CommandTargets {
  InodeId inode;                               // The command names it by number. It may be 0.
  absl::InlinedVector<NamedEntry, 2> entries;  // A rename has two, with the new name last.
  InodeId closed;                              // The session holds it open no more. It may be 0.
};

// The fields of a request are found by their names.
template <typename Request>
CommandTargets TargetsIn(const Request& request) {
  CommandTargets targets;
  if constexpr (requires { request.inode(); }) targets.inode = InodeId(request.inode());
  if constexpr (requires { request.parent(); }) {
    targets.entries.push_back({InodeId(request.parent()), request.name()});
  }
  if constexpr (requires { request.new_parent(); }) {
    targets.entries.push_back({InodeId(request.new_parent()), request.new_name()});
  }
  if constexpr (requires { request.closed(); }) targets.closed = InodeId(request.closed());
  return targets;
}
// The targets are empty unless a mount may queue the command.
CommandTargets TargetsOf(const v1::Command& command);

}  // namespace cairn
