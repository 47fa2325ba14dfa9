#include "client/cache/kernel_invalidator.h"

#include <algorithm>
#include <utility>

#include "common/await.h"

namespace cairn::client {

namespace {

constexpr size_t kMaxTracked = 1u << 15;  // Invalidating each of them takes 2 us.
constexpr uint32_t kNoThread = 0;
constexpr uint32_t kSeveralThreads = UINT32_MAX;  // An unknown thread counts as several.
constexpr int kInvalidationThreads = 8;
// Dropping pages takes microseconds, unless they are locked or dirty.
constexpr Duration kProgressInterval = std::chrono::milliseconds(50);
constexpr Duration kMaxPageStall = std::chrono::seconds(1);
constexpr Duration kMaxWritebackTime = std::chrono::seconds(20);
// Each try that meets a locked page keeps a thread until the lease has passed on.
constexpr int kMaxDropTries = kInvalidationThreads / 2;
constexpr uint64_t kEndOfAnyFile = INT64_MAX;

// Repeats `wait` until it succeeds. It gives up at the limit, and when `write_count` has not grown
// for long, or for a moment if `is_blocked`.
bool AwaitWhileWritesArrive(const std::function<uint64_t()>& write_count, Deadline limit,
                            absl::FunctionRef<bool(Deadline)> wait,
                            absl::FunctionRef<bool()> is_blocked) {
  Deadline stall = Deadline::After(kMaxPageStall);
  uint64_t writes = write_count();
  while (!wait(Deadline::After(kProgressInterval))) {
    if (limit.Passed()) return false;
    const uint64_t before = std::exchange(writes, write_count());
    if (writes != before) {
      stall = Deadline::After(kMaxPageStall);
    } else if (is_blocked() || stall.Passed()) {
      return false;
    }
  }
  return true;
}

ByteRange WholePagesOf(ByteRange bytes) {
  const uint64_t page = PageBytes();
  return {bytes.begin / page * page, (bytes.end + page - 1) / page * page};
}

}  // namespace

bool KernelPages::OnOpen(uint64_t version) {
  absl::MutexLock lock(&mu_);
  return std::exchange(version_, version) == version;
}

void KernelPages::OnOpenForMapping() {
  absl::MutexLock lock(&mu_);
  may_be_mapped_ = true;
}

void KernelPages::OnOwnChange(uint64_t version) {
  absl::MutexLock lock(&mu_);
  if (version == version_ + 1) version_ = version;
}

void KernelPages::OnForeignResize() {
  absl::MutexLock lock(&mu_);
  ++resizes_;
}

void KernelPages::OnForeignRights() {
  absl::MutexLock lock(&mu_);
  has_new_rights_ = true;
}

void KernelPages::AwaitRaisedSize() {
  absl::MutexLock lock(&mu_);
  const auto raised = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return raising_ == 0; };
  AwaitUntil(mu_, raised, Deadline::After(kProgressInterval));
}

uint64_t KernelPages::version() const {
  absl::MutexLock lock(&mu_);
  return version_;
}

bool KernelPages::MayBeMapped() const {
  absl::MutexLock lock(&mu_);
  return may_be_mapped_;
}

std::vector<ByteRange> KernelPages::Locked() const {
  absl::MutexLock lock(&mu_);
  return locked_;
}

KernelPages::LeaseWait::LeaseWait(KernelPages& pages, ByteRange bytes)
    : pages_(pages), locked_(WholePagesOf(bytes)) {
  absl::MutexLock lock(&pages_.mu_);
  std::vector<ByteRange>& all = pages_.locked_;
  all.insert(std::ranges::upper_bound(all, locked_.begin, {}, &ByteRange::begin), locked_);
}

KernelPages::LeaseWait::~LeaseWait() {
  absl::MutexLock lock(&pages_.mu_);
  pages_.locked_.erase(std::ranges::find(pages_.locked_, locked_));
}

