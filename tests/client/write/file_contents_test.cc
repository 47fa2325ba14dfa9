#include "client/write/file_contents.h"

#include <gmock/gmock.h>

namespace cairn::client {

namespace {

v1::EntryResponse InlineFile(uint64_t version, const std::string& bytes) {
  v1::EntryResponse entry;
  entry.mutable_attributes()->set_version(version);
  entry.mutable_attributes()->set_size(bytes.size());
  entry.mutable_file()->mutable_layout()->set_chunk_size(kMinChunkSize);
  entry.mutable_file()->set_inline_data(bytes);
  return entry;
}

TEST(FileContentsTest, AnOlderReplyAndOneWithoutAMapAreIgnored) {
  FileContents contents;
  ASSERT_TRUE(contents.Update(InlineFile(5, "five")));
  EXPECT_FALSE(contents.Update(InlineFile(4, "4")));
  v1::EntryResponse listed = InlineFile(6, "6");
  listed.clear_file();
  EXPECT_FALSE(contents.Update(listed));
  EXPECT_EQ(contents.Size(), 4u);
}

TEST(FileContentsTest, TheBufferLiesOverTheQueueAndThatOverTheInode) {
  FileContents contents;
  contents.Update(InlineFile(1, "iiii"));
  contents.buffer().Insert(1, Payload::CopyOf("qq").bytes(), 1);
  contents.QueueBufferInline();
  contents.buffer().Insert(2, Payload::CopyOf("b").bytes(), 2);
  const std::vector<ReadPiece> pieces = contents.PlanRead(0, 4);
  std::string seen = "....";
  for (const WriteBuffer::Slice& slice : pieces.at(0).overlay) {
    seen.replace(slice.offset, slice.bytes.size(), slice.bytes.view());
  }
  EXPECT_EQ(seen, "iqbi");
}

TEST(FileContentsTest, BytesBeyondTheLastChunkAreAHole) {
  v1::EntryResponse entry = InlineFile(1, "");
  entry.mutable_attributes()->set_size(INT64_MAX);
  entry.mutable_file()->add_runs()->set_count(1);
  FileContents contents;
  contents.Update(entry);
  const uint64_t offset = uint64_t{1} << 62;
  EXPECT_EQ(contents.PlanRead(offset, offset + 1).at(0).presence, ChunkPresence::kHole);
}

TEST(FileContentsTest, OneByteBeyondTheInlineLimitNeedsAPromotion) {
  FileContents contents;
  contents.Update(InlineFile(1, "i"));
  contents.buffer().Insert(kMaxInlineBytes - 1, Payload::CopyOf("b").bytes(), 1);
  EXPECT_FALSE(contents.MustPromote());
  contents.buffer().Insert(kMaxInlineBytes, Payload::CopyOf("b").bytes(), 2);
  EXPECT_TRUE(contents.MustPromote());
}

}  // namespace

}  // namespace cairn::client
