#include "client/ranges/range_frames.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/backoff.h"
#include "common/cancellation.h"

namespace cairn::client {

namespace {

constexpr size_t kFramesAtOnce = 8;

struct FramesInFlight {
  absl::Mutex mu;
  size_t count ABSL_GUARDED_BY(mu) = 0;
  RangeOutcome outcome ABSL_GUARDED_BY(mu);
  // The chunk of the latest answered frame, and the file's generation in that answer.
  std::optional<std::pair<uint64_t, uint64_t>> made ABSL_GUARDED_BY(mu);

  void Fail(uint64_t offset, const Status& status) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    if (offset >= outcome.failed_at) return;
    outcome.failed_at = offset;
    outcome.status = status;
  }
};

void OnReply(FramesInFlight& all, FileWriter& file, uint64_t offset, const Status& status,
             const WriteAck& ack) {
  const uint64_t chunk = offset / file.chunk_size();
  // Under this lock the counts of blocks reach the outcome in the order in which the file saw them.
  absl::MutexLock lock(&all.mu);
  if (status.ok() && !ack.needs_reservation) {
    all.outcome.written.Add(file.OnDirectWriteAck(offset, ack));
    all.made = {chunk, ack.generation};
  }
  --all.count;
  all.outcome.needs_reservation |= ack.needs_reservation;
  if (ack.needs_reservation) {
    all.Fail(offset,
             Status::Error(ErrorCode::kBusy, "inode {} was truncated concurrently", file.id()));
  } else if (!status.ok()) {
    all.Fail(offset, status);
  }
}

// Waits until at most `frames` are in flight. Each frame has its own timeout.
void AwaitAtMost(FramesInFlight& all, size_t frames) ABSL_EXCLUSIVE_LOCKS_REQUIRED(all.mu) {
  const auto few = [&]() ABSL_SHARED_LOCKS_REQUIRED(all.mu) { return all.count <= frames; };
  all.mu.Await(absl::Condition(&few));
}

}  // namespace

RangeOutcome SendFrames(ChunkClient& chunks, FileWriter& file,
                        const std::function<Result<std::optional<ChunkWrite>>()>& next,
                        Duration timeout) {
  // A frame that outlived this call could overwrite later writes.
  timeout = Uncancellable(timeout);
  const auto all = std::make_shared<FramesInFlight>();
  const uint32_t chunk_size = file.chunk_size();
  uint64_t given_to = 0;
  for (;;) {
    Result<std::optional<ChunkWrite>> frame = next();
    absl::ReleasableMutexLock lock(&all->mu);
    if (!frame.has_value()) all->Fail(given_to, frame.error());
    AwaitAtMost(*all, kFramesAtOnce - 1);
    if (!all->outcome.status.ok() || !frame->has_value()) break;
    ++all->count;
    const uint64_t offset = (*frame)->offset;
    if (all->made && all->made->first == offset / chunk_size) {
      (*frame)->chunk_made_in = all->made->second;
    }
    lock.Release();
    given_to = offset + (*frame)->length;
    chunks.Write(file.Shared(), **std::move(frame), Deadline::After(timeout),
                 [all, &file, offset](const Status& status, const WriteAck& ack) {
                   OnReply(*all, file, offset, status, ack);
                 });
  }
  absl::MutexLock lock(&all->mu);
  AwaitAtMost(*all, 0);
  return all->outcome;
}

}  // namespace cairn::client
