// Has the disks store the chunks of each move in its new layer, and commits the cursors (rules E1
// to E3). It runs on the leader.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "metaserver/leader/moves/move_progress.h"
#include "metaserver/leader/moves/move_route.h"
#include "metaserver/leader/reclaim/layer_collector.h"
#include "metaserver/leader/sessions/cluster_view.h"

namespace cairn {

// Everything must outlive its users.
struct MoveParts {
  ReplicatedState& state;
  MapCache& maps;
  ServerRegistry& registry;
  Eras& eras;
  MergeCall merge;
  PlacementGroups& groups;
  std::function<bool()> has_older_mounts;  // They could not follow a move.
  TaskScheduler& tasks;
};

struct MoveReport {
  uint64_t count = 0;
  uint64_t bytes_left = 0;
  bool has_pool_changes = false;  // Not all of them are merges.
  bool is_full = false;           // More moves wait to begin.
  uint64_t bytes_per_second = 0;
  std::set<std::string> obstacles;
  bool is_stuck = false;  // One of those has lasted.
  std::optional<BootTime> last_progress;
  std::set<InodeId> unreadable_files;
};

// Thread-safe, except RunOnce().
class LayerMover final : public MoveTaker {
 public:
  explicit LayerMover(MoveParts parts);
  ~LayerMover() override;

  size_t CountFreePlaces() override;
  bool IsLoading() override { return is_loading_; }
  void Add(InodeId layer) override;
  void WantEra(uint64_t era) override;

  // Returns why nothing may move, or "".
  std::string FindHold() const;
  MoveReport report() const;
  // The moves wait for this era to be flushed.
  uint64_t wanted_era() const { return wanted_era_; }
  bool is_over_budget() const { return is_over_budget_; }
  // Urgent orders are not throttled, and may use the reserve of full disks.
  void SetUrgent(bool is_urgent) { is_urgent_ = is_urgent; }
  void SetLoading(bool is_loading) { is_loading_ = is_loading; }
  bool is_urgent() const { return is_urgent_; }

  // Takes the replies, sends further orders, and commits. Returns when to run again.
  Result<Duration> RunOnce();

 private:
  struct Reply {
    Term term;
    ServerId disk;
    uint64_t charged_bytes = 0;
    v1::MoveOrder order;
    Result<v1::FoldChunksResponse> response;
  };
  struct Inbox;
  struct Move {
    std::optional<uint64_t> era;  // In this era the rows have asked for the move.
    v1::MoveOrder order;
    MoveProgress progress;
    ChunkRuns must_exist;
    InodeId file;
    uint64_t bytes_left = 0;
    int failures = 0;
    BootTime not_before{};
    Status obstacle;
    BootTime obstacle_since{};
  };
  struct Round;

  void TakeNews(Term term);
  void TakeReply(const Reply& reply);
  // Returns false if the move has ended.
  Result<bool> Refresh(InodeId layer, Move& move, const Round& round);
  void SendOrders(const Round& round);
  bool SendNext(Move& move, const Round& round);
  bool FitsBudget(const v1::Pool& pool, const Round& round);
  Status Commit(const Round& round);
  void PutOff(Move& move, const Status& why);
  void Publish(const std::string& hold);

  const MoveParts parts_;
  const std::shared_ptr<Inbox> inbox_;
  std::atomic<uint64_t> wanted_era_ = 0;
  std::atomic<bool> is_urgent_ = false;
  std::atomic<bool> is_loading_ = false;
  std::atomic<bool> is_over_budget_ = false;
  mutable absl::Mutex mu_;
  MoveReport report_ ABSL_GUARDED_BY(mu_);

  Term term_;
  std::map<InodeId, Move> moves_;
  std::optional<MoveRouter> router_;
  BootTime routed_at_;
  std::map<ServerId, int> orders_by_disk_;
  // What was stored since the last era has passed. Its sources still take their space.
  uint64_t budget_era_ = 0;
  BootTime budget_since_;
  uint64_t unreleased_bytes_ = 0;
  uint64_t ordered_bytes_ = 0;  // What the orders under way may store.
  std::map<BootTime, uint64_t> recent_bytes_;
  std::optional<BootTime> last_progress_;
  BootTime next_commit_;
  BootTime next_advance_;
  BootTime next_report_;
  ScheduledTask& task_;
};

}  // namespace cairn
