#include "metaserver/leader/retained/layer_pruner.h"

#include "tests/metaserver/leader/reclaim/layer_fixture.h"

namespace cairn {
namespace {

// Two files have written over one shared layer.
class RuleS10Pruner : public LayerFixture {
 protected:
  void SetUp() override {
    LayerFixture::SetUp();
    MakeLayer(100, 8);
    MakeFile(7, 8, /*base=*/100, /*top=*/107);
    MakeFile(8, 8, /*base=*/100, /*top=*/108);
  }

  size_t PrunedChunks(bool is_disk_full = false) {
    PacedScan scan(state_, tasks_, "pruner", OkStatus);
    (void)LayerPruner({state_, *maps_, Folds(), clock_}, *this, scan).RunPass(is_disk_full).ok();
    return folded_[0].size();
  }
};

TEST_F(RuleS10Pruner, PrunesAfterANewEra) {
  while_era_passes_ = [this] { EXPECT_TRUE(folded_.empty()); };
  EXPECT_EQ(PrunedChunks(), 8U);
  EXPECT_EQ(passed_era_, 11U);
}

TEST_F(RuleS10Pruner, ASnapshotOfTheLayerCostsNeitherAPruneNorAnEra) {
  SaveFile(9, 100, 1, 2);
  EXPECT_EQ(PrunedChunks(), 0U);
  EXPECT_EQ(passed_era_, 10U);
}

TEST_F(RuleS10Pruner, AUserThatAppearsMeanwhileStopsIt) {
  while_era_passes_ = [this] { MakeFile(9, 8, /*base=*/100, /*top=*/109); };
  EXPECT_EQ(PrunedChunks(), 0U);
}

TEST_F(RuleS10Pruner, AUserThatIsNotCountedStopsIt) {
  state_.PutBytes(LayerUserKey(InodeId(100), {Kind::kTrash, InodeId(9)}), "");
  EXPECT_EQ(PrunedChunks(), 0U);
}

TEST_F(RuleS10Pruner, ALayerWithOneUserIsPrunedOnlyOnFullDisks) {
  SaveFile(9, 100, 1, 2);
  MakeLayer(200, 8);
  MakeFile(10, 8, /*base=*/200, /*top=*/210);
  EXPECT_EQ(PrunedChunks(), 0U);
  EXPECT_EQ(PrunedChunks(/*is_disk_full=*/true), 8U);
}

}  // namespace

}  // namespace cairn
