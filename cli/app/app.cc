#include "cli/app/app.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "cli/coordination/guarded_command.h"
#include "cli/help.h"
#include "cli/verb.h"

namespace cairn {

namespace {
void AddFleetVerbs(CLI::App& app, Action& chosen) {
  CLI::App& server = *app.add_subcommand("server", "Manage chunkservers");
  server.require_subcommand(1);
  AddServerLsVerb(server, chosen);
  AddServerShowVerb(server, chosen);
  AddServerDrainVerb(server, chosen);
  AddServerUndrainVerb(server, chosen);
  AddServerMaintenanceVerb(server, chosen);
  AddServerRemoveVerb(server, chosen);
  CLI::App& disk = *app.add_subcommand("disk", "Manage chunkserver disks");
  disk.require_subcommand(1);
  AddDiskLsVerb(disk, chosen);
  AddDiskSetVerb(disk, chosen);
  AddDiskDrainVerb(disk, chosen);
  AddDiskUndrainVerb(disk, chosen);
  AddDiskRemoveVerb(disk, chosen);
  AddDiskReadmitVerb(disk, chosen);
  CLI::App& repair =
      *app.add_subcommand("repair", "Monitor and tune the repair of under-replicated data");
  repair.require_subcommand(1);
  AddRepairLsVerb(repair, chosen);
  AddRepairThrottleVerb(repair, chosen);
  AddRepairGraceVerb(repair, chosen);
  AddRepairNowVerb(repair, chosen);
  CLI::App& scrub = *app.add_subcommand("scrub", "Verify checksums and repair corrupt blocks");
  scrub.require_subcommand(1);
  AddScrubStartVerb(scrub, chosen);
  AddScrubStatusVerb(scrub, chosen);
  AddScrubSetVerb(scrub, chosen);
  AddScrubDivergedVerb(scrub, chosen);
  AddScrubInspectVerb(scrub, chosen);
  AddScrubResolveVerb(scrub, chosen);
}

void AddMountsVerbs(CLI::App& app, Action& chosen) {
  CLI::App& session = *app.add_subcommand("session", "List and evict client sessions");
  session.require_subcommand(1);
  AddSessionLsVerb(session, chosen);
  AddSessionEvictVerb(session, chosen);
}

void AddLockVerbs(CLI::App& app, Action& chosen) {
  CLI::App& lock = *app.add_subcommand("lock", "Acquire, list and break file locks");
  lock.require_subcommand(1);
  AddLockRunVerb(lock, chosen);
  AddLockLsVerb(lock, chosen);
  AddLockBreakVerb(lock, chosen);
}

void AddDiagnosisVerbs(CLI::App& app, Action& chosen) {
  AddStatsVerb(app, chosen);
  AddDoctorVerb(app, chosen);
  AddBenchVerb(app, chosen);
  CLI::App& log = *app.add_subcommand("log", "Change the log level of servers and mounts");
  log.require_subcommand(1);
  AddLogLevelVerb(log, chosen);
  CLI::App& debug = *app.add_subcommand("debug", "Collect diagnostics for a bug report");
  debug.require_subcommand(1);
  AddDebugBundleVerb(debug, chosen);
}

// Scripts run these often, and declaring all other verbs would take most of their time.
using FileVerb = std::pair<std::string_view, void (*)(CLI::App&, Action&)>;
constexpr std::array<FileVerb, 20> kFileVerbs = {{
    {"du", AddDuVerb},
    {"watch", AddWatchVerb},
    {"feed", AddFeedVerb},
    {"quota", AddQuotaVerbs},
    {"where", AddWhereVerb},
    {"copies", AddCopiesVerb},
    {"get", AddGetVerb},
    {"put", AddPutVerb},
    {"txn", AddTxnVerb},
    {"lock", AddLockVerbs},
    {"register", AddRegisterVerb},
    {"queue", AddQueueVerbs},
    {"freeze", AddFreezeVerb},
    {"thaw", AddThawVerb},
    {"snapshot", AddSnapshotVerbs},
    {"clone", AddCloneVerb},
    {"job", AddJobVerbs},
    {"trash", AddTrashVerbs},
    {"copy", AddCopyVerb},
    {"mirror", AddMirrorVerbs},
}};

void AddAliases(CLI::App& app) {
  for (CLI::App* verb : app.get_subcommands({})) {
    if (verb->get_name() == "ls") verb->alias("list");
    if (verb->get_name() == "remove") verb->alias("rm");
    if (verb->get_name() == "rm") verb->alias("remove");
    AddAliases(*verb);
  }
}

// Passes output on unbuffered and remembers whether there was any.
class ObservedOutput final : public std::streambuf {
 public:
  explicit ObservedOutput(std::ostream& out) : out_(out) {}
  bool used() const { return used_; }

 private:
  std::streamsize xsputn(const char* text, std::streamsize size) override {
    used_ = used_ || size > 0;
    return out_.write(text, size) ? size : 0;
  }
  int_type overflow(int_type next) override {
    const char byte = traits_type::to_char_type(next);
    return xsputn(&byte, 1) == 1 ? next : traits_type::eof();
  }
  int sync() override { return out_.flush() ? 0 : -1; }

