// Decides when an fsync may leave the size of an append to the record in the file's last chunk,
// instead of waiting for a commit (rule L5, decision 0067).
#pragma once

#include <optional>

#include "client/chunks/chunk_client.h"
#include "client/write/file_contents.h"

namespace cairn::client {

// The first synced append of a write intent is committed, and that commit tells the leader to look
// for a record if the session ends. No I/O. Thread-compatible.
class SyncedAppends {
 public:
  struct Record {
    uint64_t write = 0;
    uint64_t generation = 0;
    uint64_t size_bytes = 0;
    WallTime modify_time;
  };

  explicit SyncedAppends(const FileContents& contents) : contents_(contents) {}

  // Returns whether the buffer is one segment that extends the file without a gap, and the inode
  // lists the chunks of all earlier writes. Its end then shows no missing write (rule L10).
  bool IsLoneAppend() const;
  // The frame that ends with this write is to carry a record, if it is still a lone append then.
  void RecordWith(uint64_t write) { recording_write_ = write; }
  bool CarriesRecord(const Segment& frame) const;
  void OnFrameStored(const Segment& frame, const WriteAck& ack);

  // Returns whether the leader would look for a record of this size.
  bool WouldRecover(uint64_t size_bytes) const;
  // Returns the record that the leader would commit if the session ended now.
  std::optional<Record> Recoverable() const;
  // An fsync has succeeded for all writes up to this one.
  void OnSynced(uint64_t write);
  // Returns whether all writes up to `newest` would outlast the session without a commit.
  bool IsDurable(uint64_t newest) const { return durable_write_ == newest; }
  // Returns whether this write or a later one is such an append.
  bool HasDurableFrom(uint64_t write) const {
    return durable_write_ != kNoWrite && durable_write_ >= write;
  }

  // Adds what the leader must know. REQUIRES: the request is otherwise complete.
  void OnCommitBegun(uint64_t newest, v1::CommitWriteRequest& request);
  void OnCommitAccepted(const v1::CommitWriteRequest& request);
  // The record may be gone, so the next fsync must commit.
  void Forget() { record_.reset(); }

 private:
  const FileContents& contents_;
  std::optional<Record> record_;
  uint64_t recording_write_ = kNoWrite;
  uint64_t durable_write_ = kNoWrite;
  bool is_announced_ = false;
};

}  // namespace cairn::client
