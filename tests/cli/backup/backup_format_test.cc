#include "cli/backup/backup_format.h"

#include <gtest/gtest.h>

#include <sstream>

#include "tests/common/status_matchers.h"

namespace cairn {
namespace {

// A backup with one block for each letter of `keys`.
std::string EncodeBackupOf(std::string_view keys, uint64_t claimed_rows) {
  BackupEncoder encoder;
  v1::SnapshotRecord record;
  record.mutable_header()->set_id("a");
  std::string bytes = encoder.Encode(record);
  for (const char key : keys) {
    record.Clear();
    record.mutable_block()->add_rows()->set_key(std::string(1, key));
    bytes += encoder.Encode(record);
  }
  record.set_end(claimed_rows);
  return bytes + encoder.Encode(record);
}

Status DecodeBackup(const std::string& bytes) {
  std::istringstream in(bytes);
  BackupDecoder decoder(in);
  while (true) {
    ASSIGN_OR_RETURN(const v1::SnapshotRecord record, decoder.Next());
    if (record.has_end()) return OkStatus();
  }
}

TEST(BackupFormatTest, EveryFlippedBitAndEveryShorterOrLongerFileIsRefused) {
  const std::string whole = EncodeBackupOf("pq", 2);
  ASSERT_THAT(DecodeBackup(whole), IsOk());
  for (size_t bit = 0; bit < whole.size() * 8; ++bit) {
    std::string damaged = whole;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << (bit % 8)));
    EXPECT_FALSE(DecodeBackup(damaged).ok()) << bit;
    EXPECT_FALSE(DecodeBackup(whole.substr(0, bit / 8)).ok()) << bit;
  }
  EXPECT_THAT(DecodeBackup(whole + '\n'), StatusIs(ErrorCode::kCorruption));
}

TEST(BackupFormatTest, RowsMustBeInOrderAndAsManyAsTheEndSays) {
  EXPECT_THAT(DecodeBackup(EncodeBackupOf("qp", 2)), StatusIs(ErrorCode::kCorruption));
  EXPECT_THAT(DecodeBackup(EncodeBackupOf("pq", 3)), StatusIs(ErrorCode::kCorruption));
}

TEST(BackupFormatTest, ANewerFormatIsNotTakenForDamage) {
  EXPECT_THAT(DecodeBackup("CARNBAK2"), StatusIs(ErrorCode::kUnimplemented));
}

}  // namespace
}  // namespace cairn
