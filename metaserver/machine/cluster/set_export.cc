#include <google/protobuf/util/message_differencer.h>

#include "metaserver/machine/cluster/operations.h"

namespace cairn {

Result<v1::Outcome> SetExport(const v1::Command& command, MetadataTransaction& txn) {
  v1::Export rule = command.set_export().rule();
  RETURN_IF_ERROR(LoadDirectory(txn, InodeId(rule.inode())));
  const std::string key = schema::ExportKey(rule.name());
  ASSIGN_OR_RETURN(const auto stored, LoadRow<v1::Export>(txn, key));
  v1::StateRecord& state = txn.mutable_state();
  v1::Outcome outcome;
  outcome.set_exports_before(state.export_count());
  // An export that stays the same keeps its serial, and so its sessions.
  if (stored) rule.set_serial(stored->serial());
  if (!stored || !google::protobuf::util::MessageDifferencer::Equals(rule, *stored)) {
    if (!stored) state.set_export_count(state.export_count() + 1);
    state.set_last_export_serial(state.last_export_serial() + 1);
    rule.set_serial(state.last_export_serial());
    txn.Put(key, rule);
    outcome.set_changed(true);
  }
  outcome.set_export_serial(rule.serial());
  return outcome;
}

}  // namespace cairn
