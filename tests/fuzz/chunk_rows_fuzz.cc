// Rows of a chunk store's index, and the names of its files.
#include "chunkserver/store/chunk_format.h"
#include "common/crc32c.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

constexpr ChunkId kChunk{InodeId(1001), 3};

void SealRow(std::string_view key, EditedInput& row) {
  if (row.size() < sizeof(uint32_t)) return;
  const size_t end = row.size() - sizeof(uint32_t);
  row.Put(end, Crc32c(row.view().data(), end, Crc32c(key.data(), key.size())));
}

// What decodes encodes to the same bytes: nothing of a row is lost when it is written again.
template <typename Row>
void TryRow(std::string_view key, std::string_view bytes,
            Result<Row> (*decode)(std::string_view, std::string_view),
            std::string (*encode)(std::string_view, const Row&)) {
  const Result<Row> row = decode(key, bytes);
  if (row.has_value()) CAIRN_CHECK(encode(key, *row) == bytes);
  EditedInput sealed(bytes);
  SealRow(key, sealed);
  const Result<Row> sealed_row = decode(key, sealed.view());
  if (sealed_row.has_value()) CAIRN_CHECK(encode(key, *sealed_row) == sealed.view());
}

// Inputs are mostly shorter than a block, so one try makes them as long as a row.
void TryJournalRow(std::string_view bytes) {
  const std::string key = JournalKey(kChunk, 1);
  (void)DecodeJournalRow(bytes, bytes);
  std::string padded(bytes);
  padded.resize(1 + kBlockSize + sizeof(uint32_t));
  EditedInput sealed(padded);
  SealRow(key, sealed);
  const Result<JournalRow> row = DecodeJournalRow(key, sealed.view());
  if (row.has_value()) CAIRN_CHECK(EncodeJournalRow(key, row->bytes) == sealed.view());
}

void TryName(std::string_view name) {
  if (const auto id = ParseChunkFileName(name)) CAIRN_CHECK(ChunkFileName(*id) == name);
  if (const auto file = ParseAsideFileName(name)) CAIRN_CHECK(AsideFileName(*file) == name);
  (void)ChunkIdOfKey(name);
  if (const auto row = DecodeDamageKey(name)) {
    CAIRN_CHECK(DamageKey(row->id, row->block).substr(1) == name.substr(1));
  }
  if (const auto slot = DecodeSumKey(name)) CAIRN_CHECK(SumKey(*slot).substr(1) == name.substr(1));
  if (const auto row = RowOfCrcKey(name)) CAIRN_CHECK(*row < kMaxRowsPerChunk);
}

}  // namespace

CAIRN_FUZZ_TARGET(chunk_rows, std::string_view bytes) {
  switch (TakeByte(bytes)) {
    case 'c':
      return TryRow(ChunkKey(kChunk), bytes, DecodeChunkRow, EncodeChunkRow);
    case 'r':
      return TryRow(CrcKey(kChunk, 1), bytes, DecodeCrcRow, EncodeCrcRow);
    case 't':
      return TryRow(SumKey({PgId(7), 1}), bytes, DecodeSumRow, EncodeSumRow);
    case 'j':
      return TryJournalRow(bytes);
    case 's':
      return TryRow(ScrubMarkKey(), bytes, DecodeScrubMark, EncodeScrubMark);
    default:
      return TryName(bytes);
  }
}

}  // namespace cairn
