// Numbers the writes of one file, and groups them into rounds that each end with a commit.
#pragma once

#include <cstdint>

#include "client/write/file_contents.h"

namespace cairn::client {

// Writes are numbered from 1, and round_end_ <= send_up_to_ <= newest_. A round that has not ended
// never grows, or a steady writer would never be committed. Thread-compatible.
class WriteRounds {
 public:
  explicit WriteRounds(const FileContents& contents) : contents_(contents) {}

  // Returns the number for a write that is about to be buffered.
  uint64_t AddWrite() { return ++newest_; }
  uint64_t newest() const { return newest_; }
  // A direct write bypasses the buffer, and counts as unacknowledged until it ends.
  void BeginDirectWrite() { direct_write_ = AddWrite(); }
  // Returns its number, or kNoWrite if it has ended already.
  uint64_t EndDirectWrite();
  bool has_direct_write() const { return direct_write_ != kNoWrite; }

  // All writes so far are to be sent.
  void RequestSend() { send_up_to_ = newest_; }
  // They are also to be committed, in this round or the next.
  void RequestFlush();
  uint64_t send_up_to() const { return send_up_to_; }
  // Returns whether all writes of the round are acknowledged, and some await a commit.
  bool IsRoundComplete() const;
  // REQUIRES: the commit of the current round has just begun.
  void BeginNextRound();

  // These ask about all writes up to `write`. A lost write counts as done.
  bool IsAcknowledged(uint64_t write) const;
  bool IsCommitted(uint64_t write) const;
  // Returns whether no write is uncommitted and no commit is in flight.
  bool IsClean() const;

 private:
  const FileContents& contents_;
  uint64_t newest_ = 0;
  uint64_t send_up_to_ = 0;
  uint64_t round_end_ = 0;
  uint64_t direct_write_ = kNoWrite;
};

}  // namespace cairn::client
