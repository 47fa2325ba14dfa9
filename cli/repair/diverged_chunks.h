// Fetches and prints the chunks whose replicas differ, and the versions that the disks have saved.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cairn/v1/admin.pb.h"
#include "cli/connection/admin_client.h"
#include "cli/output/output.h"
#include "common/ids.h"

namespace cairn {

struct DivergedChunk {
  ChunkId id;
  std::string path;
  std::vector<uint32_t> disks;  // Each has saved its version.
};

struct DivergedChunks {
  std::vector<DivergedChunk> chunks;
  bool is_complete = true;
};

// Inode 0 selects all files. kNotFound: nothing is reported for the given inode or chunk.
Result<DivergedChunks> FetchDiverged(AdminClient& client, uint64_t inode = 0,
                                     std::optional<uint32_t> index = std::nullopt);
// Returns all that the disk has saved of the chunk. kNotFound: it has saved nothing.
Result<std::vector<v1::DivergedPiece>> FetchSavedVersion(AdminClient& client, ChunkId id,
                                                         uint32_t disk);
Result<v1::DivergenceResponse> CallDivergence(AdminClient& client,
                                              const v1::DivergenceRequest& request);

void PrintDiverged(const DivergedChunks& diverged, const Console& console);
Json DivergedJson(const DivergedChunks& diverged);
// Warns and returns kPartial if the list is incomplete.
ExitCode ReportCompleteness(const DivergedChunks& diverged, const Console& console);

}  // namespace cairn
