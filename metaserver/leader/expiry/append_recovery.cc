#include "metaserver/leader/expiry/append_recovery.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/logging.h"
#include "metaserver/leader/disks/server_channel.h"
#include "metaserver/leader/reclaim/removal_round.h"
#include "metaserver/machine/cluster/recover_appends.h"
#include "metaserver/placement/group_row.h"
#include "metaserver/runtime/countdown.h"
#include "metaserver/runtime/outcome.h"

namespace cairn {
namespace {

constexpr size_t kParallelRecoveries = 256;
constexpr Duration kFetchAppendTimeout = std::chrono::seconds(3);
constexpr Duration kRecoveryRetryDelay = std::chrono::milliseconds(500);

}  // namespace

FetchAppendCall MakeFetchAppendCall(ChannelPool& channels) {
  return [&channels](const v1::ServerRecord& primary, const v1::MapChunkRequest& request,
                     Deadline deadline, std::function<void(Result<v1::MapChunkResponse>)> done) {
    ChannelTo(channels, primary)
        ->CallAsync(v1::CHUNK_FETCH_APPEND, request, {}, deadline, ParseReplyFor(std::move(done)));
  };
}

AppendRecovery::AppendRecovery(ReplicatedState& state, MapCache& maps, RecoveringFiles& files,
                               FetchAppendCall fetch, TaskScheduler& tasks)
    : state_(state),
      maps_(maps),
      files_(files),
      fetch_(std::move(fetch)),
      task_(tasks.Add("append-recovery", {.retry = kRecoveryRetryDelay},
                      [this] { return RunOnce(); })) {
  files.OnAdded([this] { task_.Wake(); });
}

Result<Duration> AppendRecovery::RunOnce() {
  const std::map<SessionId, std::set<InodeId>> sessions = files_.List();
  std::vector<Attempt> attempts;
  for (const auto& [session, inodes] : sessions) {
    for (const InodeId inode : inodes) {
      v1::RecoverAppendsCommand& command = attempts.emplace_back().command;
      command.set_inode(inode.value);
      command.set_session(session.value);
    }
  }
  for (std::span rest(attempts); !rest.empty();) {
    const std::span some = rest.first(std::min(rest.size(), kParallelRecoveries));
    FetchRecords(some);
    Commit(some);
    task_.NoteProgress();
    rest = rest.subspan(some.size());
  }
  std::map<InodeId, Status> failures;
  for (const Attempt& attempt : attempts) {
    if (!attempt.status.ok()) failures.emplace(attempt.command.inode(), attempt.status);
  }
  task_.SetBacklog(failures.size());
  files_.SetUnavailable(failures);
  for (const auto& [session, inodes] : sessions) files_.ReleaseLeases(session);
  if (!failures.empty()) return Fail(failures.begin()->second);
  return files_.List().empty() ? kUntilWoken : kRecoveryRetryDelay;
}

void AppendRecovery::FetchRecords(std::span<Attempt> attempts) {
  const auto left = std::make_shared<Countdown>(attempts.size());
  for (Attempt& attempt : attempts) {
    const Result<bool> started = StartFetch(attempt, [left] { left->Done(); });
    if (!started) attempt.status = started.error();
    if (!started.value_or(false)) left->Done();
  }
  left->Wait();
}

Result<bool> AppendRecovery::StartFetch(Attempt& attempt, std::function<void()> done) {
  ASSIGN_OR_RETURN(const auto file, FindInodeRow(*state_.View(), InodeId(attempt.command.inode())));
  if (!file) return false;
  const std::optional<ChunkId> id = FindAppendChunk(*file);
  if (!id) return false;
  v1::MapChunkRequest request;
  v1::ChunkAddress& chunk = *request.mutable_chunk();
  chunk.set_inode(id->inode.value);
  chunk.set_index(id->index);
  chunk.set_chunk_size(file->file().layout().chunk_size());
  chunk.set_generation(file->file().generation());
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  ASSIGN_OR_RETURN(const v1::PlacementGroup* group,
                   AddressChunk(*map, file->file().layout(), chunk));
  attempt.command.set_is_chunk_lost(group == nullptr);
  if (group == nullptr) return false;
  const v1::Member* primary = PrimaryOf(*group);
  const v1::ServerRecord* server =
      primary == nullptr ? nullptr : map->FindServer(ServerId(primary->server()));
  if (server == nullptr)
    return Fail(ErrorCode::kUnavailable, "placement group {} has no primary", group->id());
  // An upper layer has only the chunks that were written since it began.
  const bool must_exist = file->file().layers().base() == 0;
  auto take_reply = [&attempt, must_exist, done = std::move(done)](const auto& reply) {
    if (reply) {
      *attempt.command.mutable_record() = reply->append();
      attempt.command.set_is_chunk_lost(reply->absent() && must_exist);
    } else if (reply.error().code() == ErrorCode::kIoError) {
      attempt.command.set_is_chunk_lost(true);
    } else {
      attempt.status = reply.error();
    }
    done();
  };
  fetch_(*server, request, Deadline::After(kFetchAppendTimeout), std::move(take_reply));
  return true;
}

void AppendRecovery::Commit(std::span<Attempt> attempts) {
  const auto is_fetched = [](const Attempt& attempt) { return attempt.status.ok(); };
  const auto left =
      std::make_shared<Countdown>(static_cast<size_t>(std::ranges::count_if(attempts, is_fetched)));
  for (Attempt& attempt : attempts) {
    if (!is_fetched(attempt)) continue;
    v1::Command command;
    *command.mutable_recover_appends() = attempt.command;
    state_.Propose(std::move(command), [left, &attempt](const Result<v1::Outcome>& outcome) {
      attempt.status = StatusOfOutcome(outcome);
      if (outcome && outcome->changed()) {
        LOG_INFO("synced appends recovered inode={} session={} size={}", attempt.command.inode(),
                 attempt.command.session(), attempt.command.record().size());
      }
      if (attempt.status.ok() && attempt.command.is_chunk_lost()) {
        LOG_ERROR("synced appends may be lost with their chunk inode={}", attempt.command.inode());
      }
      left->Done();
    });
  }
  left->Wait();
}

}  // namespace cairn
