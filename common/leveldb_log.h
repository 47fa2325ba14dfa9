// Reads LevelDB's own log format (32 KiB blocks, records {masked crc32c, length, type}) as strictly
// as rule M2 asks: LevelDB's reader skips what is bad and goes on, this one stops there.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cairn {

// What lies behind the last good record of a write-ahead log, by what can have left it there.
enum class LogTail {
  kEmpty,       // nothing, or only zeros
  kIncomplete,  // the beginning of one record: its writer may have been killed
  kTorn,        // anything else that may not have been synced: the power may have gone
  kDamaged,     // a bad record that had been synced, or that differs from a good one in one bit
};

// Walks the logical records of one log held in memory. Thread-compatible.
class LevelDbLogReader {
 public:
  // `bytes` must outlive the reader.
  explicit LevelDbLogReader(std::string_view bytes) : bytes_(bytes) {}

  // The next whole record; nothing at the end and at the first bad, zero or incomplete record.
  std::optional<std::string> Next();

  // Where the last record that Next() gave ends.
  size_t good_bytes() const { return good_bytes_; }
  bool at_end() const { return good_bytes_ == bytes_.size(); }
  // Whether a good record begins anywhere behind that, at whatever offset: then what lies between
  // is damage, and not a record that was being written last. The fragments with which that last
  // record begins do not count.
  bool AnotherRecordBegins() const;
  // Judges the bytes from `offset` on, where a record should begin.
  LogTail TailFrom(size_t offset) const;

 private:
  struct Fragment {
    uint8_t type;
    std::string_view data;
  };
  std::optional<Fragment> NextFragment();
  // These three move `at_`, so they are called on a copy.
  bool HasOneWrongBit();
  bool ShowsFinishedSync();
  bool EndsInsideRecord();

  std::string_view bytes_;
  size_t at_ = 0;
  size_t good_bytes_ = 0;
};

struct ManifestSummary {
  // The write-ahead log from which recovery starts. Older logs are in tables already.
  uint64_t log_number = 0;
  // The highest sequence number among the first and last keys of the tables. That log begins above.
  uint64_t table_sequence = 0;
};
// Of the good records at its beginning. Nothing if they do not decode or name no log.
std::optional<ManifestSummary> ReadManifest(std::string_view manifest);

// The sequence number of the first change in a write-ahead log record, and how many it holds.
struct BatchRange {
  uint64_t sequence = 0;
  uint32_t count = 0;
};
std::optional<BatchRange> ReadBatchRange(std::string_view record);

// The number in a name such as "000007.log". Nothing for the names of other files.
std::optional<uint64_t> LevelDbLogNumber(std::string_view name);

// A place up to which a write-ahead log is known to have been on disk (docs/formats/leveldb.md).
struct SyncedMark {
  uint64_t log_number = 0;  // 0: nothing is known
  uint64_t size_bytes = 0;

  friend bool operator==(const SyncedMark&, const SyncedMark&) = default;
};
std::string EncodeSyncedMark(const SyncedMark& mark);
std::optional<SyncedMark> DecodeSyncedMark(std::string_view bytes);

}  // namespace cairn
