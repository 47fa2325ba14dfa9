#include "namespace/operations/inline_data.h"

#include "namespace/operations/extenders.h"
#include "tests/common/require.h"
#include "tests/metaserver/machine/apply/namespace.h"

namespace cairn::testing {

namespace {

using ::testing::IsEmpty;

// A small file that was committed by a mount which made it, and another mount.
class RuleL6 : public NamespaceTest {
 protected:
  RuleL6() : first_(fs_.OpenSession("first")), second_(fs_.OpenSession("second")) {
    fs_.InSession(first_);
    fs_.MakeFile("/x");
    v1::Command command;
    v1::CommitWriteRequest& commit = *command.mutable_commit_write();
    commit.mutable_id()->set_session(first_);
    commit.mutable_id()->set_sequence(100);
    commit.set_inode(fs_.Resolve("/x").value);
    commit.set_inline_data("data");
    commit.set_end(4);
    commit.set_last(true);
    CAIRN_REQUIRE(fs_.Run(command) == Code::kOk);
    fs_.NextNumber(101);
  }
  uint64_t Version() { return fs_.Stat("/x").version(); }

  const uint64_t first_;
  const uint64_t second_;
};
CAIRN_OVER_BOTH_STORES(RuleL6);

TEST_P(RuleL6, ASmallFileHasNoChunksAndIsGoneAtOnceWhenUnlinked) {
  EXPECT_EQ(fs_.Contents("/x"), "data");
  EXPECT_EQ(fs_.Stat("/x").size(), 4u);
  EXPECT_EQ(fs_.State().file_bytes(), 4u);
  EXPECT_EQ(fs_.Runs("/x"), "");
  EXPECT_THAT(fs_.Extenders("/x"), IsEmpty());
  const InodeId inode = fs_.Resolve("/x");
  fs_.Unlink("/x");
  EXPECT_FALSE(fs_.Find<v1::InodeRecord>(schema::InodeKey(inode)).has_value());
  EXPECT_FALSE(fs_.Find<v1::OrphanRecord>(schema::OrphanKey(inode)).has_value());
}

TEST_P(RuleL6, ContentsReplaceOnlyThoseTheWriterKnew) {
  const uint64_t version = Version();
  EXPECT_EQ(fs_.CommitInline("/x", "DATA", version), Code::kOk);
  EXPECT_EQ(fs_.CommitInline("/x", "late", version), Code::kStaleGeneration);
  EXPECT_EQ(fs_.CommitInline("/x", "late", 0), Code::kStaleGeneration);
  EXPECT_EQ(fs_.Contents("/x"), "DATA");
  fs_.Truncate("/x", 0);
  EXPECT_EQ(fs_.CommitInline("/x", "late", version), Code::kStaleGeneration);
  EXPECT_EQ(fs_.CommitInline("/x", "new", 0), Code::kOk);  // over an empty file, whoever emptied it
  EXPECT_EQ(fs_.Contents("/x"), "new");
}

TEST_P(RuleL6, ATruncationIsACutOfInlineDataAndOfNoChunk) {
  fs_.Truncate("/x", 2);
  EXPECT_EQ(fs_.Contents("/x"), "da");
  fs_.Truncate("/x", 10'000);
  EXPECT_EQ(fs_.Contents("/x"), "da");  // the rest is zeros
  EXPECT_EQ(fs_.Cuts("/x"), "");
  EXPECT_EQ(fs_.TrimRuns("/x"), "");
  EXPECT_EQ(fs_.CommitInline("/x", "dada", Version()), Code::kStaleGeneration);  // not all of it
}

TEST_P(RuleL6, ChunksTakeThePlaceOfTheContentsThatWerePutIntoThem) {
  const uint64_t version = Version();
  ASSERT_EQ(fs_.Extend("/x", 0, 1), Code::kOk);
  EXPECT_EQ(fs_.Cuts("/x"), "");  // nobody else may have chunks of it
  EXPECT_EQ(fs_.CommitInline("/x", "DATA", version), Code::kOk);
  EXPECT_EQ(fs_.LeaveInode("/x", 9000, version), Code::kStaleGeneration);
  EXPECT_EQ(fs_.LeaveInode("/x", 9000, 0), Code::kStaleGeneration);
  EXPECT_EQ(fs_.Contents("/x"), "DATA");
  EXPECT_EQ(fs_.LeaveInode("/x", 9000, Version()), Code::kOk);
  EXPECT_EQ(fs_.Contents("/x"), "");
  EXPECT_EQ(fs_.Runs("/x"), "0+1");
  EXPECT_EQ(fs_.Stat("/x").size(), 9000u);
}

TEST_P(RuleL6, ItNeverComesBackIntoTheInode) {
  fs_.LeaveInode("/x", 9000, Version());
  EXPECT_EQ(fs_.CommitInline("/x", "back", Version()), Code::kStaleGeneration);
  fs_.Truncate("/x", 0);
  EXPECT_EQ(fs_.CommitInline("/x", "back", 0), Code::kStaleGeneration);
  EXPECT_EQ(fs_.Contents("/x"), "");
}

// The other one's commit would find contents it never saw.
TEST_P(RuleL6, NothingGoesIntoTheInodeWhileAnotherMountMayWriteChunks) {
  fs_.InSession(second_);
  fs_.MakeFile("/new");
  fs_.InSession(first_);
  fs_.NextNumber(200);
  EXPECT_EQ(fs_.CommitInline("/new", "data", 0), Code::kWouldBlock);
  EXPECT_EQ(fs_.Contents("/new"), "");
}

TEST_P(RuleL6, OfTwoThatMoveItIntoChunksTheLastOneToSaySoMay) {
  fs_.Extend("/x", 0, 1);
  const uint64_t first_knew = Version();
  fs_.InSession(second_);
  fs_.NextNumber(1);
  fs_.Extend("/x", 0, 1);
  EXPECT_EQ(fs_.Cuts("/x"), "1:0");  // what the first one wrote there is void
  EXPECT_EQ(fs_.Contents("/x"), "data");
  const uint64_t second_knew = Version();
  fs_.InSession(first_);
  fs_.NextNumber(200);
  EXPECT_EQ(fs_.LeaveInode("/x", 9000, first_knew), Code::kStaleGeneration);
  fs_.InSession(second_);
  fs_.NextNumber(2);
  EXPECT_EQ(fs_.LeaveInode("/x", 5000, second_knew), Code::kOk);
  EXPECT_EQ(fs_.Stat("/x").size(), 5000u);
}

// A commit whose bytes were all cut off shows nothing, and must not say that they were taken.
TEST_P(RuleL6, AMoveThatWasCutOffIsRefusedAlsoWhenTheFileHasLeft) {
  fs_.Extend("/x", 0, 1);
  const uint64_t knew = Version();
  fs_.LeaveInode("/x", 9000, knew);
  fs_.Truncate("/x", 0);
  EXPECT_EQ(fs_.LeaveInode("/x", 9000, knew), Code::kStaleGeneration);
}

TEST_P(RuleL6, WhatADeadMountWroteIntoChunksIsCutOffAsAWhole) {
  fs_.Extend("/x", 0, 1);
  fs_.CloseSession(first_);
  EXPECT_EQ(fs_.Cuts("/x"), "1:0");
  EXPECT_EQ(fs_.TrimRuns("/x"), "0+1");
  EXPECT_EQ(fs_.Contents("/x"), "data");
  EXPECT_EQ(fs_.Stat("/x").size(), 4u);
}

TEST_P(RuleL6, NonsenseIsRefused) {
  const uint64_t version = Version();
  EXPECT_EQ(fs_.CommitInline("/x", std::string(kMaxInlineJournalBytes, 'x'), version), Code::kOk);
  EXPECT_EQ(fs_.CommitInline("/x", std::string(kMaxInlineJournalBytes + 1, 'x'), Version()),
            Code::kTooLarge);
  EXPECT_EQ(fs_.CommitInline("/x", "", Version()), Code::kInvalidArgument);
}

TEST_P(RuleL6, AnInodeHoldsOnlyOneBlockBeforeClusterVersion4) {
  fs_.StartOverAt(3);
  fs_.InSession(fs_.OpenSession("old"));
  fs_.MakeFile("/x");
  EXPECT_EQ(fs_.CommitInline("/x", std::string(kMaxInlineBytes + 1, 'x'), 0), Code::kTooLarge);
  EXPECT_EQ(fs_.CommitInline("/x", std::string(kMaxInlineBytes, 'x'), 0), Code::kOk);
}

}  // namespace

}  // namespace cairn::testing
