// Compares the stamp of a disk with that of its row, and decides what follows for a join
// (decision 0027). Pure.
#pragma once

#include <string>

#include "cairn/v1/cluster.pb.h"
#include "cairn/v1/records.pb.h"
#include "common/clock.h"
#include "metaserver/runtime/map_cache.h"

namespace cairn {

enum class StampOrder {
  kSame,   // also if the row has taken the disk's offer, and the disk has not noted that yet
  kOlder,  // the row has moved on with another copy of the disk
  kNewer,  // the disk has moved on with another copy of the row
};
StampOrder CompareStamps(const v1::DiskStamp& disk, const v1::DiskStamp& row);

enum class JoinVerdict {
  kAdmit,
  kRefill,            // Admit it as a damaged disk. It is an older copy that no group needs.
  kRaiseIncarnation,  // It would be admitted, but its incarnation was used before.
  kAwaitHolder,       // The process that joined last may still run, on another copy.
  kOlderCopy,         // These three are refused; see Refusal::Kind.
  kClone,
  kNewer,
};
// `row` is the disk's row as it is now, and `silence` tells how long the disk was not heard.
JoinVerdict JudgeJoin(const v1::JoinRequest& request, const v1::ServerRecord& row, Duration silence,
                      const MapSnapshot& map);

// Counts the groups in which the disk is active, or which may have to start again from it.
int CountGroupsThatNeed(const MapSnapshot& map, ServerId disk);

// Returns "HOST:PORT", or the socket's path if there is no host.
std::string PlaceOf(const v1::Endpoint& frames);

// Says why nothing is served and what to do. `disk` names the disk that has the newer stamp.
std::string OutdatedMetadataText(const std::string& disk);

}  // namespace cairn
