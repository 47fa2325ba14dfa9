#include "metaserver/leader/reclaim/reaper.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/logging.h"
#include "metaserver/leader/disks/fence_watch.h"
#include "metaserver/runtime/countdown.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

using namespace std::chrono_literals;

constexpr size_t kMaxChunksPerRound = 1000;
constexpr Duration kRetryAfter = 2s;
constexpr Duration kGather = 200ms;  // A round begins this long after a change.
// Without changes, work becomes due only because a fence has passed or a retry's time has come.
constexpr Duration kIdle = kRetryAfter;
constexpr Duration kPace = 5ms;  // between rounds: clients come first
// A round costs a flush on every server, so after a smaller one more work is left to gather.
constexpr size_t kChunksOfBusyRound = kMaxChunksPerRound / 4;

v1::Command FinishCommand(const ReapItem& item) {
  v1::Command command;
  if (item.whole) {
    command.mutable_remove_orphan()->set_inode(item.inode.value);
  } else {
    command.mutable_finish_trim()->set_inode(item.inode.value);
    command.mutable_finish_trim()->set_generation(item.generation);
  }
  return command;
}

}  // namespace

Reaper::Reaper(ReplicatedState& state, MapCache& maps, ServerRegistry& registry,
               ChunkRemover& remover, TaskScheduler& tasks)
    : state_(state),
      maps_(maps),
      registry_(registry),
      remover_(remover),
      clock_(tasks.clock()),
      task_(tasks.Add("reaper", {.retry = kRetryAfter, .after_batch = kGather}, [this] {
        return RunOnce().transform([this](size_t moved) { return PauseAfter(moved); });
      })) {}

Duration Reaper::PauseAfter(size_t moved) const {
  if (moved == 0) return deferred_.empty() && scan_.saw_all_rows() ? kIdle : kGather;
  return last_round_size_ >= kChunksOfBusyRound ? kPace : kGather;
}

void Reaper::Defer(const ReapItem& item, const Status& why) {
  task_.NoteError(why);
  LOG_DEBUG("chunk removal postponed inode={} reason=\"{}\"", item.inode, why);
  deferred_[{item.inode, item.whole}] = clock_.Now() + kRetryAfter;
}

Result<size_t> Reaper::RunOnce() {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  const BootTime now = clock_.Now();
  std::erase_if(deferred_, [&](const auto& entry) { return entry.second <= now; });
  const std::unique_ptr<ReadView> view = state_.View();
  // Asked after the rows are as they will be read: what passed before a fence says nothing of it.
  const uint64_t passed = PassedFences(*map, registry_);
  ASSIGN_OR_RETURN(std::vector<ReapItem> items,
                   scan_.Next(*view, kMaxChunksPerRound, passed, [&](InodeId inode, bool whole) {
                     return deferred_.contains({inode, whole});
                   }));
  task_.SetBacklog(items.size() + deferred_.size());
  if (items.empty()) return 0;
  last_round_size_ = 0;
  for (const ReapItem& item : items) last_round_size_ += std::max<size_t>(1, item.chunks.size());
  ASSIGN_OR_RETURN(const std::vector<Status> statuses,
                   RemoveOnAllMembers({maps_, registry_, remover_}, *map, passed, items));
  return Settle(items, statuses);
}

// Sorts out what is gone, what goes on and what has to wait.
size_t Reaper::Settle(std::vector<ReapItem>& items, const std::vector<Status>& statuses) {
  std::vector<ReapItem> finished;
  size_t moved = 0;
  for (size_t i = 0; i < statuses.size(); ++i) {
    const Status& status = statuses[i];
    if (!status.ok()) {
      Defer(items[i], status);
      continue;
    }
    ++moved;
    scan_.Advance(items[i]);
    if (items[i].complete) finished.push_back(std::move(items[i]));
  }
  Finish(finished);
  return moved;
}

// The proposals share an fdatasync.
void Reaper::Finish(const std::vector<ReapItem>& items) {
  const auto left = std::make_shared<Countdown>(items.size());
  std::vector<Status> results(items.size());
  for (size_t i = 0; i < items.size(); ++i) {
    state_.Propose(FinishCommand(items[i]),
                   [left, &result = results[i]](Result<v1::Outcome> outcome) {
                     result = StatusOfOutcome(outcome);
                     left->Done();
                   });
  }
  left->Wait();
  for (size_t i = 0; i < items.size(); ++i) {
    if (!results[i].ok()) Defer(items[i], results[i]);
  }
}

}  // namespace cairn
