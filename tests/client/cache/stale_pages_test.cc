// A mapped page is refused only after a lapse of the leases and a foreign write (rule L4).
#include "client/cache/stale_pages.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

#include "absl/synchronization/notification.h"
#include "client/cache/kernel_invalidator.h"
#include "client/cache/recall_handler.h"
#include "common/clock.h"
#include "tests/client/fake_kernel.h"
#include "tests/client/mount_fixture.h"

namespace cairn::testing {

namespace {

using client::ByteRange;
using client::PageBytes;
using ::testing::ElementsAre;

ByteRange Pages(uint64_t first, uint64_t count = 1) {
  return {first * PageBytes(), (first + count) * PageBytes()};
}

TEST(StalePagesTest, APageIsStaleOnlyAfterALapseAndAWrite) {
  client::StalePages pages;
  pages.OnOpenForMapping(0);
  pages.OnForeignWrite(0);
  EXPECT_FALSE(pages.IsStale(0, Pages(0)));
  EXPECT_TRUE(pages.IsInDoubt(1, Pages(0)));
  EXPECT_FALSE(pages.IsStale(1, Pages(0)));
  pages.OnForeignWrite(1);
  pages.Settle(1);
  EXPECT_TRUE(pages.IsStale(1, Pages(0)));
}

TEST(StalePagesTest, ALapseIsHarmlessIfItIsSettledOrTheFileWasNotMappedBefore) {
  client::StalePages settled;
  client::StalePages unmapped;
  client::StalePages mapped_later;
  settled.OnOpenForMapping(0);
  settled.Settle(1);
  mapped_later.OnOpenForMapping(1);
  for (client::StalePages* pages : {&settled, &unmapped, &mapped_later}) {
    EXPECT_FALSE(pages->IsInDoubt(1, Pages(0)));
    pages->OnForeignWrite(1);
    EXPECT_FALSE(pages->IsStale(1, Pages(0)));
  }
}

TEST(StalePagesTest, OnlyAPageThatIsFilledWholeIsNew) {
  client::StalePages pages;
  pages.OnOpenForMapping(0);
  pages.OnForeignWrite(1);
  pages.OnFilled(1, {Pages(62).begin + 1, Pages(65).end - 1});
  EXPECT_FALSE(pages.IsStale(1, Pages(63, 2)));
  EXPECT_TRUE(pages.IsStale(1, Pages(62, 2)));
  EXPECT_TRUE(pages.IsStale(1, {Pages(64).begin, Pages(65).begin + 1}));
}

TEST(StalePagesTest, OnlyALongSilenceOfTheSameLeaderIsALapse) {
  ManualClock clock;
  client::Lapses lapses(clock);
  clock.Advance(timing::kMountLease);
  lapses.OnReply(clock.Now(), 1);
  clock.Advance(timing::kMountLease / 2);
  const BootTime before = clock.Now();
  lapses.OnReply(before, 1);
  EXPECT_EQ(lapses.Latest(), 0u);
  clock.Advance(timing::kMountLease);
  const uint64_t lapse = lapses.Latest();
  lapses.OnReply(before, 1);
  EXPECT_FALSE(lapses.AwaitEnd(lapse, Deadline::After(Duration::zero())));
  lapses.OnReply(clock.Now(), 1);
  EXPECT_TRUE(lapses.AwaitEnd(lapse, Deadline::After(Duration::zero())));
  EXPECT_EQ(lapses.Latest(), lapse);
  clock.Advance(timing::kMountLease);
  lapses.OnReply(clock.Now(), 2);
  EXPECT_EQ(lapses.Latest(), 0u);
}

// A kernel whose drop of all pages waits for one that is locked.
class LockedKernel final : public KernelCache {
 public:
  void ForgetAttributes(InodeId) override {}
  void ForgetPages(InodeId) override { unlocked.WaitForNotification(); }
  void ForgetPages(InodeId, uint64_t begin, uint64_t end) override {
    dropped.push_back({begin, end});
  }
  void RaiseSize(InodeId, uint64_t) override {}

  absl::Notification unlocked;
  std::vector<ByteRange> dropped;
};

TEST(LockedPagesTest, RuleL4ARecallDropsThePagesAroundThoseOfWaitingCalls) {
  LockedKernel kernel;
  const SystemClock clock;
  client::KernelInvalidator invalidator{clock};
  invalidator.SetKernel(&kernel);
  const auto pages = std::make_shared<client::KernelPages>(InodeId(5));
  pages->OnOpenForMapping();
  const client::KernelPages::LeaseWait write(*pages, {Pages(7).begin + 1, Pages(7).begin + 2});
  const client::KernelPages::LeaseWait read(*pages, Pages(0, 2));
  EXPECT_TRUE(invalidator.OnRecall(pages, [] { return uint64_t{0}; }));
  EXPECT_THAT(kernel.dropped, ElementsAre(Pages(2, 5), ByteRange{Pages(8).begin, INT64_MAX}));
  kernel.unlocked.Notify();
  invalidator.Stop();
}

class LatePageTest : public MountTest {
 protected:
  void SetUp() override {
    MountTest::SetUp();
    file_ = Create("mapped");
    RequireOk(Write(file_, 0, Pattern(2 * PageBytes())));
    RequireOk(mount_->Fsync(file_));
    mount_->SetKernelCache(&kernel_);
  }
  void TearDown() override {
    mount_->SetKernelCache(nullptr);
    Close(std::move(file_));
    MountTest::TearDown();
  }

