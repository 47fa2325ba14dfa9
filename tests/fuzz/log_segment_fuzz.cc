// Segments of the Raft log: which records are good, and is what follows a torn tail or damage
// (rule M5)?
#include "common/crc32c.h"
#include "common/status.h"
#include "raft/storage/segment_scan.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

using log_format::kRecordHeaderBytes;
using log_format::kSegmentHeaderBytes;

void SealSegment(EditedInput& segment) {
  constexpr size_t kHeaderCrc = kSegmentHeaderBytes - sizeof(uint32_t);
  if (segment.size() < kSegmentHeaderBytes) return;
  const uint32_t seed = Crc32c(segment.view().data(), kHeaderCrc);
  segment.Put(kHeaderCrc, seed);
  for (size_t at = kSegmentHeaderBytes; at < segment.size();) {
    const size_t bytes = log_format::PeekRecordBytes(segment.view().substr(at));
    if (bytes == 0 || bytes > segment.size() - at) return;
    segment.Put(at, Crc32c(segment.view().data() + at + 4, bytes - 4, seed));
    at += log_format::RecordBytes(bytes - kRecordHeaderBytes);
  }
}

// The good records encode to the bytes that are there.
void CheckRecords(std::string_view bytes, const SegmentScan& scan, uint32_t seed) {
  size_t end = kSegmentHeaderBytes;
  for (const uint32_t offset : scan.offsets) {
    CAIRN_CHECK(offset == end);
    const auto record = log_format::DecodeRecord(bytes.substr(offset), seed);
    CAIRN_CHECK(record.has_value());
    std::string again;
    log_format::AppendRecord(
        {record->term, record->index, std::string(record->command), record->kind}, record->synced,
        seed, again);
    end += again.size();
    again.resize(kRecordHeaderBytes + record->command.size());
    CAIRN_CHECK(bytes.substr(offset, again.size()) == again);
  }
  CAIRN_CHECK(scan.end == end && !(scan.damaged && scan.torn));
}

// What is known from elsewhere changes the verdict on what is missing, not on what is there.
void CheckLimits(std::string_view bytes, const log_format::SegmentHeader& header,
                 const SegmentScan& scan) {
  const LogIndex behind(header.first_index.value + scan.offsets.size());
  const SegmentScan whole = ScanSegment(bytes, header, {behind, LogIndex(), Term()});
  CAIRN_CHECK(whole.offsets == scan.offsets && !whole.damaged && !whole.torn);
  const SegmentScan short_of_one = ScanSegment(bytes, header, {std::nullopt, behind, Term()});
  CAIRN_CHECK(short_of_one.offsets == scan.offsets && short_of_one.damaged);
}

void TrySegment(std::string_view bytes) {
  const std::optional<log_format::SegmentHeader> header = log_format::DecodeSegmentHeader(bytes);
  if (!header) return;
  CAIRN_CHECK(EncodeSegmentHeader(*header) == bytes.substr(0, kSegmentHeaderBytes));
  const uint32_t seed = log_format::SegmentSeed(*header);
  const SegmentScan scan = ScanSegment(bytes, *header, {});
  CheckRecords(bytes, scan, seed);
  CheckLimits(bytes, *header, scan);
  const LogIndex last(header->first_index.value + scan.offsets.size() - 1);
  const Term newest = scan.outline.terms().empty() ? Term() : scan.outline.terms().back().term;
  const LogIndex trace = HighestTrace(bytes, header->first_index, newest, seed);
  CAIRN_CHECK(trace >= last && trace <= HighestPossible(bytes, header->first_index));
  CAIRN_CHECK(HighestTrace(bytes, header->first_index, newest) >= trace);
}

}  // namespace

CAIRN_FUZZ_TARGET(log_segment, std::string_view bytes) {
  TrySegment(bytes);
  EditedInput sealed(bytes);
  SealSegment(sealed);
  TrySegment(sealed.view());
}

}  // namespace cairn
