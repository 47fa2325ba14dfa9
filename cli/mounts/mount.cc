#include <sys/mman.h>
#include <sys/wait.h>
#include <sys/auxv.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "absl/strings/strip.h"
#include "cli/dev/clients.h"
#include "cli/dev/servers.h"
#include "cli/mounts/mount_texts.h"
#include "cli/mounts/mount_upgrade.h"
#include "cli/verb.h"
#include "common/descriptor.h"
#include "common/mount_table.h"
#include "common/proc_file.h"
#include "common/run_apart.h"

namespace cairn {

namespace {
struct MountOptionsGiven {
  ClusterOptions cluster;
  std::string first;   // SOURCE, or MOUNTPOINT if that is all
  std::string second;  // MOUNTPOINT
  std::string options;
  bool foreground = false;
  bool print_fstab = false;
  bool print_unit = false;
  bool upgrade = false;
};

Status Execute(std::vector<std::string> arguments) {
  std::vector<char*> raw;
  for (std::string& argument : arguments) raw.push_back(argument.data());
  raw.push_back(nullptr);
  ::execv(raw[0], raw.data());
  return Status::FromErrno(errno, "start " + arguments[0]);
}

// Runs cairn-fuse until the mount stands or has failed, and turns what it says into JSON. It ends
// by its own timeout. `arguments` are the program, the source, the mount point and the options.
Result<ExitCode> MountAndAnswerInJson(const std::vector<std::string>& arguments,
                                      const Console& console) {
  const Descriptor errors(::memfd_create("mount-errors", MFD_CLOEXEC));
  const pid_t child = errors.get() < 0 ? -1 : ::fork();
  if (child == 0) {
    ::dup2(errors.get(), STDERR_FILENO);
    fmt::print(stderr, "{}\n", Execute(arguments).message());
    ::_exit(static_cast<int>(ExitCode::kFailed));
  }
  int end = 0;
  if (child < 0 || ::waitpid(child, &end, 0) < 0) {
    return Fail(Status::FromErrno(errno, "run " + arguments[0]));
  }
  const std::string said = ReadProcFile(fmt::format("/proc/self/fd/{}", errors.get()));
  const auto code = WIFEXITED(end) ? static_cast<ExitCode>(WEXITSTATUS(end)) : ExitCode::kFailed;
  if (code != ExitCode::kOk) {
    const std::string cause(absl::StripSuffix(absl::StripPrefix(said, "cairn-fuse: "), "\n"));
    PrintFailure(Status(ErrorCode::kInternal, cause), code, /*json=*/true, console);
    return code;
  }
  console.err << said;
  PrintJson({{"source", arguments[1]}, {"mount_point", arguments[2]}}, console);
  return code;
}

// A source that is named needs no cluster, only certificates, which -o may give. One that begins
// with its directory is a part of the cluster's own.
Result<ClusterAccess> AccessFor(const MountOptionsGiven& given) {
  auto access = FindCluster(given.cluster, LookupEnvironment::OfProcess());
  if (given.second.empty()) return access;
  if (given.first.starts_with(":/")) {
    if (access.has_value()) access->mount_source += given.first;
    return access;
  }
  if (!access.has_value()) {
    access = ClusterAccess{};
    // Without --tls-dir, cairn-fuse looks for this host's certificates itself.
    if (!given.cluster.tls_directory.empty()) {
      ASSIGN_OR_RETURN(access->tls, FindHostCertificates(given.cluster, LookupEnvironment()));
    }
  }
  access->mount_source = given.first;
  return access;
}

// A line of fstab(5) is read from another directory.
std::string WithAbsoluteFiles(const std::string& options) {
  if (options.empty()) return options;
  std::string text;
  for (std::string& word : SplitMountWords(options)) {
    for (const std::string_view name : {"ca=", "cert=", "key=", "log="}) {
      if (!word.starts_with(name)) continue;
      word = std::string(name) + std::filesystem::absolute(word.substr(name.size())).string();
    }
    text += (text.empty() ? "" : ",") + EscapeMountWord(word);
  }
  return text;
}

// A single argument is the mount point, so a source alone would be taken for a directory.
Status CheckMountPointGiven(const MountOptionsGiven& given) {
  const bool is_source = given.first.find(":/") < given.first.find('/');
  if (!given.second.empty() || !is_source) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument,
                       "missing mount point; usage: cairn mount {} MOUNTPOINT", given.first);
}

// A directory of the cluster is written with a colon before it.
Status CheckSourceIsNoPath(const MountOptionsGiven& given) {
  if (given.second.empty() || !given.first.starts_with('/')) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument,
                       "invalid source '{0}': no metaserver specified; did you mean ':{0}'?",
                       given.first);
}

