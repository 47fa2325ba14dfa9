// The leader's components, their tasks and the handlers that mounts call. It needs no socket, file
// or certificate, so a simulator can run it.
#pragma once

#include <functional>
#include <vector>

#include "metaserver/api/admin/move_admin.h"
#include "metaserver/api/metadata/cluster_resources.h"
#include "metaserver/api/metadata/metadata_service.h"
#include "metaserver/leader/access/token_issuer.h"
#include "metaserver/leader/accounting/accounting_task.h"
#include "metaserver/leader/disks/era_watch.h"
#include "metaserver/leader/disks/group_activation.h"
#include "metaserver/leader/disks/member_monitor.h"
#include "metaserver/leader/disks/membership.h"
#include "metaserver/leader/disks/move_monitor.h"
#include "metaserver/leader/disks/repair_watch.h"
#include "metaserver/leader/expiry/append_recovery.h"
#include "metaserver/leader/expiry/session_ticker.h"
#include "metaserver/leader/moves/move_starter.h"
#include "metaserver/leader/reclaim/layer_collector.h"
#include "metaserver/leader/reclaim/reaper.h"
#include "metaserver/leader/retained/retained_space.h"
#include "metaserver/leader/snapshots/snapshots.h"
#include "metaserver/leader/trash/trash_purger.h"
#include "metaserver/reports/health/room_census.h"
#include "metaserver/reports/health/timeline.h"

namespace cairn {

// Everything must outlive the core.
struct CoreParts {
  ReplicatedState& state;
  TaskScheduler& tasks;
  DiskReserve& reserve;
  // The four calls to chunkservers.
  ChunkRemover& remover;
  MergeCall merge;
  FetchAppendCall fetch_append;
  EraWatch::Prompt prompt;
  std::function<ServerId()> self;
  uint64_t memory_bytes = 0;  // Limits the number of leases.
};

// Construct it before the state applies entries. Stop the scheduler and then the state before it
// is destroyed. Members are in dependency order, and each registers its own tasks and hooks.
class MetaserverCore : public CoreParts {
 public:
  explicit MetaserverCore(CoreParts parts);

  const Clock& clock = tasks.clock();
  MapCache maps{state};
  AdmissionCache admission{state};
  ServerRegistry registry{clock};
  ClusterResources resources{state, maps, registry};
  GroupActivation activation{state, maps, registry};
  MoveMonitor moves{state, maps, registry, tasks};
  MemberMonitor monitor{state, maps, registry, tasks, [this] { moves.Consider(); }};
  Membership membership{state,       maps,     registry, clock, [this] { monitor.Wake(); },
                        MakeProbe(), admission};
  MetadataGuard& guard = membership.metadata_guard();
  ScheduledTask& guard_task =
      tasks.EverySecond("metadata-guard", TaskScope::kAnyLeader, [this] { return guard.Tick(); });
  EraWatch eras{state, maps, registry, admission, prompt, tasks};

  TokenIssuer tokens{state, admission, clock};
  SessionTable sessions{clock};
  Notices notices{clock};
  LeaseTable leases{clock, notices, kMostLeases, LeaseTable::RoomFor(memory_bytes)};
  MetadataService metadata{state, sessions, notices, leases, resources, resources, tokens, tasks};
  Snapshots& snapshots = metadata.snapshots();
  LockRelease locks{state, MakeFenceQuery(),
                    std::bind_front(&Proposer::TellWoken, &metadata.proposer())};
  SessionTicker ticker{
      {&metadata.keeper(), &notices, &leases, &tokens, &locks, &guard, MakeFenceQuery()}, tasks};
  AppendRecovery appends{state, maps, metadata.keeper().recovering(), fetch_append, tasks};

  AccountingTask accounting{state, tasks};
  Reaper reaper{state, maps, registry, remover, tasks};
  LayerMover mover{MakeMoveParts()};
  MoveStarter move_starter{MakeMoveParts(),
                           std::bind_front(&ColdFiles::ProposeQuietly, &snapshots.cold_files()),
                           mover, resources.load_limit()};
  MoveAdmin move_admin{MakeMoveParts(),
                       std::bind_front(&ColdFiles::ProposeQuietly, &snapshots.cold_files()), mover,
                       resources.load_limit()};
  LayerCollector collector{{state,
                            {maps, registry, remover},
                            eras,
                            merge,
                            std::bind_front(&ColdFiles::ProposeQuietly, &snapshots.cold_files()),
                            tasks,
                            &mover}};
  RetainedSpace retained{
      {state, maps, merge, clock}, eras, snapshots.held_space(), registry, tasks};
  TrashPurger trash{MakeTrashParts(), tasks};
  RoomCensus space_census{state};
  Timeline timeline{state, maps, registry, [this] { return FindEventConditions(); }};
  ScheduledTask& timeline_task = tasks.EverySecond("timeline", TaskScope::kAnyLeader,
                                                   [this] { return timeline.Tick(self()); });
  // After the timeline, so that a failure is recorded before its repair.
  RepairWatch repairs{state, maps, registry, tasks};

  Dispatcher handlers;  // Serve them through MakeServiceGate().

 private:
  void ObserveState();
  Membership::Reach MakeProbe();
  std::function<uint64_t()> MakeFenceQuery();
  MoveParts MakeMoveParts();
  TrashPurger::Parts MakeTrashParts();
  std::vector<v1::HealthItem> FindEventConditions();
};

}  // namespace cairn
