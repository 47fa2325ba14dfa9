#include "cli/connection/class_options.h"
#include "cli/files/each_path.h"
#include "cli/files/layout_text.h"
#include "cli/files/mount_caller.h"
#include "cli/verb.h"

namespace cairn {

namespace {
struct LayoutShowOptions {
  ClusterOptions cluster;
  std::string path = ".";
  std::vector<std::string> more_paths;
};

Result<ExitCode> ShowLayout(const LayoutShowOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const LocalFile directory, FindLocalFile(options.path));
  RETURN_IF_ERROR(CheckDirectory(options.path, directory));
  ASSIGN_OR_RETURN(const v1::WhereResponse where,
                   LocateFile(options.path, directory, options.cluster));
  if (options.cluster.json) {
    PrintJsonOf(where, console);
    return ExitCode::kOk;
  }
  console.out << fmt::format("{}: new files get {}, chunks of {} (pool {}, {})\n",
                             WithoutControls(options.path),
                             CopiesText(where.copies()) + OnClassText(where.disk_class()),
                             FormatBytes(where.layout().chunk_size()), where.layout().pool(),
                             where.has_policy() ? "set on this directory" : "cluster default");
  if (where.has_later_pool()) {
    console.out << fmt::format("files {} (pool {})\n", IdleFilesText(where),
                               where.later_pool().id());
  }
  return ExitCode::kOk;
}
}  // namespace

void AddLayoutShowVerb(CLI::App& layout, Action& chosen) {
  CLI::App& verb = *layout.add_subcommand("show", "Show the layout for new files in a directory");
  auto options = std::make_shared<LayoutShowOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("directory", options->path, "Path on a Cairn mount")->capture_default_str();
  verb.add_option("more", options->more_paths, "Additional paths");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) {
      return RunOnEachPath(options->path, options->more_paths, options->cluster.json, console,
                           [&] { return ShowLayout(*options, console); });
    };
  });
}

}  // namespace cairn
