// cairn scrub resolve

#include <memory>
#include <nlohmann/json.hpp>

#include "cli/repair/diverged_chunks.h"
#include "cli/verb.h"

namespace cairn {
namespace {

struct ScrubResolveOptions {
  ClusterOptions cluster;
  uint64_t inode = 0;
  std::optional<uint32_t> index;
  uint32_t keep = 0;
  bool dismiss = false;
};

// Returns the number of blocks that were skipped, because they were overwritten since the scrub.
Result<uint64_t> ApplyVersion(AdminClient& client, ChunkId id, uint32_t disk) {
  ASSIGN_OR_RETURN(const auto pieces, FetchSavedVersion(client, id, disk));
  uint64_t rewritten = 0;
  v1::DivergenceRequest request;
  request.set_action(v1::DivergenceRequest::APPLY);
  for (const v1::DivergedPiece& piece : pieces) {
    *request.mutable_piece() = piece;
    ASSIGN_OR_RETURN(const v1::DivergenceResponse response, CallDivergence(client, request));
    rewritten += response.rewritten_blocks();
  }
  return rewritten;
}

// The chosen disk comes last, so that the command can be repeated after a failure.
Status ArchiveVersions(AdminClient& client, DivergedChunk chunk, uint32_t kept) {
  std::erase(chunk.disks, kept);
  if (kept != 0) chunk.disks.push_back(kept);
  v1::DivergenceRequest request;
  request.set_action(v1::DivergenceRequest::ARCHIVE);
  request.mutable_piece()->set_inode(chunk.id.inode.value);
  request.mutable_piece()->set_index(chunk.id.index);
  for (const uint32_t disk : chunk.disks) {
    request.set_disk(disk);
    RETURN_IF_ERROR(CallDivergence(client, request));
  }
  return OkStatus();
}

Result<ExitCode> ResolveDiverged(const ScrubResolveOptions& options, const Console& console) {
  if (options.keep == 0 && !options.dismiss) {
    return Fail(ErrorCode::kInvalidArgument, "either --keep DISK or --dismiss is required");
  }
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  ASSIGN_OR_RETURN(const auto diverged, FetchDiverged(client, options.inode, options.index));
  uint64_t rewritten = 0;
  if (!options.dismiss) {
    // Nothing changes unless the disk has a version of every chunk.
    for (const DivergedChunk& chunk : diverged.chunks) {
      RETURN_IF_ERROR(FetchSavedVersion(client, chunk.id, options.keep));
    }
    for (const DivergedChunk& chunk : diverged.chunks) {
      ASSIGN_OR_RETURN(const uint64_t skipped, ApplyVersion(client, chunk.id, options.keep));
      rewritten += skipped;
    }
  }
  for (const DivergedChunk& chunk : diverged.chunks) {
    RETURN_IF_ERROR(ArchiveVersions(client, chunk, options.keep));
  }
  const std::string count = CountText(diverged.chunks.size(), "chunk");
  if (options.cluster.json) {
    PrintJson({{"chunks", diverged.chunks.size()}, {"rewritten_blocks", rewritten}}, console);
  } else if (options.dismiss) {
    console.out << fmt::format("dismissed {}; no data was changed\n", count);
  } else {
    console.out << fmt::format(
        "resolved {} from disk {}; skipped {} overwritten since the scrub\n"
        "Remount wherever the file was read, and verify with 'cairn scrub start --wait'.\n",
        count, options.keep, CountText(rewritten, "block"));
  }
  return ReportCompleteness(diverged, console);
}

}  // namespace

void AddScrubResolveVerb(CLI::App& scrub, Action& chosen) {
  CLI::App& verb = *scrub.add_subcommand("resolve", "Choose the right version of diverged blocks");
  auto options = std::make_shared<ScrubResolveOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("id", options->inode, "The ID from 'cairn scrub diverged'")
      ->required()
      ->check(CLI::Range(uint64_t{1}, UINT64_MAX).description(""));
  verb.add_option("--chunk", options->index, "Only this chunk (default: all diverged chunks)");
  CLI::Option* keep =
      verb.add_option("--keep", options->keep, "Copy this disk's version to all replicas")
          ->check(ListedNumberOf("disk", "scrub diverged"));
  verb.add_flag("--dismiss", options->dismiss, "Clear the report without changing any data")
      ->excludes(keep);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return ResolveDiverged(*options, console); };
  });
}

}  // namespace cairn
