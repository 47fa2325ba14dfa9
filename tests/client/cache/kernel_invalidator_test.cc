// What the kernel was told of inodes under lease it forgets with the lease.
#include "client/cache/kernel_invalidator.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/cache/metadata_cache.h"
#include "tests/client/fake_kernel.h"

namespace cairn::client {

namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr InodeId kToldDirectory{2};
constexpr InodeId kToldFile{3};

v1::EntryResponse LeasedEntry(InodeId inode, uint64_t version) {
  v1::EntryResponse entry;
  entry.mutable_attributes()->set_inode(inode.value);
  entry.mutable_attributes()->set_version(version);
  entry.set_lease(v1::LEASE_READ);
  return entry;
}

class KernelAttributesTest : public ::testing::Test {
 protected:
  KernelAttributesTest() {
    invalidator_.SetKernel(&kernel_);
    cache_.Renew(clock_.Now(), 1);
    cache_.Renew(clock_.Now(), 1);
    kernel_.Forgotten();
  }
  void Learn(InodeId inode) { cache_.Learn(cache_.Ticket(), LeasedEntry(inode, 5)); }

  cairn::ManualClock clock_;
  testing::FakeKernel kernel_;
  KernelInvalidator invalidator_{clock_};
  MetadataCache cache_{clock_, &invalidator_};
};

TEST_F(KernelAttributesTest, AreUsedAsLongAsTheLeaseLastsWithoutAWordOfTheMetaserver) {
  EXPECT_EQ(cache_.KernelTimeout(kToldFile, 5), Duration::zero());
  Learn(kToldFile);
  EXPECT_EQ(cache_.KernelTimeout(kToldFile, 5), timing::kMountLease);
  clock_.Advance(std::chrono::seconds(1));
  EXPECT_EQ(cache_.KernelTimeout(kToldFile, 5), timing::kMountLease - std::chrono::seconds(1));
  cache_.Renew(clock_.Now(), 1);
  EXPECT_EQ(cache_.KernelTimeout(kToldFile, 5), timing::kMountLease);
  EXPECT_EQ(cache_.KernelTimeout(kToldFile, 4), Duration::zero()) << "not what the lease is for";
  clock_.Advance(timing::kMountLease);
  EXPECT_EQ(cache_.KernelTimeout(kToldFile, 5), Duration::zero());
}

TEST_F(KernelAttributesTest, AreForgottenWithTheLease) {
  Learn(kToldFile);
  Learn(kToldDirectory);
  cache_.KernelTimeout(kToldFile, 5);
  cache_.KernelTimeout(kToldDirectory, 5);
  cache_.Downgrade(kToldFile, v1::LEASE_READ);
  EXPECT_THAT(kernel_.Forgotten(), IsEmpty());
  cache_.Downgrade(kToldFile, v1::LEASE_NONE);
  EXPECT_THAT(kernel_.Forgotten(), ElementsAre(kToldFile));
  kernel_.Forgotten();
  cache_.DropReadLeases();
  EXPECT_THAT(kernel_.Forgotten(), Contains(kToldDirectory));
}

TEST_F(KernelAttributesTest, NothingIsKnownAfterAChangeThatMayHaveBeenMade) {
  v1::EntryResponse written = LeasedEntry(kToldFile, 5);
  written.set_lease(v1::LEASE_WRITE);
  cache_.Learn(cache_.Ticket(), written);
  cache_.KernelTimeout(kToldFile, 5);
  cache_.DropEntries();
  EXPECT_EQ(cache_.Find(kToldFile), std::nullopt);
  EXPECT_TRUE(cache_.MayWrite(kToldFile));
  EXPECT_THAT(kernel_.Forgotten(), ElementsAre(kToldFile));
  Learn(kToldFile);
  EXPECT_TRUE(cache_.Find(kToldFile).has_value());
}

TEST_F(KernelAttributesTest, AnAnswerFromBeforeAnInodeLostANameBringsNoLease) {
  const uint64_t asked = cache_.Ticket();
  v1::RemovedResponse removed;
  removed.set_inode(kToldFile.value);
  cache_.Learn(cache_.Ticket(), removed);
  cache_.Learn(asked, LeasedEntry(kToldFile, 5));
  EXPECT_EQ(cache_.Find(kToldFile), std::nullopt);
  const uint64_t later = cache_.Ticket();
  cache_.DropEntries();
  cache_.Learn(later, LeasedEntry(kToldFile, 5));
  EXPECT_EQ(cache_.Find(kToldFile), std::nullopt);
}

TEST_F(KernelAttributesTest, AreForgottenWithEveryChangeOfThisMount) {
  v1::EntryResponse made = LeasedEntry(kToldFile, 1);
  made.set_created(true);
  made.add_also()->mutable_attributes()->set_inode(kToldDirectory.value);
  cache_.LearnOwnChange(cache_.Ticket(), v1::METADATA_CREATE, made);
  EXPECT_THAT(kernel_.Forgotten(), ElementsAre(kToldDirectory));
  cache_.LearnOwnChange(cache_.Ticket(), v1::METADATA_CREATE, LeasedEntry(kToldFile, 2));
  EXPECT_THAT(kernel_.Forgotten(), ElementsAre(kToldFile));
}

TEST_F(KernelAttributesTest, OfAChangedDirectoryAreInvalidatedOnlyIfAnotherThreadHasGotThem) {
  const auto receive = [&](uint32_t thread) {
    kernel_.requester = thread;
    invalidator_.TrackAttributes(kToldDirectory);
  };
  const auto invalidates = [&](uint32_t thread) {
    kernel_.requester = thread;
    v1::RemovedResponse removed;
    v1::Attributes& directory = *removed.add_also()->mutable_attributes();
    directory.set_inode(kToldDirectory.value);
    directory.set_mode(S_IFDIR);
    invalidator_.OnOwnChange(v1::METADATA_UNLINK, removed);
    return !kernel_.Forgotten().empty();
  };
  receive(7);
  EXPECT_FALSE(invalidates(7));
  EXPECT_FALSE(invalidates(8));
  EXPECT_EQ(kernel_.left_to_reply, 2);
  receive(8);
  receive(7);
  EXPECT_TRUE(invalidates(7));
  receive(8);
  clock_.Advance(timing::kMountLease);
  receive(7);
  EXPECT_TRUE(invalidates(7));
  receive(0);
  EXPECT_TRUE(invalidates(7));
  EXPECT_TRUE(invalidates(0));
}

TEST_F(KernelAttributesTest, AreToldOfSoManyInodesOnlyAtATime) {
  uint64_t told = 0;
  while (invalidator_.TrackAttributes(InodeId(told + 1))) ++told;
  EXPECT_GT(told, 10'000u);
  EXPECT_TRUE(invalidator_.TrackAttributes(InodeId(1))) << "one that was told already";
  clock_.Advance(timing::kMountLease);
  EXPECT_TRUE(invalidator_.TrackAttributes(InodeId(told + 1)));
  invalidator_.OnAllLeasesLost();
  EXPECT_EQ(kernel_.Forgotten().size(), told + 1) << "what it was told just before is still good";
  clock_.Advance(timing::kMountLease);
  invalidator_.TrackAttributes(kToldFile);
  clock_.Advance(timing::kMountLease);
  invalidator_.TrackAttributes(kToldDirectory);
  clock_.Advance(timing::kMountLease);
  invalidator_.TrackAttributes(kToldDirectory);
  kernel_.Forgotten();
  invalidator_.OnAllLeasesLost();
  EXPECT_THAT(kernel_.Forgotten(), ElementsAre(kToldDirectory))
      << "the other has forgotten by itself";
}

// The wait ends by itself after 50 ms, so only its least length can be asserted.
TEST_F(KernelAttributesTest, AwaitRaisedSizeWaitsWhileASizeIsBeingRaised) {
  KernelPages pages(kToldFile);
  pages.OnForeignResize();
  invalidator_.BeforeReportingSize(pages, [&] {
    const BootTime began = SystemClock().Now();
    pages.AwaitRaisedSize();
    EXPECT_GE(SystemClock().Now() - began, std::chrono::milliseconds(40));
    return uint64_t{100};
  });
  EXPECT_THAT(kernel_.Sizes(), ElementsAre(100));
}

TEST_F(KernelAttributesTest, PagesOfALongWriteGoBeforeAStatHasToWaitForAllOfThem) {
  // Returns how often the pages were dropped, when the background has done its work.
  const auto write = [&](const KernelPagesPtr& pages, uint64_t size_bytes) {
    invalidator_.OnWritten(pages, size_bytes);
    invalidator_.BeforeGetAttributes(*pages);
    return kernel_.pages();
  };
  const auto mapped = std::make_shared<KernelPages>(kToldFile);
  mapped->OnOpenForMapping();
  EXPECT_EQ(write(mapped, kMostWrittenBytesCached), 0);
  const auto streamed = std::make_shared<KernelPages>(kToldFile);
  EXPECT_EQ(write(streamed, kMostWrittenBytesCached - 1), 0);
  EXPECT_GT(write(streamed, 1), 0);
  invalidator_.Stop();
  const int drops = kernel_.pages();
  EXPECT_EQ(write(streamed, kMostWrittenBytesCached - 1), drops);
}

}  // namespace

}  // namespace cairn::client
