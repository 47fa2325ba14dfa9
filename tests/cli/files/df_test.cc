#include "tests/cli/fleet_test.h"

namespace cairn {
namespace {

class DfTest : public FleetTest {
 protected:
  DfTest() {
    for (uint32_t id = 1; id <= 3; ++id) {
      AddServer(id);
      ChangeServerOf(id, [id](v1::ChunkserverStatus& disk) {
        disk.set_stored_bytes(uint64_t{id} << 30);
        disk.set_up(id != 3);
      });
    }
  }
};

TEST_F(DfTest, TellsChunksFromOtherUseAndAddsUpTheDisksThatAreUp) {
  EXPECT_EQ(Ask({"df"}), 0);
  EXPECT_EQ(out_.str(),
            "DISK   HOST    SIZE      CHUNKS   OTHER    FREE\n"
            "1      stone1  10.0 GiB  1.0 GiB  3.0 GiB  6.0 GiB\n"
            "2      stone2  10.0 GiB  2.0 GiB  2.0 GiB  6.0 GiB\n"
            "3      stone3  down      -        -        -\n"
            "total  -       20.0 GiB  3.0 GiB  5.0 GiB  12.0 GiB\n");
}

TEST_F(DfTest, StatusHasTheSameSum) {
  EXPECT_EQ(Ask({"status"}), 0);
  EXPECT_THAT(out_.str(),
              testing::HasSubstr("\ndisks: 20.0 GiB in all, 3.0 GiB in chunks, 12.0 GiB free\n"));
}

TEST_F(DfTest, NeedsALeader) {
  LoseLeader();
  EXPECT_EQ(Ask({"df"}), 5);
  EXPECT_EQ(out_.str(), "");
}

}  // namespace
}  // namespace cairn
