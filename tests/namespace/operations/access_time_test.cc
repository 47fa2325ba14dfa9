#include "namespace/operations/access_time.h"

#include "tests/metaserver/machine/apply/namespace.h"

namespace cairn::testing {

namespace {

class AccessTimeTest : public NamespaceTest {
 protected:
  v1::Command ReadAt(const std::string& path, int64_t seconds) {
    v1::Command command;
    command.mutable_commit_write()->set_inode(fs_.Resolve(path).value);
    command.mutable_commit_write()->mutable_access_time()->set_seconds(seconds);
    return command;
  }
};
CAIRN_OVER_BOTH_STORES(AccessTimeTest);

TEST_P(AccessTimeTest, AReadChangesNothingElse) {
  fs_.MakeFile("/x");
  fs_.MakeDirectory("/d");
  for (const std::string path : {"/x", "/d"}) {
    v1::Attributes expected = fs_.Stat(path);
    expected.mutable_access_time()->set_seconds(5000);
    EXPECT_EQ(fs_.Run(ReadAt(path, 5000)), Code::kOk);
    EXPECT_EQ(fs_.Stat(path).SerializeAsString(), expected.SerializeAsString());
  }
}

TEST_P(AccessTimeTest, OneToldLateDoesNotTurnTheTimeBack) {
  fs_.MakeFile("/x");
  fs_.Run(ReadAt("/x", 5000));
  EXPECT_EQ(fs_.Run(ReadAt("/x", 4000)), Code::kOk);
  EXPECT_EQ(fs_.Stat("/x").access_time().seconds(), 5000);
  v1::Command odd = ReadAt("/x", 6000);
  odd.mutable_commit_write()->mutable_access_time()->set_nanoseconds(1'000'000'000);
  EXPECT_EQ(fs_.Run(odd), Code::kInvalidArgument);
}

TEST_P(AccessTimeTest, ItTravelsWithACommitOfWrittenData) {
  fs_.MakeFile("/x");
  v1::Command command = ReadAt("/x", 5000);
  command.mutable_commit_write()->mutable_modify_time()->set_seconds(4000);
  EXPECT_FALSE(TellsOnlyOfReading(command.commit_write()));
  EXPECT_EQ(fs_.Run(command), Code::kOk);
  EXPECT_EQ(fs_.Stat("/x").access_time().seconds(), 5000);
  EXPECT_EQ(fs_.Stat("/x").modify_time().seconds(), 4000);
}

}  // namespace

}  // namespace cairn::testing
