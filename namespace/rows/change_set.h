// What one operation did. The transaction fills it while the operation runs, so a metaserver and a
// mount get the same one. Whatever has to follow changes reads this, and not the command.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "cairn/v1/records.pb.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn {

// The part of an inode that says where it counts, for whom, and how much.
struct InodeSummary {
  uint32_t mode = 0;
  uint32_t uid = 0;
  uint32_t gid = 0;
  uint32_t links = 0;
  InodeId parent;
  uint64_t size_bytes = 0;
  uint64_t allocated_bytes = 0;
  bool holds_name = false;   // Its row has the name under `parent`.
  bool is_released = false;  // It has neither a name nor a holder.
  bool is_frozen_top = false;
  bool is_incomplete = false;
  std::string access_acl{};

  friend bool operator==(const InodeSummary&, const InodeSummary&) = default;
};
InodeSummary SummaryOf(const v1::InodeRecord& inode);

struct InodeChange {
  InodeId inode;
  std::optional<InodeSummary> before;  // It is unset for a new inode.
  std::optional<InodeSummary> after;   // It is unset if the inode's row is gone.
};

struct NameChange {
  InodeId directory;
  std::string name;
  InodeId inode;
};

struct FileUse {
  enum class Kind { kOpened, kBeganWriting, kEndedWriting };
  Kind kind = Kind::kOpened;
  SessionId session;
  InodeId inode;
};

// What has happened to an inode besides its names, in the words of the change feed.
struct InodeEvent {
  v1::ChangeKind kind = v1::CHANGE_NONE;
  InodeId inode;
  InodeSummary summary;
  std::string name;  // It is the one that its row holds.
};

struct TimerChange {
  v1::TimerKind kind = v1::TIMER_NONE;
  uint64_t due_ms = 0;
};

// A user has removed a name, and not only moved it.
struct NameRemoval {
  uint32_t uid = 0;
  WallTime directory_modified;  // The directory had this time before.
  v1::Deletion deletion;
};

struct ChangeSet {
  WallTime time;
  bool is_hidden = false;  // Its names lie in a tree that a job builds, which nobody can see.
  // An inode is listed for each time that it was stored. A new access time alone does not count.
  absl::InlinedVector<InodeChange, 2> inodes;
  // A rename removes the old name and the one that it replaces, and adds the new one.
  absl::InlinedVector<NameChange, 1> removed_names;
  absl::InlinedVector<NameChange, 1> added_names;
  std::optional<NameRemoval> removal;  // It is about the first of the removed names.
  absl::InlinedVector<FileUse, 2> uses;
  absl::InlinedVector<InodeEvent, 1> events;  // They are noted only while the books are kept.
  // These directories, pipes and devices are gone, but a program may still have one open.
  std::vector<v1::Attributes> vanished;
  std::vector<InodeId> locked;  // The locks of these files have changed.
  // The leader has to act on these two: timers that were set, and the queue of each job that has
  // become ready.
  std::vector<TimerChange> timers;
  std::vector<InodeId> filled_queues;
};

}  // namespace cairn
