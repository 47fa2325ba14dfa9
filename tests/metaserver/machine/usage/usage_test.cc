#include "metaserver/machine/usage/usage.h"

#include "tests/metaserver/machine/apply/books_test.h"

namespace cairn::testing {
namespace {

class UsageTest : public BooksTest {
 protected:
  Result<v1::GetUsageResponse> Usage(v1::GetUsageRequest::Parts parts,
                                     const v1::Caller& caller = {}, uint64_t first = 0) {
    v1::GetUsageRequest request;
    request.set_inode(kRootInode.value);
    request.set_parts(parts);
    request.set_first(first);
    *request.mutable_caller() = caller;
    return ReadUsage(*fs_.store().View(), request, caller.uid() == 0, /*most_parts=*/2);
  }
};

TEST_F(UsageTest, SubdirectoriesComeInPages) {
  for (const char* path : {"/a", "/b", "/c", "/c/d"}) ASSERT_EQ(fs_.MakeDirectory(path), Code::kOk);
  const v1::GetUsageResponse first = *Usage(v1::GetUsageRequest::SUBDIRECTORIES);
  EXPECT_EQ(first.total().directories(), 5u);
  EXPECT_EQ(first.parts(1).name(), "b");
  const v1::GetUsageResponse last = *Usage(v1::GetUsageRequest::SUBDIRECTORIES, {}, first.next());
  ASSERT_EQ(last.parts_size(), 1);
  EXPECT_EQ(last.parts(0).sums().directories(), 2u);
  EXPECT_FALSE(last.has_next());
}

TEST_F(UsageTest, AnIncompleteFileIsFoundUnderEachOfItsLinks) {
  fs_.MakeDirectory("/d");
  fs_.MakeFile("/f");
  fs_.Link("/f", "/d/link");
  v1::Command mark;
  mark.mutable_set_attributes()->set_inode(fs_.Resolve("/f").value);
  mark.mutable_set_attributes()->mutable_mark_incomplete();
  ASSERT_EQ(fs_.Run(mark), Code::kOk);
  v1::GetUsageRequest request;
  request.set_inode(fs_.Resolve("/d").value);
  request.set_finds_linked_incomplete(true);
  const auto count = [&] {
    const v1::GetUsageResponse usage = *ReadUsage(*fs_.store().View(), request, true);
    return std::pair(usage.total().incomplete_files(), usage.linked_incomplete_size());
  };
  EXPECT_EQ(count(), std::pair(0UL, 1));
  fs_.Unlink("/f");
  EXPECT_EQ(count(), std::pair(1UL, 0));
  EXPECT_FALSE(fs_.Find<v1::Sums>(schema::LinkedIncompleteKey(fs_.Resolve("/d/link"))));
  fs_.Truncate("/d/link", 0);
  EXPECT_EQ(count(), std::pair(0UL, 0));
}

TEST_F(UsageTest, ARemovedFileCountsForItsOwnerUntilItIsClosed) {
  const uint64_t session = fs_.OpenSession("holder");
  ASSERT_EQ(fs_.MakeFile("/f"), Code::kOk);
  ASSERT_EQ(fs_.Chown("/f", 7, 8), Code::kOk);
  ASSERT_EQ(fs_.Commit("/f", (2u << 20) + 1, {{2, 1}}, 0), Code::kOk);
  fs_.HeldBy({session});
  ASSERT_EQ(fs_.Unlink("/f"), Code::kOk);
  const v1::GetUsageResponse held = *Usage(v1::GetUsageRequest::USERS);
  EXPECT_EQ(held.total().files(), 0u);
  EXPECT_EQ(held.parts(1).id(), 7u);
  EXPECT_EQ(Amount::From(held.parts(1).sums()), (Amount{(2u << 20) + 1, kBlockSize, 1, 0}));
  ASSERT_EQ(fs_.CloseSession(session), Code::kOk);
  EXPECT_EQ(Usage(v1::GetUsageRequest::USERS)->parts_size(), 1);
}

TEST_F(UsageTest, AUserSeesOnlyItselfItsGroupsAndWhatItMayList) {
  ASSERT_EQ(fs_.MakeFile("/f"), Code::kOk);
  ASSERT_EQ(fs_.Chown("/f", 7, 8), Code::kOk);
  EXPECT_EQ(Usage(v1::GetUsageRequest::USERS, User(7, 9))->parts_size(), 1);
  EXPECT_EQ(Usage(v1::GetUsageRequest::GROUPS, User(7, 9))->parts_size(), 0);
  EXPECT_EQ(Usage(v1::GetUsageRequest::GROUPS, User(7, 9, {8}))->parts(0).id(), 8u);
  ASSERT_EQ(fs_.Chmod("/", 0711), Code::kOk);
  EXPECT_EQ(Usage(v1::GetUsageRequest::NONE, User(7, 9)).error().code(), Code::kAccessDenied);
}

}  // namespace
}  // namespace cairn::testing
