// The quota that the uncommitted writes of one file have spent.
#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <utility>

#include "client/metadata/session.h"
#include "client/write/write_rounds.h"

namespace cairn::client {

// A write is charged before it is accepted, and its charge is held until it is committed or lost
// (rule Q1). Consecutive writes pay for a block once. No I/O. Thread-compatible.
class QuotaCharges {
 public:
  QuotaCharges(const FileContents& contents, const WriteRounds& rounds, SessionId session,
               InodeId inode)
      : contents_(contents), rounds_(rounds), session_(session), inode_(inode) {}

  // The file counts towards the quotas of this directory; 0 if it is unknown.
  void set_directory(InodeId directory) { directory_ = directory; }
  InodeId directory() const { return directory_; }

  QuotaNeed NeedOf(ByteRange bytes) const;
  // Charges the next write, from `prepaid` if that suffices. Returns false if neither it nor the
  // allowances cover NeedOf(bytes).
  bool TryCharge(ByteRange bytes, Allowances& allowances, std::optional<Charge>& prepaid);
  // Holds the charge until all writes so far are committed.
  void Hold(Charge charge);
  void ReleaseCommitted();

 private:
  const FileContents& contents_;
  const WriteRounds& rounds_;
  const SessionId session_;
  const InodeId inode_;
  InodeId directory_;
  std::list<std::pair<uint64_t, Charge>> charges_;  // With the number of the write, ascending.
  ByteRange paid_{};                                // Blocks that the latest writes have paid for.
};

}  // namespace cairn::client
