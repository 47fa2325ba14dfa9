// Nobody waits for a syncing member, so it may miss one write and apply the next. It then has the
// primary's version, and perhaps its CRCs, without its bytes. Its writes therefore leave a content
// mark (rule C15), which is replaced by the real request when the backfill has succeeded.
#pragma once

#include <map>

#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/group/chunk_gate.h"
#include "chunkserver/store/chunk_store.h"

namespace cairn {

// A mark that stays only costs one comparison. Thread-safe.
class ProvisionalWrites {
 public:
  ProvisionalWrites(ChunkStore& store, ChunkGates& gates) : store_(store), gates_(gates) {}

  // Returns the write with a mark in place of its request.
  ChunkWrite Mark(ChunkWrite write, ServerId self);
  // A backfill begins. The marks of earlier ones stay.
  void Forget(PgId group);
  // The primary has seen every write of this backfill succeed. Blocks.
  Status Confirm(PgId group);

 private:
  struct Request {
    uint64_t mark = 0;
    SessionId session;
    uint64_t sequence = 0;
  };

  ChunkStore& store_;
  ChunkGates& gates_;
  absl::Mutex mu_;
  std::map<PgId, std::map<ChunkId, Request>> requests_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
