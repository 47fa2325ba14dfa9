// What the disk thread does: it alone writes the log and the incoming snapshot.
#include <algorithm>
#include <utility>

#include "common/disk_room.h"
#include "common/logging.h"
#include "raft/raft_node.h"

namespace cairn {

namespace {
// So many times the usual log may be kept for a member that is being brought up. Sending and
// installing a snapshot take time in proportion to its size, so a multiple of that is added.
constexpr size_t kGrowth = 8;
constexpr uint64_t kLogBytesPerSnapshotByte = 4;
constexpr Duration kLookAtRoomEvery = std::chrono::milliseconds(20);
}  // namespace

void RaftNode::Write(const raft::WriteBatch& batch) {
  if (!Failure().ok()) return;
  // The hard state first, both on disk, before anyone hears of either (rules M1, M4).
  const Status status = storage_->Write(batch.hard_state, batch.entries);
  if (!status.ok()) return NotWritten(batch, status);
  if (std::exchange(disk_full_, false)) LOG_INFO("the Raft log disk has free space again");
  Work work;
  {
    absl::MutexLock lock(&mu_);
    core_->Persisted(batch.number, Now());
    work = Collect();
  }
  Finish(std::move(work));
  CompactWhenDue();
}

void RaftNode::NotWritten(const raft::WriteBatch& batch, const Status& cause) {
  if (cause.code() != ErrorCode::kNoSpace) return StopBecause(cause);
  Work work;
  std::vector<Done> refused;
  {
    absl::MutexLock lock(&mu_);
    core_->NotPersisted(batch.number, Now());
    const LogIndex last = core_->Describe().last_index;
    while (!pending_.empty() && pending_.back().index > last) {
      refused.push_back(std::move(pending_.back().done));
      pending_.pop_back();
    }
    // Somebody whose disk has room should lead.
    if (core_->LeadingTerm() != Term()) (void)core_->TransferLeadership(ServerId(), Now());
    work = Collect();
  }
  if (!std::exchange(disk_full_, true)) LOG_WARN("the Raft log disk is full error={}", cause);
  segments_left_ = 0;
  CompactWhenDue();
  for (Done& done : refused) done(Fail(cause));
  Finish(std::move(work));
}

void RaftNode::ForgetLost() {
  LOG_INFO("lost log entries recovered");
  const Status status = storage_->ForgetLost();
  if (status.ok()) return;
  if (status.code() != ErrorCode::kNoSpace) return StopBecause(status);
  LOG_WARN(
      "cannot record that log recovery finished; it will be repeated at the next start error={}",
      status);
}

// For members that were away. On a disk that is nearly full the room is needed more by those who
// remove something: each of their commands adds to the log.
size_t RaftNode::KeptSegments() const {
  const Result<DiskSpace> disk = options_.files->Space(options_.directory);
  const bool is_short = disk && disk->available_bytes < MetadataReserveOf(disk->total_bytes);
  return is_short ? 1 : options_.kept_segments;
}

void RaftNode::CompactWhenDue() {
  // KeptSegments() asks the disk, which is too dear to do after every write.
  const size_t segments = storage_->segment_count();
  const bool same_segments = std::exchange(segments_looked_at_, segments) == segments;
  if (!disk_full_ && same_segments && Now() < next_look_) return;
  next_look_ = Now() + kLookAtRoomEvery;
  const size_t usual = disk_full_ ? 1 : std::max(KeptSegments() + 1, segments_left_);
  if (compacting_ || storage_->segment_count() <= usual) return;
  compacting_ = true;
  house_.Submit([this] {
    const Result<LogIndex> durable = machine_.MakeDurable();
    if (durable) {
      disk_.Submit([this, index = *durable] { Compact(index); });
    } else if (durable.error().code() == ErrorCode::kNoSpace) {
      LOG_WARN("cannot compact the log; it will grow until space is freed error={}",
               durable.error());
      disk_.Submit([this] { compacting_ = false; });
    } else {
      StopBecause(durable.error());
    }
  });
}

// Only what is durable in the state may go (rule M2). What was written last stays for members that
// were away; more of it while one of them is being brought up, or it would never be. On a disk that
// is nearly full that is all that stays.
void RaftNode::Compact(LogIndex durable) {
  compacting_ = false;
  const Result<DiskSpace> space = options_.files->Space(options_.directory);
  const bool has_room = space && space->available_bytes >= space->total_bytes / 8;
  const size_t kept_segments = KeptSegments();
  {
    // The state may be ahead of what the core knows to be applied; and the core must not look for
    // entries that are going away.
    absl::MutexLock lock(&mu_);
    durable = std::min(durable, core_->applied());
    const size_t for_snapshot =
        kLogBytesPerSnapshotByte * largest_snapshot_bytes_ / options_.storage.segment_bytes;
    const size_t most_segments =
        has_room ? options_.kept_segments * kGrowth + for_snapshot : options_.kept_segments;
    const bool may_grow = !disk_full_ && storage_->segment_count() < most_segments;
    if (may_grow) durable = core_->HeardHave(durable, Now());
    core_->Compacted(storage_->FirstAfterCompact(durable, kept_segments));
  }
  const Status status = storage_->Compact(durable, kept_segments);
  segments_left_ = storage_->segment_count();
  if (status.ok()) return;
  if (status.code() != ErrorCode::kNoSpace) return StopBecause(status);
  LOG_WARN("cannot compact the log; it will grow until space is freed error={}", status);
}

Status RaftNode::StorePiece(const raft::SnapshotPiece& piece) {
  if (piece.offset == 0) {
    LOG_INFO("receiving a Raft snapshot index={}", piece.point.index);
    incoming_ =
        std::make_unique<IncomingSnapshot>(options_.directory, *options_.files, piece.point);
  }
  if (incoming_ == nullptr)
    return Status(ErrorCode::kCorruption, "received part of a snapshot without its beginning");
  return incoming_->Take(piece.offset, piece.data, piece.last);
}

void RaftNode::TakePiece(const raft::SnapshotPiece& piece,
                         const std::vector<raft::Message>& answers) {
  if (!Failure().ok()) return;
  const Status status = StorePiece(piece);
  if (status.ok()) {
    Work work;
    {
      absl::MutexLock lock(&mu_);
      TakeMessages(answers, work);
    }
    Finish(std::move(work));
    if (!piece.last) return;
  }
  incoming_.reset();
  if (status.ok()) {
    absl::MutexLock lock(&mu_);
    StartApplying();  // Older entries must not be applied to the snapshot's state.
    return apply_.Submit([this, point = piece.point] { InstallSnapshot(point); });
  }
  if (status.code() == ErrorCode::kDiskFailed) return StopBecause(status);
  LOG_WARN("fetching the Raft snapshot again index={} reason={}", piece.point.index, status);
  absl::MutexLock lock(&mu_);
  core_->SnapshotRefused(Now());
}

}  // namespace cairn
