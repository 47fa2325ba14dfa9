#include "chunkserver/store/diverged_pieces.h"

#include <gtest/gtest.h>

#include "common/sha256.h"
#include "tests/chunkserver/store/store_fixture.h"

namespace cairn {
namespace {

class DivergedPiecesTest : public StoreTest {
 protected:
  Status Save(const std::string& data) {
    v1::DivergedPiece piece;
    piece.set_inode(kChunk.inode.value);
    piece.set_group(kGroup.value);
    piece.set_number(2);
    v1::DivergedPiece::Block& block = *piece.add_blocks();
    block.set_data(data);
    for (const char* variant : {"old", "new"}) block.add_variants(Sha256(variant));
    return store_->diverged().Save(piece);
  }
  std::string Saved() {
    return store_->diverged().Load(kChunk, 0).value().value().blocks(0).data();
  }
  std::vector<std::string> Names() { return PosixFiles().List(directory_ + "/diverged").value(); }
};

TEST_F(DivergedPiecesTest, AVersionSurvivesRestartsAndIsNotReplacedByAnotherVariant) {
  ASSERT_OK(Save("new"));
  KillAndOpen();
  ASSERT_OK(Save("old"));
  EXPECT_EQ(Saved(), "new");
  ASSERT_OK(Save("rewritten"));
  EXPECT_EQ(Saved(), "rewritten");
}

TEST_F(DivergedPiecesTest, AnArchivedPieceIsKeptButNotListed) {
  ASSERT_OK(Save("new"));
  ASSERT_OK(store_->diverged().Archive(kChunk));
  KillAndOpen();
  EXPECT_TRUE(store_->diverged().List().empty());
  EXPECT_EQ(Names().size(), 1u);
}

TEST_F(DivergedPiecesTest, ADamagedFileIsAnError) {
  ASSERT_OK(Save("new"));
  ASSERT_OK(ReplaceFile(PosixFiles(), directory_ + "/diverged/" + Names().front(), ""));
  EXPECT_EQ(CodeOf(store_->diverged().Load(kChunk, 0)), ErrorCode::kCorruption);
}

}  // namespace
}  // namespace cairn
