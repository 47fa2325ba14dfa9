// The part of ChunkClient that brings chunks to disk, for one file or for many at once.
#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "client/chunks/chunk_client.h"
#include "common/backoff.h"
#include "common/retry.h"
#include "rpc/attempt_deadline.h"
#include "rpc/pool_layout.h"

namespace cairn::client {

namespace {

constexpr size_t kMostChunksInSync = 256;  // A try must end in time however much is unsynced.

// Collects the replies to sync requests that are in flight in parallel.
struct SyncReplies {
  absl::Mutex mu;
  size_t missing ABSL_GUARDED_BY(mu) = 0;
  UnsyncedChunks failed ABSL_GUARDED_BY(mu);
  Status first_failure ABSL_GUARDED_BY(mu);
  Status lost ABSL_GUARDED_BY(mu);

  void Add(const UnsyncedChunks& chunks, const Status& status) {
    absl::MutexLock lock(&mu);
    --missing;
    if (status.ok()) return;
    if (status.code() == ErrorCode::kIoError && chunks.HasOwnWrites()) {
      // The servers lost power after these writes. The batch must still be synced, because its
      // other chunks lost nothing.
      failed.AddAll(chunks.WithoutOwnWrites());
      if (lost.ok()) lost = status;
      return;
    }
    failed.AddAll(chunks);
    if (first_failure.ok()) first_failure = status;
  }
};

struct SyncBatch {
  std::shared_ptr<Channel> channel;
  v1::SyncChunksRequest request;
  UnsyncedChunks chunks;

  void Add(v1::ChunkAddress address, Epoch oldest, WritePlace place) {
    chunks.Add(address.index(), oldest, oldest == kNoOwnWrite ? WritePlace() : place);
    // A chunk with no unsynced write by this mount reports the current epoch.
    request.add_oldest_write_epochs(std::min(oldest.value, address.epoch()));
    if (request.chunks_size() > 0) address.clear_token();  // Only the first chunk's token is used.
    *request.add_chunks() = std::move(address);
  }
};

// A sync request with the chunks of several files.
struct SharedSync {
  std::shared_ptr<Channel> channel;
  v1::SyncChunksRequest request;
  std::vector<FileSync*> files;
  absl::Notification answered;
  Status status;  // It is valid once the request is answered.

