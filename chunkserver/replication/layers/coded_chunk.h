// Reads one chunk of a coded layer from the disks that hold its parts, and decodes what they cannot
// deliver. Reads and repairs need any `data_parts` parts, and no more (rule E7).
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "chunkserver/replication/core/chunk_manifest.h"
#include "chunkserver/replication/layers/layer_calls.h"

namespace cairn {

// Its calls block. kIoError: too many parts are corrupt or gone for good. kUnavailable: those that
// have not answered may be enough. Confined to one thread.
class CodedChunk {
 public:
  enum class Purpose {
    kRead,    // Somebody waits, so slow disks are bypassed. Bad parts are reported to their disks.
    kRepair,  // Neither happens.
  };

  CodedChunk(LayerCalls& calls, ChunkId id, const ChunkGroups& groups, Purpose purpose);

  // The part is asked only if the others do not suffice.
  void Avoid(uint32_t part) { avoided_ = part; }

  // Returns null if the layer does not have the chunk (rule E8).
  Result<ChunkManifestPtr> FetchManifest();
  // Fills `out` with the chunk's blocks from `first_block` on, at most kMaxTransferBytes. Absent
  // ones are zeros.
  Status Read(const ChunkManifest& manifest, uint32_t first_block, std::span<std::byte> out);
  // Fills `out` with the rows of any part from `first_row` on, at most kMaxTransferBytes.
  Status Decode(const ChunkManifest& manifest, uint32_t part, uint32_t first_row,
                std::span<std::byte> out);
  // Asks the disks of all parts to check them.
  void RequestRepairs();

 private:
  // What the failures of one attempt add up to.
  struct Losses {
    uint32_t lasting = 0;  // So many parts are corrupt, absent or given up.
    uint32_t absent = 0;
    bool has_corruption = false;
    Status last;
  };
  using PartRows = std::vector<Payload>;  // By part. It is empty where the rows are not known.

  const CodeGeometry& code() const { return groups_.code(); }
  Duration patience() const;
  ChunkId StoredId(uint32_t part) const { return {id_.inode, code().StoredIndex(id_.index, part)}; }
  v1::ReadLayerRequest MakeRequest(v1::ReadLayerRequest::Action action, uint32_t part,
                                   BlockRange rows = {}) const;
  // Returns the parts [first, end) in the order in which they should be asked.
  std::vector<uint32_t> RankParts(uint32_t first, uint32_t end) const;
  // Returns whether the reply has the part, and otherwise counts the failure.
  bool Accept(uint32_t part, const Result<LayerReply>& reply, Losses& losses);
  Status Explain(const Losses& losses) const;
  void ReportBadParts();

  Result<ChunkManifestPtr> FindManifest(Duration patience, Losses& losses);
  Result<ChunkManifestPtr> AssembleManifest(const std::vector<Result<LayerReply>>& parts) const;
  PartRows FetchRows(const ChunkManifest& manifest, BlockRange rows, std::vector<uint32_t> order,
                     Duration patience, Losses& losses);
  // Returns false if the result does not match the writer's CRCs.
  bool Compute(const ChunkManifest& manifest, BlockRange rows, const PartRows& known, uint32_t part,
               std::span<std::byte> out) const;

  LayerCalls& calls_;
  const ChunkId id_;
  const ChunkGroups groups_;
  const Purpose purpose_;
  std::optional<uint32_t> avoided_;
  std::set<uint32_t> bad_parts_;  // Their disks have not been told yet.
};

}  // namespace cairn
