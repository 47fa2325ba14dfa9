#include "tests/metaserver/machine/apply/namespace.h"

namespace cairn::testing {
namespace {

class RaiseClusterVersionTest : public NamespaceTest {
 protected:
  // Returns the version before.
  uint32_t RaiseTo(uint32_t version) {
    v1::Command command;
    command.mutable_raise_cluster_version()->set_version(version);
    return fs_.Apply(fs_.Complete(command)).previous_version();
  }
};
CAIRN_OVER_BOTH_STORES(RaiseClusterVersionTest);

TEST_P(RaiseClusterVersionTest, VersionOneIsNeverWritten) {
  fs_.StartOverAt(kFirstClusterVersion);
  EXPECT_EQ(RaiseTo(1), 1u);
  EXPECT_EQ(fs_.State().cluster_version(), 0u);
}

TEST_P(RaiseClusterVersionTest, TheVersionRisesOnceAndNeverFalls) {
  fs_.StartOverAt(kFirstClusterVersion);
  const uint64_t map_version = fs_.State().map_version();
  EXPECT_EQ(RaiseTo(2), 1u);
  EXPECT_EQ(RaiseTo(2), 2u);
  EXPECT_EQ(RaiseTo(1), 2u);
  EXPECT_EQ(fs_.State().cluster_version(), 2u);
  EXPECT_EQ(fs_.State().map_version(), map_version + 1);
  EXPECT_EQ(fs_.State().next_event(), 1u);
}

}  // namespace
}  // namespace cairn::testing