  void Add(FileSync* file, v1::ChunkAddress address, Epoch oldest) {
    request.add_oldest_write_epochs(std::min(oldest.value, address.epoch()));
    if (files.empty() || files.back() != file) {
      files.push_back(file);
    } else {
      address.clear_token();  // The token of the chunk before it applies.
    }
    *request.add_chunks() = std::move(address);
  }
};

// Returns whether the token knows of no layer there that may have the chunk.
bool HasLeft(const FileTokens::Places* places, uint32_t index, WritePlace place) {
  if (places == nullptr || (places->has_top && WritePlace::Of(places->layout) == place))
    return false;
  return std::ranges::none_of(places->bases, [&](const v1::BaseLayer& base) {
    return CountsForChunk(base, index) &&
           WritePlace::Of(LayoutIn(base.place(), places->layout)) == place;
  });
}

// Takes the first files, as long as they share a session and their chunks fit into one request.
std::vector<FileSync*> TakeFilesToSync(std::deque<FileSync*>& waiting) {
  std::vector<FileSync*> taken;
  for (uint64_t chunks = 0; !waiting.empty(); waiting.pop_front()) {
    chunks += waiting.front()->outcome.left.count();
    const bool fits =
        taken.empty() || (chunks <= kMostChunksInSync &&
                          waiting.front()->file->session() == taken.front()->file->session());
    if (!fits) break;
    taken.push_back(waiting.front());
  }
  return taken;
}

}  // namespace

// A layer may have been frozen with writes of any mount that are not on disk yet. A coded one has
// been synced by its move.
Result<absl::InlinedVector<ChunkClient::SyncTarget, 1>> ChunkClient::FindSyncTargets(
    ChunkFile& file, uint32_t index, WritePlace place, Epoch oldest, SyncTimes times) {
  const Deadline deadline = times.deadline;
  ASSIGN_OR_RETURN(Access access, GetAccess(file, index, TokenUse::kSync, deadline));
  const WritePlace top = WritePlace::Of(access.layout);
  absl::InlinedVector<std::pair<WritePlace, Epoch>, 2> places;
  const auto add = [&](WritePlace each, Epoch epoch) {
    const auto is_same = [&](const auto& known) { return known.first == each; };
    if (std::ranges::none_of(places, is_same)) places.emplace_back(each, epoch);
  };
  if (place == WritePlace()) place = top;
  if (oldest != kNoOwnWrite && HasLeft(access.places.get(), index, place)) {
    // Its move has synced the writes, unless they were lost before. Their disks may be gone.
    const v1::Layout written = place.ApplyTo(access.layout);
    RETURN_IF_ERROR(map_->Refresh(times.began, written, deadline));
    if (oldest >= map_->GetPowerLoss(written, index)) oldest = kNoOwnWrite;
  }
  if (oldest != kNoOwnWrite) add(place, oldest);
  if (access.places == nullptr || access.places->has_top) add(top, kNoOwnWrite);
  if (access.places != nullptr) {
    for (const v1::BaseLayer& base : access.places->bases) {
      const v1::Layout layout = LayoutIn(base.place(), access.layout);
      if (!CountsForChunk(base, index)) continue;
      RETURN_IF_ERROR(map_->Learn(layout, deadline));
      if (!map_->IsCoded(layout)) add(WritePlace::Of(layout), kNoOwnWrite);
    }
  }
  absl::InlinedVector<SyncTarget, 1> targets;
  for (const auto& [each, epoch] : places) {
    const v1::Layout layout = each.ApplyTo(access.layout);
    Result<Target> target = RouteTo(access.address, layout, deadline);
    // The map that shows the pool as removed may have come only now.
    if (!target && map_->IsRetired(layout, index) && !HasLeft(access.places.get(), index, each) &&
        !file.tokens().WasAnsweredSince(times.began)) {
      return Fail(ErrorCode::kTokenRefused, "inode {} has left a removed pool", file.id());
    }
    RETURN_IF_ERROR(target);
    targets.push_back({*std::move(target), epoch});
  }
  return targets;
}

// Syncs the first of the remaining chunks. Chunks that are still unsynced stay in `outcome`.
Status ChunkClient::SyncOnce(ChunkFile& file, SyncOutcome& outcome, Deadline deadline) {
  std::vector<SyncBatch> batches;
  absl::flat_hash_map<const Channel*, size_t> batch_of;
  UnsyncedChunks later;
  size_t taken = 0;
  const SyncTimes times{SystemClock().Now(), deadline};
  for (const auto& [place, runs] : outcome.left.places()) {
    for (const auto& [first, run] : runs) {
      uint64_t index = first;
      for (; index < run.end && taken < kMostChunksInSync; ++index, ++taken) {
        ASSIGN_OR_RETURN(auto targets, FindSyncTargets(file, static_cast<uint32_t>(index), place,
                                                       run.oldest, times));
        for (auto& [target, oldest] : targets) {
          const std::shared_ptr<Channel> channel = ChannelTo(target.route);
          auto [it, added] = batch_of.try_emplace(channel.get(), batches.size());
          if (added) batches.push_back({channel, {}, {}});
          batches[it->second].Add(std::move(target.address), oldest, place);
        }
      }
      later.AddRange(index, run.end, run.oldest, place);
    }
  }
  auto replies = std::make_shared<SyncReplies>();
  {
    absl::MutexLock lock(&replies->mu);
    replies->missing = batches.size();
  }
  for (SyncBatch& batch : batches) {
    batch.channel->CallAsync(v1::CHUNK_SYNC, batch.request, {},
                             AttemptDeadline(deadline, kLongestSync),
                             [replies, chunks = batch.chunks](const Result<RawReply>& reply) {
                               replies->Add(chunks, internal::StatusOf(reply));
                             });
  }
  absl::MutexLock lock(&replies->mu);
  auto all = [&]() ABSL_SHARED_LOCKS_REQUIRED(replies->mu) { return replies->missing == 0; };
  replies->mu.Await(absl::Condition(&all));  // Each call has its own timeout.
  outcome.left = std::move(later);
  outcome.left.AddAll(replies->failed);
  if (outcome.lost.ok()) outcome.lost = replies->lost;
  return replies->first_failure;
}

SyncOutcome ChunkClient::Sync(ChunkFile& file, UnsyncedChunks chunks, Duration timeout,
                              std::optional<Deadline> limit) {
  const auto from_now = [&] { return limit ? Earlier(*limit, timeout) : Deadline::After(timeout); };
  Deadline deadline = from_now();
  Backoff backoff;
  SyncOutcome outcome;
  outcome.left = std::move(chunks);
  while (!outcome.left.empty()) {
    uint64_t before = outcome.left.count();
    const BootTime began = SystemClock().Now();
    outcome.status = SyncOnce(file, outcome, deadline);
    BootTime now = SystemClock().Now();
    if (outcome.left.count() < before) {
      deadline = from_now();
      backoff = Backoff();
      file.NoteProgress();
    }
    if (outcome.status.ok()) continue;
    // Another mount has removed the closed file. A restore from the trash syncs it by itself.
    if (outcome.status.code() == ErrorCode::kTokenRefused && file.tokens().IsGone()) {
      return {OkStatus(), {}, outcome.lost};
    }
    if (!IsRetryable(outcome.status.code()) || !backoff.Sleep(deadline)) return outcome;
    PrepareRetry(file, {outcome.status, began, now}, deadline);
  }
  return outcome;
}

std::vector<FileSync*> ChunkClient::SyncTogether(const std::vector<FileSync*>& files,
                                                 Deadline deadline) {
  std::map<ServerId, std::shared_ptr<SharedSync>> by_primary;
  const auto add_target = [&](FileSync* sync, SyncTarget each) {
    std::shared_ptr<SharedSync>& shared = by_primary[each.target.route.server];
    if (shared == nullptr) shared = std::make_shared<SharedSync>();
    shared->channel = ChannelTo(each.target.route);
    shared->Add(sync, std::move(each.target.address), each.oldest);
  };
  const SyncTimes times{SystemClock().Now(), deadline};
  const auto add = [&](FileSync* sync) -> Status {
    for (const auto& [place, runs] : sync->outcome.left.places()) {
      for (const auto& [first, run] : runs) {
        for (uint64_t index = first; index < run.end; ++index) {
          ASSIGN_OR_RETURN(auto targets, FindSyncTargets(*sync->file, static_cast<uint32_t>(index),
                                                         place, run.oldest, times));
          for (SyncTarget& each : targets) add_target(sync, std::move(each));
        }
      }
    }
    return OkStatus();
  };
  for (FileSync* sync : files) sync->outcome.status = add(sync);
  for (const auto& entry : by_primary) {
    const std::shared_ptr<SharedSync> shared = entry.second;
    std::exchange(shared->channel, nullptr)
        ->CallAsync(v1::CHUNK_SYNC, shared->request, {}, AttemptDeadline(deadline, kLongestSync),
                    [shared](const Result<RawReply>& reply) {
                      shared->status = internal::StatusOf(reply);
                      shared->answered.Notify();
                    });
  }
  for (const auto& [primary, shared] : by_primary) {
    shared->answered.WaitForNotification();
    for (FileSync* sync : shared->files) {
      if (sync->outcome.status.ok()) sync->outcome.status = shared->status;
    }
  }
  std::vector<FileSync*> failed;
  for (FileSync* sync : files) {
    if (sync->outcome.status.ok()) sync->outcome.left = {};
    if (!sync->outcome.status.ok()) failed.push_back(sync);
  }
  return failed;
}

void ChunkClient::SyncFiles(std::vector<FileSync>& files, Deadline deadline) {
  std::deque<FileSync*> waiting;
  std::vector<FileSync*> alone;  // These are large, or a refusal may be about any of them.
  for (FileSync& sync : files) {
    const bool is_large = sync.outcome.left.count() > kMostChunksInSync;
    is_large ? alone.push_back(&sync) : waiting.push_back(&sync);
    sync.outcome.status =
        Status(ErrorCode::kDeadlineExceeded, "timed out waiting for files to be synced");
  }
  for (Backoff backoff; !waiting.empty() && !deadline.Passed();) {
    const BootTime began = SystemClock().Now();
    const std::vector<FileSync*> taken = TakeFilesToSync(waiting);
    const std::vector<FileSync*> failed = SyncTogether(taken, deadline);
    if (failed.size() < taken.size()) backoff = Backoff();
    std::vector<FileSync*> away;
    for (FileSync* sync : failed)
      (IsOutage(sync->outcome.status.code()) ? away : alone).push_back(sync);
    if (away.empty()) continue;
    waiting.insert(waiting.end(), away.begin(), away.end());
    if (!backoff.Sleep(deadline)) break;
    const BootTime now = SystemClock().Now();
    const Deadline prepared = Earlier(deadline, kLongestRefresh);
    for (const FileSync* sync : away) {
      if (!prepared.Passed())
        PrepareRetry(*sync->file, {sync->outcome.status, began, now}, prepared);
    }
  }
  for (FileSync* sync : alone) {
    if (deadline.Passed()) {
      sync->outcome.status =
          Status(ErrorCode::kDeadlineExceeded, "timed out waiting for files to be synced");
    } else {
      sync->outcome = Sync(*sync->file, std::move(sync->outcome.left), deadline.Left(), deadline);
    }
  }
}

}  // namespace cairn::client
