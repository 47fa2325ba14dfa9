// Encodes and decodes the file that `cairn meta backup save` writes
// (docs/formats/metadata_backup.md). Both directions hold one record at a time.
#pragma once

#include <cstdint>
#include <istream>
#include <string>
#include <string_view>

#include "cairn/v1/backup.pb.h"
#include "common/status.h"

namespace cairn {

inline constexpr std::string_view kBackupMagic = "CARNBAK1";
inline constexpr uint32_t kMaxBackupRecordBytes = 3u << 20;

// Thread-compatible.
class BackupEncoder {
 public:
  // Returns the bytes to append to the file; those of the first record begin with the magic.
  std::string Encode(const v1::SnapshotRecord& record);

 private:
  bool begun_ = false;
  uint32_t crc_ = 0;
};

// Thread-compatible.
class BackupDecoder {
 public:
  explicit BackupDecoder(std::istream& in) : in_(in) {}

  // Returns the header, then each block, then the end, which vouches for the whole file.
  // kCorruption says what is wrong and where; kUnimplemented: the format is newer.
  Result<v1::SnapshotRecord> Next();

 private:
  Status ReadMagic();
  Result<std::string> Read(size_t size_bytes);
  bool TakeInOrder(const v1::SnapshotRecord& record, bool first);

  std::istream& in_;
  uint64_t offset_ = 0;
  uint32_t crc_ = 0;
  uint64_t rows_ = 0;
  std::string last_key_;
};

}  // namespace cairn
