#include "namespace/operations/file_cuts.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "common/cluster_version.h"
#include "namespace/operations/extenders.h"
#include "namespace/operations/inline_data.h"
#include "namespace/operations/sparse_chunks.h"
#include "namespace/operations/xattrs.h"
#include "namespace/runs.h"
#include "namespace/times.h"
#include "permissions/access.h"

namespace cairn {

namespace {

using Cuts = google::protobuf::RepeatedPtrField<v1::Cut>;

uint64_t ChunksBelow(uint64_t length, uint32_t chunk_size) {
  return length / chunk_size + (length % chunk_size != 0 ? 1 : 0);
}

// A later cut that is not longer does all that earlier ones did, so lengths grow with generations.
void AppendCut(Cuts& cuts, uint64_t generation, uint64_t length) {
  while (!cuts.empty() && cuts.rbegin()->length() >= length) cuts.RemoveLast();
  v1::Cut& cut = *cuts.Add();
  cut.set_generation(generation);
  cut.set_length(length);
}

void DropOldest(Cuts& cuts, int keep, v1::InodeRecord& inode) {
  while (cuts.size() > keep) {
    inode.set_forgotten_generation(
        std::max(inode.forgotten_generation(), cuts.begin()->generation()));
    cuts.erase(cuts.begin());
  }
}

// `cut_off` may hold bytes beyond the newest cut.
Status AddTrim(const v1::InodeRecord& inode, const ChunkRuns& cut_off, MetadataTransaction& txn) {
  const std::string key = schema::TrimKey(InodeId(inode.attributes().inode()));
  ASSIGN_OR_RETURN(auto trim, LoadRow<v1::TrimRecord>(txn, key));
  v1::TrimRecord merged = std::move(trim).value_or(v1::TrimRecord());
  merged.set_generation(inode.file().generation());
  merged.set_after_fence(txn.state().next_fence());
  AddRuns(*merged.mutable_runs(), cut_off);
  // Too many gaps for one row: what lies in the last ones was never written and costs a look.
  ChunkRuns& runs = *merged.mutable_runs();
  if (runs.size() > kMaxRuns) AddRun(runs, runs[kMaxRuns - 1].first(), EndOfRuns(runs));
  txn.Put(key, merged);
  return OkStatus();
}

Status CutAt(uint64_t size_bytes, v1::InodeRecord& inode, MetadataTransaction& txn) {
  const InodeId id(inode.attributes().inode());
  if (IsInline(inode)) size_bytes = 0;  // none of its chunks is ever shown (rule L6)
  v1::FileMap& file = *inode.mutable_file();
  const uint32_t chunk_size = file.layout().chunk_size();
  const uint64_t generation = file.generation() + 1;
  Cuts cuts = file.cuts();
  AppendCut(cuts, generation, size_bytes);
  if (cuts.size() > kMaxCuts) {
    return Status::Error(ErrorCode::kBusy, "{} truncations of inode {} are waiting for cleanup",
                         kMaxCuts, id);
  }
  ASSIGN_OR_RETURN(ChunkRuns untold, ChunksOfExtenders(id, txn));
  AddHolesBelowCut(inode, txn, untold);
  file.set_generation(generation);
  file.mutable_cuts()->Swap(&cuts);
  // The chunk the cut falls in, and those of who writes past the size, may have been written and
  // not be told yet.
  const uint64_t first = size_bytes / chunk_size;
  ChunkRuns cut_off = RunsFrom(file.runs(), first);
  if (first < kMaxChunks) AddRun(cut_off, first, first + 1);
  AddRuns(cut_off, RunsFrom(untold, first));
  RETURN_IF_ERROR(AddTrim(inode, cut_off, txn));
  CutRuns(*file.mutable_runs(), ChunksBelow(size_bytes, chunk_size));
  CutSparse(size_bytes, file);
  return OkStatus();
}

Status MakeShorter(uint64_t size_bytes, v1::InodeRecord& inode, MetadataTransaction& txn) {
  if (!IsInline(inode)) return CutAt(size_bytes, inode, txn);
  ASSIGN_OR_RETURN(const bool strays,
                   MayHaveStrays(InodeId(inode.attributes().inode()), SessionId(), txn));
  if (strays) RETURN_IF_ERROR(CutAt(size_bytes, inode, txn));
  std::string& contents = *inode.mutable_file()->mutable_inline_data();
  contents.resize(std::min<uint64_t>(contents.size(), size_bytes));
  return OkStatus();
}

}  // namespace

Status TruncateFile(const v1::Command& command, const v1::Caller& caller, uint64_t size_bytes,
                    v1::InodeRecord& inode, MetadataTransaction& txn) {
  RETURN_IF_ERROR(CheckNotLeaving(txn, inode));
  // A hole needs no chunk, so it may reach farther than any write.
  if (size_bytes > static_cast<uint64_t>(std::numeric_limits<int64_t>::max())) {
    return Status::Error(ErrorCode::kFileTooBig, "{} bytes exceed the maximum file size",
                         size_bytes);
  }
  const uint64_t before = inode.attributes().size();
  const bool holds_more =
      command.set_attributes().drops_untold() || HoldsBeyond(inode.file(), before);
  const bool frees = size_bytes == before && holds_more;
  if (size_bytes < before || frees) RETURN_IF_ERROR(MakeShorter(size_bytes, inode, txn));
  if (size_bytes > before) {
    if (command.set_attributes().drops_untold()) {
      RETURN_IF_ERROR(MakeShorter(before, inode, txn));
    } else {
      RETURN_IF_ERROR(CutForTheGone(inode, txn));
    }
    GrowSparse(before, size_bytes, *inode.mutable_file());
  }
  txn.ChangeSize(inode, size_bytes);
  v1::Attributes& attributes = *inode.mutable_attributes();
  if (size_bytes == 0) attributes.clear_is_incomplete();
  if (size_bytes == 0 && txn.state().cluster_version() >= kSharedHostsClusterVersion) {
    inode.set_emptied_generation(inode.file().generation() + 1);
    *inode.mutable_emptied_time() = command.time();
  }
  if (!IsRoot(caller)) attributes.set_mode(WithoutSetId(attributes, caller));
  RETURN_IF_ERROR(DropCapability(inode, txn));
  MarkModified(inode, command.time());
  return OkStatus();
}

Status CutAtSize(v1::InodeRecord& inode, MetadataTransaction& txn) {
  return CutAt(inode.attributes().size(), inode, txn);
}

std::optional<uint64_t> SmallestCutSince(const v1::InodeRecord& inode, uint64_t generation) {
  if (generation < inode.forgotten_generation()) return std::nullopt;
  uint64_t smallest = std::numeric_limits<uint64_t>::max();
  for (const Cuts* cuts : {&inode.finished_cuts(), &inode.file().cuts()}) {
    for (const v1::Cut& cut : *cuts) {
      if (cut.generation() > generation) smallest = std::min(smallest, cut.length());
    }
  }
  return smallest;
}

bool WasEmptiedSince(const v1::InodeRecord& inode, uint64_t generation) {
  return inode.emptied_generation() > generation + 1 && SmallestCutSince(inode, generation) == 0U;
}

bool WasEmptiedIn(const v1::InodeRecord& inode, uint64_t generation) {
  return inode.emptied_generation() == generation + 1 && inode.file().generation() == generation;
}

Cuts KnownCuts(const v1::InodeRecord& inode) {
  Cuts known = inode.finished_cuts();
  for (const v1::Cut& cut : inode.file().cuts()) AppendCut(known, cut.generation(), cut.length());
  return known;
}

void AddHolesBelowCut(const v1::InodeRecord& inode, const MetadataTransaction& txn,
                      ChunkRuns& runs) {
  constexpr uint64_t kMaxChunksSearched = 1U << 16;
  const Cuts& cuts = inode.file().cuts().empty() ? inode.finished_cuts() : inode.file().cuts();
  if (cuts.empty() || txn.state().cluster_version() < kSharedHostsClusterVersion) return;
  const uint64_t chunks = ChunksBelow(cuts.rbegin()->length(), inode.file().layout().chunk_size());
  if (chunks > 0 && chunks <= kMaxChunksSearched) AddRun(runs, 0, chunks);
}

void FinishCuts(uint64_t generation, v1::InodeRecord& inode) {
  Cuts& cuts = *inode.mutable_file()->mutable_cuts();
  while (!cuts.empty() && cuts.begin()->generation() <= generation) {
    AppendCut(*inode.mutable_finished_cuts(), cuts.begin()->generation(), cuts.begin()->length());
    cuts.erase(cuts.begin());
  }
  DropOldest(*inode.mutable_finished_cuts(), kMaxFinishedCuts, inode);
}

Status CheckNotLeaving(const MetadataTransaction& txn, const v1::InodeRecord& inode) {
  if (inode.attributes().links() > 0) return OkStatus();
  const InodeId id(inode.attributes().inode());
  ASSIGN_OR_RETURN(auto orphan, LoadRow<v1::OrphanRecord>(txn, schema::OrphanKey(id)));
  if (orphan && !orphan->holders().empty()) return OkStatus();
  return Status::Error(ErrorCode::kStaleHandle, "inode {} is being removed", id);
}

}  // namespace cairn
