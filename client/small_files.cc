// Write-behind of small files: their contents go into the inode with the commit, and into chunks
// when they grow (rule L6).
#include <algorithm>
#include <utility>

#include "client/write_behind.h"
#include "common/backoff.h"
#include "common/logging.h"

namespace cairn::client {

// All of it goes at once: the commit brings the file as it is.
void WriteBehind::KeepForInode(InodeState& state) {
  if (state.buffer.oldest_write() > state.flush_up_to) return;
  while (const std::optional<Segment> part = state.buffer.Take(state.last_write)) {
    Uncommitted kept;
    kept.end = part->end();
    kept.small.Write(part->offset, part->payload().bytes());
    kept.first_write = part->first_write;
    kept.last_write = part->last_write;
    const uint64_t before = state.buffer.charge();
    state.buffer.Finish(part->offset);
    kept.charge = before - state.buffer.charge();
    state.uncommitted.Add(kept);
  }
}

void WriteBehind::PutIntoInode(InodeState& state, v1::CommitWriteRequest& request) {
  std::string contents = state.file.inline_data();
  if (!contents.empty()) request.set_inline_version(state.attributes.version());
  contents.resize(state.attributes.size());
  state.committing.small.LayOver(contents);
  request.set_end(contents.size());
  request.set_inline_data(std::move(contents));
}

// The contents on their way into chunk 0. The commit that tells of it is under way all the time.
struct WriteBehind::Leaving {
  InodeStatePtr state;
  v1::CommitWriteRequest commit;
  std::vector<WriteBuffer::Slice> parts;  // what is left to be written
  uint32_t present_blocks = 0;            // that chunk 0 holds
  // Of contents that others may be moving too: they must not land on what came later.
  std::optional<uint64_t> generation;
};

void WriteBehind::LeaveInode(const InodeStatePtr& state, const v1::CommitWriteRequest& commit) {
  v1::ChunkRun beginning;
  beginning.set_count(kChunksOfNewFile);
  const auto entry = AskToExtend(state, beginning);
  if (!entry.has_value()) return NotLeft(state, entry.error());
  auto leaving = std::make_shared<Leaving>(Leaving{state, commit, {}, 0, {}});
  {
    absl::MutexLock lock(&state->mu);
    state->Learn(*entry);
    state->progress = SystemClock().Now();
    state->extension.BeginWithNewFile();
    leaving->commit.set_generation(state->file.generation());
    if (state->InInode()) leaving->commit.add_runs()->set_count(1);  // chunk 0
    std::string contents = state->file.inline_data();
    if (!contents.empty()) {
      leaving->generation = state->file.generation();
      leaving->commit.set_inline_version(state->attributes.version());
      state->committing.small.LayOver(contents);
      leaving->parts.push_back({0, Payload::CopyOf(contents)});
    } else {  // others may have written around it
      const SmallWrites& small = state->committing.small;
      for (const auto& [first, end] : small.written().runs()) {
        leaving->parts.push_back({first, Payload::CopyOf(small.Bytes(first, end))});
      }
    }
  }
  WriteNext(leaving);
}

void WriteBehind::WriteNext(const std::shared_ptr<Leaving>& leaving) {
  if (leaving->parts.empty()) {
    // What the inode had may have been synced: it is on disks as long as it is anywhere.
    if (leaving->generation) {
      if (const Status synced = Sync(leaving->state); !synced.ok()) {
        return NotLeft(leaving->state, synced);
      }
    }
    const uint32_t blocks = leaving->present_blocks;
    if (blocks > 0) leaving->commit.add_present()->set_blocks(blocks);  // chunk 0
    return Commit(leaving->state, leaving->commit);
  }
  const WriteBuffer::Slice part = leaving->parts.back();
  leaving->parts.pop_back();
  auto done = [this, leaving](const Status& status, ChunkClient::Taken taken) {
    executor_->Submit([this, leaving, status, taken] {
      status.ok() ? Written(leaving, taken) : NotLeft(leaving->state, status);
    });
  };
  chunks_->Write(leaving->state, part.offset, part.bytes, Deadline::After(options_.timeout), done,
                 leaving->generation);
}

void WriteBehind::Written(const std::shared_ptr<Leaving>& leaving, ChunkClient::Taken taken) {
  v1::CommitWriteRequest& commit = leaving->commit;
  commit.set_generation(std::min(commit.generation(), taken.generation));
  leaving->present_blocks = taken.present_blocks;
  {
    absl::MutexLock lock(&leaving->state->mu);
    leaving->state->progress = SystemClock().Now();
    leaving->state->unsynced.Add(0, taken.epoch);
  }
  WriteNext(leaving);
}

// What was to follow into chunks is lost with it, as a frame that fails. What the inode had it
// keeps.
void WriteBehind::NotLeft(const InodeStatePtr& state, const Status& cause) {
  if (cause.code() == ErrorCode::kStaleGeneration) return LayOverNewest(state, cause.code());
  LOG_ERROR("small file not moved into chunks inode={} cause=\"{}\"", state->id, cause);
  std::vector<Segment> stranded;
  {
    absl::MutexLock lock(&state->mu);
    state->Failed(cause);
    state->by_chunks = false;
    state->extension.Spoil();
    stranded = state->extension.Refused();
    EndCommit(*state);
  }
  for (const Segment& frame : stranded) Acknowledged(state, frame, cause, {});
  Pump(state);
  table_->RetireIfIdle(state);
}

// Another mount was faster. What this one wrote was kept apart from what it knew: it is laid over
// what there is now.
void WriteBehind::LayOverNewest(const InodeStatePtr& state, ErrorCode refusal) {
  v1::GetAttributesRequest request;
  request.set_inode(state->id.value);
  // Under an export, a file without a name there is shown only to a session that holds it.
  if (metadata_->session().export_rule()) request.set_session(state->session.value);
  auto entry = metadata_->Query<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request);
  // The contents of a file that its user may not read he is told only to write it.
  if (entry.has_value() && !entry->file().has_layout()) entry = AskToExtend(state);
  {
    absl::MutexLock lock(&state->mu);
    if (entry.has_value()) {
      state->Learn(*entry);
      state->progress = SystemClock().Now();
    }
    if (refusal == ErrorCode::kWouldBlock) state->by_chunks = true;
    state->extension.CommitAnswered(false);
    PutBack(*state);
    EndCommit(*state);
  }
  executor_->RunAfter(Backoff().Next(), [this, state] { Pump(state); });
}

}  // namespace cairn::client
