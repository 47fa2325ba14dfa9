#include "namespace/operations/commands.h"

#include "namespace/operations/operations.h"

namespace cairn {

const google::protobuf::FieldDescriptor* CommandFieldOf(const google::protobuf::Descriptor* type) {
  const auto* operations = v1::Command::descriptor()->FindOneofByName("operation");
  const google::protobuf::FieldDescriptor* found = nullptr;
  for (int i = 0; i < operations->field_count(); ++i) {
    if (operations->field(i)->message_type() == type) found = operations->field(i);
  }
  CAIRN_CHECK(found != nullptr);
  return found;
}

CommandTargets TargetsOf(const v1::Command& command) {
  if (command.has_lock()) return TargetsIn(command.lock());
  CommandTargets targets;
  VisitMountOperation(command,
                      [&](const Operation&, const auto& request) { targets = TargetsIn(request); });
  // A mount queues one such command for each file.
  if (!command.end_extend().inodes().empty()) {
    targets.inode = InodeId(command.end_extend().inodes(0));
  }
  return targets;
}

}  // namespace cairn
