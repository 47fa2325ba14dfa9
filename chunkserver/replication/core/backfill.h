// What a primary knows of one member that it brings up to date: which chunks are equal already,
// and therefore which writes the member gets.
//
// A chunk is compared while no write to it is in flight. A write before that is not sent, and the
// chunk is noted for a later comparison. Every write after it goes to the member in order.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "chunkserver/replication/core/group_row.h"
#include "common/ids.h"

namespace cairn {

struct BackfillProgress {
  uint64_t total_bytes = 0;   // The chunks that differed at the start have this size.
  uint64_t done_bytes = 0;    // So much of that has been compared, and copied where it differed.
  uint64_t copied_bytes = 0;  // So much has really been sent to the member.
};

// Thread-compatible.
class Backfill {
 public:
  enum class Forwarding {
    kNone,
    kCounted,   // The write is sent and not waited for. SendEnded() must follow.
    kRequired,  // The write is sent and waited for, as for an active member.
  };
  enum class Stage {
    kComparing,
    // No chunk is left. The member may become active at any moment, so every write and every sync
    // waits for it (rules C4 and C7).
    kRequired,
    kFailed,
  };
  struct Step {
    Stage stage = Stage::kComparing;
    ChunkId chunk;  // In kComparing, this one is next.
  };

  // A write to `id` is being ordered. Returns whether the member gets it.
  Forwarding NoteWrite(ChunkId id);
  void SendEnded(bool ok);
  // A write to `id` is about to be answered. Returns whether the member must have it first.
  // Otherwise a chunk that is not compared yet will be: the write may be older than this backfill,
  // and may have created the chunk after the backfill listed them.
  bool MustHave(ChunkId id);

  // REQUIRES: the chunk is held, and is equal on both sides.
  void MarkCompared(ChunkId id);
  // All chunks are equal on both sides, except these and those that were written or changed since
  // the backfill began. REQUIRES: none has been marked yet.
  void MarkOthersCompared(std::span<const ChunkId> except);
  // The chunk has changed here in a way that the member was not told of.
  void CompareAgain(ChunkId id);
  // Names the next chunk that has to be compared again, or else makes the member required.
  // REQUIRES: every chunk has been compared once.
  Step Advance();

  bool required() const { return required_; }
  bool failed() const { return failed_; }
  // Whether all counted sends have been answered.
  bool sends_ended() const { return counted_sends_ == 0; }

  void AddProgress(const BackfillProgress& more);
  // Empty until the differences have been counted.
  const std::optional<BackfillProgress>& progress() const { return progress_; }

 private:
  bool IsCompared(ChunkId id) const;

  absl::flat_hash_set<ChunkId> compared_;
  bool others_compared_ = false;  // Every chunk counts as compared unless it is in `missed_`.
  std::set<ChunkId> missed_;
  bool required_ = false;
  bool failed_ = false;
  uint64_t counted_sends_ = 0;
  std::optional<BackfillProgress> progress_;
};
using BackfillPtr = std::shared_ptr<Backfill>;

enum class BackfillTurn { kPassedBy, kShort, kUnlimited };
// Decides how long a syncing member may be backfilled now (decision 0032).
BackfillTurn ChooseBackfillTurn(const Assignment& assignment, ServerId member,
                                const std::vector<ServerId>& ailing);

}  // namespace cairn
