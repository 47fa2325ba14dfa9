#include "metaserver/machine/cluster/operations.h"

namespace cairn {

Result<v1::Outcome> RemoveExport(const v1::Command& command, MetadataTransaction& txn) {
  const v1::RemoveExportCommand& remove = command.remove_export();
  const std::string key = schema::ExportKey(remove.name());
  ASSIGN_OR_RETURN(const auto stored, txn.Get(key));
  if (!stored) {
    return Fail(ErrorCode::kNotFound, "export \"{}\" does not exist; see 'cairn export ls'",
                remove.name());
  }
  const uint64_t count = txn.state().export_count();
  if (count == 1 && !remove.force()) {
    return Fail(ErrorCode::kNotEmpty,
                "\"{}\" is the last export, and without any export every client certificate may "
                "mount everything; add --force if that is intended",
                remove.name());
  }
  txn.Erase(key);
  txn.mutable_state().set_export_count(count - 1);
  v1::Outcome outcome;
  outcome.set_exports_before(count);
  return outcome;
}

}  // namespace cairn
