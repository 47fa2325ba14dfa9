// What the chunkservers last said: soft state of the leader, rebuilt from heartbeats after a start.
// Who they are (address, incarnation) is committed in ServerRecord rows; this knows when they were
// heard and what they counted.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/node_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/admin.pb.h"
#include "cairn/v1/cluster.pb.h"
#include "cairn/v1/records.pb.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/status.h"
#include "metaserver/leader/disk_health/copy_tally.h"
#include "metaserver/leader/disk_health/probation.h"
#include "metaserver/leader/disk_health/slow_disks.h"
#include "metaserver/placement/plan_members.h"
#include "metaserver/placement/plan_moves.h"

namespace cairn {

// Silent for longer: not counted on, though its lease may still run.
inline constexpr Duration kAliveWithin = std::chrono::seconds(1);

bool InMaintenance(const v1::ServerRecord& record, WallTime now);

// The answer to one heartbeat, kept until the next.
struct ServerCounters {
  bool known = false;  // false: no heartbeat since this metaserver started
  uint64_t total_bytes = 0;
  uint64_t available_bytes = 0;
  uint64_t checksum_errors = 0;
  uint64_t adopted_blocks = 0;
  std::vector<v1::LostChunk> damaged;
  std::vector<v1::LostChunk> diverged;
  std::vector<v1::GroupUsage> usage;     // of the groups it is the primary of
  std::vector<v1::CopyProgress> copies;  // catch-ups it runs
  v1::ScrubProgress scrub;
  uint32_t max_cluster_version = 0;  // that its program supports; 0: this start has not said it
  int64_t clock_ahead_seconds = 0;  // of this metaserver's
  bool provisional = false;         // its disk has not taken the id of this restored cluster yet
  v1::CertificateExpiry certificate{};
  v1::ActivityReport activity{};
  bool short_of_inodes = false;  // They bound `available_bytes`.
  uint64_t hung_ms = 0;
  uint64_t fences_known = 0;
  std::optional<uint64_t> stored_bytes = std::nullopt;
  bool has_usage = false;  // This start of the disk has sent `usage` to this leader.
  // These two sum up `usage`: a hash of the ids, and the bytes.
  uint64_t led_groups_sum = 0;
  uint64_t led_bytes = 0;
  std::string detected_class{};  // Empty unless it is a valid one.
};

// Why a directory that bears the id of a disk is not in service.
struct Refusal {
  enum class Kind {
    kFailed,     // it cannot be opened
    kPaused,     // it is closed until a shortage has passed
    kUnmounted,  // an empty directory stands where it was
    kOlderCopy,  // it has an older stamp than the disk's row, and lies at the disk's address
    kClone,      // the same, at another address or while the disk itself is heard
    kNewer,      // it has a newer stamp than the row
  };
  Kind kind = Kind::kFailed;
  std::string where;  // its host and port
  std::string cause;  // of a failure or a pause
};

// Thread-safe.
class ServerRegistry {
 public:
  // Nobody counts as gone until a lease given before this start has surely ended (rule M8).
  explicit ServerRegistry(const Clock& clock);
  // Begins anew, as after a start: this metaserver leads from now on, and what it heard when it led
  // before is old.
  void Restart();

  // A join has been committed as `record`. A new incarnation ends a shunning: the process that was
  // shunned is dead.
  void NoteJoin(const v1::ServerRecord& record);
  // Is a join or heartbeat of this incarnation welcome? kUnavailable: it is shunned.
  Status CheckWelcome(ServerId server, Incarnation incarnation) const;
  // kNotFound: `request` is of a later start than the committed one, it must join first;
  // kStaleRequest: of an earlier one; kUnavailable: shunned. When ok, the answer is a lease.
  Status NoteHeartbeat(const v1::HeartbeatRequest& request, const v1::ServerRecord& record);
  // Adds to that answer what the disk has to know of this registry.
  void Tell(ServerId server, v1::HeartbeatResponse& response) const;

  // Refuses the server's heartbeats until ReleaseShunned, so that its lease runs out (rule C7).
  void Shun(ServerId server, const std::string& reason);
  bool IsShunned(ServerId server) const;
  // The server is about to be removed as gone: from here on it is shunned, for a lease given while
  // the removal is being committed would outlive it (rule C1). False: it was heard meanwhile, and
  // must not be removed.
  bool Condemn(const v1::ServerRecord& record);
  // The same for one that an operator removes: ReleaseShunned leaves it alone until Pardon().
  bool CondemnForRemoval(const v1::ServerRecord& record);
  void Pardon(ServerId server);
  // The monitor is about to look. If its last look is so long ago that this process must have been
  // stopped, or its host suspended, silence means nothing: it counts anew, as after a start.
  // `rested` is the part of the gap that the monitor spent idle on purpose.
  void NoteLook(Duration rested = Duration::zero());
  // Returns whether most heartbeats come late. The cause then is this process or its network, so
  // silence says little about a disk, and none is given up for it within a minute.
  bool IsOverloaded() const;
  // Silence counts anew in the same way, because this metaserver has refused all heartbeats.
  void RenewPatience();
  // To be called once a gone server has been taken out of its groups.
  void ReleaseShunned(ServerId server);

  // Copies on this server are made anew elsewhere without waiting for it, until it is reliable.
  void SkipGrace(ServerId server);
  bool SkipsGrace(ServerId server) const;

  // A failure or a pause counts until the disk is heard. The others count while they are repeated,
  // and only after a second, because one late request of a sound disk looks like a copy.
  void NoteRefusal(ServerId server, Refusal refusal);
  std::optional<Refusal> RefusalOf(ServerId server) const;