// Source, mount point and options, as cairn-fuse takes them. The mount point is as the kernel names
// it, so that the process can be told by it from wherever one looks.
Result<std::vector<std::string>> ArgumentsFor(const MountOptionsGiven& given) {
  RETURN_IF_ERROR(CheckMountPointGiven(given));
  RETURN_IF_ERROR(CheckSourceIsNoPath(given));
  ASSIGN_OR_RETURN(const ClusterAccess access, AccessFor(given));
  const bool own_files = given.options.find("ca=") != std::string::npos;
  const std::string& place = given.second.empty() ? given.first : given.second;
  const Result<std::string> resolved = ResolveMountPoint(place);
  // What is wrong with it cairn-fuse will say.
  const std::string mount_point = resolved.value_or(std::filesystem::absolute(place).string());
  return MountArguments(access.mount_source, mount_point, own_files ? TlsFiles() : access.tls,
                        WithAbsoluteFiles(given.options));
}

// Only cairn-fuse knows the options, and prints what is wrong with them. It need not be installed.
Status CheckMountOptions(const std::string& options) {
  const Result<std::string> program = SiblingProgram("cairn-fuse");
  if (!program || options.empty()) return OkStatus();
  const auto check = [&] {
    return ::execl(program->c_str(), "cairn-fuse", "host", "/", "--check-options", "-o",
                   options.c_str(), nullptr);
  };
  if (RunApart(check, std::chrono::seconds(10)) != static_cast<int>(ExitCode::kUsage))
    return OkStatus();
  return {ErrorCode::kInvalidArgument, "invalid mount options; see 'man mount.cairn'"};
}

Result<ExitCode> Print(const MountOptionsGiven& given, const Console& console) {
  RETURN_IF_ERROR(CheckMountOptions(given.options));
  ASSIGN_OR_RETURN(const std::vector<std::string> arguments, ArgumentsFor(given));
  const std::string mount_point = std::filesystem::path(arguments[1]).lexically_normal().string();
  const MountDescription mount{arguments[0], mount_point, arguments.size() > 2 ? arguments[3] : ""};
  const std::string text = given.print_unit ? MountUnit(mount) : FstabLine(mount);
  if (given.cluster.json) {
    PrintJson({{"text", text}}, console);
  } else {
    console.out << text;
  }
  return ExitCode::kOk;
}

// Keeps the symbolic links through which this program was started. One of them may be switched to
// a new release, and an upgrade of the mount executes the same path again.
Result<std::string> FindFuseProgram() {
  ASSIGN_OR_RETURN(const std::string resolved, SiblingProgram("cairn-fuse"));
  std::error_code error;
  std::filesystem::path path = reinterpret_cast<const char*>(  // NOLINT(performance-no-int-to-ptr)
      ::getauxval(AT_EXECFN));
  while (!error) {
    const std::filesystem::path sibling = path.parent_path() / "cairn-fuse";
    if (std::filesystem::equivalent(sibling, resolved, error)) return sibling.string();
    path = path.parent_path() / std::filesystem::read_symlink(path, error);
  }
  return resolved;
}

Result<ExitCode> Mount(const MountOptionsGiven& given, const Console& console) {
  ASSIGN_OR_RETURN(std::vector<std::string> arguments, ArgumentsFor(given));
  ASSIGN_OR_RETURN(const std::string program, FindFuseProgram());
  arguments.insert(arguments.begin(), program);
  if (given.cluster.json && !given.foreground) return MountAndAnswerInJson(arguments, console);
  if (given.foreground) arguments.push_back("-f");
  return Fail(Execute(std::move(arguments)));
}
}  // namespace

void AddMountVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("mount", "Mount a cluster on a local directory");
  auto given = std::make_shared<MountOptionsGiven>();
  given->cluster.use = CertificateUse::kMount;
  AddClusterOptions(verb, given->cluster);
  // Two words, not a list: of that "[fd00::1]" would be another one.
  verb.add_option("source", given->first,
                  "HOST[:PORT],...[:/DIRECTORY] or :/DIRECTORY (default: the configured cluster)")
      ->required();
  CLI::Option* second = verb.add_option("mount_point", given->second, "An existing directory");
  CLI::Option* options = verb.add_option("-o", given->options, "Mount options, comma-separated");
  CLI::Option* foreground =
      verb.add_flag("-f,--foreground", given->foreground, "Stay in the foreground");
  CLI::Option* fstab = verb.add_flag("--print-fstab", given->print_fstab,
                                     "Print an /etc/fstab line instead of mounting");
  CLI::Option* unit =
      verb.add_flag("--print-unit", given->print_unit, "Print a systemd unit instead of mounting")
          ->excludes(fstab);
  verb.add_flag("--upgrade", given->upgrade,
                "Switch an existing mount to the installed cairn-fuse, without unmounting")
      ->excludes(second, options, foreground, fstab, unit);
  verb.callback([&chosen, given] {
    chosen = [given](const Console& console) {
      if (given->upgrade) return UpgradeMount(given->first, given->cluster.json, console);
      if (given->print_fstab || given->print_unit) return Print(*given, console);
      return Mount(*given, console);
    };
  });
}

}  // namespace cairn
