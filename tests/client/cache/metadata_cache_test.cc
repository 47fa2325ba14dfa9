#include "client/cache/metadata_cache.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

namespace cairn::client {

namespace {

constexpr InodeId kDirectory{2};
constexpr InodeId kFile{3};

v1::EntryResponse EntryOf(InodeId inode, uint64_t version, v1::LeaseMode lease = v1::LEASE_READ) {
  v1::EntryResponse entry;
  entry.mutable_attributes()->set_inode(inode.value);
  entry.mutable_attributes()->set_version(version);
  entry.set_lease(lease);
  return entry;
}

class MetadataCacheTest : public ::testing::Test {
 protected:
  MetadataCacheTest() {
    cache_.Renew(clock_.Now(), 1);  // the first one says which term it is
    cache_.Renew(clock_.Now(), 1);
  }
  void Learn(InodeId inode, uint64_t version, v1::LeaseMode lease = v1::LEASE_READ) {
    cache_.Learn(cache_.Ticket(), EntryOf(inode, version, lease));
  }

  cairn::ManualClock clock_;
  MetadataCache cache_{clock_, nullptr, 1U << 20};
};

TEST_F(MetadataCacheTest, WhatIsUnderLeaseIsAnsweredUntilItIsRecalled) {
  Learn(kFile, 5);
  ASSERT_TRUE(cache_.Find(kFile).has_value());
  EXPECT_EQ(cache_.Find(kFile)->attributes().version(), 5u);
  EXPECT_TRUE(cache_.MayRead(kFile));
  EXPECT_FALSE(cache_.MayWrite(kFile));
  cache_.Downgrade(kFile, v1::LEASE_NONE);
  EXPECT_FALSE(cache_.Find(kFile).has_value());
}

TEST_F(MetadataCacheTest, AnAnswerWithoutALeaseIsNotKept) {
  Learn(kFile, 5, v1::LEASE_NONE);
  EXPECT_FALSE(cache_.MayRead(kFile));
  Learn(kFile, 5);
  Learn(kFile, 6, v1::LEASE_NONE);  // it was recalled, and that word is on its way
  EXPECT_FALSE(cache_.MayRead(kFile));
}

TEST_F(MetadataCacheTest, ALeaseThatWasRecalledBeforeItsAnswerCameIsNone) {
  const uint64_t asked = cache_.Ticket();
  cache_.Downgrade(kFile, v1::LEASE_NONE);
  cache_.Learn(asked, EntryOf(kFile, 5));
  EXPECT_FALSE(cache_.MayRead(kFile));
  cache_.Learn(cache_.Ticket(), EntryOf(kFile, 6));
  EXPECT_TRUE(cache_.MayRead(kFile));
}

TEST_F(MetadataCacheTest, AnOldAnswerDoesNotMakeAWriterOfAReader) {
  const uint64_t asked = cache_.Ticket();
  Learn(kFile, 5, v1::LEASE_WRITE);
  EXPECT_TRUE(cache_.MayWrite(kFile));
  cache_.Downgrade(kFile, v1::LEASE_READ);
  cache_.Learn(asked, EntryOf(kFile, 6, v1::LEASE_WRITE));
  EXPECT_TRUE(cache_.MayRead(kFile));
  EXPECT_FALSE(cache_.MayWrite(kFile));
}

TEST_F(MetadataCacheTest, TheEndOfWritingDoesNotHideARecallThatCameBefore) {
  const uint64_t asked = cache_.Ticket();
  cache_.Downgrade(kFile, v1::LEASE_NONE);
  cache_.Downgrade(kFile, v1::LEASE_READ);
  cache_.Learn(asked, EntryOf(kFile, 5));
  EXPECT_FALSE(cache_.MayRead(kFile));
}

TEST_F(MetadataCacheTest, AQuestionFromBeforeAllWasForgottenStaysOne) {
  for (uint64_t inode = 10; inode < 10 + (1u << 13); ++inode) {
    cache_.Downgrade(InodeId(inode), v1::LEASE_NONE);
  }
  const uint64_t asked = cache_.Ticket();
  cache_.DropEntries();
  cache_.Downgrade(kDirectory, v1::LEASE_NONE);
  cache_.Learn(asked, EntryOf(kFile, 5));
  EXPECT_FALSE(cache_.MayRead(kFile));
}

TEST_F(MetadataCacheTest, WhatWasForgottenOfRecallsCountsAgainstOldQuestions) {
  const uint64_t asked = cache_.Ticket();
  for (uint64_t inode = 10; inode < 10 + (1u << 13) + 1; ++inode) {
    cache_.Downgrade(InodeId(inode), v1::LEASE_NONE);
  }
  cache_.Learn(asked, EntryOf(kFile, 5));
  EXPECT_FALSE(cache_.MayRead(kFile));
}

TEST_F(MetadataCacheTest, RuleL9LeasesToReadEndUnlessTheyAreRenewed) {
  Learn(kFile, 5);
  Learn(kDirectory, 5, v1::LEASE_WRITE);
  const BootTime sent = clock_.Now();
  clock_.Advance(timing::kMountLease);
  EXPECT_FALSE(cache_.MayRead(kFile));
  EXPECT_FALSE(cache_.Find(kFile).has_value());
  EXPECT_TRUE(cache_.MayWrite(kDirectory));  // until the metaserver says that the session is gone
  cache_.Renew(sent + std::chrono::seconds(1), 1);  // counted from when it was sent
  EXPECT_TRUE(cache_.MayRead(kFile));
  clock_.Advance(std::chrono::seconds(1));
  EXPECT_FALSE(cache_.MayRead(kFile));
  cache_.DropAllLeases();
  EXPECT_FALSE(cache_.MayWrite(kDirectory));
}

TEST_F(MetadataCacheTest, RuleM8AnotherTermKnowsOfNoReaders) {
  Learn(kFile, 5);
  EXPECT_FALSE(cache_.Renew(clock_.Now(), 2));
  EXPECT_TRUE(cache_.Renew(clock_.Now(), 2));
  EXPECT_FALSE(cache_.MayRead(kFile));
}

TEST_F(MetadataCacheTest, NamesAreKnownAbsentOnesToo) {
  Learn(kDirectory, 5);
  EXPECT_FALSE(cache_.FindName(kDirectory, "a").has_value());
  cache_.LearnName(kDirectory, 5, "a", kFile);
  cache_.LearnName(kDirectory, 5, "b", InodeId(0));
  EXPECT_EQ(cache_.FindName(kDirectory, "a"), kFile);
  EXPECT_EQ(cache_.FindName(kDirectory, "b"), InodeId(0));
  cache_.Downgrade(kDirectory, v1::LEASE_NONE);
  EXPECT_FALSE(cache_.FindName(kDirectory, "a").has_value());
  cache_.LearnName(kDirectory, 5, "a", kFile);  // without a lease on the directory
  EXPECT_FALSE(cache_.FindName(kDirectory, "a").has_value());
}

// A recall during a change voids the lease in its reply, but not that of a query sent afterwards.
// No recall would ever correct that query's reply, because the change is this mount's own.
TEST_F(MetadataCacheTest, ALateReplyDoesNotBringBackWhatAnOwnChangeReplaced) {
  const uint64_t change = cache_.Ticket();
  cache_.Downgrade(kFile, v1::LEASE_NONE);
  const uint64_t query = cache_.Ticket();
  cache_.LearnOwnChange(change, v1::METADATA_SET_ATTRIBUTES, EntryOf(kFile, 6));
  cache_.Learn(query, EntryOf(kFile, 5));
  EXPECT_FALSE(cache_.Find(kFile).has_value());
  cache_.Learn(query, EntryOf(kFile, 6));
  EXPECT_TRUE(cache_.Find(kFile).has_value());
}

TEST_F(MetadataCacheTest, ALateReplyDoesNotBringBackADirectoryThatAnOwnChangeReplaced) {
  const uint64_t query = cache_.Ticket();
  v1::RemovedResponse removed;
  *removed.add_also()->mutable_attributes() = EntryOf(kDirectory, 6).attributes();
  cache_.LearnOwnChange(cache_.Ticket(), v1::METADATA_UNLINK, removed);
  cache_.Learn(query, EntryOf(kDirectory, 5));
  cache_.LearnName(kDirectory, 5, "removed", kFile);
  EXPECT_EQ(cache_.FindName(kDirectory, "removed"), std::nullopt);
}

TEST_F(MetadataCacheTest, AReplyWithoutALeaseDoesNotClearTheWayForALateOne) {
  const uint64_t query = cache_.Ticket();
  cache_.LearnOwnChange(cache_.Ticket(), v1::METADATA_SET_ATTRIBUTES, EntryOf(kFile, 6));
  cache_.Learn(query, EntryOf(kFile, 4, v1::LEASE_NONE));
  cache_.Learn(query, EntryOf(kFile, 5));
  EXPECT_FALSE(cache_.Find(kFile).has_value());
}

TEST_F(MetadataCacheTest, ADirectoryOfUnknownVersionLearnsNoName) {
  Learn(kDirectory, 5);
  cache_.DropEntries();
  cache_.LearnName(kDirectory, 0, "a", InodeId(0));
  Learn(kDirectory, 5);
  EXPECT_EQ(cache_.FindName(kDirectory, "a"), std::nullopt);
}

TEST_F(MetadataCacheTest, ALargeDirectoryLeavesRoomForTheNamesOfOthers) {
  constexpr uint64_t kTooMany = 20'000;
  Learn(kDirectory, 5);
  Learn(kFile, 5);  // another directory
  cache_.LearnName(kFile, 5, "a", InodeId(4));
  for (uint64_t i = 0; i <= kTooMany; ++i) {
    cache_.LearnName(kDirectory, 5, std::to_string(i), InodeId(10 + i));
  }
  Learn(kDirectory, 5);
  EXPECT_TRUE(cache_.FindName(kDirectory, "2000").has_value());
  EXPECT_FALSE(cache_.FindName(kDirectory, std::to_string(kTooMany)).has_value());
  EXPECT_TRUE(cache_.FindName(kFile, "a").has_value());
}

TEST_F(MetadataCacheTest, TheLeastRecentlyUsedInodesAreEvictedAndNamedOnce) {
  constexpr uint64_t kFirst = 10;
  constexpr uint64_t kCount = 10'000;
  Learn(kDirectory, 5);
  for (uint64_t inode = kFirst; inode < kFirst + kCount; ++inode) {
    Learn(InodeId(inode), 5);
    ASSERT_TRUE(cache_.MayRead(kDirectory));
  }
  Learn(InodeId(kFirst), 5);
  EXPECT_THAT(cache_.TakeEvicted(kCount, kCount), ::testing::IsEmpty());
  EXPECT_THAT(cache_.TakeEvicted(1, 1), ::testing::ElementsAre(InodeId(kFirst + 1)));
  const std::vector<InodeId> rest = cache_.TakeEvicted(1, kCount);
  EXPECT_GT(rest.size(), kCount / 3);
  for (const InodeId inode : rest) ASSERT_FALSE(cache_.MayRead(inode));
  EXPECT_TRUE(cache_.MayRead(InodeId(kFirst + 2 + rest.size())));
}

TEST_F(MetadataCacheTest, TheContentsOfASmallFileAreKeptWithATokenWhileThatIsYoung) {
  v1::EntryResponse small = EntryOf(kFile, 5);
  small.mutable_file()->mutable_layout()->set_pool(1);
  small.mutable_file()->set_inline_data("text");
  small.set_token("of a change");
  cache_.Learn(cache_.Ticket(), small, MetadataCache::ReplyTo::kOwnChange);
  EXPECT_EQ(cache_.Find(kFile)->token(), "");
  EXPECT_FALSE(cache_.Find(kFile)->file().has_layout());
  small.set_token("of a query");
  cache_.Learn(cache_.Ticket(), small);
  v1::EntryResponse listed = EntryOf(kFile, 5);
  listed.mutable_file();
  cache_.Learn(cache_.Ticket(), listed);
  EXPECT_EQ(cache_.Find(kFile)->token(), "of a query");
  EXPECT_EQ(cache_.Find(kFile)->file().inline_data(), "text");
  listed.mutable_attributes()->set_version(6);
  cache_.Learn(cache_.Ticket(), listed);
  EXPECT_FALSE(cache_.Find(kFile)->file().has_layout());
  clock_.Advance(std::chrono::minutes(50));
  cache_.Renew(clock_.Now(), 1);
  EXPECT_EQ(cache_.Find(kFile)->token(), "");
}

// A program that deletes what was not read for days looks at the access time.
TEST_F(MetadataCacheTest, AttributesAreAskedForAgainAfterAnHourForOthersMayHaveRead) {
  Learn(kFile, 5);
  clock_.Advance(std::chrono::minutes(59));
  cache_.Renew(clock_.Now(), 1);
  EXPECT_TRUE(cache_.Find(kFile).has_value());
  clock_.Advance(std::chrono::minutes(1));
  cache_.Renew(clock_.Now(), 1);
  EXPECT_FALSE(cache_.Find(kFile).has_value());
  EXPECT_TRUE(cache_.MayRead(kFile));
  Learn(kFile, 5);
  EXPECT_TRUE(cache_.Find(kFile).has_value());
}

// A file was written and renamed, and the answer to the rename came first.
TEST_F(MetadataCacheTest, AnAnswerWithoutTheFilesMapDoesNotKeepAnOlderOne) {
  v1::EntryResponse made = EntryOf(kFile, 5);
  made.mutable_attributes()->set_mode(S_IFREG);
  made.mutable_file()->set_generation(1);
  cache_.Learn(cache_.Ticket(), made);
  v1::RemovedResponse renamed;
  v1::Witness& moved = *renamed.add_also();
  *moved.mutable_attributes() = made.attributes();
  moved.set_lease(v1::LEASE_READ);
  moved.mutable_attributes()->set_version(6);
  cache_.Learn(cache_.Ticket(), renamed);
  EXPECT_TRUE(cache_.Find(kFile).has_value());  // nothing but the name
  moved.mutable_attributes()->set_version(8);
  cache_.Learn(cache_.Ticket(), renamed);
  EXPECT_FALSE(cache_.Find(kFile).has_value());
  made.mutable_attributes()->set_version(7);
  cache_.Learn(cache_.Ticket(), made);
  EXPECT_FALSE(cache_.Find(kFile).has_value());
}

TEST_F(MetadataCacheTest, WhoeverWritesKnowsTheFileAsItWasWhenHeGotTheLease) {
  Learn(kFile, 5);
  Learn(kFile, 7, v1::LEASE_WRITE);
  EXPECT_FALSE(cache_.MayWrite(kFile, 5));
  EXPECT_TRUE(cache_.MayWrite(kFile, 7));
  Learn(kFile, 8, v1::LEASE_WRITE);  // a change of its own
  EXPECT_TRUE(cache_.MayWrite(kFile, 7));
}

// Two threads of one mount: a lookup finds nothing, the other makes the file, and the answers come
// in the wrong order.
TEST_F(MetadataCacheTest, AnOldAnswerDoesNotHideANameThatWasMadeSince) {
  Learn(kDirectory, 5);
  Learn(kDirectory, 6);
  cache_.LearnName(kDirectory, 6, "a", kFile);
  cache_.LearnName(kDirectory, 5, "a", InodeId(0));
  EXPECT_NE(cache_.FindName(kDirectory, "a"), InodeId(0));
}

}  // namespace

}  // namespace cairn::client
