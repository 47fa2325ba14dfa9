#include "client/write_behind.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "common/backoff.h"

namespace cairn::client {

namespace {
constexpr size_t kPieceBytes = 4u << 20;  // taken in at once, unbroken by other writes
constexpr uint64_t kMostChunks = (uint64_t{1} << 32) - 1;

// At most, what inserting a piece can cost.
uint64_t ChargeOf(size_t bytes) {
  return bytes + kSegmentOverhead * (bytes / kWindowBytes + 2);
}
}  // namespace

WriteBehind::WriteBehind(WriteBehindOptions options, ChunkClient* chunks, MetadataClient* metadata,
                         InodeTable* table, ThreadPool* executor, AccessTimes* access_times)
    : options_(options),
      chunks_(chunks),
      metadata_(metadata),
      table_(table),
      executor_(executor),
      access_times_(access_times),
      budget_(options.total_bytes) {}

Status WriteBehind::Write(const InodeStatePtr& state, uint64_t offset, WriteKind kind,
                          std::span<const std::byte> data) {
  if (metadata_->session().Current() != state->session) {
    return Status::Error(ErrorCode::kIoError, "the session that opened inode {} was lost",
                         state->id);
  }
  while (!data.empty()) {
    std::span<const std::byte> piece = data.first(std::min(data.size(), kPieceBytes));
    RETURN_IF_ERROR(InsertPiece(state, offset, kind, piece));
    offset += piece.size();
    kind.append = false;
    data = data.subspan(piece.size());
    Pump(state);
  }
  return OkStatus();
}

bool WriteBehind::MayWrite(const InodeState& state) const {
  const LeaseBook* leases = metadata_->leases();
  return leases == nullptr ||
         (leases->MayWrite(state.id, state.attributes.version()) && !state.extension.ends());
}

Status WriteBehind::AcquireBudget(uint64_t charge, Deadline deadline) {
  if (budget_.TryAcquire(charge)) return OkStatus();
  for (const InodeStatePtr& dirty : table_->Dirty()) StartFlush(dirty);
  if (budget_.Acquire(charge, deadline)) return OkStatus();
  return Status::Error(ErrorCode::kDeadlineExceeded, "no room to buffer {} bytes", charge);
}

Status WriteBehind::AwaitRoom(InodeState& state, uint64_t charge, Deadline deadline) {
  auto room = [&]() ABSL_SHARED_LOCKS_REQUIRED(state.mu) {
    return !state.size_changing &&
           (state.buffer.empty() || state.buffer.charge() + charge <= options_.file_bytes);
  };
  if (AwaitUntil(state.mu, room, deadline)) return OkStatus();
  return Status::Error(ErrorCode::kDeadlineExceeded, "no room to buffer writes of inode {}",
                       state.id);
}

Status WriteBehind::InsertPiece(const InodeStatePtr& state, uint64_t& offset, WriteKind kind,
                                std::span<const std::byte> data) {
  Deadline deadline = Deadline::After(options_.timeout);
  uint64_t charge = ChargeOf(data.size());
  bool full = false;
  {
    absl::MutexLock lock(&state->mu);
    full = state->buffer.charge() + charge > options_.file_bytes;
  }
  if (full) StartFlush(state);
  RETURN_IF_ERROR(AcquireBudget(charge, deadline));
  uint64_t unused = charge;
  bool first = false;
  Status status;
  {
    absl::MutexLock lock(&state->mu);
    status = AwaitRoom(*state, charge, deadline);
    // Looked at under the lock: a recall waits for it before it looks for what is buffered.
    const bool taken_back = kind.of_page && state->takes_pages;
    if (status.ok() && !taken_back && !MayWrite(*state)) {
      status = Status::Error(ErrorCode::kWouldBlock, "no lease to write inode {}", state->id);
    }
    if (kind.append) offset = state->Size();
    uint64_t limit = kMostChunks * state->file.layout().chunk_size();
    if (status.ok() && (offset > limit || data.size() > limit - offset)) {
      status =
          Status::Error(ErrorCode::kFileTooBig, "inode {} cannot reach byte {}", state->id, offset);
    }
    if (status.ok()) {
      if (state->buffer.empty()) state->progress = SystemClock().Now();
      uint64_t before = state->buffer.charge();
      state->buffer.Insert(offset, data, ++state->last_write);
      // Merged segments cost less than what they replace: then more than the charge comes back.
      unused = charge + before - state->buffer.charge();
      state->cache.Forget(offset, offset + data.size());
      state->modify_time = metadata_->session().file_clock().Now();
      first = !std::exchange(state->modify_pending, true);
      state->closing = false;
      if (kind.clear_set_id) state->clear_set_id = true;
      bool pressed = state->buffer.charge() > options_.file_bytes / 2 || budget_.Tight();
      if (pressed) {
        state->flush_up_to = state->last_write;
        state->BeginRound();
      }
    }
  }
  budget_.Release(unused);
  // The kernel looks away when it sends a write, not when one is answered that it did not wait for.
  if (first && metadata_->leases() != nullptr) metadata_->leases()->ForgetInKernel(state->id);
  if (status.ok()) ArmTimer(state);
  return status;
}

Status WriteBehind::Flush(const InodeStatePtr& state) {
  return AwaitCommitted(state, StartFlush(state));
}

Status WriteBehind::FlushAll(Deadline deadline) {
  struct Started {
    InodeStatePtr state;
    uint64_t errors;
    uint64_t failed_commits;
  };
  std::vector<Started> all;
  for (InodeStatePtr& state : table_->Dirty()) {
    {
      absl::MutexLock lock(&state->mu);
      all.push_back({state, state->errors, state->failed_commits});
    }
    StartFlush(state);
  }
  Status first;
  for (const Started& one : all) {  // those that fail do not keep others from being waited for
    const InodeState& file = *one.state;
    absl::MutexLock lock(&file.mu);
    auto ended = [&]() ABSL_SHARED_LOCKS_REQUIRED(file.mu) {
      return file.Clean() || file.failed_commits != one.failed_commits;
    };
    if (!AwaitUntil(file.mu, ended, deadline)) {
      return Status::Error(ErrorCode::kDeadlineExceeded, "inode {} is not flushed", file.id);
    }
    const Status& failed = file.errors != one.errors ? file.error : file.commit_error;
    if (first.ok()) first = failed;
  }
  return first;
}

Status WriteBehind::BeginSizeChange(const InodeStatePtr& state) {
  {
    absl::MutexLock lock(&state->mu);
    auto alone = [&]() ABSL_SHARED_LOCKS_REQUIRED(state->mu) { return !state->size_changing; };
    if (!AwaitUntil(state->mu, alone, Deadline::After(options_.timeout))) {
      return Status::Error(ErrorCode::kDeadlineExceeded, "inode {} is being cut", state->id);
    }
    state->size_changing = true;
  }
  Status flushed = Flush(state);
  if (!flushed.ok()) EndSizeChange(state);
  return flushed;
}

void WriteBehind::EndSizeChange(const InodeStatePtr& state) {
  {
    absl::MutexLock lock(&state->mu);
    state->size_changing = false;
    state->cache.Clear();
  }
  table_->RetireIfIdle(state);
}

Status WriteBehind::HoldCommits(const InodeStatePtr& state) {
  absl::MutexLock lock(&state->mu);
  ++state->commit_holds;
  auto none = [&]() ABSL_SHARED_LOCKS_REQUIRED(state->mu) { return !state->commit_under_way; };
  if (AwaitUntil(state->mu, none, Deadline::After(options_.timeout))) return OkStatus();
  --state->commit_holds;
  return Status::Error(ErrorCode::kDeadlineExceeded, "a commit of inode {} is not answered",
                       state->id);
}

void WriteBehind::ReleaseCommits(const InodeStatePtr& state) {
  {
    absl::MutexLock lock(&state->mu);
    --state->commit_holds;
  }
  MaybeCommit(state);
  table_->RetireIfIdle(state);
}

}  // namespace cairn::client
