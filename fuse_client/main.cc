// cairn-fuse SOURCE MOUNTPOINT [-f] [-o options]: mounts a cluster. Called mount.cairn or
// mount.fuse.cairn it is a helper of mount(8), with that program's flags and exit codes.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdio>
#include <filesystem>

#include "common/allocator.h"
#include "common/await.h"
#include "common/cancellation.h"
#include "common/exit_code.h"
#include "common/logging.h"
#include "common/mutex_checks.h"
#include "common/syslog_sink.h"
#include "common/thread.h"
#include "common/utab.h"
#include "fuse_client/background.h"
#include "fuse_client/export_options.h"
#include "fuse_client/keeper.h"
#include "fuse_client/mount_defaults.h"
#include "fuse_client/mount_options.h"
#include "fuse_client/mount_point.h"
#include "fuse_client/mount_session.h"
#include "fuse_client/namespace_move.h"
#include "fuse_client/subdirectory.h"
#include "fuse_client/successor.h"
#include "monitoring/probes.h"
#include "rpc/missing_certificate.h"

namespace cairn {

namespace {

constexpr char kFuseConf[] = "/etc/fuse.conf";
constexpr Duration kSilentWait = std::chrono::seconds(3);
// Of mount(8).
constexpr int kMountUsage = 1;
constexpr int kMountNoResources = 2;
constexpr int kMountFailed = 32;

struct CommandLine {
  bool helper = false;  // called by mount(8)
  std::string source;
  std::string mount_point;
  std::vector<std::string> options;
  bool foreground = false;
  bool fake = false;
  bool checks_options = false;
  bool sloppy = false;  // unknown options are passed over, as automount(8) wants it
  std::string type;
  std::string mount_namespace;  // a file; empty: ours
  bool from_mount = false;
  bool checks_takeover = false;
  bool follows_crash = false;  // The certificates are in the records.
  v1::MountLaunch launch;
  char** words = nullptr;

