// `cairn copies` lists the files that have fewer copies than a directory prescribes.
#include <nlohmann/json.hpp>

#include "cli/files/local_file.h"
#include "cli/files/search_pages.h"
#include "cli/verb.h"
#include "common/printable.h"

namespace cairn {
namespace {

struct CopiesOptions {
  ClusterOptions cluster;
  std::string path;  // Empty: the whole file system.
  std::string only;
};

bool IsAskedFor(const v1::ShortFile& file, const std::string& only, uint32_t prescribed) {
  if (only == "unreadable") return file.copies() == 0;
  if (only == "last-copy") return file.risk() >= v1::RISK_LAST_COPY;
  if (only == "missing") return file.risk() != v1::RISK_NONE;
  if (only == "layout") return file.layout_copies() < prescribed;
  return file.copies() < prescribed;
}

std::string CopiesSummary(const CopiesOptions& options, const ShortFileList& list,
                          uint32_t prescribed) {
  const std::string top = options.path.empty() ? "/" : Printable(options.path);
  const std::string found =
      list.files() == 0
          ? "no file"
          : fmt::format("{} of {}", CountText(list.files(), "file"), FormatBytes(list.bytes()));
  return fmt::format("{} is set to {}; {} {}\n", top, CopiesText(prescribed), found,
                     options.only.empty() ? "with fewer" : "for --only " + options.only);
}

Result<uint64_t> FindCopiesTop(CopiesOptions& options) {
  if (options.path.empty()) return kRootInode.value;
  ASSIGN_OR_RETURN(const LocalFile top, FindLocalFile(options.path));
  RETURN_IF_ERROR(CheckDirectory(options.path, top));
  UseClusterOf(top, options.cluster);
  return top.inode;
}

Result<ExitCode> RunCopies(CopiesOptions options, const Console& console) {
  ASSIGN_OR_RETURN(const uint64_t top, FindCopiesTop(options));
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  const bool json = options.cluster.json;
  const std::string prefix = options.path.substr(0, options.path.find_last_not_of('/') + 1);
  ShortFileList list(console, json, Printable(prefix));
  uint32_t prescribed = 0;
  const auto on_page = [&](const v1::SearchFilesResponse& page) {
    prescribed = page.prescribed_copies();
    for (const v1::ShortFile& file : page.files()) {
      if (IsAskedFor(file, options.only, prescribed)) list.Add(file);
    }
  };
  const auto search = RunFileSearch(client, {.top = top, .on_page = on_page}, json, console);
  const bool complete = search && search->skipped_directories() == 0;
  if (search || list.files() > 0) {
    list.End({{"prescribed_copies", prescribed}, {"complete", complete}});
  }
  RETURN_IF_ERROR(search);
  if (!json) console.out << CopiesSummary(options, list, prescribed);
  if (complete) return ExitCode::kOk;
  console.err << "cairn: skipped because they are nested too deeply: "
              << CountText(search->skipped_directories(), "directory", "directories") << "\n";
  return ExitCode::kPartial;
}

}  // namespace

void AddCopiesVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("copies", "List under-replicated files");
  verb.footer(
      "Lists files with fewer copies than the directory's layout specifies. COPIES is the lowest\n"
      "number of available copies of any chunk. LAYOUT is the number the file was created with.\n"
      "Empty and small files have no chunks and are never listed.");
  auto options = std::make_shared<CopiesOptions>();
  verb.add_option("directory", options->path,
                  "Directory on a Cairn mount (default: the whole file system)");
  AddClusterOptions(verb, options->cluster);
  verb.add_option("--only", options->only,
                  "List only files with no available copy (unreadable), at most one (last-copy), "
                  "any copy missing (missing), or created with fewer copies (layout)")
      ->check(CLI::IsMember({"unreadable", "last-copy", "missing", "layout"}))
      ->type_name("KIND");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunCopies(*options, console); };
  });
}

}  // namespace cairn
