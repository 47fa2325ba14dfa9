#include "chunkserver/store/write_behind.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

namespace cairn {
namespace {

constexpr uint64_t kMebibyte = 1u << 20;

struct HintedFile final : File {
  Result<size_t> Read(uint64_t, std::span<std::byte>) override { return 0; }
  Status Write(uint64_t, std::span<const std::byte>) override { return OkStatus(); }
  Status Sync() override { return OkStatus(); }
  Status Truncate(uint64_t) override { return OkStatus(); }
  Status PunchHole(uint64_t, uint64_t) override { return OkStatus(); }
  Status Preallocate(uint64_t) override { return OkStatus(); }
  Result<uint64_t> Size() override { return 0; }
  void DropCached(uint64_t offset, uint64_t) override { dropped.push_back(offset); }
  void StartWriteOut(uint64_t, uint64_t length) override { written_out += length; }

  std::vector<uint64_t> dropped;
  uint64_t written_out = 0;
};

TEST(WriteBehindTest, LargeWritesLeaveAtOnceAndOnlyAMemberDropsThemLater) {
  for (const bool keep_cached : {true, false}) {
    WriteBehind behind;
    const auto file = std::make_shared<HintedFile>();
    const uint64_t size = WriteBehind::kLagBytes + 2 * kMebibyte;
    for (uint64_t offset = 0; offset < size; offset += kMebibyte) {
      behind.NoteWritten(file, offset, kMebibyte, keep_cached);
    }
    behind.NoteWritten(file, size, WriteBehind::kMinBytes - 1, keep_cached);
    EXPECT_EQ(file->written_out, size);
    const std::vector<uint64_t> oldest{0, kMebibyte};
    EXPECT_EQ(file->dropped, keep_cached ? std::vector<uint64_t>() : oldest);
  }
}

TEST(WriteBehindTest, AStreamOfSmallFramesLeavesTooButSmallWritesDoNot) {
  for (const uint64_t frame : {WriteBehind::kMinStreamedBytes, uint64_t{4096}}) {
    WriteBehind behind;
    const auto file = std::make_shared<HintedFile>();
    for (uint64_t offset = 0; offset < kMebibyte; offset += frame) {
      behind.NoteWritten(file, offset, frame, /*keep_cached=*/true);
    }
    EXPECT_EQ(file->written_out, frame == 4096 ? 0 : kMebibyte);
  }
}

TEST(WriteBehindTest, ItKeepsNoFileOpen) {
  WriteBehind behind;
  auto closed = std::make_shared<HintedFile>();
  behind.NoteWritten(closed, 0, kMebibyte, /*keep_cached=*/false);
  EXPECT_EQ(closed.use_count(), 1);
  closed.reset();
  const auto open = std::make_shared<HintedFile>();
  behind.NoteWritten(open, 0, WriteBehind::kLagBytes, /*keep_cached=*/false);
  EXPECT_TRUE(open->dropped.empty());
}

}  // namespace
}  // namespace cairn
