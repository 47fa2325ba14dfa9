#include "client/delegation/commands.h"

#include <fcntl.h>

#include "namespace/operations/access_time.h"

namespace cairn::client {

bool IsPlainOpen(const v1::Command& command) {
  return command.has_open_truncate() && (command.open_truncate().request().flags() & O_TRUNC) == 0;
}

bool OnlyUsesFile(const v1::Command& command) {
  return IsPlainOpen(command) || command.has_lock() ||
         (command.has_commit_write() && TellsOnlyOfReading(command.commit_write()));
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
