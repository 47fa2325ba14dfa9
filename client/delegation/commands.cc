#include "client/delegation/commands.h"

#include <fcntl.h>

#include "namespace/operations/access_time.h"

namespace cairn::client {

namespace {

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

}  // namespace

bool IsPlainOpen(const v1::Command& command) {
  return command.has_open_truncate() && (command.open_truncate().request().flags() & O_TRUNC) == 0;
}

bool OnlyUsesFile(const v1::Command& command) {
  return IsPlainOpen(command) || command.has_lock() ||
         (command.has_commit_write() && TellsOnlyOfReading(command.commit_write()));
}

CommandTargets TargetsOf(const v1::Command& command) {
  switch (command.operation_case()) {
    case v1::Command::kCreate:
      return TargetsIn(command.create());
    case v1::Command::kMakeNode:
      return TargetsIn(command.make_node());
    case v1::Command::kMakeDirectory:
      return TargetsIn(command.make_directory());
    case v1::Command::kMakeSymlink:
      return TargetsIn(command.make_symlink());
    case v1::Command::kLink:
      return TargetsIn(command.link());
    case v1::Command::kUnlink:
      return TargetsIn(command.unlink());
    case v1::Command::kRemoveDirectory:
      return TargetsIn(command.remove_directory());
    case v1::Command::kRename:
      return TargetsIn(command.rename());
    case v1::Command::kSetAttributes:
      return TargetsIn(command.set_attributes());
    case v1::Command::kSetXattr:
      return TargetsIn(command.set_xattr());
    case v1::Command::kCommitWrite:
      return TargetsIn(command.commit_write());
    case v1::Command::kExtend:
      return TargetsIn(command.extend());
    case v1::Command::kLock:
      return TargetsIn(command.lock());
    case v1::Command::kOpenTruncate:
      return TargetsIn(command.open_truncate().request());
    case v1::Command::kReleaseOrphan:
      return TargetsIn(command.release_orphan());
    case v1::Command::kEndExtend:  // The mount queues one for each file.
      return {InodeId(command.end_extend().inodes(0)), {}, InodeId()};
    default:
      return {};
  }
}

void SetSession(v1::Command& command, SessionId session) {
  if (command.has_create()) {
    command.mutable_create()->mutable_id()->set_session(session.value);
  } else if (command.has_commit_write()) {
    command.mutable_commit_write()->mutable_id()->set_session(session.value);
  } else if (command.has_extend()) {
    command.mutable_extend()->mutable_id()->set_session(session.value);
  } else if (command.has_lock()) {
    command.mutable_lock()->mutable_id()->set_session(session.value);
  } else if (command.has_open_truncate()) {
    command.mutable_open_truncate()->mutable_request()->mutable_id()->set_session(session.value);
  }
}

}  // namespace cairn::client