  // Decision 0036. Takes what a heartbeat says about speeds, unless it is not welcome.
  void NoteSpeeds(const v1::HeartbeatRequest& request, const v1::ServerRecord& record);
  void NoteReadTimes(const v1::ActivityReport& report);
  std::optional<v1::SlowFinding> SlowFindingOf(ServerId server) const;
  std::set<ServerId> Slow() const;
  // A primary has asked a leaving member whether it knows of that. A slow one that keeps failing to
  // answer is shunned, because the end of its lease is as good (rule C1).
  void NoteLeaverAsked(ServerId server, bool has_confirmed);

  ServerView View(const v1::ServerRecord& record) const;
  // The disks that hang or are on probation, as of the last look or join.
  std::vector<ServerId> Ailing() const;
  // Since it was last heard, or since this metaserver started.
  Duration Silence(ServerId server) const;
  ServerCounters Counters(ServerId server) const;
  // The same without a copy. Heartbeats wait for `read`, which must not call the registry.
  void ReadCounters(ServerId server, absl::FunctionRef<void(const ServerCounters&)> read) const;
  // Fills in what heartbeats have told of the disk.
  void Describe(const v1::ServerRecord& record, PlacementTarget& target) const;
  // It rises with every look of the monitor.
  uint64_t look_count() const;
  // Up to which fence nothing is under way there any more, as the process of `record` said; 0:
  // it has said nothing.
  uint64_t FencesFinished(const v1::ServerRecord& record) const;

  // How far the moves for balance are, as of the last plan.
  void SetRebalance(v1::Rebalance rebalance);
  v1::Rebalance rebalance() const;
  // The nearly full disks whose groups could do without them, as of the last plan.
  void SetRoomElsewhere(std::set<ServerId> disks);
  bool HasRoomElsewhere(ServerId disk) const;
  // The trash will give so many bytes of the disks back when they are needed. While it is set, no
  // disk refuses a write for good (rule S8). Restart() leaves it alone.
  void SetRoomInTrash(std::optional<uint64_t> bytes);
  uint64_t RoomInTrash() const;
  // Moves are about to free space, so no disk refuses a write for good either.
  void SetMovesFreeSpace(bool do_so) { moves_free_space_ = do_so; }
  // As in ClusterShape.
  void SetFilesAreMoving(bool do_so) { files_are_moving_ = do_so; }
  bool files_are_moving() const { return files_are_moving_; }
  // The trash by the class of the files' pools, as last measured.
  void SetTrashOfClasses(std::map<std::string, uint64_t> bytes);
  uint64_t RoomInTrashOf(const std::string& disk_class) const;

  CopyTally& copy_tally() { return copy_tally_; }

 private:
  struct Entry {
    std::optional<BootTime> heard;
    Incarnation incarnation{0};  // of the last message
    bool shunned = false;
    bool shunned_for_hang = false;
    ServerId chunkserver{0};
    Probation probation;
    bool skips_grace = false;
    bool being_removed = false;
    uint64_t fences_finished = 0;  // as this incarnation said
    ServerCounters counters;
    std::optional<Refusal> refusal;
    BootTime first_refused;
    BootTime last_refused;
    std::optional<BootTime> first_unconfirmed;  // of its leavings
    BootTime last_unconfirmed;
  };
  // Whether a disk that was last heard at that time has left alone.
  struct Departure {
    BootTime heard;
    BootTime judged;
    bool was_alone = false;
  };
  void NoteHeard(Entry& entry, const v1::ServerRecord& record) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void CountLateness(const Entry& entry, bool follows_failure) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void NoteOverload(BootTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsExcused(const Entry* entry) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void NoteLeft(Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool HasLeftAlone(const Entry& entry) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void AddAilments(const Entry& entry, ServerView& view) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  bool Ails(const Entry& entry) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void RestoreGrace(ServerId server, Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ListAiling() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  const Refusal* CurrentRefusal(const Entry* entry) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  Duration SilenceOf(const Entry* entry) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  const Entry* Find(ServerId server) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  ServerView ViewLocked(const v1::ServerRecord& record) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  bool CondemnLocked(const v1::ServerRecord& record) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Status CheckWelcomeLocked(ServerId server, Incarnation incarnation) const
      ABSL_SHARED_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  CopyTally copy_tally_;
  std::atomic<bool> moves_free_space_ = false;
  std::atomic<bool> files_are_moving_ = false;
  mutable absl::Mutex mu_;
  BootTime patient_since_ ABSL_GUARDED_BY(mu_);  // a start, or the end of a pause
  BootTime last_look_ ABSL_GUARDED_BY(mu_);
  absl::node_hash_map<ServerId, Entry> entries_ ABSL_GUARDED_BY(mu_);
  std::vector<ServerId> ailing_ ABSL_GUARDED_BY(mu_);
  std::optional<Departure> last_departure_ ABSL_GUARDED_BY(mu_);
  // The heartbeats since `counted_since_`, and those of them that were late.
  BootTime counted_since_ ABSL_GUARDED_BY(mu_){};
  uint64_t counted_beats_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t late_beats_ ABSL_GUARDED_BY(mu_) = 0;
  BootTime last_heard_ ABSL_GUARDED_BY(mu_){};  // of any disk
  BootTime overloaded_until_ ABSL_GUARDED_BY(mu_){};
  uint64_t look_count_ ABSL_GUARDED_BY(mu_) = 0;
  v1::Rebalance rebalance_ ABSL_GUARDED_BY(mu_);
  std::set<ServerId> room_elsewhere_ ABSL_GUARDED_BY(mu_);
  std::optional<uint64_t> room_in_trash_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, uint64_t> trash_of_classes_ ABSL_GUARDED_BY(mu_);
  SlowDisks slow_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
