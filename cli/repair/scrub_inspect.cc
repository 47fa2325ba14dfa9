// cairn scrub inspect

#include <algorithm>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/escaping.h"
#include "cli/repair/diverged_chunks.h"
#include "cli/verb.h"
#include "common/file.h"
#include "common/sha256.h"

namespace cairn {
namespace {

struct ScrubInspectOptions {
  ClusterOptions cluster;
  uint64_t inode = 0;
  std::optional<uint32_t> index;
  uint32_t disk = 0;
  std::string patch;
};

// The saved blocks of one disk, by their offset in the file.
using SavedBlocks = std::map<uint64_t, v1::DivergedPiece::Block>;

Result<SavedBlocks> FetchSavedBlocks(AdminClient& client, ChunkId id, uint32_t disk) {
  ASSIGN_OR_RETURN(const auto pieces, FetchSavedVersion(client, id, disk));
  SavedBlocks blocks;
  for (const v1::DivergedPiece& piece : pieces) {
    const uint64_t start = uint64_t{id.index} * piece.chunk_size();
    for (const auto& block : piece.blocks()) {
      blocks[start + (uint64_t{block.number()} * kBlockSize)] = block;
    }
  }
  return blocks;
}

// Tracks which variants of a chunk's blocks some disk has saved.
class VariantTally {
 public:
  void Add(const v1::DivergedPiece::Block& block) {
    saved_.emplace(block.number(), Sha256(block.data()));
    for (const std::string& hash : block.variants()) {
      if (!hash.empty()) found_.emplace(block.number(), hash);  // A damaged block has no hash.
    }
  }
  bool AreAllSaved() const { return std::ranges::includes(saved_, found_); }

 private:
  std::set<std::pair<uint32_t, std::string>> found_;
  std::set<std::pair<uint32_t, std::string>> saved_;
};

Status ListVersions(AdminClient& client, const DivergedChunks& diverged, bool json,
                    const Console& console) {
  constexpr size_t kShownDigits = 16;
  Table table({"CHUNK", "OFFSET", "DISK", "SHA-256"});
  Json rows = Json::array();
  for (const DivergedChunk& chunk : diverged.chunks) {
    std::map<std::pair<uint64_t, uint32_t>, std::string> hashes;
    VariantTally variants;
    for (const uint32_t disk : chunk.disks) {
      ASSIGN_OR_RETURN(const SavedBlocks blocks, FetchSavedBlocks(client, chunk.id, disk));
      for (const auto& [offset, block] : blocks) {
        variants.Add(block);
        hashes[{offset, disk}] =
            block.data().empty() ? "absent" : absl::BytesToHexString(Sha256(block.data()));
      }
    }
    if (!variants.AreAllSaved()) {
      console.err << fmt::format(
          "cairn: chunk {} has another version that is not listed: its disk was full, offline or "
          "older than 0.4; scrub again before you choose\n",
          chunk.id.index);
    }
    for (const auto& [place, hash] : hashes) {
      const auto& [offset, disk] = place;
      table.Add({std::to_string(chunk.id.index), std::to_string(offset), std::to_string(disk),
                 hash.substr(0, kShownDigits)});
      rows.push_back(
          {{"chunk", chunk.id.index}, {"offset", offset}, {"disk", disk}, {"sha256", hash}});
    }
  }
  json ? PrintJson({{"blocks", rows}}, console) : table.Print(console);
  return OkStatus();
}

// Returns false if the file has none of the block's variants there.
Result<bool> PatchBlock(File& file, uint64_t offset, const v1::DivergedPiece::Block& block) {
  const auto is_variant = [&block](std::string_view bytes) {
    return std::count(block.variants().begin(), block.variants().end(), Sha256(bytes)) > 0;
  };
  std::string bytes(kBlockSize, '\0');
  ASSIGN_OR_RETURN(const size_t size, file.Read(offset, std::as_writable_bytes(std::span(bytes))));
  const bool is_hole = bytes.find_first_not_of('\0') == std::string::npos;
  if (size == 0 || !(is_variant(bytes) || (is_hole && is_variant("")))) return false;
  bytes = block.data();
  bytes.resize(size);
  RETURN_IF_ERROR(file.Write(offset, std::as_bytes(std::span(bytes))));
  return true;
}

Status PatchCopy(AdminClient& client, const DivergedChunks& diverged,
                 const ScrubInspectOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const auto file, PosixFiles().Open(options.patch, OpenMode::kReadWrite));
  uint64_t patched = 0;
  uint64_t skipped = 0;
  for (const DivergedChunk& chunk : diverged.chunks) {
    ASSIGN_OR_RETURN(const SavedBlocks blocks, FetchSavedBlocks(client, chunk.id, options.disk));
    for (const auto& [offset, block] : blocks) {
      ASSIGN_OR_RETURN(const bool was_patched, PatchBlock(*file, offset, block));
      ++(was_patched ? patched : skipped);
    }
  }
  RETURN_IF_ERROR(file->Sync());
  if (patched == 0) {
    return Status::Error(
        ErrorCode::kNotFound,
        "{} has none of the diverged blocks: it is another file, or they were overwritten",
        options.patch);
  }
  if (options.cluster.json) {
    PrintJson({{"patched_blocks", patched}, {"rewritten_blocks", skipped}}, console);
  } else {
    console.out << fmt::format("wrote {} from disk {}; skipped {} overwritten since the scrub\n",
                               CountText(patched, "block"), options.disk, skipped);
  }
  return OkStatus();
}

Result<ExitCode> InspectDiverged(const ScrubInspectOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  ASSIGN_OR_RETURN(const auto diverged, FetchDiverged(client, options.inode, options.index));
  RETURN_IF_ERROR(options.patch.empty()
                      ? ListVersions(client, diverged, options.cluster.json, console)
                      : PatchCopy(client, diverged, options, console));
  return ReportCompleteness(diverged, console);
}

}  // namespace

void AddScrubInspectVerb(CLI::App& scrub, Action& chosen) {
  CLI::App& verb = *scrub.add_subcommand("inspect", "Show each disk's version of diverged blocks");
  auto options = std::make_shared<ScrubInspectOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("id", options->inode, "The ID from 'cairn scrub diverged'")
      ->required()
      ->check(CLI::Range(uint64_t{1}, UINT64_MAX).description(""));
  verb.add_option("--chunk", options->index, "Only this chunk (default: all diverged chunks)");
  CLI::Option* disk =
      verb.add_option("--disk", options->disk, "The disk whose version --patch writes")
          ->check(ListedNumberOf("disk", "scrub diverged"));
  disk->needs(
      verb.add_option("--patch", options->patch, "Write the blocks into this copy of the file")
          ->needs(disk));
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return InspectDiverged(*options, console); };
  });
}

}  // namespace cairn
