// The chunks that this mount has reserved for writes past the committed size of one file, and the
// frames that wait for a reservation. If the mount dies, the metaserver trims those chunks (rule
// L5).
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "client/metadata/open_registry.h"
#include "client/write/write_buffer.h"
#include "namespace/run_set.h"

namespace cairn::client {

// The intent lasts until the file is closed, so appends cost no round trip each. It does no I/O.
// Thread-compatible.
class WriteIntent {
 public:
  IntentState state() const;
  bool Covers(uint32_t index) const { return reserved_.Contains(index); }
  // A commit that ends the intent is in flight.
  bool ending() const { return ending_; }

  // The metaserver may list this mount as a writer from now on.
  void Begin() { active_ = true; }
  // The metaserver has also reserved the first kChunksOfNewFile chunks.
  void BeginWithNewFile();
  void AddReserved(uint64_t first, uint64_t end) { reserved_.AddRange(first, end); }

  void Wait(Segment frame) { waiting_.push_back(std::move(frame)); }
  bool has_waiting() const { return !waiting_.empty(); }
  // Removes and returns the frames that are now reserved or lie within the committed size.
  std::vector<Segment> TakeReady(uint32_t chunk_size, uint64_t committed_size);

  // Returns the chunks to reserve for the oldest waiting frame, as many as are reserved already.
  // Returns nullopt if nothing waits or another request is in flight. Reserved, Unanswered or
  // Refused must follow.
  std::optional<v1::ChunkRun> BeginReserve(uint32_t chunk_size);
  void Reserved();
  // No metaserver has answered. The frames go on waiting, and BeginReserve asks again.
  void Unanswered() { requested_.reset(); }
  // Removes and returns all waiting frames, which can never be sent.
  std::vector<Segment> Refused();

  // Returns whether the commit that is about to be sent may end the intent. If so, nothing is
  // reserved until CommitAnswered, because the commit would end a reservation that overtook it.
  // REQUIRES: nothing else of the file is uncommitted.
  bool EndWithCommit();
  void CommitAnswered(bool accepted);

  // Bytes before `end` that no commit will cover may be stored past the size or in a hole. Only a
  // commit that reports failed_end() can end the intent then, and it has the file cut.
  void OnWriteFailed(uint64_t end);
  void OnTruncated();  // The writer has chosen the size, so nothing is missing any more.
  std::optional<uint64_t> failed_end() const { return tainted_ ? std::nullopt : failed_end_; }
  // No such commit is possible. An active intent lasts as long as the session, whose end trims
  // them.
  void Taint() { tainted_ = tainted_ || active_; }

 private:
  RunSet reserved_;
  std::vector<Segment> waiting_;
  std::optional<v1::ChunkRun> requested_;
  std::optional<uint64_t> failed_end_;
  bool active_ = false;
  bool ending_ = false;
  bool tainted_ = false;
};

}  // namespace cairn::client
