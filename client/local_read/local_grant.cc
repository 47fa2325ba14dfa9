#include "client/local_read/local_grant.h"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <utility>

#include "common/crc32c.h"

namespace cairn::client {
namespace {

// Fills `out`, with zeros past the end of the file. Returns false on a read error.
bool ReadFully(int file, uint64_t offset, std::span<std::byte> out) {
  while (!out.empty()) {
    const ssize_t got = pread(file, out.data(), out.size(), static_cast<off_t>(offset));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return false;
    if (got == 0) break;
    out = out.subspan(static_cast<size_t>(got));
    offset += static_cast<uint64_t>(got);
  }
  std::fill(out.begin(), out.end(), std::byte{0});
  return true;
}

}  // namespace

Result<LocalGrantPtr> LocalGrant::Make(LocalConnectionPtr connection,
                                       const v1::ChunkAddress& requested,
                                       LocalConnection::Opened opened) {
  const v1::OpenChunkResponse& answer = opened.answer;
  const auto blocks = static_cast<size_t>(answer.crcs_size());
  if (answer.chunk_size() != requested.chunk_size() ||
      blocks > requested.chunk_size() / kBlockSize || answer.present().size() != (blocks + 7) / 8) {
    return Fail(ErrorCode::kCorruption, "the local read reply does not match its chunk");
  }
  std::shared_ptr<LocalGrant> grant(new LocalGrant());
  grant->connection_ = std::move(connection);
  grant->file_ = std::move(opened.file);
  const uint64_t stored_under = answer.layer() != 0 ? answer.layer() : requested.inode();
  grant->id_ = {InodeId(stored_under), requested.index()};
  grant->group_ = PgId(requested.group());
  grant->epoch_ = requested.epoch();
  grant->generation_ = requested.generation();
  grant->chunk_change_ = answer.chunk_change();
  grant->group_change_ = answer.group_change();
  grant->crcs_.assign(answer.crcs().begin(), answer.crcs().end());
  grant->present_ = answer.present();
  return LocalGrantPtr(std::move(grant));
}

bool LocalGrant::Fits(const v1::ChunkAddress& chunk) const {
  return PgId(chunk.group()) == group_ && chunk.epoch() == epoch_ &&
         chunk.generation() == generation_;
}

bool LocalGrant::Unchanged() const {
  const LocalPageView& page = *connection_->page();
  return page.ChunkChange(id_) == chunk_change_ && page.GroupChange(group_) == group_change_;
}

bool LocalGrant::IsPresent(size_t block) const {
  if (block >= crcs_.size()) return false;
  return ((static_cast<unsigned char>(present_[block / 8]) >> (block % 8)) & 1) != 0;
}

// Returns false if a block fails its CRC or the file cannot be read.
bool LocalGrant::FillBlocks(uint32_t offset, std::span<std::byte> out) const {
  if (!ReadFully(file_.get(), offset, out)) return false;
  for (size_t at = 0; at < out.size(); at += kBlockSize) {
    const size_t block = (offset + at) / kBlockSize;
    const std::span<std::byte> bytes = out.subspan(at, kBlockSize);
    if (!IsPresent(block)) {
      std::fill(bytes.begin(), bytes.end(), std::byte{0});
    } else if (Crc32c(bytes) != crcs_[block]) {
      return false;
    }
  }
  return true;
}

LocalGrant::Read LocalGrant::ReadBlocks(const Clock& clock, uint32_t offset,
                                        uint32_t length) const {
  if (!Unchanged()) return {Outcome::kChanged, {}};
  Payload bytes = Payload::Allocate(length);
  const bool matches = FillBlocks(offset, bytes.writable());
  // A change is counted before any of its bytes are visible. The second check of the counters
  // therefore detects it (rule C8) without relying on a 32-bit CRC, and distinguishes it from
  // damage. If the lease held, no other server was primary during the read (rule C1). The lease is
  // checked first: a server that regains it after others have served publishes the group change
  // before the new lease.
  std::atomic_thread_fence(std::memory_order_seq_cst);
  const bool lease_held = connection_->page()->LeaseHolds(clock.Now());
  if (!Unchanged()) return {Outcome::kChanged, {}};
  if (!lease_held || !connection_->IsOpen()) return {Outcome::kEnded, {}};
  if (!matches) return {Outcome::kDamaged, {}};
  return {Outcome::kBelieved, std::move(bytes)};
}

}  // namespace cairn::client
