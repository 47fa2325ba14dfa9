#include "chunkserver/replication/write/moved_chunk.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/crc32c.h"
#include "tests/common/require.h"

namespace cairn {
namespace {

using testing::ElementsAre;

class MovedChunkTest : public testing::Test {
 protected:
  static constexpr ChunkId kId{InodeId(9), 2};

  // One letter for each block: '-' is absent, '_' a hole, and '.' is stored zeros.
  static MovedChunk::Piece MakePiece(const std::string& letters) {
    MovedChunk::Piece piece;
    std::string bytes;
    for (const char letter : letters) {
      piece.uses.push_back(letter == '-'   ? MovedChunk::Use::kAbsent
                           : letter == '_' ? MovedChunk::Use::kHole
                                           : MovedChunk::Use::kStored);
      const std::string block(kBlockSize, letter >= 'a' ? letter : '\0');
      piece.read.crcs.push_back(Crc32c(block.data(), block.size()));
      bytes += block;
    }
    if (letters.find_first_not_of("-_") != std::string::npos) {
      piece.read.data = Payload::CopyOf(bytes);
    }
    return piece;
  }

  // Returns the runs of each part as "first+count", with an 'h' for a hole, or "empty".
  std::vector<std::string> Move(std::string letters, CodeGeometry code, uint32_t pieces) {
    const std::string key(kDigestKeyBytes, 'k');
    MovedChunk moved(kId, pieces * kMaxTransferBytes, 1, code, key);
    letters.resize(size_t{pieces} * MovedChunk::kPieceBlocks, '-');
    std::vector<MovedChunk::PartWrite> writes;
    for (size_t at = 0; at < letters.size();) {
      std::vector<MovedChunk::Piece> batch;
      for (; batch.size() < moved.pieces_per_batch() && at < letters.size();
           at += MovedChunk::kPieceBlocks) {
        batch.push_back(MakePiece(letters.substr(at, MovedChunk::kPieceBlocks)));
      }
      std::ranges::move(ValueOf(moved.AddBatch(batch)), std::back_inserter(writes));
    }
    std::ranges::move(moved.Finish(), std::back_inserter(writes));
    stored_blocks_ = moved.stored_blocks();
    last_payload_ = writes.back().write.payload;

    std::vector<std::string> parts(std::max(code.parts(), 1U));
    for (uint32_t part = 0; part < parts.size(); ++part) {
      ChunkDigest digest(key);
      for (const MovedChunk::PartWrite& write : writes) {
        if (write.part == part) parts[part] += Describe(write.write, digest);
      }
      EXPECT_EQ(ValueOf(moved.TakeDigest(part)), ValueOf(digest.Finish()));
      if (!parts[part].empty()) parts[part].pop_back();
    }
    return parts;
  }

  static std::string Describe(const LayerCalls::Write& write, ChunkDigest& digest) {
    std::string text;
    int used = 0;
    const std::vector<std::byte> zeros(kBlockSize);
    for (const v1::WriteLayerRequest::Run& run : write.request.runs()) {
      text +=
          fmt::format("{}+{}{} ", run.first_block(), run.block_count(), run.is_hole() ? "h" : "");
      for (uint32_t i = 0; i < run.block_count(); ++i) {
        std::span<const std::byte> block = zeros;
        if (!run.is_hole()) {
          block = write.payload.bytes().subspan(static_cast<size_t>(used) * kBlockSize, kBlockSize);
          EXPECT_EQ(Crc32c(block), write.request.crcs(used++));
        }
        digest.Add(run.first_block() + i, block);
      }
    }
    return text.empty() ? "empty " : text;
  }

  uint32_t stored_blocks_ = 0;
  Payload last_payload_;
};

TEST_F(MovedChunkTest, ACopyKeepsItsBlocksAndOnlyLongHoles) {
  EXPECT_THAT(Move("a.-b__c" + std::string(16, '_') + "d", {}, 2),
              ElementsAre("0+2 3+4 7+16h 23+1"));
  EXPECT_THAT(Move("-_", {}, 1), ElementsAre("1+1h"));
  EXPECT_THAT(Move("", {}, 1), ElementsAre("empty"));
}

TEST_F(MovedChunkTest, ADenseChunkFillsAllPartsAndTheParityEndsWithTheManifest) {
  const std::string data = "0+256 256+256";
  EXPECT_THAT(Move(std::string(2048, 'a'), {4, 2}, 8),
              ElementsAre(data, data, data, data, data + " 512+3", data + " 512+3"));
  EXPECT_EQ(stored_blocks_, 2048u);
  EXPECT_EQ(ValueOf(ChunkManifest::Parse(kId, last_payload_.bytes())).blocks.size(), 2048u);
}

TEST_F(MovedChunkTest, ASparseChunkHasParityOnlyInRowsWithData) {
  std::string letters(300, '-');
  letters[5] = letters[64 + 5] = letters[256 + 9] = 'a';
  letters.replace(128, 20, 20, '.');
  EXPECT_THAT(Move(letters, {4, 2}, 2),
              ElementsAre("5+1 73+1", "5+1", "0+20h", "empty", "5+1 73+1 128+1", "5+1 73+1 128+1"));
  EXPECT_EQ(stored_blocks_, 3u);
}

TEST_F(MovedChunkTest, ACutChunkEndsInTheMiddleOfAStripe) {
  EXPECT_THAT(Move(std::string(70, 'a'), {4, 2}, 4),
              ElementsAre("0+64", "0+6", "empty", "empty", "0+64 256+1", "0+64 256+1"));
}

TEST_F(MovedChunkTest, TheCellsNeedNotDivideAmongTheParts) {
  EXPECT_THAT(Move(std::string(1024, 'a'), {3, 1}, 4),
              ElementsAre("0+256 256+128", "0+256 256+64", "0+256 256+64", "0+256 256+128 384+2"));
  EXPECT_THAT(Move("a", {2, 3}, 1),
              ElementsAre("0+1", "empty", "0+1 128+1", "0+1 128+1", "0+1 128+1"));
}

}  // namespace
}  // namespace cairn
