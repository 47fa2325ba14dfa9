// What the disks have said about eras, and how far the cluster therefore is (rules S3 and S4).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "cairn/v1/cluster.pb.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/runtime/map_cache.h"

namespace cairn {

// The numbers only rise. What they say stays true, whoever leads.
struct EraProgress {
  uint64_t passed = 0;
  // The disks flush for an era only when it has passed everywhere, because until then a primary may
  // still send them an older write. The next one waits here, so that later eras cannot starve it.
  uint64_t next_flush = 0;
  uint64_t flush = 0;
  uint64_t flushed = 0;
  uint64_t synced = 0;
  std::vector<ServerId> late;  // These disks have something to learn or to tell.
  std::string obstacle;        // It names what is waited for, if anything is.
};

// Thread-compatible.
class EraTally {
 public:
  // Returns whether the heartbeat says something new. REQUIRES: the registry has welcomed it.
  bool Note(const v1::HeartbeatRequest& request);

  // A disk that is gone, is in no group, or hangs and serves none, is not waited for. But an era is
  // synced only if each group serves, and all its active members have said so: one that has lost
  // power says nothing about the writes that it had. REQUIRES: this metaserver leads, and `era` and
  // `sync_era` were read before `map`.
  EraProgress Advance(EraProgress progress, uint64_t era, uint64_t sync_era, const MapSnapshot& map,
                      const ServerRegistry& registry) const;

  // Returns the groups that do not count as synced in `era`, each with the cause.
  std::map<PgId, std::string> FindUnsyncedGroups(const MapSnapshot& map, uint64_t era,
                                                 size_t most = SIZE_MAX) const;

  // Returns a version of the map that is not older than the last loss of power in any group.
  uint64_t NoteLosses(const MapSnapshot& map);
  // The same for each group that has lost power, as of the last NoteLosses().
  const std::map<PgId, uint64_t>& losses() const { return losses_; }

 private:
  struct Report {
    uint64_t incarnation = 0;
    uint64_t passed = 0;
    uint64_t synced = 0;
  };

  // It is empty unless this start of the disk has made one.
  Report ReportOf(uint32_t server, uint64_t incarnation) const;

  absl::flat_hash_map<ServerId, Report> reports_;
  std::map<PgId, uint64_t> lost_epochs_;
  std::map<PgId, uint64_t> losses_;
  uint64_t losses_noted_at_ = 0;  // These two are versions of the map.
  uint64_t last_loss_ = 0;
};

}  // namespace cairn
