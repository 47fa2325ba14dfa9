#include <nlohmann/json.hpp>

#include "cli/mounts/mount_sync.h"
#include "cli/verb.h"
#include "common/printable.h"

namespace cairn {

namespace {

struct SyncVerbOptions {
  std::string path;
  bool json = false;
};

Result<ExitCode> SyncPathOnMount(const SyncVerbOptions& options, const Console& console) {
  const MountSyncRequest request{options.path, /*before_unmount=*/false, std::nullopt};
  ASSIGN_OR_RETURN(const SyncAnswer answer, RequestSync(request, Deadline::After(kSyncAnswerTime)));
  RETURN_IF_ERROR(StatusOfSync(answer));
  if (options.json) PrintJson({{"synced", Printable(options.path)}}, console);
  return ExitCode::kOk;
}

}  // namespace

void AddSyncVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb =
      *app.add_subcommand("sync", "Brings all writes of a mount to disk, and reports lost ones");
  auto options = std::make_shared<SyncVerbOptions>();
  verb.add_option("path", options->path, "On the mount; losses at or below it are reported")
      ->required();
  verb.add_flag("--json", options->json, "Answer in JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return SyncPathOnMount(*options, console); };
  });
}

}  // namespace cairn
