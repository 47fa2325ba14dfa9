// Which chunks a new primary has to settle with its witnesses, and what their copies prove
// (decision 0026).
#pragma once

#include <utility>
#include <vector>

#include "chunkserver/replication/core/chunk_copy.h"
#include "chunkserver/replication/core/chunk_difference.h"

namespace cairn {

// Thread-compatible.
class Disputes {
 public:
  // What one witness has listed.
  struct Testimony {
    ServerId server;
    bool complete = true;  // As in ChunkCopy.
    const ChunkListing* listing = nullptr;
  };

  // `restarted`: the disk of `self` may have gone back in time. The listings outlive this.
  Disputes(ServerId self, bool restarted, std::vector<Testimony> testimonies)
      : self_(self), restarted_(restarted), testimonies_(std::move(testimonies)) {}

  bool IsDisputed(const ChunkInfo& own, bool own_is_suspect) const;
  // Returns whether each witness either has an intact twin of `own` or lacks the chunk.
  bool IsOnlyLacking(const ChunkInfo& own) const;

  // For the following, `copies` are the ranked copies of one chunk. There is at least one.

  // Returns null if the primary lacks the chunk.
  const ChunkCopy* OwnOf(const std::vector<ChunkCopy>& copies) const;
  ChunkVotes VotesOf(const std::vector<ChunkCopy>& copies) const;
  // Returns whether another member shows that the primary has lost nothing of the chunk.
  bool IsOwnStateSafe(const std::vector<ChunkCopy>& copies) const;

 private:
  const ServerId self_;
  const bool restarted_;
  const std::vector<Testimony> testimonies_;
};

}  // namespace cairn
