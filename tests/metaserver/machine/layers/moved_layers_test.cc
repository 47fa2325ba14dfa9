#include "metaserver/machine/layers/moved_layers.h"

#include "metaserver/machine/rows/seeded_bug.h"
#include "tests/metaserver/machine/layers/moves_test.h"

namespace cairn::testing {
namespace {

class RuleE10MovedLayers : public MovesTest {
 protected:
  // The rows go back to a backup of now, while the disks hold the file as coded.
  v1::RestoreCommand::MovedLayers CodeAndLoadBackup() {
    const SortedRowView backup = world_.rows;
    moves_.Settle();
    v1::RestoreCommand::MovedLayers moved;
    moved.add_layers()->set_id(file_.value);
    v1::RestoreCommand::MovedLayers::Layer& found = *moved.add_layers();
    found.set_id(LayerAfterMoves(file_, 1).value);
    const v1::LayerRecord coded = Layer(InodeId(found.id()));
    *found.mutable_place() = PlaceOf(coded.layout());
    *found.mutable_runs() = coded.runs();
    found.set_generation(coded.generation());
    found.set_stored_bytes(coded.stored_bytes());
    world_.rows = backup;
    world_.Change([](MetadataTransaction& txn) {
      txn.mutable_state().mutable_books()->set_era(kRestoreEraStep);
      return OkStatus();
    });
    world_.Heartbeat();
    return moved;
  }

  void CodeAndRestore() {
    const v1::RestoreCommand::MovedLayers moved = CodeAndLoadBackup();
    for (int attempt = 0; attempt < 2; ++attempt) {
      world_.Change([&](MetadataTransaction& txn) { return AdoptMovedLayers(moved, txn); });
      ExpectBytesAreKept();
    }
    moves_.Settle();
    EXPECT_TRUE(moves_.LiesInDestination(file_));
    EXPECT_EQ(BytesIn(kCodedPool), 3 * kChunk);
  }
};

TEST_F(RuleE10MovedLayers, ABackupFromBeforeTheFreezeFollowsTheMove) {
  Write(0, 3 * kChunk);
  CodeAndRestore();
}

TEST_F(RuleE10MovedLayers, ABackupFromAfterTheFreezeFollowsTheMove) {
  Write(0, 3 * kChunk);
  ASSERT_EQ(FireTimer(), ErrorCode::kOk);
  CodeAndRestore();
}

TEST_F(RuleE10MovedLayers, ABackupFromDuringTheMoveFollowsIt) {
  BeginCoding();
  CodeAndRestore();
}

#ifdef CAIRN_SEEDED_BUGS
TEST_F(RuleE10MovedLayers, FindsTheBug) {
  Write(0, 3 * kChunk);
  const v1::RestoreCommand::MovedLayers moved = CodeAndLoadBackup();
  for (const MetaBug bug : {MetaBug::kRestoreIgnoresMove, MetaBug::kNone}) {
    active_meta_bug = bug;
    world_.Change([&](MetadataTransaction& txn) { return AdoptMovedLayers(moved, txn); });
    EXPECT_EQ(world_.Read(kRootInode) == world_.Expected(kRootInode), bug == MetaBug::kNone);
  }
}
#endif

TEST_F(RuleE10MovedLayers, ASavedPoolGetsGroupsWithoutMembers) {
  v1::Pool saved;
  saved.set_id(4);
  saved.set_generation(1);
  saved.set_first_group(10);
  saved.set_group_count(3);
  saved.mutable_code()->set_data_parts(2);
  saved.mutable_code()->set_parity_parts(1);
  world_.Change([&](MetadataTransaction& txn) { return AdoptPool(saved, txn); });
  const v1::PlacementGroup last =
      LoadRow<v1::PlacementGroup>(world_.rows, schema::GroupKey(PgId(12)))
          .value()
          .value_or(v1::PlacementGroup());
  EXPECT_TRUE(last.holds_parts());
  EXPECT_TRUE(last.members().empty());
  EXPECT_EQ(LoadState(world_.rows).value().next_group(), 13U);
}

}  // namespace
}  // namespace cairn::testing
