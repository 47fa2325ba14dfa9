#include "cli/repair/diverged_chunks.h"

#include <fmt/ranges.h>

#include <nlohmann/json.hpp>
#include <utility>

namespace cairn {

Result<DivergedChunks> FetchDiverged(AdminClient& client, uint64_t inode,
                                     std::optional<uint32_t> index) {
  v1::ListDivergedRequest request;
  request.set_inode(inode);
  v1::ListDivergedResponse response;
  RETURN_IF_ERROR(
      client.CallLeader("ListDiverged", request, response, Deadline::After(kChangeTime)));
  std::vector<DivergedChunk> chunks;
  for (const v1::ChunkFinding& finding : response.findings()) {
    if (index && finding.index() != *index) continue;
    const ChunkId id{InodeId(finding.inode()), finding.index()};
    if (chunks.empty() || chunks.back().id != id) chunks.push_back({id, finding.path(), {}});
    chunks.back().disks.push_back(finding.server());
  }
  if (inode != 0 && chunks.empty()) {
    return Fail(ErrorCode::kNotFound, "no such diverged chunk; see 'cairn scrub diverged'");
  }
  return DivergedChunks{std::move(chunks), !response.more()};
}

Result<v1::DivergenceResponse> CallDivergence(AdminClient& client,
                                              const v1::DivergenceRequest& request) {
  constexpr Duration kDiskTime = std::chrono::seconds(30);
  v1::DivergenceResponse response;
  RETURN_IF_ERROR(
      client.CallLeader("Divergence", request, response, Deadline::After(kDiskTime), kDiskTime));
  return response;
}

Result<std::vector<v1::DivergedPiece>> FetchSavedVersion(AdminClient& client, ChunkId id,
                                                         uint32_t disk) {
  v1::DivergenceRequest request;
  request.set_disk(disk);
  request.mutable_piece()->set_inode(id.inode.value);
  request.mutable_piece()->set_index(id.index);
  std::vector<v1::DivergedPiece> pieces;
  while (pieces.size() < kMaxChunkSize / kMaxTransferBytes) {
    ASSIGN_OR_RETURN(const v1::DivergenceResponse response, CallDivergence(client, request));
    if (!response.has_piece()) break;
    pieces.push_back(response.piece());
    request.mutable_piece()->set_number(response.piece().number() + 1);
  }
  if (!pieces.empty()) return pieces;
  return Fail(ErrorCode::kNotFound,
              "disk {} has no saved version of chunk {}; select chunks with --chunk", disk,
              id.index);
}

void PrintDiverged(const DivergedChunks& diverged, const Console& console) {
  Table table({"ID", "CHUNK", "DISKS", "PATH"});
  for (const DivergedChunk& chunk : diverged.chunks) {
    table.Add({std::to_string(chunk.id.inode.value), std::to_string(chunk.id.index),
               fmt::format("{}", fmt::join(chunk.disks, ",")), chunk.path});
  }
  if (!table.empty()) table.Print(console);
}

Json DivergedJson(const DivergedChunks& diverged) {
  Json chunks = Json::array();
  for (const DivergedChunk& chunk : diverged.chunks) {
    chunks.push_back({{"id", chunk.id.inode.value},
                      {"chunk", chunk.id.index},
                      {"disks", chunk.disks},
                      {"path", chunk.path}});
  }
  return chunks;
}

ExitCode ReportCompleteness(const DivergedChunks& diverged, const Console& console) {
  if (diverged.is_complete) return ExitCode::kOk;
  console.err << "cairn: there may be more diverged chunks: a disk has not reported, or the list "
                 "is at its limit\n";
  return ExitCode::kPartial;
}

}  // namespace cairn
