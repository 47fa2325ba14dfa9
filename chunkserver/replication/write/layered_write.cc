#include "chunkserver/replication/write/layered_write.h"

#include <algorithm>
#include <span>
#include <utility>

#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/write/own_call.h"
#include "common/crc32c.h"

namespace cairn {
namespace {

// Returns the block if a base shows it, and else no bytes: the store then completes it by itself.
FoundBlocks ReadFromBases(ChunkStore& store, const LayerView& view, uint32_t block) {
  const LayerChunk* owner = view.RunsOf({block, block + 1}).front().layer;
  if (owner == nullptr || !owner->is_frozen) return {ChunkRead()};
  return *view.Read(store, {block, block + 1}, LayerView::Wait::kForDisk);
}

// Puts `head` in front of the bytes and `tail` behind them. Each lies in a block that they touch.
Payload Widen(std::span<const std::byte> head, const Payload& bytes,
              std::span<const std::byte> tail, v1::WriteChunkRequest& request) {
  Payload wide = Payload::Allocate(head.size() + bytes.size() + tail.size());
  auto to = wide.writable().begin();
  for (const auto part : {head, bytes.bytes(), tail}) to = std::ranges::copy(part, to).out;
  request.set_offset(request.offset() - static_cast<uint32_t>(head.size()));
  const size_t piece = std::min<size_t>(wide.size(), kBlockSize);
  if (!head.empty()) request.set_crcs(0, Crc32c(wide.bytes().first(piece)));
  if (!tail.empty()) request.set_crcs(request.crcs_size() - 1, Crc32c(wide.bytes().last(piece)));
  return wide;
}

LayeredWrite CompleteBlocks(ChunkStore& store, const LayerView& view, const WriteCall& call,
                            v1::WriteChunkRequest request) {
  const BlockRange range = BlocksOf(request.offset(), call.payload().size());
  const size_t before = request.offset() % kBlockSize;
  const size_t after = (size_t{range.end} * kBlockSize) - request.offset() - call.payload().size();
  const FoundBlocks none{ChunkRead()};
  const FoundBlocks first = before > 0 ? ReadFromBases(store, view, range.first) : none;
  const bool is_same = before > 0 && range.count() == 1;
  const FoundBlocks last =
      after == 0 ? none : (is_same ? first : ReadFromBases(store, view, range.end - 1));
  for (const FoundBlocks* found : {&first, &last}) {
    if (found->read.has_value()) continue;
    return {Fail(found->read.error()), found->damaged_chunk, found->damaged_blocks};
  }
  const auto head = first.read->data.bytes().first(first.read->data.empty() ? 0 : before);
  const auto tail = last.read->data.bytes().last(last.read->data.empty() ? 0 : after);
  if (head.empty() && tail.empty()) return {RewriteCall(call, std::move(request), call.payload())};
  // Bytes that were damaged on their way must not get a new CRC.
  if (!CrcsMatch(request.offset(), call.payload().bytes(), ToVector(request.crcs()))) {
    return {Fail(ErrorCode::kCorruption, "checksum mismatch in the data for chunk {}",
                 IdOf(request.chunk()))};
  }
  Payload wide = Widen(head, call.payload(), tail, request);
  return {RewriteCall(call, std::move(request), std::move(wide))};
}

}  // namespace

LayeredWrite WriteOverBases(ChunkStore& store, const LayerView& view, const WriteCall& call) {
  v1::WriteChunkRequest request = call.request();
  request.set_below(
      view.ShownByBases(BlocksOf(request.offset(), LengthOf(request, call.payload()))));
  // The file lists the chunk because a base has it.
  if (!view.layers().front().presence->exists && view.AnyExists()) request.clear_must_exist();
  if (request.fill() == v1::WriteChunkRequest::FILL_NONE) {
    return CompleteBlocks(store, view, call, std::move(request));
  }
  return {RewriteCall(call, std::move(request), {})};
}

}  // namespace cairn
