// Whom a new primary must hear before it serves, and how long it waits for them (decision 0026).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "chunkserver/replication/core/group_row.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn {

// How long a restarted primary waits for its witnesses.
struct WitnessPatience {
  // For all of them. They may be starting too, after all servers were killed at once.
  Duration all = std::chrono::seconds(3);
  // For the first one. After that it serves alone, because the others may be gone for good.
  Duration first = std::chrono::seconds(10);
  // After a loss of power they were all back a moment ago (rule C3).
  Duration first_after_power_loss = std::chrono::seconds(60);
  // For the backfill of a partner, in one group and summed over all groups of this disk.
  Duration partner = std::chrono::seconds(5);
  Duration all_partners = std::chrono::seconds(40);
  // For a member that has the chunk of a suspect block, while an empty one waits for its copy.
  Duration holder = std::chrono::minutes(10);
};

struct PeeringLimits {
  WitnessPatience patience;
  // A group does not wait for the backfill of a witness that lacks more.
  uint64_t most_lacking_bytes = uint64_t{256} << 20;
};

// Returns whether the primary, which is this server, has been started since it was last active. Its
// disk may then have gone back in time.
bool WasRestarted(const GroupRow& row, ServerId self, Incarnation incarnation);

// Returns the syncing members that were active in the last activated epoch.
std::vector<ActivatedMember> ReturningMembers(const GroupRow& row);

// Returns whether the member, whose host now has `boot_id`, has lost no page cache that the group
// counts on.
bool IsCompleteWitness(const GroupRow& row, const ActivatedMember& member,
                       const std::string& boot_id);

// Returns how long the group waits for silent witnesses.
Duration WitnessWait(const WitnessPatience& patience, const GroupRow& row, bool has_witness);

// What the attempts to peer one group pass on to each other. Thread-compatible.
class PeeringHistory {
 public:
  // The witnesses of which one is to be backfilled before the activation. There may be none.
  struct Partners {
    std::multimap<uint64_t, ServerId> by_lacking_bytes;
    BootTime chosen;
  };

  // Returns the time since the first such call in `epoch`.
  Duration TimeWaited(Epoch epoch, BootTime now);

  const Partners& partners() const { return partners_; }
  void SetPartners(Partners partners) { partners_ = std::move(partners); }

  // The group serves without any witness. Until `member` is backfilled, its copies may therefore
  // hold writes that this disk has lost.
  void NoteUnheard(ServerId member) { unheard_.insert(member); }
  void NoteBackfilled(ServerId member) { unheard_.erase(member); }
  bool ServedWithout(ServerId member) const { return unheard_.contains(member); }

 private:
  std::optional<Epoch> waiting_epoch_;
  BootTime waiting_since_;
  Partners partners_;
  std::set<ServerId> unheard_;
};

}  // namespace cairn
