#include "metaserver/leader/disks/join_check.h"

#include "tests/metaserver/api/backup/backup_fixture.h"

namespace cairn {
namespace {

using ::testing::HasSubstr;
using JoinCheckTest = BackupFixture;

TEST_F(JoinCheckTest, ARemovedServerIsToldSo) {
  RequireOk(Join(4));
  v1::Command remove;
  remove.mutable_remove_server()->set_server(4);
  RequireOk(StatusOfPropose(remove));
  EXPECT_EQ(Restart(4).message(),
            "server 4 was removed from this cluster; give the server a new directory to join as a "
            "new server. Keep this one as long as 'cairn fsck' lists lost or "
            "unreadable files: it may hold their only copy");
  servers_[9].id = 9;
  EXPECT_THAT(Join(9).message(), HasSubstr("never assigned disk disk-9 the server id 9"));
}

TEST_F(JoinCheckTest, ADiskOfAnotherClusterIsToldBothWaysOut) {
  v1::JoinRequest request = JoinRequestOf(1);
  request.set_cluster_id("other");
  EXPECT_THAT(JoinWith(request).message(),
              ::testing::AllOf(HasSubstr("correct 'metaservers'"), HasSubstr("a new directory"),
                               HasSubstr("'cairn disk remove 1 --dry-run'")));
}

TEST_F(JoinCheckTest, ACloneOfADirectoryCannotJoinBesideTheOriginal) {
  servers_[1].boot = "boot-of-the-clone";
  EXPECT_THAT(Join(1).message(), HasSubstr("its directory has been duplicated"));
}

TEST(UnmountedDiskTest, ANewDirectoryIsAMountPointIfItLiesDeeperThanTheDiskThatWasThere) {
  v1::JoinRequest request;
  request.mutable_frames()->set_host("stone");
  request.mutable_place()->set_path_checksum(7);
  request.mutable_place()->set_depth(2);
  MapSnapshot map;
  v1::ServerRecord& known = map.servers[ServerId(4)];
  *known.mutable_frames() = request.frames();
  EXPECT_EQ(FindUnmountedDisk(request, map), nullptr);  // Its place is not known.
  *known.mutable_place() = request.place();
  EXPECT_EQ(FindUnmountedDisk(request, map), nullptr);  // It was replaced.
  request.mutable_place()->set_depth(4);
  EXPECT_EQ(FindUnmountedDisk(request, map), &known);
  request.mutable_place()->set_path_checksum(8);
  EXPECT_EQ(FindUnmountedDisk(request, map), nullptr);
}

TEST_F(JoinCheckTest, ARestoreTakesNeitherOldProcessesNorNewDisks) {
  SaveAll();
  RestoreWith({});
  const auto join = [&](uint32_t disk) {
    v1::JoinRequest request = JoinRequestOf(disk);
    request.set_max_cluster_version(kMaxClusterVersion);
    return JoinWith(request);
  };
  EXPECT_THAT(join(1).message(), HasSubstr("restart this chunkserver"));
  EXPECT_THAT(join(4), StatusIs(ErrorCode::kUnavailable));
}

}  // namespace
}  // namespace cairn
