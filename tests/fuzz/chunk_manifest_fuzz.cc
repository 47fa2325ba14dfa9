// The manifest at the end of a parity part. The first byte says whether its length is made right.
#include "chunkserver/replication/core/chunk_manifest.h"
#include "tests/fuzz/target.h"

namespace cairn {

CAIRN_FUZZ_TARGET(chunk_manifest, std::string_view bytes) {
  constexpr ChunkId kId{InodeId(9), 2};
  const bool fixes_length = (TakeByte(bytes) & 1) != 0;
  EditedInput input(bytes);
  if (fixes_length && input.size() >= sizeof(uint32_t)) {
    input.Put(0, static_cast<uint32_t>(input.size() - sizeof(uint32_t)));
  }
  const std::string_view edited = input.view();
  const Result<ChunkManifest> parsed = ChunkManifest::Parse(kId, std::as_bytes(std::span(edited)));
  if (!parsed) {
    CAIRN_CHECK(parsed.error().code() == ErrorCode::kCorruption);
    return;
  }
  CAIRN_CHECK(parsed->chunk_size <= kMaxChunkSize);
  CAIRN_CHECK(parsed->blocks.size() <= parsed->chunk_size / kBlockSize);
  const Result<ChunkManifest> again = ChunkManifest::Parse(kId, parsed->Serialize().bytes());
  CAIRN_CHECK(again && again->blocks == parsed->blocks && again->crcs == parsed->crcs);
  CAIRN_CHECK(again->generation == parsed->generation && again->chunk_size == parsed->chunk_size);
}

}  // namespace cairn
