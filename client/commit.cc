// Write-behind, last step: telling the metaserver what the chunkservers have acknowledged.
#include <utility>

#include "client/write_behind.h"
#include "common/backoff.h"
#include "common/logging.h"

namespace cairn::client {

namespace {

// Contents that this mount did not know are in their place (rule L6).
bool IsOvertaken(const v1::CommitWriteRequest& request, ErrorCode code) {
  return (request.has_inline_data() || request.inline_version() != 0) &&
         (code == ErrorCode::kStaleGeneration || code == ErrorCode::kWouldBlock);
}

}  // namespace

v1::CommitWriteRequest WriteBehind::TakeCommit(InodeState& state) {
  const bool fits_inode = state.FitsInode();
  const bool leaves_inode = state.MustLeaveInode();
  Uncommitted taken = std::exchange(state.postponed, {});
  Uncommitted newest = std::exchange(state.uncommitted, {});
  // Frames are acknowledged in any order. The size must not show a byte behind one that was written
  // earlier and is still on its way: what lies there is told by the end of the next round, when all
  // that was written before it has been acknowledged.
  uint64_t missing = state.buffer.LowestOlderThan(newest.last_write);
  if (missing < newest.end) {
    state.postponed.end = newest.end;
    state.postponed.first_write = newest.first_write;
    state.postponed.last_write = newest.last_write;
    newest.end = missing;
    state.flush_up_to = state.last_write;
  }
  state.round_end = state.flush_up_to;
  taken.Add(newest);
  if (std::exchange(state.modify_pending, false)) taken.modify_time = state.modify_time;
  taken.clear_set_id = std::exchange(state.clear_set_id, false);
  v1::CommitWriteRequest request;
  request.set_inode(state.id.value);
  request.set_end(taken.end);
  taken.runs.CopyTo(request.mutable_runs());
  for (const auto& [index, blocks] : taken.present) {
    v1::SparseChunk& present = *request.add_present();
    present.set_index(index);
    present.set_blocks(blocks);
  }
  if (taken.modify_time.has_value()) {
    request.mutable_modify_time()->set_seconds(taken.modify_time->seconds);
    request.mutable_modify_time()->set_nanoseconds(taken.modify_time->nanoseconds);
  }
  request.set_generation(state.file.generation());
  request.set_clear_set_id(taken.clear_set_id);
  request.set_token(state.tokens.write.token);
  // With the last handle closed nothing more comes: the announcement ends with what it was for.
  // The commit of a small file needs no chunkserver and comes before the handle is released.
  const bool closed = state.handles == 0 || (state.closing && fits_inode);
  const bool all = state.buffer.empty() && !state.postponed.any() && closed;
  state.committing = std::move(taken);
  state.commit_under_way = true;
  if (fits_inode && !state.committing.small.empty()) PutIntoInode(state, request);
  if (!leaves_inode) request.set_last(all && state.extension.EndWithCommit());
  LowerAfterLast(request);
  return request;
}

void WriteBehind::MaybeCommit(const InodeStatePtr& state) {
  absl::MutexLock lock(&state->mu);
  if (!state->CommitIsDue() && !state->LeaveIsDue()) return;
  const bool leaves_inode = state->MustLeaveInode();
  // Decided here, so that one commit is on its way however many threads ask.
  auto request = std::make_shared<v1::CommitWriteRequest>(TakeCommit(*state));
  executor_->Submit([this, state, request, leaves_inode] {
    leaves_inode ? LeaveInode(state, *request) : Commit(state, *request);
  });
}

// Nobody took the commit: its bytes are on chunkservers or nowhere but here, and a later commit
// without them would make zeros of them.
void WriteBehind::PutBack(InodeState& state) {
  const Uncommitted taken = std::exchange(state.committing, {});
  state.modify_pending = state.modify_pending || taken.modify_time.has_value();
  state.clear_set_id = state.clear_set_id || taken.clear_set_id;
  state.postponed.Add(taken);
}

void WriteBehind::EndCommit(InodeState& state) {
  budget_.Release(state.committing.charge);
  state.committing = {};
  state.commit_under_way = false;
}

// False: it is to be tried again.
bool WriteBehind::Answered(InodeState& state, const Result<v1::EntryResponse>& entry) {
  ErrorCode code = entry.has_value() ? ErrorCode::kOk : entry.error().code();
  bool again = IsTransient(code) || code == ErrorCode::kBusy;
  bool deleted = code == ErrorCode::kStaleHandle || code == ErrorCode::kNotFound;
  if (entry.has_value()) {
    state.LearnOwnChange(*entry);
    state.progress = SystemClock().Now();
  } else if (!deleted) {
    LOG_ERROR("written data not committed inode={} end={} again={} cause=\"{}\"", state.id,
              state.committing.end, again, entry.error());
  }
  state.extension.CommitAnswered(entry.has_value());
  if (again) {
    if (state.commit_error.ok()) state.Failed(entry.error());  // told once, however often tried
    state.commit_error = entry.error();
    ++state.failed_commits;
    PutBack(state);
  } else {
    if (!entry.has_value() && !deleted) {
      state.Failed(entry.error());
      if (!state.committing.runs.empty()) state.extension.Spoil();
    }
    state.commit_error = OkStatus();
  }
  EndCommit(state);
  return !again;
}

void WriteBehind::LowerAfterLast(const v1::CommitWriteRequest& request) const {
  if (!request.last() || metadata_->leases() == nullptr) return;
  metadata_->leases()->Lower(InodeId(request.inode()), v1::LEASE_READ);
}

void WriteBehind::Commit(const InodeStatePtr& state, v1::CommitWriteRequest& request) {
  const std::optional<v1::Time> access_time = access_times_->Untold(state->id);
  if (access_time) *request.mutable_access_time() = *access_time;
  auto entry =
      metadata_->Change<v1::EntryResponse>(v1::METADATA_COMMIT_WRITE, request, state->session);
  if (!entry.has_value() && IsOvertaken(request, entry.error().code())) {
    return LayOverNewest(state, entry.error().code());
  }
  // What was answered while the commit was on its way knew this mount as a writer still.
  if (entry.has_value()) LowerAfterLast(request);
  bool done = false;
  {
    absl::MutexLock lock(&state->mu);
    done = Answered(*state, entry);
  }
  if (!done) return ArmTimer(state);  // the next tick tries again
  if (access_time) access_times_->Told(state->id, *access_time);
  Pump(state);
  table_->RetireIfIdle(state);
}

}  // namespace cairn::client
