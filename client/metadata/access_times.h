// What a mount has read and the metaserver was not told yet. Reading costs no round trip: the time
// goes with the next commit of written data or, a moment later, alone.
#pragma once

#include <functional>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "client/file_system.h"
#include "client/metadata/metadata_client.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/thread_pool.h"

namespace cairn::client {

struct InodeTimes {
  WallTime access;
  WallTime modify;
  WallTime change;
};
InodeTimes TimesOf(const v1::Attributes& attributes);

// Whether reading at `now` changes st_atime.
bool IsAccessTimeDue(AccessTimeRule rule, const InodeTimes& times, const WallTime& now);

// Thread-safe; its lock is a leaf.
class AccessTimes {
 public:
  // Receives the metaserver's reply to each access time that is committed by itself.
  using OnCommitted = std::function<void(InodeId, const v1::EntryResponse&)>;

  AccessTimes(AccessTimeRule rule, LeaderChannel* leader, Session* session, MetadataCache* leases,
              ThreadPool* pool, OnCommitted on_committed)
      : rule_(rule),
        metadata_(leader, session, kPatience, leases),
        on_committed_(std::move(on_committed)),
        pool_(pool) {}

  // No read is noted from now on. REQUIRES: nothing has been read yet.
  void Disable() { rule_ = AccessTimeRule::kNever; }

  // Contents of the inode, whose times are as given, were read just now.
  void NoteRead(InodeId inode, InodeTimes times);
  // Lays what is not told yet over what the metaserver said.
  void Overlay(v1::Attributes& attributes) const;

  // To be told with a commit; Committed() must follow once it was taken.
  std::optional<v1::Time> Pending(InodeId inode) const;
  void Committed(InodeId inode, const v1::Time& time);
  // Another time is about to be set: no earlier read replaces it any more.
  void Forget(InodeId inode, const Deadline& deadline);

  // At the end of the mount: as many as can be within the deadline.
  void CommitAll(const Deadline& deadline);

 private:
  // Nobody waits for these times, and they must not keep anybody who unmounts.
  static constexpr Duration kPatience = std::chrono::seconds(2);

  void CommitSome();
  // False: there is nothing to tell.
  bool CommitOne();

  AccessTimeRule rule_;
  MetadataClient metadata_;
  const OnCommitted on_committed_;
  ThreadPool* const pool_;
  mutable absl::Mutex mu_;
  absl::flat_hash_map<InodeId, WallTime> pending_ ABSL_GUARDED_BY(mu_);
  InodeId committing_ ABSL_GUARDED_BY(mu_);  // 0: none
  bool armed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn::client
