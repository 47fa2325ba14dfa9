// Turns the changes of one command into a block of the change feed, and keeps the feed bounded.
#pragma once

#include <cstdint>

#include "absl/container/flat_hash_set.h"
#include "metaserver/machine/rows/directory_table.h"
#include "namespace/rows/transaction.h"

namespace cairn {

inline constexpr uint64_t kDefaultFeedBytes = 64u << 20;
// A change of a file with more names is told only under so many of them.
inline constexpr size_t kMostNamesTold = 64;

inline uint64_t FeedLimitOf(const v1::Books& books) {
  return books.feed_limit() == 0 ? kDefaultFeedBytes : books.feed_limit();
}

// Erases the oldest blocks until so many bytes are gone, or a few thousand blocks.
void CutFeed(uint64_t bytes, MetadataTransaction& txn);

// Set in FeedEvent.other_mode if the second inode of an exchange is complete, as `is_complete` says
// of the first. Needs cluster version 4.
inline constexpr uint32_t kOtherIsCompleteBit = 1U << 16;

// A backup has no events. The revision goes on at the time in microseconds, so that none which the
// old cluster has given out after the backup passes for one of the new.
void RestartFeed(const v1::Time& time, v1::Books& books);

// Thread-compatible. Its arguments must outlive it.
class FeedWriter {
 public:
  FeedWriter(MetadataTransaction& txn, DirectoryTable& directories)
      : txn_(txn), directories_(directories) {}

  // REQUIRES: the rows and `directories` are as these changes have left them.
  void Follow(const ChangeSet& changes);
  // Writes the block, if there were events.
  void Finish(const v1::Time& time);

 private:
  void FollowNames(const ChangeSet& changes);
  void FollowEvent(const InodeEvent& event);
  // The block's events from `first` on report `event`.
  void NoteWiderAccess(const InodeSummary& before, const InodeEvent& event, int first);
  v1::FeedEvent& Add(v1::ChangeKind kind, InodeId directory, const std::string& name, InodeId inode,
                     const InodeSummary& summary);
  // Describes the directory and those above it, as far as the block does not know them.
  void Describe(InodeId directory, v1::FeedEvent& event);
  // Describes an inode again if it is a directory that the block knows.
  void Update(InodeId inode, v1::FeedEvent& event);

  MetadataTransaction& txn_;
  DirectoryTable& directories_;
  v1::FeedBlock block_;
  absl::flat_hash_set<InodeId> described_;
};

}  // namespace cairn
