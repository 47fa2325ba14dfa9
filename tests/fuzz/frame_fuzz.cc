// Frames out of a stream whose bytes come in pieces of any size.
#include <algorithm>

#include "common/crc32c.h"
#include "rpc/frame_reader.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

constexpr size_t kCrcOffset = 36;
constexpr size_t kBodyBytesOffset = 20;
constexpr size_t kPayloadBytesOffset = 24;

void SealFrames(EditedInput& stream) {
  for (size_t at = 0; at + kFrameHeaderBytes <= stream.size();) {
    stream.Put(at + kCrcOffset, Crc32c(stream.view().data() + at, kCrcOffset));
    at += kFrameHeaderBytes + size_t{stream.Get<uint32_t>(at + kBodyBytesOffset)} +
          stream.Get<uint32_t>(at + kPayloadBytesOffset);
  }
}

// A peer that sends `bytes`, so many at a time, and closes.
class PiecesStream final : public Stream {
 public:
  PiecesStream(std::string_view bytes, size_t piece_bytes)
      : Stream(-1), rest_(bytes), piece_bytes_(piece_bytes) {}

  IoResult Handshake() override { return {}; }
  IoResult Read(std::span<std::byte> first, std::span<std::byte> rest) override {
    if (rest_.empty()) return {IoState::kClosed, 0, true};
    const std::string_view piece = rest_.substr(0, piece_bytes_);
    const size_t in_first = piece.copy(reinterpret_cast<char*>(first.data()), first.size());
    size_t in_rest = 0;
    if (in_first < piece.size() && !rest.empty()) {
      in_rest = piece.copy(reinterpret_cast<char*>(rest.data()), rest.size(), in_first);
    }
    rest_.remove_prefix(in_first + in_rest);
    return {IoState::kOk, in_first + in_rest, false};
  }
  IoResult Write(std::span<const iovec>) override { return {IoState::kFailed, 0, false}; }
  Status error() const override { return Status(ErrorCode::kInternal, "never written to"); }

 private:
  std::string_view rest_;
  const size_t piece_bytes_;
};

struct Heard {
  std::string bytes;  // of all frames, written again
  size_t frames = 0;
  Status end;  // ok: closed between two frames
};

Heard Listen(std::string_view bytes, size_t piece_bytes) {
  PiecesStream stream(bytes, piece_bytes);
  FrameReader reader;
  Heard heard;
  for (;;) {
    Frame frame;
    const Result<FrameReader::Progress> progress = reader.Next(stream, frame);
    if (!progress.has_value()) heard.end = progress.error();
    if (!progress.has_value() || *progress == FrameReader::Progress::kClosed) return heard;
    CAIRN_CHECK(*progress == FrameReader::Progress::kFrame);
    const auto header = EncodeFrameHeader(frame.header);
    heard.bytes.append(reinterpret_cast<const char*>(header.data()), header.size());
    heard.bytes += frame.body;
    heard.bytes += frame.payload.view();
    ++heard.frames;
  }
}

void TryStream(std::string_view bytes, size_t piece_bytes) {
  const Heard whole = Listen(bytes, bytes.size());
  const Heard pieces = Listen(bytes, piece_bytes);
  CAIRN_CHECK(pieces.bytes == whole.bytes && pieces.frames == whole.frames);
  CAIRN_CHECK(pieces.end == whole.end && whole.bytes.size() <= bytes.size());
  // What was heard is what was sent; only the reserved bytes of a header may differ.
  const Heard again = Listen(whole.bytes, whole.bytes.size());
  CAIRN_CHECK(again.end.ok() && again.bytes == whole.bytes);
}

}  // namespace

CAIRN_FUZZ_TARGET(frame, std::string_view bytes) {
  const size_t piece_bytes = size_t{TakeByte(bytes)} + 1;
  TryStream(bytes, piece_bytes);
  EditedInput sealed(bytes);
  SealFrames(sealed);
  TryStream(sealed.view(), piece_bytes);
}

}  // namespace cairn
