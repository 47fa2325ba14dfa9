#include "client/range_frames.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/backoff.h"

namespace cairn::client {

namespace {

constexpr size_t kFramesAtOnce = 8;
constexpr Duration kSlack = std::chrono::seconds(5);

struct UnderWay {
  absl::Mutex mu;
  size_t count ABSL_GUARDED_BY(mu) = 0;
  RangeOutcome outcome ABSL_GUARDED_BY(mu);

  void Fail(uint64_t offset, const Status& status) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    if (offset >= outcome.failed_at) return;
    outcome.failed_at = offset;
    outcome.status = status;
  }
};

// What the frame did to the file, as far as no cut has undone it.
Uncommitted WrittenBy(InodeState& state, uint64_t offset, const ChunkClient::Taken& taken) {
  absl::MutexLock lock(&state.mu);
  const auto index = static_cast<uint32_t>(offset / state.file.layout().chunk_size());
  Uncommitted written;
  written.runs.Add(index);
  written.present[index] = taken.present_blocks;
  state.ClipToCutsSince(taken.generation, written);
  state.unsynced.Add(index, taken.epoch);
  state.progress = SystemClock().Now();
  return written;
}

void Ended(UnderWay& all, InodeState& state, uint64_t offset, const Status& status,
           const ChunkClient::Taken& taken) {
  Uncommitted written;
  if (status.ok() && !taken.unannounced) written = WrittenBy(state, offset, taken);
  absl::MutexLock lock(&all.mu);
  --all.count;
  all.outcome.written.Add(written);
  all.outcome.unannounced |= taken.unannounced;
  if (taken.unannounced) {
    all.Fail(offset, Status::Error(ErrorCode::kBusy, "inode {} was cut meanwhile", state.id));
  } else if (!status.ok()) {
    all.Fail(offset, status);
  }
}

// False: so many frames are still under way after all of them should have ended.
bool AwaitAtMost(UnderWay& all, size_t frames, Duration timeout)
    ABSL_EXCLUSIVE_LOCKS_REQUIRED(all.mu) {
  const auto few = [&]() ABSL_SHARED_LOCKS_REQUIRED(all.mu) { return all.count <= frames; };
  return AwaitUntil(all.mu, few, Deadline::After(timeout + kSlack));
}

}  // namespace

RangeOutcome SendFrames(ChunkClient& chunks, const InodeStatePtr& state,
                        const std::function<Result<std::optional<RangeFrame>>()>& next,
                        Duration timeout) {
  const auto all = std::make_shared<UnderWay>();
  uint64_t given_to = 0;
  for (;;) {
    Result<std::optional<RangeFrame>> frame = next();
    absl::ReleasableMutexLock lock(&all->mu);
    if (!frame.has_value()) all->Fail(given_to, frame.error());
    const bool may_send = AwaitAtMost(*all, kFramesAtOnce - 1, timeout);
    if (!may_send || !all->outcome.status.ok() || !frame->has_value()) break;
    ++all->count;
    lock.Release();
    const uint64_t offset = (*frame)->range.offset;
    given_to = offset + std::max<uint64_t>((*frame)->range.length, (*frame)->data.size());
    const auto done = [all, state, offset](const Status& status, const ChunkClient::Taken& taken) {
      Ended(*all, *state, offset, status, taken);
    };
    const Deadline deadline = Deadline::After(timeout);
    if ((*frame)->data.empty()) {
      chunks.WriteRange(state, std::move((*frame)->range), deadline, done);
    } else {
      chunks.Write(state, offset, std::move((*frame)->data), deadline, done);
    }
  }
  absl::MutexLock lock(&all->mu);
  if (!AwaitAtMost(*all, 0, timeout)) {
    all->Fail(0, Status::Error(ErrorCode::kDeadlineExceeded, "inode {} is not answered for",
                               state->id));
  }
  return all->outcome;
}

}  // namespace cairn::client
