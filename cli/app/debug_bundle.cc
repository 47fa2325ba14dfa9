// `cairn debug bundle` gathers what somebody needs to understand a fault from afar. It packs no
// key, no certificate and no configuration file: the servers tell the values that they use.
#include <fcntl.h>
#include <spawn.h>
#include <sys/utsname.h>
#include <sys/wait.h>

#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>

#include "cli/app/app.h"
#include "cli/connection/server_processes.h"
#include "cli/output/interruption.h"
#include "cli/output/progress_report.h"
#include "cli/verb.h"
#include "common/descriptor.h"
#include "common/mount_table.h"

namespace cairn {
namespace {

constexpr std::streamoff kLogTailBytes = 1 << 20;
constexpr char kBundleFolder[] = "cairn-debug";

struct BundleOptions {
  ClusterOptions cluster;
  std::string file;
};

// Runs a program for at most a minute, with its output going to `output`.
Status RunInto(std::vector<std::string> words, const Descriptor& output) {
  const std::string program = words.front();
  words.insert(words.begin(), {"timeout", "60"});
  std::vector<char*> arguments;
  arguments.reserve(words.size() + 1);
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, output.get(), STDOUT_FILENO);
  pid_t child = 0;
  const int error = posix_spawnp(&child, "timeout", &actions, nullptr, arguments.data(), environ);
  posix_spawn_file_actions_destroy(&actions);
  if (error != 0) return Status::FromErrno(error, "timeout");
  int status = 0;
  if (TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) == child && status == 0) return OkStatus();
  return Status::Error(ErrorCode::kIoError, "{} failed", program);
}

// The files of a bundle, in a temporary directory. A part that cannot be had is noted.
class Bundle {
 public:
  explicit Bundle(std::filesystem::path temporary) : temporary_(std::move(temporary)) {}
  ~Bundle() {
    std::error_code ignored;
    std::filesystem::remove_all(temporary_, ignored);
  }

