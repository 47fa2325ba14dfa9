#include "common/leveldb_log.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstring>

#include "common/crc32c.h"

namespace cairn {

static_assert(std::endian::native == std::endian::little, "the formats are little-endian");

namespace {

// leveldb/doc/log_format.md
constexpr size_t kBlockBytes = 32768;
constexpr size_t kHeaderBytes = 7;
constexpr size_t kBatchHeaderBytes = 12;
constexpr size_t kSectorBytes = 512;
constexpr char kSyncedMarkFormat = 1;
enum FragmentType : uint8_t { kFull = 1, kFirst = 2, kMiddle = 3, kLast = 4 };

// Tags of leveldb/db/version_edit.cc, which are on disk and therefore fixed.
enum ManifestTag : uint64_t {
  kComparator = 1,
  kLogNumber = 2,
  kNextFileNumber = 3,
  kLastSequence = 4,
  kCompactPointer = 5,
  kDeletedFile = 6,
  kNewFile = 7,
  kPrevLogNumber = 9,
};

template <typename Integer>
Integer ReadFixed(std::string_view bytes) {
  Integer value{};
  std::memcpy(&value, bytes.data(), sizeof(value));
  return value;
}

template <typename Integer>
void AppendFixed(std::string& out, Integer value) {
  out.append(reinterpret_cast<const char*>(&value), sizeof(value));
}

// See DurableLevelDb::Write: only a batch that is synced is empty or first deletes the empty key.
bool BeginsSyncedBatch(std::string_view record) {
  const std::optional<BatchRange> range = ReadBatchRange(record);
  return range && (range->count == 0 ||
                   record.substr(kBatchHeaderBytes).starts_with(std::string_view("\0\0", 2)));
}

uint32_t Unmask(uint32_t masked) {
  uint32_t rotated = masked - 0xa282ead8u;
  return (rotated >> 17) | (rotated << 15);
}

// Whether [begin, end) passes the end of the log, or reaches a sector whose rest is zeros.
bool MayLackSector(std::string_view log, size_t begin, size_t end) {
  if (end > log.size()) return true;
  for (size_t at = begin, next = 0; at < end; at = next) {
    next = (at / kSectorBytes + 1) * kSectorBytes;
    if (log.substr(at, next - at).find_first_not_of('\0') == std::string_view::npos) return true;
  }
  return false;
}

// Whether two messages of this size whose CRC32Cs differ by `difference` may differ in one bit. A
// CRC is linear, so the difference is that bit shifted through the rest of the message.
bool IsCrcOfOneBit(uint32_t difference, size_t size_bytes) {
  constexpr uint32_t kPolynomial = 0x82f63b78;
  uint32_t shifted = 1;
  for (size_t bits = 0; bits < 8 * size_bytes; ++bits) {
    shifted = (shifted >> 1) ^ ((shifted & 1) != 0 ? kPolynomial : 0);
    if (shifted == difference) return true;
  }
  return false;
}

bool TakeVarint(std::string_view& bytes, uint64_t& out) {
  out = 0;
  for (unsigned shift = 0; shift < 64 && !bytes.empty(); shift += 7) {
    auto byte = static_cast<unsigned char>(bytes.front());
    bytes.remove_prefix(1);
    out |= uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return true;
  }
  return false;
}

bool SkipVarints(std::string_view& bytes, int count) {
  uint64_t ignored = 0;
  for (int i = 0; i < count; ++i) {
    if (!TakeVarint(bytes, ignored)) return false;
  }
  return true;
}

bool SkipStrings(std::string_view& bytes, int count) {
  for (int i = 0; i < count; ++i) {
    uint64_t length = 0;
    if (!TakeVarint(bytes, length) || length > bytes.size()) return false;
    bytes.remove_prefix(length);
  }
  return true;
}

bool SkipField(uint64_t tag, std::string_view& edit) {
  switch (tag) {
    case kComparator: return SkipStrings(edit, 1);
    case kNextFileNumber:
    case kLastSequence:
    case kPrevLogNumber: return SkipVarints(edit, 1);
    case kCompactPointer: return SkipVarints(edit, 1) && SkipStrings(edit, 1);
    case kDeletedFile: return SkipVarints(edit, 2);
    default: return false;
  }
}

// A key in a table ends in eight bytes: its sequence number above one byte for its type.
bool TakeTableKey(std::string_view& edit, uint64_t& highest_sequence) {
  uint64_t length = 0;
  if (!TakeVarint(edit, length) || length > edit.size() || length < sizeof(uint64_t)) return false;
  const auto trailer = ReadFixed<uint64_t>(edit.substr(length - sizeof(uint64_t)));
  highest_sequence = std::max(highest_sequence, trailer >> 8);
  edit.remove_prefix(length);
  return true;
}

bool ReadEdit(std::string_view edit, std::optional<uint64_t>& log_number,
              uint64_t& table_sequence) {
  while (!edit.empty()) {
    uint64_t tag = 0;
    if (!TakeVarint(edit, tag)) return false;
    if (tag == kLogNumber) {
      if (!TakeVarint(edit, log_number.emplace())) return false;
    } else if (tag == kNewFile) {
      if (!SkipVarints(edit, 3) || !TakeTableKey(edit, table_sequence)) return false;
      if (!TakeTableKey(edit, table_sequence)) return false;
    } else if (!SkipField(tag, edit)) {
      return false;
    }
  }
  return true;
}

}  // namespace

std::optional<LevelDbLogReader::Fragment> LevelDbLogReader::NextFragment() {
  size_t left_in_block = kBlockBytes - at_ % kBlockBytes;
  if (left_in_block < kHeaderBytes) at_ += left_in_block;  // the block's trailer
  if (at_ > bytes_.size() || bytes_.size() - at_ < kHeaderBytes) return std::nullopt;
  std::string_view header = bytes_.substr(at_, kHeaderBytes);
  auto length = ReadFixed<uint16_t>(header.substr(4));
  size_t room = std::min(kBlockBytes - at_ % kBlockBytes, bytes_.size() - at_) - kHeaderBytes;
  if (length > room) return std::nullopt;
  std::string_view typed = bytes_.substr(at_ + kHeaderBytes - 1, 1u + length);
  auto type = static_cast<uint8_t>(typed[0]);
  if (type < kFull || type > kLast) return std::nullopt;
  if (Unmask(ReadFixed<uint32_t>(header)) != Crc32c(typed.data(), typed.size())) {
    return std::nullopt;
  }
  at_ += kHeaderBytes + length;
  return Fragment{type, typed.substr(1)};
}

bool LevelDbLogReader::AnotherRecordBegins() const {
  LevelDbLogReader probe(bytes_);
  probe.at_ = good_bytes_;
  size_t begin = good_bytes_;
  // The leading fragments of the unfinished record are not another record.
  for (uint8_t expected = kFirst;; expected = kMiddle) {
    const std::optional<Fragment> own = probe.NextFragment();
    if (!own || own->type != expected) break;
    begin = probe.at_;
  }
  for (size_t at = begin; at + kHeaderBytes <= bytes_.size(); ++at) {
    probe.at_ = at;
    const std::optional<Fragment> fragment = probe.NextFragment();
    if (fragment && (fragment->type == kFull || fragment->type == kFirst)) return true;
  }
  return false;
}

// Of the first bad fragment. This needs no later record, so it covers the last sync too.
bool LevelDbLogReader::HasOneWrongBit() {
  while (NextFragment()) {
  }
  if (at_ + kHeaderBytes > bytes_.size()) return false;
  const uint32_t masked = ReadFixed<uint32_t>(bytes_.substr(at_));
  const size_t length = ReadFixed<uint16_t>(bytes_.substr(at_ + 4));
  const auto crc_at = [&](size_t data_bytes) {
    const std::string_view typed = bytes_.substr(at_ + kHeaderBytes - 1, 1 + data_bytes);
    return Crc32c(typed.data(), typed.size());
  };
  for (size_t bit = 1; bit <= kBlockBytes; bit *= 2) {
    if (crc_at(length ^ bit) == Unmask(masked)) return true;
  }
  // One torn fragment in some ten thousand would pass the tests below by chance.
  if (MayLackSector(bytes_, at_, at_ + kHeaderBytes + length)) return false;
  const uint32_t crc = crc_at(length);
  for (uint32_t bit = 1; bit != 0; bit <<= 1) {
    if (crc == Unmask(masked ^ bit)) return true;
  }
  return IsCrcOfOneBit(crc ^ Unmask(masked), 1 + length);
}

// A record that follows a synced one was written when that sync had ended. Records are looked for
// only where the format puts them, because a value may hold the bytes of another database's log.
bool LevelDbLogReader::ShowsFinishedSync() {
  bool after_synced_batch = false;
  bool is_header = true;  // `at_` does not depend on the length in a bad fragment
  while (at_ + kHeaderBytes <= bytes_.size()) {
    if (const std::optional<Fragment> fragment = NextFragment()) {
      is_header = true;
      if (fragment->type != kFull && fragment->type != kFirst) continue;
      if (after_synced_batch) return true;
      after_synced_batch = BeginsSyncedBatch(fragment->data);
    } else if (at_ + kHeaderBytes <= bytes_.size()) {
      const size_t next_block = (at_ / kBlockBytes + 1) * kBlockBytes;
      const size_t behind = at_ + kHeaderBytes + ReadFixed<uint16_t>(bytes_.substr(at_ + 4));
      is_header = !is_header || behind >= next_block;
      at_ = is_header ? next_block : behind;
    }
  }
  return false;
}

// A write that is interrupted ends at the end of a page, and only padding lies behind it.
bool LevelDbLogReader::EndsInsideRecord() {
  const size_t written = bytes_.find_last_not_of('\0') + 1;
  const size_t end =
      std::min(bytes_.size(), (written + kSectorBytes - 1) / kSectorBytes * kSectorBytes);
  while (const std::optional<Fragment> fragment = NextFragment()) {
    if (fragment->type == kFull || fragment->type == kLast) return false;
  }
  if (at_ >= written || at_ + kHeaderBytes > end) return true;
  return at_ + kHeaderBytes + ReadFixed<uint16_t>(bytes_.substr(at_ + 4)) > end;
}

LogTail LevelDbLogReader::TailFrom(size_t offset) const {
  if (bytes_.find_first_not_of('\0', offset) == std::string_view::npos) return LogTail::kEmpty;
  const auto probe = [&] {
    LevelDbLogReader copy(bytes_);
    copy.at_ = offset;
    return copy;
  };
  if (probe().HasOneWrongBit() || probe().ShowsFinishedSync()) return LogTail::kDamaged;
  return probe().EndsInsideRecord() ? LogTail::kIncomplete : LogTail::kTorn;
}

std::optional<std::string> LevelDbLogReader::Next() {
  std::string record;
  for (bool inside = false;; inside = true) {
    std::optional<Fragment> fragment = NextFragment();
    if (!fragment) return std::nullopt;
    bool begins = fragment->type == kFull || fragment->type == kFirst;
    if (begins == inside) return std::nullopt;
    record.append(fragment->data);
    if (fragment->type == kFull || fragment->type == kLast) break;
  }
  good_bytes_ = at_;
  return record;
}

std::optional<ManifestSummary> ReadManifest(std::string_view manifest) {
  std::optional<uint64_t> log_number;
  uint64_t table_sequence = 0;
  LevelDbLogReader reader(manifest);
  while (std::optional<std::string> edit = reader.Next()) {
    if (!ReadEdit(*edit, log_number, table_sequence)) return std::nullopt;
  }
  if (!log_number) return std::nullopt;
  return ManifestSummary{.log_number = *log_number, .table_sequence = table_sequence};
}

std::optional<BatchRange> ReadBatchRange(std::string_view record) {
  if (record.size() < kBatchHeaderBytes) return std::nullopt;
  return BatchRange{ReadFixed<uint64_t>(record), ReadFixed<uint32_t>(record.substr(8))};
}

std::optional<uint64_t> LevelDbLogNumber(std::string_view name) {
  if (!name.ends_with(".log")) return std::nullopt;
  name.remove_suffix(4);
  uint64_t number = 0;
  auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), number);
  if (error != std::errc() || end != name.data() + name.size()) return std::nullopt;
  return number;
}

std::string EncodeSyncedMark(const SyncedMark& mark) {
  std::string out(1, kSyncedMarkFormat);
  AppendFixed(out, mark.log_number);
  AppendFixed(out, mark.size_bytes);
  AppendFixed(out, Crc32c(out.data(), out.size()));
  return out;
}

std::optional<SyncedMark> DecodeSyncedMark(std::string_view bytes) {
  if (bytes.size() < 1 + 2 * sizeof(uint64_t)) return std::nullopt;
  const SyncedMark mark{.log_number = ReadFixed<uint64_t>(bytes.substr(1)),
                        .size_bytes = ReadFixed<uint64_t>(bytes.substr(1 + sizeof(uint64_t)))};
  return EncodeSyncedMark(mark) == bytes ? std::optional(mark) : std::nullopt;
}

}  // namespace cairn
