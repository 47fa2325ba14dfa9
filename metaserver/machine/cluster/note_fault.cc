#include <string>

#include "metaserver/machine/cluster/operations.h"
#include "metaserver/machine/rows/add_event.h"

namespace cairn {
namespace {

void NoteNewerDisk(const v1::Command& command, MetadataTransaction& txn) {
  const std::string& disk = command.note_fault().newer_disk();
  if (!disk.empty() && txn.state().newer_disk().empty()) {
    AddEvent(MakeEvent("error", "META_OUTDATED", "metaservers", disk + " has seen newer metadata"),
             command.time(), txn);
  }
  txn.mutable_state().set_newer_disk(disk);
}

Status NoteDamagedSource(const v1::Command& command, MetadataTransaction& txn) {
  const v1::NoteFaultCommand::DamagedSource& source = command.note_fault().damaged_source();
  const std::string key = schema::ServerKey(ServerId(source.server()));
  ASSIGN_OR_RETURN(auto server, LoadRow<v1::ServerRecord>(txn, key));
  if (!server || !server->has_damage()) return OkStatus();
  v1::DiskDamage& damage = *server->mutable_damage();
  damage.set_only_copy_groups(damage.only_copy_groups() + source.groups());
  damage.set_scrub_order(server->scrub_order());
  txn.Put(key, *server);
  AddEvent(MakeEvent("error", "DAMAGED_COPY_USED", fmt::format("disk {}", source.server()),
                     fmt::format(fmt::runtime(EventWording(
                                     txn,
                                     "{} placement groups have no sound copy and go on with this "
                                     "one; they may have lost synced data",
                                     "{} placement groups have no healthy copy and now use the "
                                     "copy on this disk; they may have lost synced data")),
                                 source.groups())),
           command.time(), txn);
  return OkStatus();
}

Status NoteDamageEnded(const v1::NoteFaultCommand::DamageEnded& ended, MetadataTransaction& txn) {
  const std::string key = schema::ServerKey(ServerId(ended.server()));
  ASSIGN_OR_RETURN(auto server, LoadRow<v1::ServerRecord>(txn, key));
  // The disk may have reported new damage since the leader looked.
  if (!server || server->damage().incarnation() != ended.incarnation()) return OkStatus();
  server->clear_damage();
  txn.Put(key, *server);
  return OkStatus();
}

}  // namespace

Result<v1::Outcome> NoteFault(const v1::Command& command, MetadataTransaction& txn) {
  const v1::NoteFaultCommand& note = command.note_fault();
  if (note.note_case() == v1::NoteFaultCommand::kNewerDisk) NoteNewerDisk(command, txn);
  if (note.has_damaged_source()) RETURN_IF_ERROR(NoteDamagedSource(command, txn));
  if (note.has_damage_ended()) RETURN_IF_ERROR(NoteDamageEnded(note.damage_ended(), txn));
  txn.mutable_state().set_map_version(txn.state().map_version() + 1);
  return v1::Outcome();
}

}  // namespace cairn
