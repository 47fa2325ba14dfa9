// What a mount has read and the metaserver was not told yet. Reading costs no round trip: the time
// goes with the next commit of written data or, a moment later, alone.
#pragma once

#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "client/inode_table.h"
#include "client/metadata_client.h"
#include "client/mounted_file_system.h"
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
  AccessTimes(AccessTimeRule rule, MetaserverLink* link, Session* session, LeaseBook* leases,
              InodeTable* table, ThreadPool* executor)
      : rule_(rule),
        metadata_(link, session, kPatience, leases),
        table_(table),
        executor_(executor) {}

  // No read is noted from now on. REQUIRES: nothing has been read yet.
  void Disable() { rule_ = AccessTimeRule::kNever; }

  // Contents of the inode, whose times are as given, were read just now.
  void NoteRead(InodeId inode, InodeTimes times);
  // Lays what is not told yet over what the metaserver said.
  void Overlay(v1::Attributes& attributes) const;

  // To be told with a commit; Told() must follow once it was taken.
  std::optional<v1::Time> Untold(InodeId inode) const;
  void Told(InodeId inode, const v1::Time& time);
  // Another time is about to be set: no earlier read replaces it any more.
  void Forget(InodeId inode, const Deadline& deadline);

  // At the end of the mount: as many as can be within the deadline.
  void TellAll(const Deadline& deadline);

 private:
  // Nobody waits for these times, and they must not keep anybody who unmounts.
  static constexpr Duration kPatience = std::chrono::seconds(2);

  void TellSome();
  // False: there is nothing to tell.
  bool TellOne();

  AccessTimeRule rule_;
  MetadataClient metadata_;
  InodeTable* const table_;
  ThreadPool* const executor_;
  mutable absl::Mutex mu_;
  absl::flat_hash_map<InodeId, WallTime> untold_ ABSL_GUARDED_BY(mu_);
  InodeId telling_ ABSL_GUARDED_BY(mu_);  // 0: none
  bool armed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn::client
