// The file that `cairn meta backup restore` reads.
#include <sstream>

#include "cli/backup/backup_format.h"
#include "common/crc32c.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

void TryBackup(std::string_view bytes) {
  std::istringstream in{std::string(bytes)};
  BackupDecoder decoder(in);
  uint64_t rows = 0;
  for (bool first = true;; first = false) {
    const Result<v1::SnapshotRecord> record = decoder.Next();
    if (!record.has_value()) return;
    CAIRN_CHECK(record->has_header() == first);
    rows += static_cast<uint64_t>(record->block().rows_size());
    if (!record->has_end()) continue;
    CAIRN_CHECK(record->end() == rows);
    return;
  }
}

}  // namespace

CAIRN_FUZZ_TARGET(backup, std::string_view bytes) {
  TryBackup(bytes);
  EditedInput sealed(bytes);
  uint32_t crc = 0;
  for (size_t at = kBackupMagic.size(); at + 8 <= sealed.size();) {
    const std::string_view body = sealed.view().substr(at + 8, sealed.Get<uint32_t>(at));
    crc = Crc32c(body.data(), body.size(), crc);
    sealed.Put(at + 4, crc);
    at += 8 + body.size();
  }
  TryBackup(sealed.view());
}

}  // namespace cairn