  void Add(const std::string& name, std::string_view text) {
    std::ofstream file(PathFor(name), std::ios::binary);
    if (!(file << text << std::flush)) NoteMissing(name, "cannot write the file");
  }
  void AddOutputOf(const std::string& name, std::vector<std::string> words) {
    const Descriptor file(open(PathFor(name).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    if (const Status ran = RunInto(std::move(words), file); !ran.ok()) {
      NoteMissing(name, ran.message());
    }
  }
  void NoteMissing(const std::string& part, const std::string& why) {
    missing_.push_back(part + ": " + why);
  }
  const std::vector<std::string>& missing() const { return missing_; }

  Status PackInto(const Descriptor& archive) {
    if (!missing_.empty()) Add("missing.txt", fmt::format("{}\n", fmt::join(missing_, "\n")));
    return RunInto({"tar", "-czf", "-", "-C", temporary_, kBundleFolder}, archive);
  }

 private:
  std::filesystem::path PathFor(const std::string& name) const {
    std::filesystem::path path = temporary_ / kBundleFolder / name;
    std::error_code ignored;  // Writing the file then fails.
    std::filesystem::create_directories(path.parent_path(), ignored);
    return path;
  }

  const std::filesystem::path temporary_;
  std::vector<std::string> missing_;
};

Status CheckInterruption(const Interruption& interruption) {
  return interruption.Rest(Duration::zero()) ? Status(ErrorCode::kCancelled, "interrupted")
                                             : OkStatus();
}

Status AddClusterState(const ClusterOptions& cluster, const Interruption& interruption,
                       ProgressReport& progress, Bundle& bundle) {
  const std::map<std::string, std::string> flags = {{"--dir", cluster.directory},
                                                    {"--cluster", cluster.cluster},
                                                    {"--tls-dir", cluster.tls_directory}};
  const std::vector<std::vector<std::string>> verbs = {
      {"status"}, {"health"}, {"events"}, {"meta", "ls"}, {"repair", "ls"}, {"export", "ls"}};
  uint64_t done = 0;
  for (std::vector<std::string> words : verbs) {
    progress.Show({"reading the state", "parts", done++, verbs.size()});
    RETURN_IF_ERROR(CheckInterruption(interruption));
    const std::string name = "cluster/" + words.front() + ".json";
    words.emplace_back("--json");
    for (const auto& [flag, value] : flags) {
      if (!value.empty()) words.insert(words.end(), {flag, value});
    }
    std::ostringstream out;
    std::ostringstream errors;
    if (RunCairn(std::move(words), Console{out, errors}) == ExitCode::kOk) {
      bundle.Add(name, out.str());
    } else {
      bundle.NoteMissing(name, errors.str().substr(0, errors.str().find('\n')));
    }
  }
  return OkStatus();
}

Status AddServers(const ClusterOptions& cluster, const Interruption& interruption,
                  ProgressReport& progress, Bundle& bundle) {
  Result<ServerProcesses> servers = ServerProcesses::Fetch(cluster);
  if (!servers) {
    bundle.NoteMissing("servers", servers.error().message());
    return OkStatus();
  }
  if (!servers->knows_chunkservers())
    bundle.NoteMissing("chunkservers", "cannot be listed without a leader");
  uint64_t done = 0;
  for (const ServerProcess& server : servers->all()) {
    progress.Show({"asking", "servers", done++, servers->all().size()});
    RETURN_IF_ERROR(CheckInterruption(interruption));
    const auto told = servers->Call<v1::GetDiagnosticsResponse>(server, v1::ADMIN_GET_DIAGNOSTICS,
                                                                v1::GetDiagnosticsRequest());
    if (!told) {
      bundle.NoteMissing(server.name, told.error().message());
      continue;
    }
    bundle.Add(server.name + "/configuration.txt", told->configuration());
    bundle.Add(server.name + "/log.txt", told->log());
    bundle.Add(server.name + "/metrics.txt", told->metrics());
  }
  return OkStatus();
}

std::string TailOf(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary | std::ios::ate);
  file.seekg(std::max<std::streamoff>(0, file.tellg() - kLogTailBytes));
  std::ostringstream tail;
  tail << file.rdbuf();
  return tail.str();
}

// The logs on this host also tell of servers that are down.
void AddThisHost(const ClusterAccess& access, Bundle& bundle) {
  utsname system{};
  (void)uname(&system);
  std::string text = fmt::format("cairn {}\n{} {} {} {}\n", CAIRN_VERSION, system.nodename,
                                 system.sysname, system.release, system.machine);
  for (const MountEntry& mount : ListMounts()) {
    if (mount.type == kCairnMountType) text += mount.source + " on " + mount.mount_point + "\n";
  }
  bundle.Add("host/about.txt", text);
  std::error_code ignored;
  if (!access.directory.empty()) {
    for (const auto& log :
         std::filesystem::directory_iterator(access.directory + "/log", ignored)) {
      if (log.path().extension() != ".log") continue;
      bundle.Add("host/" + log.path().filename().string(), TailOf(log.path()));
    }
  } else if (std::filesystem::exists("/run/systemd/system", ignored)) {
    bundle.AddOutputOf("host/journal.txt",
                       {"journalctl", "--quiet", "--lines=10000", "--output=short-iso",
                        "--unit=cairn-metaserver", "--unit=cairn-chunkserver"});
  }
}

// Returns the parts that are missing.
Result<std::vector<std::string>> WriteBundle(const ClusterOptions& cluster,
                                             const Descriptor& archive, const Console& console,
                                             const Interruption& interruption) {
  ASSIGN_OR_RETURN(const ClusterAccess access,
                   FindCluster(cluster, LookupEnvironment::OfProcess()));
  std::error_code ignored;
  std::string temporary = std::filesystem::temp_directory_path(ignored) / "cairn-debug-XXXXXX";
  if (mkdtemp(temporary.data()) == nullptr) return Fail(Status::FromErrno(errno, temporary));
  Bundle bundle(temporary);
  const SystemClock clock;
  ProgressReport progress(console, clock, cluster.json);
  RETURN_IF_ERROR(AddClusterState(cluster, interruption, progress, bundle));
  RETURN_IF_ERROR(AddServers(cluster, interruption, progress, bundle));
  AddThisHost(access, bundle);
  RETURN_IF_ERROR(CheckInterruption(interruption));
  RETURN_IF_ERROR(bundle.PackInto(archive));
  return bundle.missing();
}

Result<ExitCode> MakeBundle(const BundleOptions& options, const Console& console) {
  const std::string file =
      options.file.empty() ? fmt::format("cairn-debug-{}.tar.gz", SystemClock().WallNow().seconds)
                           : options.file;
  const Interruption interruption;  // Ctrl-C must not end the process before the files are removed.
  const Descriptor archive(open(file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!archive.is_open()) return Fail(Status::FromErrno(errno, file));
  const auto missing = WriteBundle(options.cluster, archive, console, interruption);
  if (!missing) {
    unlink(file.c_str());
    return Fail(missing.error());
  }
  if (options.cluster.json) {
    PrintJson({{"file", file}, {"missing", *missing}}, console);
  } else {
    for (const std::string& part : *missing) console.out << "missing: " << part << "\n";
    console.out << "wrote " << file << "\n";
  }
  return missing->empty() ? ExitCode::kOk : ExitCode::kPartial;
}

}  // namespace

void AddDebugBundleVerb(CLI::App& debug, Action& chosen) {
  CLI::App& verb =
      *debug.add_subcommand("bundle", "Collect the state, configuration and logs of all servers");
  verb.footer(
      "The bundle contains host names and some file names, but no keys or file contents.\n"
      "The exit code is 7 if the bundle is incomplete.");
  auto options = std::make_shared<BundleOptions>();
  verb.add_option("file", options->file, "Archive to create (default: cairn-debug-TIME.tar.gz)");
  AddClusterOptions(verb, options->cluster);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return MakeBundle(*options, console); };
  });
}

}  // namespace cairn
