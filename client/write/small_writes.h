// Bytes written to a small file that go into its inode with the next commit (rule L6).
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

// Kept apart from the contents they were written over, so that they can be laid over newer ones. A
// value. Thread-compatible.
class SmallWrites {
 public:
  // On top of what is there. REQUIRES: they end at kMaxInlineBytes or before.
  void Write(uint64_t offset, std::span<const std::byte> data);
  void Add(const SmallWrites& newer);

  bool empty() const { return written_.empty(); }
  uint64_t end() const { return bytes_.size(); }  // behind the last byte
  // Makes `contents` longer where need be; gaps are zeros.
  void LayOver(std::string& contents) const;

  const RunSet& written() const { return written_; }  // byte ranges
  std::string_view Bytes(uint64_t first, uint64_t end) const {
    return std::string_view(bytes_).substr(first, end - first);
  }

 private:
  std::string bytes_;  // zeros where nothing was written
  RunSet written_;
};

}  // namespace cairn::client
