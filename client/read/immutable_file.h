// One version of a file that is read without being open at the leader. Another version, or another
// token, makes another such object.
#pragma once

#include <optional>
#include <vector>

#include "client/read/file_reader.h"

namespace cairn::client {

// Thread-safe.
class ImmutableFile final : public ReadableFile {
 public:
  // REQUIRES: the entry has its contents, and a valid chunk size.
  ImmutableFile(const ReadContext& context, const v1::EntryResponse& entry, SessionId session,
                std::optional<BootTime> quiet_since)
      : ReadableFile(InodeId(entry.attributes().inode()), session),
        quiet_since_(quiet_since),
        reader_(context, *this) {
    contents_.Update(entry);
    tokens().Learn(entry.token(), /*open_flags=*/0, v1::Caller());
  }

  uint64_t version() const { return contents_.attributes().version(); }
  bool HasChunks() const { return !contents_.map().runs().empty(); }
  FileReader& reader() { return reader_; }

  v1::Layout layout() const override { return contents_.map().layout(); }
  uint32_t chunk_size() const override { return contents_.chunk_size(); }
  v1::ChunkAddress AddressOf(uint32_t index) const override { return contents_.AddressOf(index); }
  bool HasChunk(uint32_t index) const override {
    return contents_.PresenceOf(index) == ChunkPresence::kStored;
  }
  bool NeedsReservation(uint64_t, uint64_t) const override { return false; }
  void Learn(const v1::EntryResponse&) override {}
  void NoteProgress() override {}
  std::optional<BootTime> QuietSince() const override { return quiet_since_; }

  uint64_t Size() const override { return contents_.Size(); }
  std::vector<ReadPiece> PlanRead(uint64_t offset, uint64_t length) override {
    if (offset >= Size()) return {};
    const absl::MutexLock lock(&plan_mu_);
    return contents_.PlanRead(offset, offset + std::min(length, Size() - offset));
  }
  bool IsStored(uint64_t begin, uint64_t) const override {
    return contents_.PresenceOf(begin / chunk_size()) == ChunkPresence::kStored;
  }
  KnownExtents ExtentsFrom(uint64_t offset) const override { return contents_.ExtentsFrom(offset); }

 private:
  const std::optional<BootTime> quiet_since_;
  FileContents contents_;  // It has no writes, so it never changes.
  absl::Mutex plan_mu_;    // Planning a read is not declared to be thread-safe all the same.
  FileReader reader_;
};

}  // namespace cairn::client
