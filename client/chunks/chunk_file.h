// What a chunk call needs to know about the file that it works on.
#pragma once

#include <atomic>
#include <memory>
#include <optional>

#include "cairn/v1/chunk.pb.h"
#include "cairn/v1/metadata.pb.h"
#include "client/chunks/file_tokens.h"
#include "common/ids.h"

namespace cairn::client {

// A call asks again before each try, because the file may be cut meanwhile. Thread-safe.
class ChunkFile {
 public:
  ChunkFile(InodeId id, SessionId session) : id_(id), session_(session) {}
  virtual ~ChunkFile() = default;

  InodeId id() const { return id_; }
  // The session that opened the file. When it is lost, every call fails with kIoError.
  SessionId session() const { return session_; }
  FileTokens& tokens() { return tokens_; }
  const FileTokens& tokens() const { return tokens_; }
  // Returns whether a write of the file waits for servers that are away (kept_writes.h).
  bool HasKeptWrites() const { return kept_writes_ > 0; }
  void CountKeptWrites(int change) { kept_writes_ += change; }
  // Returns whether writes of the file are queued or in flight, other than as probes in an outage.
  bool IsSending() const { return pending_writes_ > 0; }
  void CountPendingWrites(int change) { pending_writes_ += change; }
  // An abandoned file has neither a name nor a handle, so its writes do not wait for such servers.
  bool abandoned() const { return abandoned_; }
  void set_abandoned(bool abandoned) { abandoned_ = abandoned; }

  virtual v1::Layout layout() const = 0;
  // A token knows better where the layers of a file that has moved lie.
  v1::Layout LayoutForWrites() const {
    const auto places = tokens_.GetPlaced(TokenUse::kWrite).places;
    return places == nullptr ? layout() : places->layout;
  }
  v1::Layout LayoutForRead(uint32_t index) const {
    const auto places = tokens_.GetPlaced(TokenUse::kRead).places;
    return places == nullptr ? layout() : places->ForRead(index);
  }
  virtual uint32_t chunk_size() const = 0;
  // Returns the chunk's index and size, and the generation and the cuts that apply to it.
  virtual v1::ChunkAddress AddressOf(uint32_t index) const = 0;
  // Returns whether the chunk is known to exist, so that a missing one is an error (rule C10).
  virtual bool HasChunk(uint32_t index) const = 0;
  // Returns whether bytes [offset, end) of one chunk lie past the size unreserved (rule L5).
  virtual bool NeedsReservation(uint64_t offset, uint64_t end) const = 0;
  // Takes a reply of the metaserver, unless a newer one is known or it lacks the file's map.
  virtual void Learn(const v1::EntryResponse& entry) = 0;
  // A server has done something for the file, so callers that wait for it get more time.
  virtual void NoteProgress() = 0;
  // It is set for a file that is read without a lease, and has not changed since that time. Such a
  // file may have no leader to ask, so its calls are not repeated after a failure.
  virtual std::optional<BootTime> QuietSince() const { return std::nullopt; }

 private:
  const InodeId id_;
  const SessionId session_;
  FileTokens tokens_;
  std::atomic<int> kept_writes_{0};
  std::atomic<int> pending_writes_{0};
  std::atomic<bool> abandoned_{false};
};
using ChunkFilePtr = std::shared_ptr<ChunkFile>;

}  // namespace cairn::client