  std::ostream& out_;
  bool used_ = false;
};

bool RunsACommand(const std::vector<std::string>& arguments) {
  if (arguments.size() < 2) return false;
  const std::string verb = arguments[0] + " " + arguments[1];
  return arguments[0] == "register" || verb == "lock run" || verb == "queue work" ||
         verb == "mirror run";
}

Result<ExitCode> ParseAndRun(std::vector<std::string> arguments, const Console& console) {
  CLI::App app("Cairn, a distributed file system.", "cairn");
  // Verbs take over the formatter when they are added.
  app.formatter_fn([](const CLI::App* verb, const std::string&, CLI::AppFormatMode) {
    return HelpText(DescribeCommand(*verb));
  });
  app.set_version_flag("--version", "cairn " CAIRN_VERSION);
  Action chosen;
  app.require_subcommand(1);
  const auto* alone =
      std::ranges::find(kFileVerbs, arguments.empty() ? "" : arguments[0], &FileVerb::first);
  alone == kFileVerbs.end() ? AddVerbs(app, chosen) : alone->second(app, chosen);
  AddAliases(app);
  if (arguments.empty()) {
    console.out << app.help();
    return ExitCode::kUsage;
  }
  const bool help_verb = arguments[0] == "help";
  if (help_verb) {
    arguments.erase(arguments.begin());
    arguments.emplace_back("--help");
  }
  std::reverse(arguments.begin(), arguments.end());  // CLI11 wants the last one first
  try {
    app.parse(std::move(arguments));
  } catch (const CLI::Success& help) {
    if (help_verb && app.remaining_size(/*recurse=*/true) > 0) {
      return Fail(ErrorCode::kInvalidArgument, "{}", ExplainUsageError(app, help));
    }
    app.exit(help, console.out, console.err);
    return ExitCode::kOk;
  } catch (const CLI::ParseError& error) {
    return Fail(ErrorCode::kInvalidArgument, "{}", ExplainUsageError(app, error));
  }
  Result<ExitCode> result = chosen(console);
  if (!result) return Fail(NameRefusedCommand(app, result.error()));
  return result;
}

void AddLayoutVerbs(CLI::App& app, Action& chosen) {
  CLI::App& layout =
      *app.add_subcommand("layout", "Manage the copies, erasure code and chunk size of files");
  layout.require_subcommand(1);
  AddLayoutSetVerb(layout, chosen);
  AddLayoutShowVerb(layout, chosen);
  AddLayoutApplyVerb(layout, chosen);
  AddLayoutStatusVerbs(layout, chosen);
}

}  // namespace

void AddVerbs(CLI::App& app, Action& chosen) {
  CLI::App& dev = *app.add_subcommand("dev", "Run a development cluster on this host");
  dev.require_subcommand(1);
  AddDevUpVerb(dev, chosen);
  AddDevDownVerb(dev, chosen);
  AddDevSignalVerbs(dev, chosen);
  AddDevStartVerb(dev, chosen);
  AddDevAddVerb(dev, chosen);
  AddDevFaultVerb(dev, chosen);
  AddMountVerb(app, chosen);
  AddUmountVerb(app, chosen);
  AddResumeVerb(app, chosen);
  AddSyncVerb(app, chosen);
  AddConfigVerbs(app, chosen);
  AddStatusVerb(app, chosen);
  AddHealthVerb(app, chosen);
  AddDfVerb(app, chosen);
  AddTopVerb(app, chosen);
  for (const FileVerb& verb : kFileVerbs) verb.second(app, chosen);
  AddEventsVerb(app, chosen);
  AddFsckVerb(app, chosen);
  AddFleetVerbs(app, chosen);
  AddMountsVerbs(app, chosen);
  AddExportVerbs(app, chosen);
  AddUpgradeVerbs(app, chosen);
  AddTlsVerbs(app, chosen);
  CLI::App& meta = *app.add_subcommand("meta", "Manage metaservers and metadata backups");
  meta.require_subcommand(1);
  AddMetaLsVerb(meta, chosen);
  AddMetaAddVerb(meta, chosen);
  AddMetaRemoveVerb(meta, chosen);
  AddMetaTransferLeaderVerb(meta, chosen);
  AddMetaHashVerb(meta, chosen);
  AddMetaRebuildVerb(meta, chosen);
  CLI::App& backup = *meta.add_subcommand("backup", "Back up and restore metadata");
  backup.alias("snapshot")->require_subcommand(1);  // Release 0.2 has that name for it.
  AddBackupSaveVerb(backup, chosen);
  AddBackupVerifyVerb(backup, chosen);
  AddBackupRestoreVerb(backup, chosen);
  AddBackupCheckVerb(backup, chosen);
  AddBackupConfirmVerb(backup, chosen);
  AddLayoutVerbs(app, chosen);
  CLI::App& pool = *app.add_subcommand("pool", "Manage storage pools");
  pool.require_subcommand(1);
  AddPoolLsVerb(pool, chosen);
  AddPoolSetVerb(pool, chosen);
  AddPoolRmVerb(pool, chosen);
  CLI::App& cluster = *app.add_subcommand("cluster", "Initialize a production cluster");
  cluster.require_subcommand(1);
  AddClusterInitVerb(cluster, chosen);
  AddDiagnosisVerbs(app, chosen);
  AddVersionVerb(app, chosen);
  AddManualVerb(app, chosen);
  AddCompletionVerb(app, chosen);
}

ExitCode RunCairn(std::vector<std::string> arguments, const Console& console) {
  if (RunsACommand(arguments)) JoinCommandWords(arguments);
  const bool json = std::find(arguments.begin(), arguments.end(), "--json") != arguments.end();
  ObservedOutput observed(console.out);
  std::ostream out(&observed);
  const Result<ExitCode> result =
      ParseAndRun(std::move(arguments),
                  Console{out, console.err, console.colour, console.err_is_terminal});
  if (result.has_value()) return *result;
  const ExitCode code = ExitCodeOf(result.error());
  // A second document after an answer would break programs that read the output as one.
  PrintFailure(result.error(), code, json && !observed.used(), console);
  return code;
}

}  // namespace cairn
