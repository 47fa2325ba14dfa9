// The task that fetches the append records of ended sessions from the primaries, and commits them
// (decision 0067).
#pragma once

#include <functional>
#include <span>

#include "cairn/v1/chunk.pb.h"
#include "metaserver/leader/expiry/recovering_files.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/task_scheduler.h"
#include "rpc/channel_pool.h"

namespace cairn {

// The callback runs exactly once, on any thread, soon after the deadline at the latest.
using FetchAppendCall =
    std::function<void(const v1::ServerRecord& primary, const v1::MapChunkRequest&, Deadline,
                       std::function<void(Result<v1::MapChunkResponse>)>)>;

// `channels` must outlive the result.
FetchAppendCall MakeFetchAppendCall(ChannelPool& channels);

// Confined to its task.
class AppendRecovery {
 public:
  AppendRecovery(ReplicatedState& state, MapCache& maps, RecoveringFiles& files,
                 FetchAppendCall fetch, TaskScheduler& tasks);

 private:
  struct Attempt {
    v1::RecoverAppendsCommand command;
    Status status;
  };

  Result<Duration> RunOnce();
  // Each of these two handles its attempts in parallel.
  void FetchRecords(std::span<Attempt> attempts);
  void Commit(std::span<Attempt> attempts);
  // Returns whether a call was started, at whose end `done` runs.
  Result<bool> StartFetch(Attempt& attempt, std::function<void()> done);

  ReplicatedState& state_;
  MapCache& maps_;
  RecoveringFiles& files_;
  const FetchAppendCall fetch_;
  ScheduledTask& task_;
};

}  // namespace cairn
