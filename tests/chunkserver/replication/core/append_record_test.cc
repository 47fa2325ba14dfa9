#include "chunkserver/replication/core/append_record.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

constexpr StoredAppend kChunksAppend{SessionId(1), 2, 9000, {5, 6}};

StoredAppend AppendAfterWrite(const std::optional<StoredAppend>& sent) {
  v1::WriteChunkRequest write;
  if (sent) *write.mutable_append() = AppendRecordOf(*sent);
  KeepNewerAppend(kChunksAppend, write);
  return StoredAppendOf(write.append());
}

TEST(AppendRecord, RuleL5NeitherAnOverwriteNorALateRetryReplacesIt) {
  EXPECT_EQ(AppendAfterWrite(std::nullopt), kChunksAppend);
  EXPECT_EQ(AppendAfterWrite({{SessionId(1), 2, 8000, {}}}), kChunksAppend);
  EXPECT_EQ(AppendAfterWrite({{SessionId(3), 1, 9999, {}}}), kChunksAppend);
}

TEST(AppendRecord, ALargerSizeOrALaterGenerationReplacesIt) {
  EXPECT_EQ(AppendAfterWrite({{SessionId(1), 2, 9001, {}}}).size_bytes, 9001u);
  EXPECT_EQ(AppendAfterWrite({{SessionId(1), 3, 10, {}}}).size_bytes, 10u);
}

}  // namespace
}  // namespace cairn
