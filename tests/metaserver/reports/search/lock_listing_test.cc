#include "metaserver/reports/search/lock_listing.h"

#include "tests/metaserver/leader/disks/locked_cluster.h"

namespace cairn {
namespace {

class LockListingTest : public LockedCluster {
 protected:
  v1::ListLocksResponse List(uint64_t inode = 0, uint32_t limit = 0) {
    v1::ListLocksRequest request;
    request.set_inode(inode);
    request.set_limit(limit);
    return *ListLocks(*state_.View(), request);
  }
};

TEST_F(LockListingTest, TellsWhoHoldsAndWhoWaitsAndWhere) {
  const uint64_t first = OpenSession("first");
  Lock(first, 7);
  Lock(OpenSession("second"), 7);
  Lock(first, 8);
  const v1::ListLocksResponse all = List();
  ASSERT_EQ(all.locks_size(), 3);
  EXPECT_EQ(all.locks(0).path(), "/file");
  EXPECT_EQ(all.locks(0).host(), "first");
  EXPECT_EQ(all.locks(0).mount_point(), "/mnt");
  EXPECT_FALSE(all.locks(0).waiting());
  EXPECT_EQ(all.locks(1).host(), "second");
  EXPECT_TRUE(all.locks(1).waiting());
  EXPECT_EQ(all.locks(2).path(), "/other");
  EXPECT_EQ(List(8).locks_size(), 1);
  EXPECT_EQ(List(9).locks_size(), 0);
  EXPECT_EQ((*CountLocks(*state_.View()))[SessionId(first)], 2u);
}

TEST_F(LockListingTest, SaysWhenThereAreMore) {
  const uint64_t session = OpenSession("mount");
  Lock(session, 7);
  Lock(session, 8);
  EXPECT_FALSE(List(0, 2).more());
  EXPECT_TRUE(List(0, 1).more());
  EXPECT_EQ(List(0, 1).locks_size(), 1);
}

TEST_F(LockListingTest, AMountThatIsGoneHasNoHost) {
  const uint64_t session = OpenSession("mount");
  Lock(session, 7);
  ShutOut(session);
  EXPECT_EQ(List().locks(0).host(), "");
  EXPECT_EQ(List().locks(0).lock().session(), session);
}

}  // namespace
}  // namespace cairn
