// What this mount does when others need what it has a lease on: stops using it, brings what it
// buffers to the servers, lets the kernel forget its pages, and says so.
#pragma once

#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "client/inode_table.h"
#include "client/kernel_view.h"
#include "client/lease_book.h"
#include "client/listener.h"
#include "client/write_behind.h"
#include "common/thread_pool.h"

namespace cairn::client {

// Thread-safe. An answer never waits for the kernel for long: a page may be locked by a call that
// waits for a lease itself (rule L4). What the kernel did not forget in time it forgets before the
// next read, which asks for the attributes first (`InodeState::pages_outdated`).
class Recalls {
 public:
  Recalls(LeaseBook* leases, InodeTable* table, WriteBehind* writes, KernelView* kernel);
  ~Recalls() { Stop(); }

  // `listener` hears the answers. Does not block.
  void Take(const v1::Recall& recall, Listener& listener);
  // The kernel's pages of the file are right again on return.
  void RefreshKernel(InodeState& state);
  // Soon: what is being read may be outdated when it arrives there. Does not wait.
  void OutdatePages(const InodeStatePtr& state);
  // Of all open files.
  void OutdateAllPages();
  void Stop();

 private:
  v1::RecallAnswer Report(const v1::Recall& recall, const InodeStatePtr& state) const;
  void Settle(const InodeStatePtr& state, Listener& listener);
  // Brings what is buffered to the servers, if it can be done in the time.
  void Drain(const InodeStatePtr& state);
  // What this mount and its kernel know of the bytes is not used any more. Pages that were stored
  // in are in the buffer then.
  void ForgetContents(const InodeStatePtr& state);
  // What was asked for `keep` or more is answered.
  void AnswerAll(const InodeStatePtr& state, v1::LeaseMode keep, Listener& listener);
  // What `inode` is asked for, by all who wait for it.
  v1::LeaseMode Wanted(InodeId inode);
  // Waits as long as the kernel writes pages back, unless a call waits for a lease meanwhile.
  void ForgetPages(const InodeStatePtr& state);

  LeaseBook* const leases_;
  InodeTable* const table_;
  WriteBehind* const writes_;
  KernelView* const kernel_;
  ThreadPool settling_;  // waits for chunkservers
  ThreadPool clean_;     // has nothing to wait for: what a stuck file must not hold up
  ThreadPool forgetting_;
  absl::Mutex mu_;
  // By inode: one answers for all that come meanwhile. They are repeated too.
  absl::flat_hash_map<InodeId, std::vector<v1::Recall>> under_way_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
