#include "client/data_map.h"

#include <algorithm>

#include "common/backoff.h"
#include "common/block_range.h"

namespace cairn::client {

namespace {
constexpr Duration kLongestMap = timing::kMemberRemoved + std::chrono::milliseconds(500);

std::vector<bool> BitsOf(const v1::MapChunkResponse& map, uint32_t chunk_size) {
  std::vector<bool> present(std::min<size_t>(map.present().size() * 8, chunk_size / kBlockSize));
  for (size_t block = 0; block < present.size(); ++block) {
    const auto byte = static_cast<unsigned char>(map.present()[block / 8]);
    present[block] = (byte >> block % 8 & 1) != 0;
  }
  return present;
}

RunSet WrittenChunks(const InodeState& state) ABSL_SHARED_LOCKS_REQUIRED(state.mu) {
  RunSet written = state.runs;
  for (const Uncommitted* untold : {&state.uncommitted, &state.postponed, &state.committing}) {
    written.AddAll(untold->runs);
  }
  return written;
}
}  // namespace

Result<std::vector<bool>> ChunkClient::FetchPresent(const InodeStatePtr& state, uint32_t index,
                                                    Deadline deadline) {
  Backoff backoff;
  for (;;) {
    const BootTime began = SystemClock().Now();
    Status status;
    if (Result<Target> target = Aim(state, index, TokenUse::kSync, deadline); target.has_value()) {
      v1::MapChunkRequest request;
      *request.mutable_chunk() = std::move(target->address);
      const uint32_t chunk_size = request.chunk().chunk_size();
      const auto map = target->channel->Call<v1::MapChunkResponse>(
          v1::CHUNK_MAP, request, Earlier(deadline, kLongestMap));
      if (map.has_value()) return BitsOf(*map, chunk_size);
      status = map.error();
    } else {
      status = target.error();
    }
    if (!Curable(status) || !backoff.Sleep(deadline)) return Fail(status);
    Cure(state, {status, began, SystemClock().Now()}, deadline);
  }
}

DataMap::Place DataMap::Look(const InodeState& state, uint64_t offset) {
  const uint32_t chunk_size = state.file.layout().chunk_size();
  const uint64_t index = offset / chunk_size;
  Place place;
  place.size = state.Size();
  place.chunk_begin = index * chunk_size;
  place.chunk_end = place.chunk_begin + chunk_size;
  const RunSet written = WrittenChunks(state);
  place.written = written.Contains(index);
  const auto next = written.runs().upper_bound(index);
  if (next != written.runs().end()) place.next_chunk = next->first * chunk_size;
  if (const auto held = state.buffer.NextHeld(BlockStart(offset))) {
    place.held.emplace(BlockStart(held->first), BlockEnd(held->second));
  }
  if (state.InInode() && offset < kMaxInlineBytes) place.held.emplace(0, kMaxInlineBytes);
  return place;
}

Result<uint64_t> DataMap::FindBlock(const InodeStatePtr& state, const Place& place,
                                    uint64_t offset, bool present) const {
  const auto index =
      static_cast<uint32_t>(place.chunk_begin / (place.chunk_end - place.chunk_begin));
  ASSIGN_OR_RETURN(const std::vector<bool> blocks,
                   chunks_->FetchPresent(state, index, Deadline::After(timeout_)));
  for (uint64_t at = offset; at < place.chunk_end; at = BlockStart(at) + kBlockSize) {
    const uint64_t block = (at - place.chunk_begin) / kBlockSize;
    if ((block < blocks.size() && blocks[block]) == present) return at;
  }
  return place.chunk_end;
}

Result<uint64_t> DataMap::NextData(const InodeStatePtr& state, uint64_t offset) const {
  for (;;) {
    Place place;
    {
      absl::MutexLock lock(&state->mu);
      place = Look(*state, offset);
    }
    if (offset >= place.size) {
      return Fail(ErrorCode::kBeyondEnd, "no data of inode {} behind {}", state->id, offset);
    }
    if (place.held && place.held->first <= offset) return offset;
    const uint64_t held = place.held ? place.held->first : place.size;
    uint64_t found = place.next_chunk.value_or(place.size);
    if (place.written) {
      ASSIGN_OR_RETURN(found, FindBlock(state, place, offset, /*present=*/true));
    }
    offset = std::min(held, found);
    if (offset < place.size && (offset == held || offset < place.chunk_end)) return offset;
  }
}

Result<uint64_t> DataMap::NextHole(const InodeStatePtr& state, uint64_t offset,
                                   uint64_t limit) const {
  for (bool first = true;; first = false) {
    Place place;
    {
      absl::MutexLock lock(&state->mu);
      place = Look(*state, offset);
    }
    if (offset >= place.size && first) {
      return Fail(ErrorCode::kBeyondEnd, "inode {} ends before {}", state->id, offset);
    }
    if (offset >= place.size) return place.size;
    if (offset >= limit) return offset;
    if (place.held && place.held->first <= offset) {
      offset = place.held->second;
      continue;
    }
    if (!place.written) return offset;
    ASSIGN_OR_RETURN(const uint64_t found, FindBlock(state, place, offset, /*present=*/false));
    if (found < place.chunk_end && (!place.held || found < place.held->first)) {
      return std::min(found, place.size);
    }
    offset = found;
  }
}

}  // namespace cairn::client
