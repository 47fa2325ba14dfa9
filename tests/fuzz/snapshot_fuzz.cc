// A snapshot as it comes in from a leader, in pieces of any size.
#include "common/crc32c.h"
#include "raft/storage/snapshot_stream.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

using Rows = std::vector<std::pair<std::string, std::string>>;
using snapshot_format::kBlockHeaderBytes;
using snapshot_format::kEndBytes;
using snapshot_format::kHeadBytes;

void SealSnapshot(EditedInput& snapshot) {
  if (snapshot.size() < kHeadBytes) return;
  size_t at = kHeadBytes - sizeof(uint32_t);
  const size_t membership_bytes = snapshot.Get<uint32_t>(12);
  if (membership_bytes > snapshot.size() - kHeadBytes) return;
  at += membership_bytes;
  uint32_t chain = Crc32c(snapshot.view().data(), at);
  snapshot.Put(at, chain);
  for (at += sizeof(uint32_t); at + kEndBytes <= snapshot.size();) {
    const auto length = snapshot.Get<uint32_t>(at);
    const size_t contents = length > 0 ? length : kEndBytes - kBlockHeaderBytes;
    if (contents > snapshot.size() - at - kBlockHeaderBytes) return;
    chain = Crc32c(&length, sizeof(length), chain);
    chain = Crc32c(snapshot.view().data() + at + kBlockHeaderBytes, contents, chain);
    snapshot.Put(at + sizeof(length), chain);
    at += kBlockHeaderBytes + contents;
  }
}

struct Decoded {
  Rows rows;
  std::optional<raft::SnapshotPoint> point;
  bool finished = false;
  Status status;
};

Decoded Decode(std::string_view bytes, size_t piece_bytes) {
  Decoded decoded;
  SnapshotDecoder decoder(
      [&](std::string_view key, std::string_view value) { decoded.rows.emplace_back(key, value); });
  for (size_t at = 0; at < bytes.size() && decoded.status.ok(); at += piece_bytes) {
    decoded.status = decoder.Feed(bytes.substr(at, piece_bytes));
  }
  if (decoder.point() != nullptr) decoded.point = *decoder.point();
  decoded.finished = decoder.finished();
  return decoded;
}

class ListedRows final : public RowSource {
 public:
  explicit ListedRows(const Rows& rows) : rows_(rows) {}
  Result<bool> Next(std::string& key, std::string& value) override {
    if (next_ == rows_.size()) return false;
    std::tie(key, value) = rows_[next_++];
    return true;
  }

 private:
  const Rows& rows_;
  size_t next_ = 0;
};

// A state that came as a snapshot can be sent on as one.
void CheckAgain(const Decoded& decoded) {
  SnapshotEncoder encoder(*decoded.point, std::make_unique<ListedRows>(decoded.rows));
  std::string bytes;
  for (bool last = false; !last;) {
    const Result<raft::SnapshotPiece> piece = encoder.PieceAt(bytes.size(), 1000);
    CAIRN_CHECK(piece.has_value());
    bytes += piece->data;
    last = piece->last;
  }
  const Decoded again = Decode(bytes, bytes.size());
  CAIRN_CHECK(again.finished && again.rows == decoded.rows && again.point == decoded.point);
}

void TrySnapshot(std::string_view bytes, size_t piece_bytes) {
  const Decoded whole = Decode(bytes, bytes.size() + 1);
  const Decoded pieces = Decode(bytes, piece_bytes);
  CAIRN_CHECK(pieces.status == whole.status && pieces.finished == whole.finished);
  CAIRN_CHECK(pieces.rows == whole.rows && pieces.point == whole.point);
  if (whole.finished) CheckAgain(whole);
}

}  // namespace

CAIRN_FUZZ_TARGET(snapshot, std::string_view bytes) {
  const size_t piece_bytes = size_t{TakeByte(bytes)} + 1;
  TrySnapshot(bytes, piece_bytes);
  EditedInput sealed(bytes);
  SealSnapshot(sealed);
  TrySnapshot(sealed.view(), piece_bytes);
}

}  // namespace cairn
