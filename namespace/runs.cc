#include "namespace/runs.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/block_range.h"

namespace cairn {

namespace {

constexpr int kFewRuns = 16;  // put in their places one by one

void SetRun(v1::ChunkRun& run, uint64_t first, uint64_t end) {
  run.set_first(static_cast<uint32_t>(first));
  run.set_count(static_cast<uint32_t>(end - first));
}

}  // namespace

uint64_t CountChunks(const ChunkRuns& runs) {
  uint64_t count = 0;
  for (const v1::ChunkRun& run : runs) count += run.count();
  return count;
}

Status CheckRun(const v1::ChunkRun& run) {
  if (run.count() == 0) return Status(ErrorCode::kInvalidArgument, "the chunk range is empty");
  if (EndOfRun(run) <= kMaxChunks) return OkStatus();
  return Status::Error(ErrorCode::kFileTooBig,
                       "{} chunks starting at chunk {} exceed the maximum file size", run.count(),
                       run.first());
}

bool AddRun(ChunkRuns& runs, uint64_t first, uint64_t end) {
  if (first >= end) return false;
  auto from =
      std::lower_bound(runs.begin(), runs.end(), first,
                       [](const v1::ChunkRun& run, uint64_t at) { return EndOfRun(run) < at; });
  auto to = std::upper_bound(from, runs.end(), end,
                             [](uint64_t at, const v1::ChunkRun& run) { return at < run.first(); });
  if (from == to) {  // touches none
    const int index = static_cast<int>(from - runs.begin());
    SetRun(*runs.Add(), first, end);
    std::rotate(runs.pointer_begin() + index, runs.pointer_end() - 1, runs.pointer_end());
    return true;
  }
  const uint64_t merged_first = std::min<uint64_t>(first, from->first());
  const uint64_t merged_end = std::max(end, EndOfRun(*(to - 1)));
  if (to - from == 1 && merged_first == from->first() && merged_end == EndOfRun(*from))
    return false;
  SetRun(*from, merged_first, merged_end);
  runs.erase(from + 1, to);
  return true;
}

bool AddRuns(ChunkRuns& runs, const ChunkRuns& more) {
  if (more.size() <= kFewRuns) {
    bool added = false;
    for (const v1::ChunkRun& run : more) added = AddRun(runs, run.first(), EndOfRun(run)) || added;
    return added;
  }
  std::vector<std::pair<uint64_t, uint64_t>> spans;
  spans.reserve(static_cast<size_t>(runs.size()) + static_cast<size_t>(more.size()));
  for (const v1::ChunkRun& run : runs) spans.emplace_back(run.first(), EndOfRun(run));
  for (const v1::ChunkRun& run : more) spans.emplace_back(run.first(), EndOfRun(run));
  std::sort(spans.begin(), spans.end());
  const uint64_t before = CountChunks(runs);
  runs.Clear();
  for (const auto& [first, end] : spans) {
    if (first >= end) continue;
    if (runs.empty() || first > EndOfRun(*runs.rbegin())) {
      SetRun(*runs.Add(), first, end);
    } else {
      v1::ChunkRun& last = *runs.rbegin();
      SetRun(last, last.first(), std::max(end, EndOfRun(last)));
    }
  }
  return CountChunks(runs) > before;
}

void CutRuns(ChunkRuns& runs, uint64_t end) {
  while (!runs.empty() && runs.rbegin()->first() >= end) runs.RemoveLast();
  if (runs.empty()) return;
  v1::ChunkRun& last = *runs.rbegin();
  if (EndOfRun(last) > end) SetRun(last, last.first(), end);
}

ChunkRuns RunsFrom(const ChunkRuns& runs, uint64_t first) {
  ChunkRuns from;
  for (const v1::ChunkRun& run : runs) {
    if (EndOfRun(run) > first)
      SetRun(*from.Add(), std::max<uint64_t>(run.first(), first), EndOfRun(run));
  }
  return from;
}

uint64_t EndOfRuns(const ChunkRuns& runs) {
  return runs.empty() ? 0 : EndOfRun(*runs.rbegin());
}

v1::FileMap MapWithoutInlineData(const v1::FileMap& file) {
  v1::FileMap stripped;
  const uint64_t blocks = BlockEnd(file.inline_data().size()) / kBlockSize;
  if (blocks > 1) stripped.add_sparse()->set_blocks(static_cast<uint32_t>(blocks));
  return stripped;
}

// A chunk counts as full up to the end of the file, unless it is listed as sparse.
uint64_t AllocatedBytes(const v1::FileMap& file, uint64_t size_bytes) {
  if (file.inline_data().size() > kBlockSize) return BlockEnd(file.inline_data().size());
  if (!file.has_layout() && !file.sparse().empty())
    return uint64_t{file.sparse(0).blocks()} * kBlockSize;
  // A listing leaves out the contents of a small file, and its layout with them.
  if (!file.inline_data().empty() || !file.has_layout()) return size_bytes == 0 ? 0 : kBlockSize;
  const uint64_t chunk_size = file.layout().chunk_size();
  const uint64_t limit = BlockEnd(size_bytes);
  const auto inside = [&](uint64_t first, uint64_t end) {
    return std::min(end * chunk_size, limit) - std::min(first * chunk_size, limit);
  };
  uint64_t bytes = 0;
  for (const v1::ChunkRun& run : file.runs()) bytes += inside(run.first(), EndOfRun(run));
  for (const v1::SparseChunk& chunk : file.sparse()) {
    const auto is_before = [&](const v1::ChunkRun& run) { return EndOfRun(run) <= chunk.index(); };
    const auto run = std::partition_point(file.runs().begin(), file.runs().end(), is_before);
    if (run == file.runs().end() || run->first() > chunk.index()) continue;
    bytes += uint64_t{chunk.blocks()} * kBlockSize;
    bytes -= inside(chunk.index(), uint64_t{chunk.index()} + 1);
  }
  return bytes;
}

}  // namespace cairn
