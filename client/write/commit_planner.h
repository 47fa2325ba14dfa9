// Decides when the acknowledged writes of one file are committed, and what each commit says.
#pragma once

#include <cstdint>

#include "client/metadata/access_times.h"
#include "client/write/file_contents.h"
#include "client/write/synced_appends.h"
#include "client/write/write_rounds.h"

namespace cairn::client {

// What fdatasync(2) and fsync(2) make durable.
enum class SyncScope { kData, kDataAndTimes };

// At most one commit is in flight, and none begins during a pause. A commit that is retried passes
// its writes and its effects on the attributes to the next one. No I/O. Thread-compatible.
class CommitPlanner {
 public:
  CommitPlanner(FileContents& contents, WriteRounds& rounds)
      : contents_(contents), rounds_(rounds) {}

  // Records a write at `time`. Returns whether it is the first since a commit last began.
  bool OnModified(WallTime time, bool clear_set_id);
  // REQUIRES for both: the frame has left the buffer.
  void OnFrameStored(const Segment& frame, const WriteAck& ack);
  void OnFrameLost();
  // Returns what one frame of a direct write adds to its commit.
  UncommittedWrites OnDirectFrameStored(uint64_t offset, const WriteAck& ack);
  void QueueDirectWrite(UncommittedWrites writes);
  void EndDirectWrite();

  bool MayBegin() const { return !contents_.commits().committing() && !paused(); }
  bool IsDue() const { return MayBegin() && rounds_.IsRoundComplete(); }
  // Returns false if the writes are durable in that scope as soon as their chunks are.
  bool IsNeededForSync(SyncScope scope,
                       const std::optional<SyncedAppends::Record>& record = std::nullopt) const;
  WallTime modify_time() const { return modify_time_; }
  // Returns the request, without inode and token. Finish, Retry or RetryAfterError must follow.
  // REQUIRES: MayBegin().
  v1::CommitWriteRequest Begin();
  // Ends a commit that was accepted or finally refused. Returns the write budget that it frees.
  uint64_t Finish();
  void Retry();
  void RetryAfterError(const Status& error);
  // The error of the last commit, while it is being retried.
  const Status& error() const { return error_; }
  uint64_t failures() const { return failures_; }

  // Pauses nest.
  void Pause() { ++pauses_; }
  void Resume() { --pauses_; }
  bool paused() const { return pauses_ > 0; }
  // An explicit modify time supersedes that of earlier writes. Returns whether one was pending.
  bool DropModifyTime();
  void RestoreModifyTime() { next_.set_modify_time = true; }

  // Applies the uncommitted size and time. If the file `is_shared`, another mount's may be later.
  void Overlay(bool is_shared, v1::Attributes& attributes) const;
  InodeTimes Times() const;

 private:
  // What a commit does to the attributes, besides the size.
  struct Effects {
    bool set_modify_time = false;
    bool clear_set_id = false;
  };

  void AttachInlineData(v1::CommitWriteRequest& request) const;

  FileContents& contents_;
  WriteRounds& rounds_;
  NewestBlockCounts block_counts_;
  WallTime modify_time_;  // Time of the newest write.
  Effects next_;
  Effects in_flight_;
  // The file's generation at the commit in flight, and at the last one that set the modify time.
  uint64_t generation_in_flight_ = 0;
  uint64_t generation_of_time_ = 0;
  Status error_;
  uint64_t failures_ = 0;
  int pauses_ = 0;
};

}  // namespace cairn::client
