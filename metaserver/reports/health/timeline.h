// Records the events that only the leader can see: that it took office, that a chunkserver went
// down or came back, that a disk became slow or full or is so no more, and what operators asked
// for.
//
// They travel in a NoteRepairCommand without a repair record. Every released version applies that
// in the same way, so the members of a mixed group keep equal states.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cairn/v1/admin.pb.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

void AddEventTo(v1::Command& command, const char* severity, const char* code, std::string subject,
                std::string text);

// Thread-compatible. Everything given to it must outlive it.
class Timeline {
 public:
  // Returns health items whose beginning is an event of the same code.
  using Conditions = std::function<std::vector<v1::HealthItem>()>;

  Timeline(ReplicatedState& state, MapCache& maps, ServerRegistry& registry,
           Conditions conditions = nullptr)
      : state_(state), maps_(maps), registry_(registry), conditions_(std::move(conditions)) {}

  // Records what has changed since the last call; `self` is this metaserver. Blocks on the log.
  Status Tick(ServerId self);

 private:
  Status ReplayEvents();
  void AddServerEvents(const MapSnapshot& map, v1::Command& command);
  void AddSpeedEvents(const MapSnapshot& map, v1::Command& command);
  void AddRoomEvents(const MapSnapshot& map, v1::Command& command);
  void AddConditionEvents(v1::Command& command);

  ReplicatedState& state_;
  MapCache& maps_;
  ServerRegistry& registry_;
  Conditions conditions_;
  // By code and subject: for how many ticks a reported condition has been absent.
  std::map<std::pair<std::string, std::string>, int> reported_;
  Term announced_;
  std::set<std::string> down_;  // the subjects whose last event says that they are down
  std::set<std::string> slow_;  // the same for slow ones
  // The subjects whose last event says that they are full, and for how many ticks they were not.
  std::map<std::string, int> full_;
};

}  // namespace cairn
