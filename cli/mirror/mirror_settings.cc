#include "cli/mirror/mirror_settings.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "cli/files/change_text.h"
#include "cli/mirror/cairn_directory.h"
#include "cli/output/quantities.h"
#include "cli/snapshots/retention.h"
#include "cli/snapshots/snapshot_ls.h"
#include "common/calendar.h"
#include "common/printable.h"
#include "common/units.h"

namespace cairn::mirroring {
namespace {

constexpr uint64_t kDefaultEverySeconds = kCalendarDaySeconds;
// Without --max-lag, one pass may fail unnoticed.
constexpr uint64_t kDefaultLagIntervals = 2;
constexpr uint64_t kMinDefaultLagSeconds = 3600;

struct SettingsOptions {
  std::string directory = ".";
  std::string name;
  std::optional<std::string> every;
  std::optional<std::string> max_lag;
  std::optional<std::string> export_name;
  bool json = false;
};

std::string PathOfMirror(const SettingsOptions& options, const v1::MirrorStatus& mirror) {
  if (mirror.path().empty()) return options.directory;
  return (std::filesystem::path(options.directory) / mirror.path()).string();
}

std::string StateOf(const v1::MirrorStatus& mirror) {
  if (mirror.differences() > 0) return "differs";
  if (mirror.is_behind()) return "behind";
  if (!mirror.error().empty()) return "failing";
  return mirror.has_backup_time() ? "ok" : "new";
}

Json JsonOfMirror(const SettingsOptions& options, const v1::MirrorStatus& mirror) {
  Json object = JsonWithName(PathOfMirror(options, mirror), "directory");
  object.update(
      {{"name", mirror.name()},
       {"state", StateOf(mirror)},
       {"backup_time", mirror.has_backup_time() ? Json(mirror.backup_time().seconds()) : Json()},
       {"age_seconds", mirror.age_seconds()},
       {"every_seconds", mirror.settings().every_seconds()},
       {"max_lag_seconds", mirror.settings().max_lag_seconds()},
       {"export", mirror.settings().export_name()},
       {"error", mirror.error()},
       {"differences", std::to_string(mirror.differences())},
       {"snapshots", Json::array()}});
  for (const v1::SnapshotInfo& held : mirror.snapshots())
    object["snapshots"].push_back(JsonOfSnapshot(held));
  return object;
}

uint64_t DefaultLag(const v1::MirrorSettings& settings) {
  return std::max(kDefaultLagIntervals * settings.every_seconds(), kMinDefaultLagSeconds);
}

// Options that are left out keep their values.
Result<v1::MirrorSettings> ParseSettings(const SettingsOptions& options,
                                         v1::MirrorSettings settings) {
  const bool has_default_lag =
      settings.max_lag_seconds() == 0 || settings.max_lag_seconds() == DefaultLag(settings);
  if (settings.every_seconds() == 0) settings.set_every_seconds(kDefaultEverySeconds);
  if (options.every) {
    ASSIGN_OR_RETURN(const uint64_t seconds, ParseSnapshotInterval(*options.every));
    settings.set_every_seconds(seconds);
  }
  if (options.max_lag) {
    ASSIGN_OR_RETURN(const uint64_t seconds, ParseSnapshotInterval(*options.max_lag));
    settings.set_max_lag_seconds(seconds);
  } else if (has_default_lag ||
             (options.every && settings.max_lag_seconds() <= settings.every_seconds())) {
    settings.set_max_lag_seconds(DefaultLag(settings));
  }
  if (options.export_name) settings.set_export_name(Printable(*options.export_name));
  return settings;
}

Result<ExitCode> RunMirrorAdd(const SettingsOptions& options, const CairnDirectory& directory,
                              const Console& console) {
  const auto before = directory.FindMirror(options.name);
  if (!before && before.error().code() != ErrorCode::kNotFound) return Fail(before.error());
  ASSIGN_OR_RETURN(const v1::MirrorSettings settings,
                   ParseSettings(options, before ? before->settings() : v1::MirrorSettings()));
  RETURN_IF_ERROR(directory.SetMirror(options.name, settings));
  ASSIGN_OR_RETURN(const v1::MirrorStatus mirror, directory.FindMirror(options.name));
  if (options.json) {
    PrintJson(JsonOfMirror(options, mirror), console);
  } else {
    console.out << fmt::format(
        "{} mirror {}. Health warns if its last good backup is older than {}.\n",
        before ? "Changed" : "Added", mirror.name(), DurationInWords(settings.max_lag_seconds()));
    if (!before) console.out << "Nothing is copied until you start 'cairn mirror run'.\n";
  }
  return ExitCode::kOk;
}

Result<ExitCode> RunMirrorLs(const SettingsOptions& options, const CairnDirectory& directory,
                             const Console& console) {
  ASSIGN_OR_RETURN(const auto mirrors, directory.ListMirrors(/*is_recursive=*/true));
  Json list = Json::array();
  Table table({"DIRECTORY", "NAME", "STATE", "LAST GOOD BACKUP", "MAX LAG", "SNAPSHOTS"});
  std::string errors;
  for (const v1::MirrorStatus& mirror : mirrors) {
    list.push_back(JsonOfMirror(options, mirror));
    const std::string state = StateOf(mirror);
    table.Add({QuotedPath(PathOfMirror(options, mirror)), mirror.name(), state,
               mirror.has_backup_time() ? LocalTime(mirror.backup_time().seconds()) : "never",
               SnapshotIntervalText(mirror.settings().max_lag_seconds()),
               std::to_string(mirror.snapshots_size())},
              state == "ok" || state == "new" ? Colour::kNone : Colour::kWarning);
    if (mirror.error().empty()) continue;
    errors += fmt::format("The last pass of mirror {} of {} failed: {}\n", mirror.name(),
                          QuotedPath(PathOfMirror(options, mirror)), mirror.error());
  }
  if (options.json) {
    PrintJson({{"mirrors", list}}, console);
  } else if (table.empty()) {
    console.out << "There are no mirrors in " << QuotedPath(options.directory) << ".\n";
  } else {
    table.Print(console);
    console.out << WithoutControls(errors);
  }
  return ExitCode::kOk;
}

Result<ExitCode> RunMirrorRm(const SettingsOptions& options, const CairnDirectory& directory,
                             const Console& console) {
  RETURN_IF_ERROR(directory.SetMirror(options.name, std::nullopt));
  if (options.json) {
    PrintJson({{"name", options.name}, {"removed", true}}, console);
  } else {
    console.out << fmt::format("Removed mirror {} and its snapshots. Its target is unchanged.\n",
                               options.name);
  }
  return ExitCode::kOk;
}

}  // namespace

void AddSettingsVerbs(CLI::App& group, Action& chosen) {
  auto options = std::make_shared<SettingsOptions>();
  const auto add = [&](const char* name, const char* help, bool has_name, auto run) -> CLI::App& {
    CLI::App& verb = *group.add_subcommand(name, help);
    verb.add_option("directory", options->directory, "Directory on a Cairn mount")
        ->required(has_name);
    if (has_name) verb.add_option("name", options->name, "Name of the mirror")->required();
    verb.add_flag("--json", options->json, "Print JSON");
    verb.callback([&chosen, options, run] {
      chosen = [options, run](const Console& console) -> Result<ExitCode> {
        ASSIGN_OR_RETURN(const auto directory, CairnDirectory::Open(options->directory));
        return run(*options, directory, console);
      };
    });
    return verb;
  };
  CLI::App& verb = add("add", "Add a mirror, or change its settings", true, RunMirrorAdd);
  AddTextOption(verb, "--every", options->every, "Interval for 'run --follow' (default: 1d)");
  AddTextOption(verb, "--max-lag", options->max_lag,
                "Warn if the last good backup is older (default: two intervals, at least 1h)");
  AddTextOption(verb, "--export", options->export_name,
                "Let this export run the mirror, even if it is read-only");
  add("ls", "List the mirrors in a directory and below it", false, RunMirrorLs);
  add("rm", "Remove a mirror and the snapshots that it holds", true, RunMirrorRm);
}

}  // namespace cairn::mirroring
