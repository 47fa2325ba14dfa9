// Decides when the kernel must drop the attributes and pages that it caches. Other parts report
// events, and only this class calls KernelCache.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/metadata.pb.h"
#include "client/cache/stale_pages.h"
#include "client/file_system.h"
#include "common/thread_pool.h"

namespace cairn::client {

// The kernel drops so many pages in about a tenth of a second.
inline constexpr uint64_t kMostWrittenBytesCached = uint64_t{1} << 30;

// Whether the kernel's pages of one open file are current. Thread-safe. Its lock is a leaf.
class KernelPages : public std::enable_shared_from_this<KernelPages> {
 public:
  explicit KernelPages(InodeId inode) : inode_(inode) {}

  // The file is opened at `version`. Returns whether the kernel may keep its pages.
  bool OnOpen(uint64_t version);
  // The file is opened for reading and writing. Only then can programs store into its pages.
  void OnOpenForMapping();
  // A read or a write may leave pages in the kernel.
  void OnFilled() { may_have_pages_ = true; }
  // A change of this mount made `version`. The pages stay valid if no other change came between.
  void OnOwnChange(uint64_t version);
  // Another mount has changed the size, which the kernel does not know yet.
  void OnForeignResize();
  // Another mount has changed the mode, owner or link count, by which the kernel judges calls. Only
  // a reply tells it these, so the next one must not be voided by raising the size.
  void OnForeignRights();
  // The file is about to shrink, and an older size must not reach the kernel afterwards. The wait
  // is short, because the kernel takes the size before it waits for a page.
  void AwaitRaisedSize();
  // Returns the version of the file for which the pages are valid, or 0.
  uint64_t version() const;

  // Exists while a call waits for a lease. That call may have the pages of `bytes` locked, so a
  // recall must not wait for those: two mounts would wait for each other (rule L4).
  class LeaseWait {
   public:
    LeaseWait(KernelPages& pages, ByteRange bytes);
    ~LeaseWait();
    LeaseWait(const LeaseWait&) = delete;
    LeaseWait& operator=(const LeaseWait&) = delete;

   private:
    KernelPages& pages_;
    const ByteRange locked_;
  };

 private:
  friend class KernelInvalidator;

  bool MayBeMapped() const;
  std::vector<ByteRange> Locked() const;

  const InodeId inode_;
  std::atomic<bool> may_have_pages_ = true;  // False from a drop of all pages until the next fill.
  mutable absl::Mutex mu_;
  uint64_t version_ ABSL_GUARDED_BY(mu_) = 0;
  // The pages are stale while fewer invalidations are done than were requested.
  uint64_t requested_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t done_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t resizes_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t resizes_told_ ABSL_GUARDED_BY(mu_) = 0;   // The kernel's size covers so many.
  uint64_t written_bytes_ ABSL_GUARDED_BY(mu_) = 0;  // since OnWritten last had the pages dropped
  bool has_new_rights_ ABSL_GUARDED_BY(mu_) = false;
  int raising_ ABSL_GUARDED_BY(mu_) = 0;
  bool may_be_mapped_ ABSL_GUARDED_BY(mu_) = false;
  bool scheduled_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<ByteRange> locked_ ABSL_GUARDED_BY(mu_);  // One for each LeaseWait, by their begin.
};
using KernelPagesPtr = std::shared_ptr<KernelPages>;

// An invalidation can overtake a reply. The kernel then discards the reply to a lookup or getattr,
// but it would keep the outdated attributes in the reply to a change. The mount therefore lets it
// cache only the former. Thread-safe.
class KernelInvalidator {
 public:
  explicit KernelInvalidator(const Clock& clock);

  // With null nothing is invalidated, and the previous kernel is not called after this returns.
  void SetKernel(KernelCache* kernel);
  void Stop() { pool_.Stop(); }

  // Attributes and names (decision 0020). These block only as ForgetAttributes does.