  bool IsForOthers() const { return !mount_namespace.empty(); }
  // What df shows. For mount(8) it stays as it was given: `mount -a` compares it with fstab.
  std::string ListedSource() const { return helper ? source : fuse::ShortSource(source); }
};

bool IsMountHelper(const char* program) {
  const std::string name = std::filesystem::path(program).filename();
  return name == "mount.cairn" || name == "mount.fuse.cairn";
}

int UsageCode(const CommandLine& line) {
  return line.helper ? kMountUsage : static_cast<int>(ExitCode::kUsage);
}

int FailureCode(const CommandLine& line, const Status& status) {
  if (!line.helper) return static_cast<int>(ExitCodeOf(status));
  switch (status.code()) {
    case ErrorCode::kInvalidArgument:
    case ErrorCode::kPermission:
      return kMountUsage;
    case ErrorCode::kWouldBlock:  // no more processes
    case ErrorCode::kInternal:
      return kMountNoResources;
    default:
      return kMountFailed;
  }
}

void Describe(CLI::App& app, CommandLine& line) {
  app.set_version_flag("--version", "cairn-fuse " CAIRN_VERSION);
  app.add_option("source", line.source,
                 "HOST[:PORT],...[:/DIRECTORY], or :/DIRECTORY with /etc/cairn/client.toml")
      ->required();
  app.add_option("mount_point", line.mount_point, "Existing directory to mount on")->required();
  app.add_option("-o", line.options, "Comma-separated mount options");
  app.add_flag(line.helper ? "--foreground" : "-f,--foreground", line.foreground,
               "Run in the foreground");
  // mount(8) passes these to every helper.
  app.add_flag("-n,-v", line.from_mount, "Accepted for compatibility with mount(8)");
  app.add_flag("-s", line.sloppy, "Ignore unknown mount options");
  app.add_flag("--check-options", line.checks_options)
      ->group("");  // For `cairn mount --print-fstab`.
  app.add_flag(fuse::kCheckTakeoverFlag, line.checks_takeover)->group("");
  if (!line.helper) return;
  app.add_flag("-f", line.fake, "Validate the arguments without mounting");
  app.add_option("-t", line.type, "Accepted for compatibility with mount(8)");
  app.add_option("-N", line.mount_namespace, "Mount in this mount namespace (/proc/PID/ns/mnt)");
}

// A mount that is in use does not end because the host's configuration has gone.
Result<std::string> FindSource(const CommandLine& line) {
  Result<std::string> source = CompleteMountSource(line.source);
  if (!source && !line.launch.source().empty()) return line.launch.source();
  return source;
}

Result<MountArguments> Prepare(const CommandLine& line) {
  std::string joined;
  for (const std::string& word : line.options) joined += (joined.empty() ? "" : ",") + word;
  ASSIGN_OR_RETURN(const std::string source, FindSource(line));
  ASSIGN_OR_RETURN(MountArguments arguments, ParseMountArguments(source, joined, line.sloppy));
  if (line.checks_options) return arguments;
  if (arguments.remount) {
    if (line.IsForOthers()) RETURN_IF_ERROR(fuse::EnterNamespace(line.mount_namespace));
    // What is not mentioned stays as it is.
    ASSIGN_OR_RETURN(const std::string now, fuse::OptionsAt(line.mount_point));
    return ParseMountArguments(source, now + "," + joined, line.sloppy);
  }
  RETURN_IF_ERROR(CompleteFor(geteuid(), kFuseConf, arguments));
  const Status certified = line.follows_crash ? OkStatus() : CompleteCertificates(arguments);
  if (!certified.ok() && !line.fake) ReportMissingCertificate(arguments.mount.metaservers);
  RETURN_IF_ERROR(certified);
  arguments.log.name = "cairn-fuse";
  ResolvePaths(arguments, line.launch.working_directory());
  return arguments;
}

// The mount answers: puts it where it is to be seen, in the tables too.
Status Settle(const CommandLine& line, const MountArguments& arguments,
              const fuse::StagingPoint& staging) {
  const std::string& mount_point = arguments.mount.place.mount_point;
  if (line.IsForOthers()) return staging.MoveMount(line.mount_namespace, mount_point);
  const bool mount8_does = line.helper && arguments.netdev;
  if (!mount8_does) AddToUtab(line.ListedSource(), mount_point);
  return OkStatus();
}

Status Serve(MountedFileSystem& files, const MountArguments& arguments, const CommandLine& line,
             fuse::BackgroundStart& background, fuse::RequestMeter& meter, fuse::MountEnd& end,
             RecordStore* records) {
  const auto& directory = arguments.mount.place.directory;
  ASSIGN_OR_RETURN(const InodeId root,
                   fuse::FindSubdirectory(files, fuse::OwnIdentity(), directory));
  const std::string& mount_point = arguments.mount.place.mount_point;
  LOG_INFO("mounting mount_point={} pid={}", mount_point, getpid());
  RETURN_IF_ERROR(background.CheckAwaited());
  fuse::OutliveKeeper();
  fuse::StagingPoint staging;
  if (line.IsForOthers()) RETURN_IF_ERROR(staging.Make());
  const std::string& place = line.IsForOthers() ? staging.path() : mount_point;
  ASSIGN_OR_RETURN(Descriptor alone, fuse::ClearMountPoint(place, line.source));
  Diagnostics diagnostics(/*configuration=*/"", arguments.log.level, Probes());
  Status settled;
  const pthread_t server = pthread_self();
  const auto answering = [&] {
    settled = Settle(line, arguments, staging);
    if (!settled.ok()) {
      pthread_kill(server, SIGTERM);
      return;
    }
    LOG_INFO("mounted mount_point={}", mount_point);
    alone = Descriptor();
    background.TellSuccess();
  };
  v1::MountLaunch launch = line.launch;
  launch.set_mount_point(mount_point);
  launch.set_cluster_id(files.ClusterId());
  launch.set_source(FindSource(line).value_or(""));
  RETURN_IF_ERROR(fuse::ServeMount(
      files, {line.ListedSource(), place, arguments.kernel, answering, root, arguments.squash,
              arguments.mount.timeout, &meter, &end, arguments.mount.transport.hard,
              arguments.allows_commands, &diagnostics, &launch, records}));
  return settled;
}

// Says on standard error what it is waiting for if the cluster does not answer soon.
Result<std::unique_ptr<MountedFileSystem>> Connect(const MountOptions& options,
                                                   fuse::RequestMeter& meter,
                                                   RecordStore* records) {
  absl::Notification finished;
  Thread notice("mount-notice", [&] {
    if (AwaitUntil(finished, Deadline::After(kSilentWait))) return;
    std::fprintf(stderr, "cairn-fuse: %s\n", MountWaitText(options).c_str());
  });
  Result<std::unique_ptr<MountedFileSystem>> files =
      MountedFileSystem::Mount(options, [&meter] { return meter.Report(); }, records);
  finished.Notify();
  notice.Join();
  return files;
}

Status StartTls(MountArguments& arguments, const TlsContents* contents = nullptr) {
  if (arguments.tls.empty()) return OkStatus();
  auto tls = TlsContext::LoadAndWatch(arguments.tls, v1::ROLE_CLIENT, contents);
  if (!tls) ReportMissingCertificate(arguments.mount.metaservers);
  ASSIGN_OR_RETURN(arguments.mount.transport.tls, std::move(tls));
  return OkStatus();
}

// The result must outlive the mount.
std::unique_ptr<RecordStore> StartRecords() {
  Result<std::unique_ptr<RecordStore>> records = RecordStore::Create();
  if (!records) {
    LOG_WARN("this mount will not survive a crash cause=\"{}\"", records.error());
    return nullptr;
  }
  return *std::move(records);
}

using Server = std::function<Status(MountedFileSystem&, fuse::MountEnd&)>;

Status ServeAndFinish(std::unique_ptr<MountedFileSystem> files, const MountArguments& arguments,
                      fuse::RequestMeter& meter, const Server& serve) {
  const Probes probes{[&meter](Scrape& scrape) { meter.Collect(scrape); }, OkStatus};
  auto http = HttpServer::StartIfPossible(arguments.metrics, ProbeRoutes(probes));
  fuse::MountEnd end(*files, arguments.mount.timeout);
  const Status served = serve(*files, end);
  http.reset();  // The next mount may want the port while this one still writes back.
  if (served.ok()) {
    LOG_INFO("unmounted, flushing pending writes mount_point={}",
             arguments.mount.place.mount_point);
  }
  const Status finished = end.Finish();
  files.reset();  // This may wait for calls, so `end` still watches over it.
  return served.ok() ? finished : served;
}

Status Run(MountArguments arguments, const CommandLine& line, fuse::BackgroundStart& background) {
  RETURN_IF_ERROR(InitLogging(arguments.log));
  ReleaseFreedMemoryInBackground();
  RETURN_IF_ERROR(StartTls(arguments));
  const auto records = StartRecords();
  fuse::RequestMeter meter;
  ASSIGN_OR_RETURN(std::unique_ptr<MountedFileSystem> files,
                   Connect(arguments.mount, meter, records.get()));
  if (const auto rule = files->GetExport()) fuse::NarrowToExport(*rule, arguments);
  return ServeAndFinish(
      std::move(files), arguments, meter, [&](MountedFileSystem& mounted, fuse::MountEnd& end) {
        return Serve(mounted, arguments, line, background, meter, end, records.get());
      });
}

// ---- Upgrades and crashes (decisions 0072 and 0073) ----

Result<MountArguments> PrepareTakeover(const CommandLine& line) {
  ASSIGN_OR_RETURN(MountArguments arguments, Prepare(line));
  arguments.mount.place.mount_point = line.launch.mount_point();
  arguments.mount.cluster_id = line.launch.cluster_id();
  if (!line.foreground) arguments.log.syslog = kSyslogSocket;
  return arguments;
}

// A log file that cannot be opened is no reason to end a mount that is in use.
Status StartSuccessor(MountArguments& arguments, const TlsContents* contents = nullptr) {
  if (const Status opened = InitLogging(arguments.log); !opened.ok()) {
    arguments.log.file.clear();
    RETURN_IF_ERROR(InitLogging(arguments.log));
    LOG_ERROR("could not open the log file cause=\"{}\"", opened);
  }
  ReleaseFreedMemoryInBackground();
  return StartTls(arguments, contents);
}

// A session of its own shows that the cluster accepts this program.
Status CheckTakeover(const CommandLine& line, const v1::MountHandover& saved) {
  constexpr Duration kConnectTime = std::chrono::seconds(10);
  ASSIGN_OR_RETURN(MountArguments arguments, PrepareTakeover(line));
  const TlsFiles& tls = arguments.tls;
  for (const std::string& path : {arguments.log.file, tls.ca, tls.certificate, tls.key}) {
    RETURN_IF_ERROR(fuse::CheckOutsideMount(path, saved.connection().device()));
  }
  RETURN_IF_ERROR(InitLogging(arguments.log));
  RETURN_IF_ERROR(InitLogging({.name = arguments.log.name, .level = "error"}));
  RETURN_IF_ERROR(StartTls(arguments));
  arguments.mount.timeout = kConnectTime;
  ASSIGN_OR_RETURN(const auto files, MountedFileSystem::Mount(arguments.mount));
  files->End();
  std::fputs(fuse::kCheckTakeoverFlag, stdout);
  std::fflush(stdout);
  std::_Exit(0);  // Stopping the threads would only delay the upgrade.
}

Status ServeInherited(const CommandLine& line, const MountArguments& arguments,
                      fuse::RequestMeter& meter, MountedFileSystem::Inherited inherited,
                      fuse::Takeover takeover, RecordStore* records) {
  takeover.files = std::move(inherited.files);
  const auto serve = [&](MountedFileSystem& files, fuse::MountEnd& end) {
    const v1::SavedConnection& connection = takeover.saved.connection();
    const fuse::Squash squash{static_cast<fuse::Squash::Whom>(connection.squashed_users()),
                              connection.squash_uid(), connection.squash_gid()};
    Diagnostics diagnostics(/*configuration=*/"", arguments.log.level, Probes());
    return fuse::ServeMount(
        files, {line.ListedSource(), connection.place(), arguments.kernel, nullptr,
                InodeId(connection.root()), squash, arguments.mount.timeout, &meter, &end,
                arguments.mount.transport.hard, arguments.allows_commands, &diagnostics,
                &line.launch, records, &takeover});
  };
  return ServeAndFinish(std::move(inherited.file_system), arguments, meter, serve);
}

Status TakeOver(const CommandLine& line, v1::MountHandover saved) {
  Result<MountArguments> arguments = PrepareTakeover(line);
  const Status started = arguments ? StartSuccessor(*arguments) : arguments.error();
  if (!started.ok()) return fuse::ReturnToPredecessor(std::move(saved), started);
  const auto records = StartRecords();
  fuse::RequestMeter meter;
  auto inherited = MountedFileSystem::Inherit(
      arguments->mount, [&meter] { return meter.Report(); }, saved.client(), records.get());
  if (!inherited) return fuse::ReturnToPredecessor(std::move(saved), inherited.error());
  return ServeInherited(line, *arguments, meter, *std::move(inherited), {std::move(saved), {}},
                        records.get());
}

// An unmount or a signal must not wait for a cluster that is away.
template <typename Call>
auto UntilEndIsDue(const fuse::Crash& crash, const Call& call) {
  const auto cancellation = std::make_shared<Cancellation>();
  absl::Notification finished;
  Thread watch("mount-recovery", [&] {
    while (!AwaitUntil(finished, Deadline::After(std::chrono::milliseconds(200)))) {
      if (fuse::IsEndDue(crash)) cancellation->Cancel();
    }
  });
  Cancellation::BindToThread(cancellation);
  auto result = call();
  Cancellation::BindToThread(nullptr);
  finished.Notify();
  watch.Join();
  return result;
}

Status Recover(CommandLine line, fuse::Crash crash) {
  RETURN_IF_ERROR(
      InitLogging({.name = "cairn-fuse", .syslog = line.foreground ? "" : kSyslogSocket}));
  ASSIGN_OR_RETURN(fuse::CrashedMount crashed,
                   fuse::LoadCrashedMount(crash.state.get(), crash.connection, crash.signal));
  crash.state = Descriptor();
  fuse::Takeover takeover;
  line.launch = *takeover.saved.mutable_launch() = crashed.state.launch();
  *takeover.saved.mutable_connection() = crashed.state.connection();
  takeover.saved.mutable_connection()->set_file_descriptor(crash.connection);
  takeover.saved.set_failure("it has crashed");
  line.follows_crash = true;
  // A path that leads through the mount would block for ever, because nobody serves that yet.
  constexpr unsigned kSecondsToReadSettings = 10;
  ::alarm(kSecondsToReadSettings);
  ASSIGN_OR_RETURN(MountArguments arguments, PrepareTakeover(line));
  if (arguments.log.file.starts_with(line.launch.mount_point() + "/")) arguments.log.file.clear();
  const v1::RecordedCredentials& tls = crashed.state.credentials();
  arguments.tls = {tls.ca().path(), tls.certificate().path(), tls.key().path()};
  const TlsContents contents{tls.ca().contents(), tls.certificate().contents(),
                             tls.key().contents()};
  const Status started = StartSuccessor(arguments, &contents);
  ::alarm(0);
  LOG_ERROR("the mount's process has crashed, recovering mount_point={} signal={} pid={}",
            line.launch.mount_point(), crash.signal, getpid());
  RETURN_IF_ERROR(started);
  const auto records = StartRecords();
  fuse::RequestMeter meter;
  *crashed.work.mutable_directories() =
      fuse::ListKnownDirectories(crashed.state, arguments.mount.place.directory);
  const auto recover = [&] {
    return MountedFileSystem::Recover(
        arguments.mount, [&meter] { return meter.Report(); }, crashed.state, crashed.work,
        records.get());
  };
  ASSIGN_OR_RETURN(MountedFileSystem::Inherited inherited, UntilEndIsDue(crash, recover));
  if (crash.connection < 0) {  // Only the report of the losses is left to do.
    return ServeAndFinish(std::move(inherited.file_system), arguments, meter,
                          [&](MountedFileSystem& files, fuse::MountEnd&) {
                            files.ContinueInherited();
                            inherited.files.clear();
                            if (!crash.has_given_up) return OkStatus();
                            return Status(ErrorCode::kIoError, "its process keeps crashing");
                          });
  }
  takeover.crashed = std::move(crashed);
  return ServeInherited(line, arguments, meter, std::move(inherited), std::move(takeover),
                        records.get());
}

// ---- Mounting ----

Status Mount(const CommandLine& line, MountArguments arguments, fuse::BackgroundStart& background) {
  arguments.mount.place.mount_point = line.mount_point;
  if (!line.IsForOthers()) {
    // Now, for after chdir("/") a relative path would name something else.
    ASSIGN_OR_RETURN(arguments.mount.place.mount_point,
                     fuse::FindMountPoint(line.mount_point, line.source));
  }
  if (!line.foreground) {
    // Who mounts hears through `background` why it failed, and else nothing: cron sends mail about
    // every line.
    arguments.log.syslog = kSyslogSocket;
    RETURN_IF_ERROR(background.Detach());
  }
  RETURN_IF_ERROR(fuse::StartKeeper(line.words, !line.foreground, background.descriptor()));
  return Run(std::move(arguments), line, background);
}

Status Remount(const CommandLine& line, const MountArguments& arguments) {
  RETURN_IF_ERROR(fuse::Remount(line.mount_point, arguments.kernel));
  if (arguments.mount.buffers.queue_changes) return OkStatus();
  return fuse::MakeNamesDurable(line.mount_point);
}

int Main(CommandLine line) {
  fuse::BackgroundStart background(
      [&line](const Status& reason) { return FailureCode(line, reason); });
  if (std::optional<fuse::Crash> crash = fuse::ReceiveCrash()) {
    const Status status = Recover(line, *std::move(crash));
    if (status.ok()) return 0;
    LOG_ERROR("the mount has ended cause=\"{}\"", status);
    return FailureCode(line, status);
  }
  Result<std::optional<v1::MountHandover>> handover = fuse::ReceiveHandover();
  if (!handover) return background.TellFailure(handover.error());
  if (std::optional<v1::MountHandover>& saved = *handover) {
    line.launch = saved->launch();
    const Status status =
        line.checks_takeover ? CheckTakeover(line, *saved) : TakeOver(line, *std::move(saved));
    return status.ok() ? 0 : background.TellFailure(status);
  }
  Result<MountArguments> arguments = Prepare(line);
  if (!arguments.has_value()) return background.TellFailure(arguments.error());
  if (line.fake || line.checks_options) return 0;
  const Status status = arguments->remount ? Remount(line, *arguments)
                                           : Mount(line, std::move(*arguments), background);
  return status.ok() ? 0 : background.TellFailure(status);
}

}  // namespace

}  // namespace cairn

int main(int argc, char** argv) {
  cairn::SkipLockOrderChecks();
  // Left to libfuse it would be deadly again as soon as the session ends, before the last flush.
  signal(SIGPIPE, SIG_IGN);
  CLI::App app("Mount a Cairn cluster on a local directory");
  cairn::CommandLine line;
  line.helper = cairn::IsMountHelper(argv[0]);
  cairn::Describe(app, line);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : cairn::UsageCode(line);
  }
  line.words = argv;
  line.launch = cairn::fuse::DescribeLaunch(argc, argv);
  return cairn::Main(std::move(line));
}
