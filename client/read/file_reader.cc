#include "client/read/file_reader.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "client/window.h"
#include "common/block_range.h"

namespace cairn::client {

ReadContext::ReadContext(ChunkClient* client, std::optional<uint64_t> readahead_limit,
                         Duration read_timeout)
    : chunks(client),
      fixed_readahead_bytes(readahead_limit),
      max_file_bytes(std::max(kFileReadaheadBytes, 2 * readahead_limit.value_or(0))),
      max_mount_bytes(std::max(kMountReadaheadBytes, 2 * max_file_bytes)),
      timeout(read_timeout),
      readahead_bytes(std::make_shared<std::atomic<uint64_t>>(0)),
      zeros(Payload::Allocate(kWindowBytes)) {
  std::fill(zeros.writable().begin(), zeros.writable().end(), std::byte{0});
}

Result<std::vector<Payload>> FileReader::Read(ReadaheadPolicy& policy, uint64_t offset,
                                              uint64_t length) {
  const Deadline deadline = Deadline::After(context_.timeout);
  const uint64_t ahead_bytes =
      context_.fixed_readahead_bytes.value_or(context_.chunks->balancer().ReadAheadBytes());
  const ReadaheadPolicy::Plan plan = policy.OnRead(offset, length, ahead_bytes);
  cache_.Evict(plan.drop_begin, plan.drop_end);
  // The buffer is looked at first. A write that has left it is in whatever is read afterwards.
  const std::vector<ReadPiece> pieces = file_.PlanRead(offset, length);
  if (!pieces.empty() && plan.bytes > 0) ReadAhead(pieces.back().end, plan.bytes, deadline);
  std::vector<Payload> slices;
  slices.reserve(pieces.size());
  for (const ReadPiece& piece : pieces) {
    ASSIGN_OR_RETURN(Payload bytes, Assemble(piece, Deadline::After(context_.timeout)));
    slices.push_back(std::move(bytes));
  }
  return slices;
}

ReadaheadWindowPtr FileReader::PrefetchFirstWindow(Deadline deadline) {
  ReadAhead(0, kWindowBytes, deadline);
  return cache_.Find(0);
}

void FileReader::Adopt(const ReadaheadWindowPtr& window, const std::function<bool()>& is_current) {
  const uint64_t ticket = cache_.Ticket();
  if (is_current()) cache_.Add(ticket, window);
}

void FileReader::Release(ReadaheadPolicy& policy) {
  const ReadaheadPolicy::Plan plan = policy.OnRelease();
  cache_.Evict(plan.drop_begin, plan.drop_end);
}

void FileReader::ReadAhead(uint64_t from, uint64_t bytes, Deadline deadline) {
  const uint64_t size = file_.Size();
  const uint64_t chunk_size = file_.chunk_size();
  const uint64_t limit = std::min(size, from + bytes);
  for (uint64_t begin = BlockEnd(from), end = 0; begin < limit; begin = end) {
    end = std::min(WindowEnd(begin), BlockEnd(size));
    if (cache_.Find(begin) != nullptr) continue;
    const uint64_t index = begin / chunk_size;
    if (context_.chunks->ReadsLocally(file_, static_cast<uint32_t>(index))) {
      end = (index + 1) * chunk_size;  // The kernel reads ahead in the chunk's own file.
      continue;
    }
    const uint64_t ticket = cache_.Ticket();
    if (!file_.IsStored(begin, end)) continue;
    if (*context_.readahead_bytes + (end - begin) > context_.max_mount_bytes) return;
    if (!context_.fixed_readahead_bytes && !context_.chunks->balancer().MayPrefetch()) return;
    const auto window =
        std::make_shared<ReadaheadWindow>(begin, end - begin, context_.readahead_bytes);
    if (!cache_.Add(ticket, window)) return;
    window->SetReads(context_.chunks->Prefetch(
        file_, begin, end - begin, deadline,
        [window](std::optional<UnverifiedBlocks> blocks) { window->Complete(std::move(blocks)); }));
  }
}

Result<Payload> FileReader::Assemble(const ReadPiece& piece, Deadline deadline) {
  if (piece.overlay.empty()) return ReadStored(piece, deadline);
  const WriteBuffer::Slice& top = piece.overlay.back();
  if (top.offset <= piece.begin && top.end() >= piece.end) {
    return top.bytes.Slice(piece.begin - top.offset, piece.end - piece.begin);
  }
  ASSIGN_OR_RETURN(const Payload stored, ReadStored(piece, deadline));
  Payload merged = Payload::CopyOf(stored.bytes());
  for (const WriteBuffer::Slice& slice : piece.overlay) {
    std::memcpy(merged.writable().data() + (slice.offset - piece.begin), slice.bytes.bytes().data(),
                slice.bytes.size());
  }
  return merged;
}

Result<Payload> FileReader::ReadStored(const ReadPiece& piece, Deadline deadline) {
  const size_t length = piece.end - piece.begin;
  if (piece.presence == ChunkPresence::kHole) return context_.zeros.Slice(0, length);
  if (const ReadaheadWindowPtr window = cache_.Find(piece.begin)) {
    // If the readahead has failed, the read below retries and finds the cause.
    Payload bytes = window->Take(piece.begin, piece.end, deadline);
    if (!bytes.empty()) return bytes;
  }
  const uint64_t begin = BlockStart(piece.begin);
  const bool must_exist = piece.presence == ChunkPresence::kStored;
  ASSIGN_OR_RETURN(
      const Payload blocks,
      context_.chunks->Read(file_, begin, BlockEnd(piece.end) - begin, must_exist, deadline));
  return blocks.Slice(piece.begin - begin, length);
}

}  // namespace cairn::client