KernelInvalidator::KernelInvalidator(const Clock& clock)
    : clock_(clock), pool_("client-kernel", kInvalidationThreads) {}

void KernelInvalidator::SetKernel(KernelCache* kernel) {
  absl::MutexLock lock(&kernel_mu_);
  kernel_ = kernel;
}

// A write clears the set-id bits, and the kernel would run the file without asking again.
bool KernelInvalidator::IsCacheable(const v1::Attributes& attributes) {
  return !S_ISREG(attributes.mode()) || (attributes.mode() & (S_ISUID | S_ISGID)) == 0;
}

uint32_t KernelInvalidator::Requester() {
  absl::ReaderMutexLock lock(&kernel_mu_);
  const uint32_t thread = kernel_ == nullptr ? 0 : kernel_->Requester();
  return thread == 0 ? kSeveralThreads : thread;
}

bool KernelInvalidator::TrackAttributes(InodeId inode) {
  const uint32_t thread = Requester();
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  if (now - rotated_ >= timing::kMountLease) {
    tracked_before_ = std::exchange(tracked_, {});
    rotated_ = now;
  }
  if (tracked_.size() >= kMaxTracked && !tracked_.contains(inode)) return false;
  uint32_t& receiver = tracked_[inode];
  receiver = receiver == kNoThread || receiver == thread ? thread : kSeveralThreads;
  return true;
}

// A second invalidation would only void the reply that tells the kernel what has changed.
void KernelInvalidator::OnLeaseLost(InodeId inode) {
  {
    absl::MutexLock lock(&mu_);
    tracked_.erase(inode);
    tracked_before_.erase(inode);
  }
  RevokeNames(inode);
  DropAttributes(inode);
}

void KernelInvalidator::OnAllLeasesLost() {
  catching_up_until_ = clock_.Now() + timing::kRecall;
  RevokeNames(InodeId());
  Receivers inodes;
  {
    absl::MutexLock lock(&mu_);
    inodes = std::exchange(tracked_, {});
    inodes.insert(tracked_before_.begin(), tracked_before_.end());
    tracked_before_.clear();
  }
  for (const auto& [inode, receiver] : inodes) DropAttributes(inode);
}

// The kernel drops the times, size and link count of a directory that it has changed. Newer ones
// keep the mode and the owner, and after an invalidation they would ask for those before the next
// call. It is needed only to void an older reply that another thread has yet to apply.
void KernelInvalidator::OnOwnChangeOf(const v1::Attributes& changed) {
  const InodeId inode(changed.inode());
  const uint32_t thread = Requester();
  if (!S_ISDIR(changed.mode()) || thread == kSeveralThreads) return DropAttributes(inode);
  bool may_be_overtaken = false;
  {
    absl::MutexLock lock(&mu_);
    for (Receivers* receivers : {&tracked_, &tracked_before_}) {
      const auto found = receivers->find(inode);
      if (found == receivers->end()) continue;
      const uint32_t receiver = std::exchange(found->second, kNoThread);
      may_be_overtaken |= receiver != kNoThread && receiver != thread;
    }
  }
  if (may_be_overtaken) return DropAttributes(inode);
  absl::ReaderMutexLock lock(&kernel_mu_);
  if (kernel_ != nullptr) kernel_->ForgetAttributesUnlessReplied(inode);
}

void KernelInvalidator::OnOwnChange(v1::Method method, const v1::EntryResponse& reply) {
  // The kernel knows about its own writes. An invalidation from the background would also make it
  // discard a getattr reply in flight, and the read(2) that asked would stop at an outdated size.
  if (method == v1::METADATA_COMMIT_WRITE || method == v1::METADATA_EXTEND ||
      method == v1::METADATA_OPEN) {
    return;
  }
  for (const v1::Witness& other : reply.also()) OnOwnChangeOf(other.attributes());
  if (!reply.created()) DropAttributes(InodeId(reply.attributes().inode()));
}

