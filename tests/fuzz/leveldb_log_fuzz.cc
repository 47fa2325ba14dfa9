// The reader of LevelDB's logs and manifests: it decides what is kept after a power cut (rule M2).
#include "common/crc32c.h"
#include "common/leveldb_log.h"
#include "common/status.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

constexpr size_t kBlockBytes = 32768;
constexpr size_t kHeaderBytes = 7;  // masked crc:4 length:2 type:1

void SealLog(EditedInput& log) {
  for (size_t at = 0; at + kHeaderBytes <= log.size();) {
    const size_t left = kBlockBytes - at % kBlockBytes;
    if (left < kHeaderBytes) {
      at += left;
      continue;
    }
    const size_t end = at + kHeaderBytes + log.Get<uint16_t>(at + 4);
    if (end > log.size() || end > at + left) return;
    const uint32_t crc = Crc32c(log.view().data() + at + 6, end - at - 6);
    log.Put(at, (crc >> 15 | crc << 17) + 0xa282ead8u);
    at = end;
  }
}

size_t CountRecords(LevelDbLogReader& reader) {
  size_t count = 0;
  for (size_t end = 0; const std::optional<std::string> record = reader.Next(); ++count) {
    CAIRN_CHECK(reader.good_bytes() >= end + kHeaderBytes + record->size());
    end = reader.good_bytes();
    (void)ReadBatchRange(*record);
  }
  return count;
}

void TryLog(std::string_view log) {
  LevelDbLogReader reader(log);
  const size_t count = CountRecords(reader);
  CAIRN_CHECK(reader.good_bytes() <= log.size());
  // What a log is cut to is whole, and has lost nothing that was good.
  LevelDbLogReader kept(log.substr(0, reader.good_bytes()));
  CAIRN_CHECK(CountRecords(kept) == count && kept.at_end());
  (void)reader.AnotherRecordBegins();
  (void)ReadManifest(log);
  // A whole log has no tail.
  CAIRN_CHECK(kept.TailFrom(kept.good_bytes()) == LogTail::kEmpty);
  (void)reader.TailFrom(reader.good_bytes());
  (void)reader.TailFrom(0);
}

}  // namespace

CAIRN_FUZZ_TARGET(leveldb_log, std::string_view bytes) {
  TryLog(bytes);
  const std::optional<SyncedMark> mark = DecodeSyncedMark(bytes);
  CAIRN_CHECK(!mark || DecodeSyncedMark(EncodeSyncedMark(*mark)) == mark);
  EditedInput sealed(bytes);
  SealLog(sealed);
  TryLog(sealed.view());
}

}  // namespace cairn
