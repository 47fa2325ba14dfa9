#include "metaserver/machine/trash/deletion_gaps.h"

#include "tests/metaserver/machine/trash/trash_test.h"

namespace cairn::testing {
namespace {

class DeletionGapsTest : public TrashTest {
 protected:
  DeletionGapsTest() {
    v1::Caller caller;
    caller.mutable_deletion()->set_id(1);
    fs_.As(caller);
    fs_.MakeDirectory("/d");
  }

  // Returns the number of missing names by path.
  std::map<std::string, uint64_t> Gaps() {
    v1::ListTrashRequest request;
    request.set_inode(kRootInode.value);
    request.set_depth(v1::ListTrashRequest::TREE);
    request.set_is_complete(true);
    const auto page = ValueOf(TrashReader(*fs_.store().View(), request).List(request, {}));
    std::map<std::string, uint64_t> gaps;
    for (const v1::TrashGap& gap : page.gaps())
      gaps[gap.has_path() ? gap.path() : "?"] += gap.names();
    return gaps;
  }
};

TEST_F(DeletionGapsTest, ExpiredNamesAreCountedUntilTheLastEntryGoes) {
  Keep("/", 100);
  Keep("/d", 5);
  for (const char* path : {"/d/a", "/d/a", "/d/b", "/kept"}) MakeAndRemove(path);
  EXPECT_TRUE(Gaps().empty());
  Pass(10);
  Purge();
  EXPECT_EQ(Gaps()["d"], 2u);
  Pass(100);
  Purge();
  EXPECT_TRUE(IsWhollyEmpty());
}

TEST_F(DeletionGapsTest, ATreeWithTheTrashOffCountsInItsSurvivingParent) {
  Keep("/d", 0);
  fs_.MakeDirectory("/d/e");
  MakeAndRemove("/d/e/a");
  fs_.RemoveDirectory("/d/e");
  MakeAndRemove("/kept");
  EXPECT_EQ(Gaps()["d"], 2u);
}

TEST_F(DeletionGapsTest, ADeletionWithoutEntriesLeavesNoRow) {
  Keep("/d", 0);
  MakeAndRemove("/d/a");
  Pass(1000);
  Purge();
  EXPECT_TRUE(IsWhollyEmpty());
}

TEST_F(DeletionGapsTest, TheListIsBoundedAndLosesNoCount) {
  Keep("/d", 0);
  MakeAndRemove("/kept");
  for (int i = 0; i < 70; ++i) {
    fs_.MakeDirectory(fmt::format("/d/{}", i));
    MakeAndRemove(fmt::format("/d/{}/a", i));
  }
  EXPECT_EQ(Gaps().size(), 65u);
  EXPECT_EQ(Gaps()["?"], 6u);
}

}  // namespace

}  // namespace cairn::testing