  // Returns whether the kernel may cache such attributes at all.
  static bool IsCacheable(const v1::Attributes& attributes);
  // Records that the kernel is about to cache the attributes. Call it before the last check of the
  // lease, so that a lease that ends later finds the inode. Returns false if too many are tracked.
  bool TrackAttributes(InodeId inode);
  void OnLeaseLost(InodeId inode);
  // Jobs notice an incomplete file when they look it up, so its name goes too.
  void OnMarkChanged(InodeId inode) { OnLeaseLost(inode); }
  void OnAllLeasesLost();
  // Returns whether the invalidations that follow such a loss may still be going on.
  bool HasJustLostAllLeases() const { return clock_.Now() < catching_up_until_.load(); }
  void OnOwnChange(v1::Method method, const v1::EntryResponse& reply);
  void OnOwnChange(v1::Method method, const v1::RemovedResponse& reply);
  // The first write since the last commit was buffered. The kernel drops the attributes when it
  // sends a write, but not when an asynchronous one completes.
  void OnFirstWrite(InodeId inode) { DropAttributes(inode); }

  // Pages. The kernel writes dirty pages back before it drops them, and waits for locked ones.
  // Before Linux 6.16 it does not wait for those whose write-back has begun.

  // Another mount is about to write. Waits for the pages to go as long as the kernel makes
  // progress, which shows as a growing `write_count`. BeforeGetAttributes finishes the rest.
  // Returns false if changed pages may still arrive.
  bool OnRecall(const KernelPagesPtr& pages, const std::function<uint64_t()>& write_count);
  // The pages are under no lease, so nobody will recall them. They are dropped in the background.
  void OnPagesWithoutLease(const KernelPagesPtr& pages);
  // The same for pages that another mount may have changed without a recall. If there are none,
  // nothing is invalidated, because that would void the reply to a getattr that is waiting.
  void OnMissedRecall(const KernelPagesPtr& pages);
  // A mapping is filling holes from `offset` on. Drops the pages in the background, and runs
  // `done`.
  void OnQuotaFull(const KernelPagesPtr& pages, uint64_t offset, const std::function<void()>& done);
  // The pages may hold bytes that were refused or lost. They are dropped in the background, and
  // at the latest by the next open or read.
  void OnWriteFailed(KernelPages& pages);
  // A write(2) has left pages, which the kernel drops when it next sees the time of modification.
  // So that no stat(2) waits for gigabytes of them, they go in the background as they add up.
  void OnWritten(const KernelPagesPtr& pages, uint64_t size_bytes);
  // Every read(2) of cached pages asks for invalidated attributes first, so it waits here.
  void BeforeGetAttributes(KernelPages& pages) { DropStalePages(pages); }
  // The reply to a lookup or getattr is about to be sent. If another mount has resized the file,
  // this raises the kernel's size first, because the kernel may discard the reply. A raised size
  // does not make it drop its pages, as a reply would, so they go here unless recalls arrive.
  void BeforeReportingSize(KernelPages& pages, absl::FunctionRef<uint64_t()> size,
                           bool gets_recalls = true);
  // Bytes [begin, end) look like a hole, but programs may have stored into them through mmap(2).
  void BeforeReportingHole(KernelPages& pages, uint64_t begin, uint64_t end);
  // The files are about to be synced. Returns false if some changed pages may not have arrived by
  // the deadline. The kernel can hold the call up beyond it.
  bool BeforeSync(const std::vector<KernelPagesPtr>& files, Deadline deadline);

 private:
  // Maps each inode to the thread that has received its attributes since an own change last
  // invalidated them. That may also be kNoThread or kSeveralThreads.
  using Receivers = absl::flat_hash_map<InodeId, uint32_t>;

  uint32_t Requester();
  void OnOwnChangeOf(const v1::Attributes& changed);
  void DropAttributes(InodeId inode);
  bool DropUnlockedPages(const KernelPagesPtr& pages, const std::function<uint64_t()>& write_count,
                         Deadline limit);
  void DropPagesAround(KernelPages& pages, const std::vector<ByteRange>& locked);
  void DropStalePages(KernelPages& pages);
  bool AwaitPageWrites(KernelPages& pages, Deadline deadline);
  void RevokeNames(InodeId inode);

  const Clock& clock_;
  std::atomic<BootTime> catching_up_until_{};
  absl::Mutex mu_;
  // Each table covers the length of one lease. Attributes from before both have expired.
  Receivers tracked_ ABSL_GUARDED_BY(mu_);
  Receivers tracked_before_ ABSL_GUARDED_BY(mu_);
  BootTime rotated_ ABSL_GUARDED_BY(mu_){};
  absl::Mutex kernel_mu_;  // Calls to the kernel share it, so that SetKernel waits for them.
  KernelCache* kernel_ ABSL_GUARDED_BY(kernel_mu_) = nullptr;
  ThreadPool pool_;
};

}  // namespace cairn::client
