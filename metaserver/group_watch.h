// Watches the other metaservers: for a cluster that has replaced this one, and for a better leader
// when this one's disk is nearly full.
#pragma once

#include <functional>
#include <string>

#include "common/data_directory.h"
#include "metaserver/leader/disks/metadata_guard.h"
#include "metaserver/leader/group/successor_watch.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

// Thread-safe. Its parts must outlive it.
class GroupWatch {
 public:
  struct Parts {
    RaftNode& node;
    const DataDirectory& directory;
    DiskReserve& reserve;
    MetadataGuard& guard;
    SuccessorWatch::Ask ask;
    std::function<void(const std::string& successor)> retire;
  };

  GroupWatch(Parts parts, TaskScheduler& tasks);
  void Wake() { task_.Wake(); }

 private:
  Status CheckGroup();
  Duration AskMembers();
  bool LeadsWithoutSpace() const;

  const Parts parts_;
  SuccessorWatch successors_{parts_.ask};
  ScheduledTask& task_;
};

}  // namespace cairn
