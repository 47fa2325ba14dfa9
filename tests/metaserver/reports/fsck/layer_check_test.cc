// What fsck, recovery, the reaper and the searches make of layers.
#include "metaserver/reports/fsck/layer_check.h"

#include <gmock/gmock.h>

#include "metaserver/api/admin/chunk_lookup.h"
#include "metaserver/leader/reclaim/reap_scan.h"
#include "metaserver/reports/fsck/files_in_range.h"
#include "metaserver/reports/search/file_paths.h"
#include "metaserver/reports/search/file_search.h"
#include "rpc/locate.h"
#include "tests/metaserver/leader/reclaim/layer_fixture.h"

namespace cairn {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// File 100 has the top 102 over the layers 101 and 100, and each adds one chunk.
class LayerCheckTest : public LayerFixture {
 protected:
  void SetUp() override {
    LayerFixture::SetUp();
    MakeLayer(100, 1);
    MakeLayer(101, 2, 100);
    MakeFile(100, 3, 101, 102);
    SaveFile(100, 100, 1, 1);
  }
  std::set<InodeId> Broken() {
    return FindBrokenLayers(*state_.View(), InodeId(), InodeId(999)).value();
  }
  // Each disk has the chunks, but the first lacks the last one unless `is_equal`.
  std::vector<std::string> Suspicions(const std::vector<std::pair<int, uint32_t>>& chunks,
                                      bool is_equal = true) {
    const auto map = Map();
    ServerListings listings;
    for (const auto& [id, server] : map->servers) {
      for (const auto& [number, index] : chunks) {
        const PgId group = LocateChunk(GroupsOf(*map->FindPool(PoolId(1)), 1), 0, index);
        listings[id].push_back({{InodeId(static_cast<uint64_t>(number)), index}, group});
      }
    }
    if (!is_equal) listings.begin()->second.pop_back();
    ChunkRange range{{InodeId(99), UINT32_MAX}, {InodeId(999), 0}};
    const auto files = LoadFiles(*state_.View(), range).value();
    const auto views = [&](ServerId id) { return registry_->View(*map->FindServer(id)); };
    std::vector<std::string> found;
    for (const auto& [one, bytes] : CompareChunks(range, listings, files, *map, views).suspicions) {
      if (one.server != listings.begin()->first) continue;
      const bool is_orphan = one.kind == ChunkSuspicion::Kind::kOrphan;
      found.push_back(
          fmt::format("{} {}/{}", is_orphan ? "orphan" : "missing", one.id.inode, one.id.index));
    }
    return found;
  }
};

TEST_F(LayerCheckTest, RuleC10AChunkMustBeInTheFirstLayerThatListsIt) {
  EXPECT_THAT(Suspicions({{100, 0}, {101, 1}, {102, 2}}), IsEmpty());
  EXPECT_THAT(Suspicions({{100, 0}, {103, 0}}),
              ElementsAre("orphan 103/0", "missing 101/1", "missing 102/2"));
  EXPECT_THAT(Suspicions({{100, 0}, {101, 0}}, /*is_equal=*/false),
              ElementsAre("missing 101/0", "missing 101/1", "missing 102/2"));
}

TEST_F(LayerCheckTest, AFoldGivesNoFalseAlarm) {
  ChangeLayer(100, [](v1::LayerRecord& layer) {
    layer.mutable_runs(0)->set_count(2);
    layer.set_state(v1::LayerRecord::FOLDING);
  });
  EXPECT_THAT(Suspicions({{101, 1}, {102, 2}}), IsEmpty());
  ChangeLayer(100, [](v1::LayerRecord& layer) { layer.set_state(v1::LayerRecord::FROZEN); });
  ChangeLayer(101, [](v1::LayerRecord& layer) { layer.set_state(v1::LayerRecord::FOLDED); });
  EXPECT_THAT(Suspicions({{100, 0}, {100, 1}, {102, 2}}), IsEmpty());
}

TEST_F(LayerCheckTest, RowsThatDoNotNameEachOtherAreFound) {
  EXPECT_THAT(Broken(), IsEmpty());
  state_.Erase(schema::LayerKey(InodeId(102)));
  EXPECT_THAT(Broken(), ElementsAre(InodeId(100)));
  state_.Erase(schema::LayerKey(InodeId(101)));
  EXPECT_THAT(Broken(), ElementsAre(InodeId(100), InodeId(101)));
}

TEST_F(LayerCheckTest, RecoveryKeepsTheChunksOfALayerWhoseFileIsGone) {
  state_.Erase(schema::InodeKey(InodeId(100)));
  v1::LookUpChunksRequest request;
  request.add_chunks()->set_inode(100);
  request.add_chunks()->set_inode(101);
  const v1::LookUpChunksResponse response = LookUpChunks(*state_.View(), request).value();
  for (const v1::ChunkUse& use : response.uses()) EXPECT_TRUE(use.listed() && !use.unlinked());
  EXPECT_FALSE(response.uses(0).may_lie_below());
  EXPECT_TRUE(response.uses(1).may_lie_below());
}

TEST_F(LayerCheckTest, RuleS7TheReaperTouchesOnlyTheTopLayer) {
  MakeFile(200, 2, 101);
  v1::TrimRecord trim;
  trim.add_runs()->set_count(1);
  for (const uint64_t file : {100U, 200U}) state_.Put(schema::TrimKey(InodeId(file)), trim);
  const auto items = ReapScan().Next(*state_.View(), 10, 0, [](auto, auto) { return false; });
  ASSERT_EQ(items->size(), 2U);
  EXPECT_EQ((*items)[0].chunks.at(0).inode(), 102U);
  EXPECT_TRUE((*items)[1].chunks.empty() && (*items)[1].complete);
}

TEST_F(LayerCheckTest, DamageIsToldOfWhatShowsTheLayer) {
  std::vector<v1::ChunkFinding> findings(2);
  findings[0].set_inode(100);
  findings[1].set_inode(102);
  AddPaths(*state_.View(), {}, findings);
  EXPECT_EQ(findings[0].path(), "/file (shared with snapshots, clones or the trash)");
  EXPECT_EQ(findings[1].path(), "/file");

  SaveFile(100, 101, 2, 2);
  DataRisks risks;
  risks.chunks[{InodeId(100), 0}] = v1::RISK_DAMAGED;
  v1::SearchFilesRequest request;
  request.mutable_search()->add_stack()->set_directory(kRootInode.value);
  for (int page = 0; page < 9 && !request.search().stack().empty(); ++page) {
    *request.mutable_search() = SearchFiles(*state_.View(), *Map(), risks, request, 1)->search();
  }
  EXPECT_TRUE(request.search().found(0).complete());
  EXPECT_EQ(request.search().found(0).files(), 2U);
}

}  // namespace
}  // namespace cairn
