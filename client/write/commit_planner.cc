#include "client/write/commit_planner.h"

#include <optional>
#include <string>
#include <utility>

#include "client/metadata/conversions.h"
#include "namespace/uncommitted.h"

namespace cairn::client {

namespace {

// An fsync leaves a modify time uncommitted if the committed one is less than this much older.
// Linux stamps files with a clock that is up to as coarse.
constexpr Duration kTimeGranularity = std::chrono::milliseconds(10);

bool IsOnlySlightlyOlder(const WallTime& earlier, const WallTime& later) {
  if (later.seconds < earlier.seconds || later.seconds - 1 > earlier.seconds) return false;
  const Duration gap = std::chrono::seconds(later.seconds - earlier.seconds) +
                       Duration(later.nanoseconds) - Duration(earlier.nanoseconds);
  return gap >= Duration::zero() && gap < kTimeGranularity;
}

}  // namespace

bool CommitPlanner::OnModified(WallTime time, bool clear_set_id) {
  modify_time_ = time;
  next_.clear_set_id |= clear_set_id;
  return !std::exchange(next_.set_modify_time, true);
}

void CommitPlanner::OnFrameStored(const Segment& frame, const WriteAck& ack) {
  const uint32_t index = contents_.ChunkOf(frame.offset);
  UncommittedWrites writes;
  writes.end = frame.end();
  writes.runs.Add(index);
  const uint32_t blocks =
      block_counts_.Note(index, ack.version, ack.present_blocks, ack.generation);
  if (blocks > 0) writes.present[index] = blocks;
  const uint64_t chunk_begin = uint64_t{index} * contents_.chunk_size();
  if (!contents_.buffer().Touches(chunk_begin, chunk_begin + contents_.chunk_size())) {
    block_counts_.Forget(index);
  }
  writes.first_write = frame.first_write;
  writes.last_write = frame.last_write;
  contents_.ClipToCutsSince(ack.generation, writes);
  contents_.commits().Add(writes);
}

// A lost write must not show in the modify time, nor clear the set-id bits with a later write.
void CommitPlanner::OnFrameLost() {
  if (rounds_.IsClean()) next_ = {};
}

UncommittedWrites CommitPlanner::OnDirectFrameStored(uint64_t offset, const WriteAck& ack) {
  const uint32_t index = contents_.ChunkOf(offset);
  UncommittedWrites writes;
  writes.runs.Add(index);
  writes.present[index] =
      block_counts_.Note(index, ack.version, ack.present_blocks, ack.generation);
  contents_.ClipToCutsSince(ack.generation, writes);
  return writes;
}

void CommitPlanner::QueueDirectWrite(UncommittedWrites writes) {
  writes.first_write = writes.last_write = rounds_.EndDirectWrite();
  contents_.commits().Add(writes);
}

void CommitPlanner::EndDirectWrite() {
  rounds_.EndDirectWrite();
  block_counts_.ForgetAll();
}

bool CommitPlanner::IsNeededForSync(SyncScope scope,
                                    const std::optional<SyncedAppends::Record>& record) const {
  if (!contents_.OnlyOverwrites(record ? record->size_bytes : 0) || rounds_.has_direct_write() ||
      !error_.ok())
    return true;
  // A snapshot raises the generation. If a crash then kept the data and lost the time, programs
  // that compare times would leave the change out of all later backups.
  if (!record && contents_.map().generation() != generation_of_time_ &&
      (next_.set_modify_time || in_flight_.set_modify_time))
    return true;
  if (scope == SyncScope::kData) return false;
  const WallTime durable =
      record ? record->modify_time : FromTime(contents_.attributes().modify_time());
  return !IsOnlySlightlyOlder(durable, modify_time_);
}

v1::CommitWriteRequest CommitPlanner::Begin() {
  const bool fits_inline = contents_.FitsInline();
  contents_.commits().BeginCommit(contents_.buffer());
  rounds_.BeginNextRound();
  in_flight_ = std::exchange(next_, {});
  generation_in_flight_ = contents_.map().generation();

  const UncommittedWrites& writes = contents_.commits().in_flight();
  v1::CommitWriteRequest request;
  request.set_end(writes.end);
  writes.runs.CopyTo(request.mutable_runs());
  for (const auto& [index, blocks] : writes.present) {
    v1::SparseChunk& present = *request.add_present();
    present.set_index(index);
    present.set_blocks(blocks);
  }
  if (in_flight_.set_modify_time) *request.mutable_modify_time() = ToTime(modify_time_);
  request.set_clear_set_id(in_flight_.clear_set_id);
  request.set_generation(contents_.map().generation());
  if (fits_inline && !writes.small.empty()) AttachInlineData(request);
  return request;
}

void CommitPlanner::AttachInlineData(v1::CommitWriteRequest& request) const {
  std::string bytes = contents_.map().inline_data();
  if (!bytes.empty()) request.set_inline_version(contents_.attributes().version());
  bytes.resize(contents_.attributes().size());
  contents_.commits().in_flight().small.LayOver(bytes);
  request.set_end(bytes.size());
  request.set_inline_data(std::move(bytes));
}

uint64_t CommitPlanner::Finish() {
  const uint64_t charge = contents_.commits().in_flight().charge;
  error_ = OkStatus();
  if (in_flight_.set_modify_time) generation_of_time_ = generation_in_flight_;
  in_flight_ = {};
  contents_.commits().FinishCommit();
  return charge;
}

void CommitPlanner::Retry() {
  next_.set_modify_time |= in_flight_.set_modify_time;
  next_.clear_set_id |= in_flight_.clear_set_id;
  in_flight_ = {};
  contents_.commits().RetryCommit();
}

void CommitPlanner::RetryAfterError(const Status& error) {
  error_ = error;
  ++failures_;
  Retry();
}

bool CommitPlanner::DropModifyTime() {
  return std::exchange(next_.set_modify_time, false);
}

void CommitPlanner::Overlay(bool is_shared, v1::Attributes& attributes) const {
  std::optional<v1::Time> modify_time;
  if (next_.set_modify_time || in_flight_.set_modify_time) {
    modify_time = ToTime(modify_time_);
    if (is_shared && IsOvertaken(*modify_time, attributes)) modify_time.reset();
  }
  OverlayUncommitted(contents_.UncommittedEnd(), modify_time, attributes);
}

InodeTimes CommitPlanner::Times() const {
  InodeTimes times = TimesOf(contents_.attributes());
  if (next_.set_modify_time || in_flight_.set_modify_time) times.modify = modify_time_;
  return times;
}

}  // namespace cairn::client
