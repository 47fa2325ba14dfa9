// The Admin service: the cluster's birth, and what operators ask. Read-only calls are answered from
// this member's own state.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cairn/v1/admin.pb.h"
#include "common/data_directory.h"
#include "common/fault_plan.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/leader/group/metaserver_group.h"
#include "metaserver/leader/sessions/session_table.h"
#include "metaserver/leader/snapshots/held_space.h"
#include "metaserver/reports/health/certificate_health.h"
#include "metaserver/reports/health/mount_health.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/replicated_state.h"
#include "rpc/dispatcher.h"
#include "rpc/tls.h"

namespace cairn {

class FileCensus;
class MoveAdmin;
class RoomCensus;
class TaskScheduler;

// Everything must outlive the dispatcher's use.
struct AdminServiceParts {
  ReplicatedState* state = nullptr;
  MapCache* maps = nullptr;
  ServerRegistry* registry = nullptr;
  const Clock* clock = nullptr;
  DataDirectory* directory = nullptr;
  MetaserverGroup* group = nullptr;
  FaultPlan* faults = nullptr;  // null: this build takes none
  // Open files of a session, 0 when unknown.
  std::function<uint64_t(SessionId)> open_files;
  // How long the leader has not heard of it.
  std::function<Duration(SessionId)> silence;
  std::function<uint64_t(SessionId)> leases;
  const SessionTable* sessions = nullptr;  // null: mounts are not judged
  const TlsContext* tls = nullptr;  // null: certificates are not judged
  FileCensus* census = nullptr;  // null: health names no files
  RoomCensus* room = nullptr;    // null: quotas are not judged
  // Why schedules of snapshots have failed, by their directories.
  std::function<std::map<InodeId, std::string>()> schedule_troubles = nullptr;
  std::function<std::string()> trash_trouble = nullptr;  // See TrashPurger::FindTrouble().
  const HeldSpace* held_space = nullptr;
  const TaskScheduler* tasks = nullptr;
  const MoveAdmin* moves = nullptr;
};

void RegisterAdminService(Dispatcher& dispatcher, AdminServiceParts parts);

// These return what GetStatus and GetHealth answer.
Result<v1::GetStatusResponse> DescribeStatus(const AdminServiceParts& parts);
Result<v1::GetHealthResponse> DescribeHealth(const AdminServiceParts& parts);

}  // namespace cairn