void KernelInvalidator::OnOwnChange(v1::Method, const v1::RemovedResponse& reply) {
  for (const v1::Witness& other : reply.also()) OnOwnChangeOf(other.attributes());
  DropAttributes(InodeId(reply.inode()));
}

void KernelInvalidator::RevokeNames(InodeId inode) {
  absl::ReaderMutexLock lock(&kernel_mu_);
  if (kernel_ != nullptr) kernel_->RevokeNames(inode);
}

bool KernelInvalidator::OnRecall(const KernelPagesPtr& pages,
                                 const std::function<uint64_t()>& write_count) {
  {
    absl::MutexLock lock(&pages->mu_);
    pages->version_ = 0;
    ++pages->requested_;
  }
  DropAttributes(pages->inode_);  // From now on every read(2) passes BeforeGetAttributes.
  const Deadline limit = Deadline::After(kMaxWritebackTime);
  const bool dropped = DropUnlockedPages(pages, write_count, limit);
  // These pages are not locked, so a call that waits for a lease does not hold them up.
  const bool arrived = AwaitWhileWritesArrive(
      write_count, limit, [&](Deadline next) { return AwaitPageWrites(*pages, next); },
      [] { return false; });
  return (dropped && arrived) || !pages->MayBeMapped();
}

// The kernel drops pages in order, and stops at one that a waiting call has locked. Changed pages
// may lie behind it, so the next try leaves out the pages of those calls.
bool KernelInvalidator::DropUnlockedPages(const KernelPagesPtr& pages,
                                          const std::function<uint64_t()>& write_count,
                                          Deadline limit) {
  std::vector<ByteRange> locked;
  for (int tries = 0; tries < kMaxDropTries; ++tries) {
    const std::vector<ByteRange> left_out = locked;
    auto dropped = std::make_shared<absl::Notification>();
    pool_.Submit([this, pages, left_out, dropped] {
      left_out.empty() ? DropStalePages(*pages) : DropPagesAround(*pages, left_out);
      dropped->Notify();
    });
    const auto wait = [&](Deadline next) { return AwaitUntil(*dropped, next); };
    const auto is_blocked = [&] {
      locked = pages->Locked();
      return locked != left_out;
    };
    if (AwaitWhileWritesArrive(write_count, limit, wait, is_blocked)) return true;
    if (locked == left_out || !pages->MayBeMapped()) break;
  }
  return false;
}

void KernelInvalidator::DropPagesAround(KernelPages& pages, const std::vector<ByteRange>& locked) {
  absl::ReaderMutexLock lock(&kernel_mu_);
  if (kernel_ == nullptr) return;
  uint64_t next = 0;
  for (const ByteRange& range : locked) {
    if (next < range.begin) kernel_->ForgetPages(pages.inode_, next, range.begin);
    next = std::max(next, range.end);
  }
  if (next < kEndOfAnyFile) kernel_->ForgetPages(pages.inode_, next, kEndOfAnyFile);
}

void KernelInvalidator::OnPagesWithoutLease(const KernelPagesPtr& pages) {
  {
    absl::MutexLock lock(&pages->mu_);
    ++pages->requested_;
    if (std::exchange(pages->scheduled_, true)) return;
  }
  pool_.Submit([this, pages] {
    for (;;) {
      DropStalePages(*pages);
      absl::MutexLock lock(&pages->mu_);
      pages->scheduled_ = pages->done_ != pages->requested_;
      if (!pages->scheduled_) return;
    }
  });
}

void KernelInvalidator::OnMissedRecall(const KernelPagesPtr& pages) {
  if (pages->may_have_pages_) OnPagesWithoutLease(pages);
}

// The far pages go first. Otherwise the kernel would trail the program, writing what that dirties.
void KernelInvalidator::OnQuotaFull(const KernelPagesPtr& pages, uint64_t offset,
                                    const std::function<void()>& done) {
  pool_.Submit([this, pages, offset, done] {
    absl::ReaderMutexLock lock(&kernel_mu_);
    for (uint64_t ahead = uint64_t{1} << 40; kernel_ != nullptr && ahead >= 1U << 20; ahead /= 2)
      kernel_->ForgetPages(pages->inode_, offset + ahead, offset + 2 * ahead);
    if (kernel_ != nullptr) kernel_->ForgetPages(pages->inode_);
    done();
  });
}

