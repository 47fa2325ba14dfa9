#include "metaserver/api/assembly/metaserver_core.h"

#include <utility>

#include "health/item.h"
#include "metaserver/api/admin/chunk_lookup.h"
#include "metaserver/api/admin/export_admin.h"
#include "metaserver/api/admin/layout_admin.h"
#include "metaserver/api/admin/lock_admin.h"
#include "metaserver/api/admin/quota_admin.h"
#include "metaserver/api/admin/server_admin.h"
#include "metaserver/leader/disks/fence_watch.h"
#include "metaserver/leader/trash/full_disks.h"
#include "metaserver/reports/health/schedule_health.h"

namespace cairn {

MetaserverCore::MetaserverCore(CoreParts parts) : CoreParts(std::move(parts)) {
  membership.SetEras(&eras);
  snapshots.SetEras(&eras);
  ObserveState();
  metadata.Register(handlers);
  RegisterChunkLookup(handlers, state);
  const AdminContext admin{&state,
                           &maps,
                           &registry,
                           &clock,
                           &metadata.proposer(),
                           &leases,
                           &notices,
                           std::bind_front(&Proposer::TellWoken, &metadata.proposer()),
                           std::bind_front(&SessionKeeper::ShutOut, &metadata.keeper())};
  RegisterExportAdmin(handlers, admin);
  RegisterLayoutAdmin(handlers, admin);
  RegisterLockAdmin(handlers, admin);
  RegisterQuotaAdmin(handlers, admin);
  RegisterServerAdmin(handlers, admin);
}

void MetaserverCore::ObserveState() {
  tasks.Follow(state);
  state.OnMapChanged([this](const RowChanges* rows) {
    maps.Update(rows);
    monitor.Wake();
  });
  state.OnAdmissionChange([this](bool shown) {
    shown ? admission.EndChange() : admission.BeginChange();
    if (shown && state.Serves()) eras.NoteChange();
  });
  // What an earlier term's leader knew of chunkservers is outdated (rule M8).
  tasks.OnLeadership([this](Term term) {
    if (term == Term()) return;
    if (!maps.Get().has_value()) maps.Update(nullptr);
    registry.Restart();
    membership.BeginTerm();
  });
}

// An empty removal shows whether an accused chunkserver answers on its data path.
Membership::Reach MetaserverCore::MakeProbe() {
  return [this](const v1::ServerRecord& server, std::function<void(Status)> done) {
    remover.Remove(server, {}, Deadline::After(std::chrono::seconds(1)), std::move(done));
  };
}

std::function<uint64_t()> MetaserverCore::MakeFenceQuery() {
  return [this]() -> uint64_t {
    const auto map = maps.Get();
    return map ? PassedFences(**map, registry) : 0;
  };
}

// The mounts that read inline journals are those that follow moves.
MoveParts MetaserverCore::MakeMoveParts() {
  const auto has_older_mounts = [this] { return !sessions.AllReadInlineJournals(); };
  return {state, maps, registry, eras, merge, resources, has_older_mounts, tasks};
}

TrashPurger::Parts MetaserverCore::MakeTrashParts() {
  const auto shortage = [this] {
    const auto map = maps.Get();
    const SpaceShortage found = map ? FindShortage(**map, registry) : SpaceShortage();
    if (found.has_full_disk() || found.free_bytes < found.least_free_bytes)
      reserve.OnFullDataDisk();
    return found;
  };
  const auto publish = [this](std::optional<uint64_t> bytes) {
    registry.SetRoomInTrash(bytes);
    registry.SetTrashOfClasses(retained.trash_shares().BytesByClass());
    reserve.SetExpectsDataSpace(bytes.has_value());
  };
  const auto writable = [this] { return reserve.Writable(); };
  const auto recount = [this] { retained.RecountTrashSoon(); };
  return {state, clock, shortage, writable, publish, &retained.trash_shares(), recount};
}

std::vector<v1::HealthItem> MetaserverCore::FindEventConditions() {
  const std::unique_ptr<ReadView> view = state.View();
  auto items = DiagnoseSchedules(*view, snapshots.schedules().Troubles());
  const Result<v1::StateRecord> record = LoadState(*view);
  const auto usage = record && record->books().quotas().count() > 0 ? space_census.Get() : nullptr;
  if (usage == nullptr) return items;
  for (v1::HealthItem& item : DiagnoseQuotas(*usage)) {
    if (item.code() == HealthCodeName(HealthCode::kQuotaFull)) items.push_back(std::move(item));
  }
  return items;
}

}  // namespace cairn
