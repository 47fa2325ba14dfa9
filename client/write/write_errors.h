// Remembers that buffered writes of one file were lost, and reports that as Linux does. Each handle
// that was open gets the error once from write or fsync, and before that once from close if it is
// writable. If none has got it, the next handle that is opened does. The lost bytes are not
// retried, so they do not fail a later fsync.
#pragma once

#include <cstdint>
#include <utility>

#include "common/status.h"

namespace cairn::client {

// Thread-compatible.
class WriteErrors {
 public:
  // The number of errors that a handle has seen.
  using Cursor = uint64_t;

  void Record(const Status& error) {
    last_ = error;
    ++count_;
    unreported_ = true;
  }

  void Restore(const Status& last, uint64_t count, bool is_unreported) {
    last_ = last;
    count_ = count;
    unreported_ = is_unreported;
  }

  Cursor CursorForNewHandle() const { return unreported_ ? count_ - 1 : count_; }
  // Returns the latest error if the cursor has not seen it, and advances the cursor.
  Status Take(Cursor& cursor) {
    if (std::exchange(cursor, count_) == count_) return OkStatus();
    unreported_ = false;
    return last_;
  }
  // The same, but the cursor stays and the error stays unreported.
  Status Peek(Cursor cursor) const { return cursor == count_ ? OkStatus() : last_; }
  Status TakeUnreported() { return std::exchange(unreported_, false) ? last_ : OkStatus(); }

  Status unreported() const { return unreported_ ? last_ : OkStatus(); }
  uint64_t count() const { return count_; }
  const Status& last() const { return last_; }

 private:
  Status last_;
  uint64_t count_ = 0;
  bool unreported_ = false;
};

}  // namespace cairn::client
