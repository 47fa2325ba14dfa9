// Buffers writes to a small file, which the next commit stores as inline data (rule L6).
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "common/ids.h"
#include "namespace/limits.h"
#include "namespace/run_set.h"

namespace cairn::client {

// The writes are kept apart from the file's contents, so that they can be applied to a newer
// version. It is a value type. Thread-compatible.
class SmallWrites {
 public:
  // Buffers the data over any older bytes.
  // REQUIRES: the data ends at or before kMaxInlineJournalBytes.
  void Write(uint64_t offset, std::span<const std::byte> data);
  void Add(const SmallWrites& newer);

  bool empty() const { return written_.empty(); }
  uint64_t end() const { return bytes_.size(); }  // Returns the offset just past the last byte.
  // Applies the writes to `contents`. It extends the string if needed and fills gaps with zeros.
  void LayOver(std::string& contents) const;

  const RunSet& written() const { return written_; }  // Returns the written byte ranges.
  std::string_view Bytes(uint64_t first, uint64_t end) const {
    return std::string_view(bytes_).substr(first, end - first);
  }

 private:
  std::string bytes_;  // Unwritten bytes are zero.
  RunSet written_;
};

}  // namespace cairn::client
