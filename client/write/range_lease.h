// The bytes of a shared file that this mount may write without the write lease (decision 0038).
#pragma once

#include <cstdint>
#include <map>

namespace cairn::client {

// The ranges count only as long as the inode was not recalled after ticket(), which the owner asks
// MetadataCache. It does no I/O. Thread-compatible.
class RangeLease {
 public:
  // `ticket` was taken before the request that brought bytes [begin, end).
  // REQUIRES: the inode was recalled neither after it, nor after ticket() if there are ranges.
  void Add(uint64_t ticket, uint64_t begin, uint64_t end);
  void Clear() { ends_.clear(); }

  bool empty() const { return ends_.empty(); }
  uint64_t ticket() const { return ticket_; }
  bool Covers(uint64_t begin, uint64_t end) const;

 private:
  std::map<uint64_t, uint64_t> ends_;  // The key is the first byte. Adjacent ranges are merged.
  uint64_t ticket_ = 0;
};

}  // namespace cairn::client