void KernelInvalidator::OnWriteFailed(KernelPages& pages) {
  {
    absl::MutexLock lock(&pages.mu_);
    pages.version_ = 0;
  }
  OnPagesWithoutLease(pages.shared_from_this());
  DropAttributes(pages.inode_);
}

void KernelInvalidator::OnWritten(const KernelPagesPtr& pages, uint64_t size_bytes) {
  {
    absl::MutexLock lock(&pages->mu_);
    pages->written_bytes_ += size_bytes;
    if (pages->may_be_mapped_ || pages->written_bytes_ < kMostWrittenBytesCached) return;
    pages->written_bytes_ = 0;
  }
  OnPagesWithoutLease(pages);
}

void KernelInvalidator::BeforeReportingSize(KernelPages& pages, absl::FunctionRef<uint64_t()> size,
                                            bool gets_recalls) {
  uint64_t resizes = 0;
  {
    absl::MutexLock lock(&pages.mu_);
    resizes = pages.resizes_;
    if (std::exchange(pages.has_new_rights_, false) || pages.resizes_told_ == resizes) return;
    ++pages.raising_;
    if (!gets_recalls && pages.may_have_pages_) ++pages.requested_;
  }
  DropStalePages(pages);  // The page at the old end would show zeros where the file has grown.
  if (const uint64_t end = size(); end > 0) {
    absl::ReaderMutexLock lock(&kernel_mu_);
    if (kernel_ != nullptr) kernel_->RaiseSize(pages.inode_, end);
  }
  absl::MutexLock lock(&pages.mu_);
  --pages.raising_;
  pages.resizes_told_ = std::max(pages.resizes_told_, resizes);
}

void KernelInvalidator::BeforeReportingHole(KernelPages& pages, uint64_t begin, uint64_t end) {
  {
    absl::ReaderMutexLock lock(&kernel_mu_);
    if (kernel_ != nullptr) kernel_->ForgetPages(pages.inode_, begin, end);
  }
  AwaitPageWrites(pages, Deadline::After(kMaxPageStall));
}

bool KernelInvalidator::BeforeSync(const std::vector<KernelPagesPtr>& files, Deadline deadline) {
  for (const KernelPagesPtr& pages : files) {
    absl::ReaderMutexLock lock(&kernel_mu_);
    if (kernel_ != nullptr) kernel_->ForgetPages(pages->inode_);
  }
  return std::ranges::all_of(
      files, [&](const KernelPagesPtr& pages) { return AwaitPageWrites(*pages, deadline); });
}

bool KernelInvalidator::AwaitPageWrites(KernelPages& pages, Deadline deadline) {
  if (!pages.MayBeMapped()) return true;
  absl::ReaderMutexLock lock(&kernel_mu_);
  return kernel_ == nullptr || kernel_->AwaitPageWrites(pages.inode_, deadline);
}

void KernelInvalidator::DropAttributes(InodeId inode) {
  absl::ReaderMutexLock lock(&kernel_mu_);
  if (kernel_ != nullptr && inode != InodeId(0)) kernel_->ForgetAttributes(inode);
}

void KernelInvalidator::DropStalePages(KernelPages& pages) {
  uint64_t requested = 0;
  {
    absl::MutexLock lock(&pages.mu_);
    requested = pages.requested_;
    if (pages.done_ == requested) return;
    pages.may_have_pages_ = false;
  }
  {
    absl::ReaderMutexLock lock(&kernel_mu_);
    if (kernel_ != nullptr) kernel_->ForgetPages(pages.inode_);
  }
  absl::MutexLock lock(&pages.mu_);
  pages.done_ = std::max(pages.done_, requested);
}

}  // namespace cairn::client
