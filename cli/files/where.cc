#include <sys/stat.h>

#include <map>

#include "cli/files/each_path.h"
#include "cli/files/frozen_trees.h"
#include "cli/files/layout_text.h"
#include "cli/files/mount_caller.h"
#include "cli/verb.h"

namespace cairn {

namespace {
struct WhereOptions {
  ClusterOptions cluster;
  std::string path;
  std::vector<std::string> more_paths;
};

const char* MemberStateName(v1::MemberState state) {
  return state == v1::MEMBER_ACTIVE ? "active" : "syncing";
}

// Symbolic links and the like have none, and small files none yet.
std::string LayoutText(const v1::WhereResponse& where) {
  if (where.copies() == 0) return "no chunks";
  const bool is_small = S_ISREG(where.attributes().mode()) && where.attributes().size() != 0;
  if (is_small && where.chunks().empty()) return "stored inline on the metaservers";
  return fmt::format("chunks of {}, {}", FormatBytes(where.layout().chunk_size()),
                     StoredLayoutText(where));
}

void PrintLayerPlaces(const v1::WhereResponse& where, const Console& console) {
  for (const v1::LayerPlace& place : where.places()) {
    console.out << fmt::format("layer {}: pool {} ({})", place.layer(), place.pool().id(),
                               PoolLayoutText(place.pool()));
    if (place.wanted_pool() != 0) console.out << ", moving to pool " << place.wanted_pool();
    console.out << "\n";
  }
  if (!where.has_later_pool()) return;
  console.out << fmt::format("files with this layout {} (pool {})\n", IdleFilesText(where),
                             where.later_pool().id());
}

// A coded chunk has one group for each part.
std::string ChunkGroupsText(const v1::ChunkPlace& chunk) {
  if (chunk.part_groups().empty()) return std::to_string(chunk.group());
  return fmt::format("{}", fmt::join(chunk.part_groups(), ","));
}

void PrintWhere(const WhereOptions& options, const v1::WhereResponse& where,
                const Console& console) {
  std::map<uint32_t, std::string> addresses;
  for (const auto& server : where.servers()) {
    addresses[server.server()] =
        fmt::format("{}:{}", server.frames().host(), server.frames().port());
  }
  console.out << fmt::format("{}: inode {}, {}, {}\n", WithoutControls(options.path),
                             where.attributes().inode(), FormatBytes(where.attributes().size()),
                             LayoutText(where));
  if (!where.layers().empty()) {
    console.out << fmt::format("chunk layers, highest first: {}\n",
                               fmt::join(where.layers(), ", "));
  }
  PrintLayerPlaces(where, console);
  Table table({"CHUNK", "GROUP", "EPOCH", "WRITTEN", "SERVERS"});
  for (const auto& chunk : where.chunks()) {
    std::string servers;
    for (const auto& member : chunk.members()) {
      servers += fmt::format("{}{} ({}, {})", servers.empty() ? "" : "  ", member.server(),
                             addresses[member.server()], MemberStateName(member.state()));
    }
    table.Add({std::to_string(chunk.index()), ChunkGroupsText(chunk), std::to_string(chunk.epoch()),
               chunk.written() ? "yes" : "hole", servers});
  }
  if (!table.empty()) table.Print(console);
}

Result<ExitCode> Where(const WhereOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const LocalFile file, FindLocalFile(options.path));
  ASSIGN_OR_RETURN(const v1::WhereResponse response,
                   LocateFile(options.path, file, options.cluster));
  if (options.cluster.json) {
    PrintJsonOf(response, console);
  } else {
    PrintWhere(options, response, console);
    PrintContainingFrozenTrees(options.path, file, console);
  }
  return ExitCode::kOk;
}
}  // namespace

void AddWhereVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("where", "Show which chunkservers store a file's chunks");
  auto options = std::make_shared<WhereOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("path", options->path, "Path on a Cairn mount")->required();
  verb.add_option("more", options->more_paths, "Additional paths");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) {
      return RunOnEachPath(options->path, options->more_paths, options->cluster.json, console,
                           [&] { return Where(*options, console); });
    };
  });
}

}  // namespace cairn