  void WriteByOther() {
    const auto other = MountAnother();
    const OpenFilePtr file = ValueOf(other->Open(who_, inode_, O_WRONLY)).file;
    RequireOk(other->Write(0, file, 0, std::as_bytes(std::span("new", 3)), O_WRONLY));
    RequireOk(other->Fsync(file));
    other->Release(file);
  }
  Status WriteBack(uint64_t page) {
    return WriteWith(kOfPage, file_, Pages(page).begin, std::string(PageBytes(), 'm'));
  }
  // Another mount writes, and then no Listen request is answered for as long as a lease lasts.
  void WriteByOtherAndLapse() {
    WriteByOther();
    cluster_.script().Add(
        {v1::METADATA_LISTEN, Status(ErrorCode::kUnavailable, "cut off"), false, false, 0});
    absl::SleepFor(absl::FromChrono(timing::kMountLease));
  }
  // The reply to the page's Extend arrives before the next one to a Listen request.
  Status WriteBackBeforeTheListenerHears() {
    const uint64_t extends = cluster_.script().Count(v1::METADATA_EXTEND);
    auto status = std::async(std::launch::async, [&] { return WriteBack(0); });
    EXPECT_TRUE(cluster_.script().AwaitCount(v1::METADATA_EXTEND, extends + 1));
    const uint64_t listens = cluster_.script().Count(v1::METADATA_LISTEN);
    EXPECT_TRUE(cluster_.script().AwaitCount(v1::METADATA_LISTEN, listens + 2));
    cluster_.script().Clear();
    return status.get();
  }

  FakeKernel kernel_;
  OpenFilePtr file_;
};

TEST_F(LatePageTest, RuleL4IsRefusedAndReportedAfterALapseUnlessItWasFilledSince) {
  WriteByOtherAndLapse();
  ExpectCode(WriteBackBeforeTheListenerHears(), ErrorCode::kIoError);
  EXPECT_EQ(Read(file_, 0, 3), "new");
  EXPECT_THAT(mount_->TakeLosses(0, kRootInode).paths, ElementsAre("/mapped"));
  Read(file_, 0, PageBytes());
  ExpectCode(WriteBack(0), ErrorCode::kOk);
  ExpectCode(WriteBack(1), ErrorCode::kIoError);
  RequireOk(Write(file_, PageBytes(), Pattern(PageBytes())));
  ExpectCode(WriteBack(1), ErrorCode::kOk);
}

TEST_F(LatePageTest, IsTakenAfterAnAnsweredRecallAndAWriteOfAnotherMount) {
  ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_NONE));
  WriteByOther();
  ExpectCode(WriteBack(0), ErrorCode::kOk);
}

TEST_F(LatePageTest, IsTakenIfNobodyElseHasWritten) {
  ASSERT_TRUE(MountAnother()->Rename(who_, kRootInode, "mapped", kRootInode, "moved", 0).ok());
  ASSERT_TRUE(cluster_.metadata().Recall(inode_, v1::LEASE_NONE));
  ExpectCode(WriteBack(0), ErrorCode::kOk);
  RequireOk(mount_->Fsync(file_));
  ExpectCode(WriteBack(1), ErrorCode::kOk);
}

TEST_F(LatePageTest, IsTakenAfterAChangeOfTheLeaderAndAWriteOfAnotherMount) {
  cluster_.metadata().BeginNewTerm();
  ASSERT_TRUE(Within(std::chrono::seconds(10), [&] { return kernel_.pages() > 0; }));
  WriteByOther();
  ExpectCode(WriteBack(0), ErrorCode::kOk);
  RequireOk(mount_->Fsync(file_));
  ExpectCode(WriteBack(1), ErrorCode::kOk);
}

// A file whose first drop of pages fills the buffer and leaves some behind.
class CongestedFile final : public client::RecallableFile {
 public:
  std::optional<v1::Attributes> DirtyAttributes() const override {
    return is_dirty_ ? std::optional(v1::Attributes()) : std::nullopt;
  }
  void AwaitRestOfAppend() override {}
  Status Flush() override {
    is_dirty_ = false;
    return OkStatus();
  }
  bool DropContents() override {
    is_dirty_ = true;
    return ++drops > 1;
  }

  std::atomic<int> drops{0};

 private:
  std::atomic<bool> is_dirty_{false};
};

TEST(CongestedPagesTest, RuleL4ARecallAsksForThemAgainWhenTheBufferIsEmpty) {
  const auto file = std::make_shared<CongestedFile>();
  const SystemClock clock;
  client::MetadataCache cache(clock, nullptr);
  absl::Notification answered;
  client::RecallHandler handler(&cache,
                                {[&](InodeId) { return file; }, [](InodeId) { return false; },
                                 [&](const v1::RecallAnswer&) { answered.Notify(); }});
  v1::Recall recall;
  recall.set_inode(5);
  recall.set_keep(v1::LEASE_NONE);
  handler.Handle(recall);
  ASSERT_TRUE(answered.WaitForNotificationWithTimeout(absl::Seconds(20)));
  EXPECT_EQ(file->drops, 2);
}

}  // namespace

}  // namespace cairn::testing
