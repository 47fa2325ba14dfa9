// A grant allows reading one chunk's file without further requests. A read is valid if its CRCs
// match, the server holds its lease (rule C1), and the shared page shows the same change counters
// before and after it (rule C8: a reader never sees new bytes and then old ones).
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cairn/v1/chunk.pb.h"
#include "client/local_read/local_connection.h"
#include "rpc/payload.h"

namespace cairn::client {

// Immutable, thread-safe.
class LocalGrant {
 public:
  // Returns kCorruption if the reply does not fit the requested chunk.
  static Result<std::shared_ptr<const LocalGrant>> Make(LocalConnectionPtr connection,
                                                        const v1::ChunkAddress& requested,
                                                        LocalConnection::Opened opened);

  // Returns false once the chunk or its group has changed. The grant never becomes valid again.
  bool IsCurrent() const { return Unchanged(); }
  // Returns whether the grant is for this group, epoch and file generation (rule C9: truncation
  // works by generations).
  bool Fits(const v1::ChunkAddress& chunk) const;

  enum class Outcome {
    kBelieved,  // The bytes are valid.
    kChanged,   // The chunk or its group has changed or is changing.
    kDamaged,   // Nothing changed, but a block is unreadable or fails its CRC.
    kEnded,     // The server has no lease, has exited, or has fenced this session.
  };
  struct Read {
    Outcome outcome = Outcome::kEnded;
    Payload bytes;  // This is set only for kBelieved.
  };
  // REQUIRES: the range consists of whole blocks inside the chunk.
  Read ReadBlocks(const Clock& clock, uint32_t offset, uint32_t length) const;

  const LocalConnection& connection() const { return *connection_; }

 private:
  LocalGrant() = default;
  bool Unchanged() const;
  bool IsPresent(size_t block) const;
  bool FillBlocks(uint32_t offset, std::span<std::byte> out) const;

  LocalConnectionPtr connection_;
  Descriptor file_;
  ChunkId id_;
  PgId group_;
  uint64_t epoch_ = 0;
  uint64_t generation_ = 0;
  uint64_t chunk_change_ = 0;
  uint64_t group_change_ = 0;
  std::vector<uint32_t> crcs_;
  std::string present_;  // It has one bit per block.
};
using LocalGrantPtr = std::shared_ptr<const LocalGrant>;

}  // namespace cairn::client
