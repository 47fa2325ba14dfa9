#include "fuse_client/mount_session.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <optional>
#include <thread>

#include "client/file_locks.h"
#include "common/descriptor.h"
#include "common/logging.h"
#include "common/mount_table.h"
#include "common/utab.h"
#include "fuse_client/end_signals.h"
#include "fuse_client/fuse_bridge.h"
#include "fuse_client/keeper.h"
#include "fuse_client/kernel_cache.h"
#include "fuse_client/kernel_link.h"
#include "fuse_client/mount_upgrade.h"
#include "fuse_client/saved_mount.h"
#include "fuse_client/signal_watch.h"
#include "fuse_client/successor.h"

namespace cairn::fuse {

namespace {

// A system call that waits for the servers, for up to the mount's timeout, holds one thread. With
// none left nobody is served, files whose servers are well included, nor is an INTERRUPT read: so
// there may be many. libfuse makes one only when all others are at work, and ends those that are
// idle beyond the second figure; each keeps a request buffer of max_write.
constexpr unsigned kMaxThreads = 4096;
// A hard mount's calls never time out, and a killed process cannot exit before a thread has read
// its FLUSH. So it gets the most that libfuse allows. The threads of killed callers are freed.
constexpr unsigned kMaxThreadsOfHardMount = 100'000;
constexpr unsigned kIdleThreads = 32;
// Buffered reads and readahead. The kernel holds back what is beyond, whichever file it is for, so
// it must be out of reach of some stuck ones; below kMaxThreads, so that the rest find a thread.
constexpr unsigned kMaxBackground = 3072;
constexpr Duration kTakeAwayTime = std::chrono::seconds(10);

void Init(void* userdata, fuse_conn_info* connection) {
  connection->max_write = kMaxTransferBytes;
  connection->max_readahead = kMaxTransferBytes;
  connection->max_background = kMaxBackground;
  connection->want |=
      connection->capable & (FUSE_CAP_PARALLEL_DIROPS | FUSE_CAP_READDIRPLUS |
                             FUSE_CAP_READDIRPLUS_AUTO | FUSE_CAP_ASYNC_READ | FUSE_CAP_ASYNC_DIO |
                             FUSE_CAP_ATOMIC_O_TRUNC | FUSE_CAP_AUTO_INVAL_DATA |
                             // The metaserver knows a directory's default ACL, and whom a change of
                             // a file takes its set-id bits.
                             FUSE_CAP_DONT_MASK | FUSE_CAP_HANDLE_KILLPRIV);
  connection->want |= connection->capable & (FUSE_CAP_POSIX_LOCKS | FUSE_CAP_FLOCK_LOCKS);
  // The write-back cache would ignore sizes set by other mounts; splice never pays here.
  connection->want &= ~static_cast<unsigned>(FUSE_CAP_WRITEBACK_CACHE | FUSE_CAP_SPLICE_READ |
                                             FUSE_CAP_SPLICE_WRITE | FUSE_CAP_SPLICE_MOVE);
  auto& context = *static_cast<MountContext*>(userdata);
  // Whether somebody may open a pipe or device, or connect to a socket, only the kernel is asked.
  // It knows by mode bits and ACLs, but not whom we squash.
  if (!context.link->squash().IsOn()) {
    connection->want |= connection->capable & FUSE_CAP_POSIX_ACL;
  }
  // A name that the kernel keeps is used without a lookup, so only the kernel checks the right to
  // search its directory. It does with this capability.
  if ((connection->want & FUSE_CAP_POSIX_ACL) != 0) context.link->EnableNameCache();
  context.on_answering();
}

fuse_lowlevel_ops Operations() {
  fuse_lowlevel_ops operations{};
  operations.init = Init;
  AddNameOperations(operations);
  AddAttributeOperations(operations);
  AddDirectoryOperations(operations);
  AddFileOperations(operations);
  AddRangeOperations(operations);
  AddXattrOperations(operations);
  AddLockOperations(operations);
  AddIoctlOperations(operations);
  return operations;
}

class Arguments {
 public:
  explicit Arguments(const SessionOptions& options) {
    char* words = nullptr;
    fuse_opt_add_opt_escaped(&words, ("fsname=" + options.source).c_str());
    fuse_opt_add_opt_escaped(&words, "subtype=cairn");
    for (const std::string& option : options.kernel_options) {
      fuse_opt_add_opt_escaped(&words, option.c_str());
    }
    fuse_opt_add_arg(&list_, "cairn-fuse");
    fuse_opt_add_arg(&list_, "-o");
    fuse_opt_add_arg(&list_, words);
    std::free(words);
  }
  ~Arguments() { fuse_opt_free_args(&list_); }
  Arguments(const Arguments&) = delete;
  Arguments& operator=(const Arguments&) = delete;
  fuse_args* get() { return &list_; }

 private:
  fuse_args list_ = FUSE_ARGS_INIT(0, nullptr);
};

// The kernel reads ahead 128 KiB unless told otherwise; only root may tell it. It is a matter of
// speed alone, so a refusal is not an error. Must not be asked before the mount answers.
// The amount is kKernelReadaheadBytes of client/read/readahead.cc.
void RaiseKernelReadahead(dev_t device) {
  std::ofstream setting(
      fmt::format("/sys/class/bdi/{}:{}/read_ahead_kb", major(device), minor(device)));
  setting << 4 * kMaxTransferBytes / 1024 << std::flush;
}

// Looks at the mount as any program would, from a thread of its own, and tells that it answers; one
// that does not is of no use to anybody, so the session ends as it does when told by a signal.
class Greeter {
 public:
  // On the thread that is going to serve.
  explicit Greeter(const SessionOptions& options) : options_(options), server_(pthread_self()) {}
  ~Greeter() { (void)Finish(); }
  void Start(std::function<void()> on_answer) {
    on_answer_ = std::move(on_answer);
    thread_ = std::thread([this] { Greet(); });
  }
  // Waits for the answer; kUnavailable: there was an error instead.
  Status Finish() {
    if (thread_.joinable()) thread_.join();
    return status_;
  }

 private:
  void Greet() {
    struct stat root {};
    if (stat(options_.mount_point.c_str(), &root) != 0) {
      status_ = Status::Error(ErrorCode::kUnavailable, "{} was mounted but is not responding: {}",
                              options_.mount_point, std::generic_category().message(errno));
      pthread_kill(server_, SIGTERM);
      return;
    }
    RaiseKernelReadahead(root.st_dev);
    on_answer_();
    options_.on_answering();
  }

  const SessionOptions& options_;
  const pthread_t server_;
  std::function<void()> on_answer_;
  Status status_;  // written by the thread, read once it is joined
  std::thread thread_;
};

Status RunLoop(fuse_session* session, bool hard) {
  fuse_loop_config* config = fuse_loop_cfg_create();
  fuse_loop_cfg_set_clone_fd(config, 0);
  fuse_loop_cfg_set_max_threads(config, hard ? kMaxThreadsOfHardMount : kMaxThreads);
  fuse_loop_cfg_set_idle_threads(config, kIdleThreads);
  int result = fuse_session_loop_mt(session, config);
  fuse_loop_cfg_destroy(config);
  return result < 0 ? Status::FromErrno(-result, "serving the mount") : OkStatus();
}

// "0:57"; empty: nothing is mounted there.
std::string DeviceAt(const std::string& mount_point) {
  const std::vector<MountEntry> mounts = ListMounts();
  const MountEntry* mount = MountAt(mounts, mount_point);
  return mount == nullptr ? std::string() : mount->device;
}

std::string AbortFileOf(const std::string& device) {
  return "/sys/fs/fuse/connections/" + device.substr(device.find(':') + 1) + "/abort";
}

// Unmounted, with no file open any more, or aborted.
bool HasEnded(fuse_session* session) {
  pollfd connection{.fd = fuse_session_fd(session), .events = 0, .revents = 0};
  return poll(&connection, 1, 0) == 1 && (connection.revents & POLLERR) != 0;
}

// Takes the mount away and ends all calls that wait for an answer. Else the kernel, told to forget
// pages, could wait for one that such a call keeps locked, and keep the connection for that.
// Another mount may lie on top by now, or in our place: it is left alone.
void EndMount(fuse_session* session, const std::string& mount_point, const std::string& device) {
  if (HasEnded(session)) return;
  if (DeviceAt(mount_point) == device) {
    if (geteuid() == 0) {
      const int flags = MNT_FORCE | MNT_DETACH;
      if (umount2(mount_point.c_str(), flags) == 0) RemoveFromUtab(mount_point);
    } else {
      (void)Unmount(mount_point, /*lazy=*/true, kTakeAwayTime);
    }
  }
  if (HasEnded(session)) return;  // the number may be another mount's by now
  // Whoever mounted may write there. Where that file system is not mounted the connection ends with
  // our process.
  std::ofstream(AbortFileOf(device)) << "1" << std::flush;
}

// libfuse does not return the cause, so the usual one is looked for.
Status ExplainFailedMount(const std::string& mount_point) {
  const Descriptor device(open("/dev/fuse", O_RDWR | O_CLOEXEC));
  const int error = device.is_open() ? 0 : errno;
  const std::string failure = mount_point + " cannot be mounted";
  if (error == 0) return Status(ErrorCode::kUnavailable, failure);
  if (error == EACCES || error == EPERM) {
    return Status(ErrorCode::kAccessDenied, failure + ": no permission to open /dev/fuse");
  }
  const Status cause = Status::FromErrno(error, failure + ": /dev/fuse");
  return Status(ErrorCode::kUnavailable, cause.message());
}

// libfuse refuses all requests until it has answered INIT, so that is served before the loop.
void ServeInheritedInit(fuse_session* session) {
  std::thread([session] {
    fuse_buf request{};
    if (fuse_session_receive_buf(session, &request) > 0)
      fuse_session_process_buf(session, &request);
    std::free(request.mem);
  }).join();
}

// REQUIRES: INIT has been answered, and the records are complete.
void PrepareForCrash(fuse_session* session, MountContext& context, const SessionOptions& options) {
  if (options.records == nullptr) return;
  v1::SavedConnection connection;
  DescribeConnection(*context.link, connection);
  connection.set_place(options.mount_point);
  options.records->Put(v1::CrashState::kConnectionFieldNumber, 0, connection);
  options.records->Put(v1::CrashState::kLaunchFieldNumber, 0, *options.launch);
  EntrustToKeeper(fuse_session_fd(session), options.records->descriptor(),
                  AbortFileOf(connection.device()));
}

void TakeOverCrashed(fuse_session* session, MountContext& context, const CrashedMount& crashed,
                     const Takeover& takeover) {
  RestoreCrashedMount(crashed, takeover.files, context);
  ServeInheritedInit(session);
  CommitTakeover(takeover.saved);
  FailInterruptedRequests(crashed, fuse_session_fd(session));
  context.files.ContinueInherited();
  LOG_INFO("recovered from the crash open_files={} repeated_calls={} failed_calls={}",
           takeover.files.size(), crashed.repeated.size(),
           crashed.failed.size() + crashed.failed_calls.size());
}

// A failure gives the mount back to the predecessor.
Status TakeOver(fuse_session* session, MountContext& context, Takeover& takeover) {
  if (takeover.crashed) {
    TakeOverCrashed(session, context, *takeover.crashed, takeover);
    takeover = {};
    return OkStatus();
  }
  const Status restored = RestoreMount(takeover.saved, takeover.files, context);
  if (!restored.ok()) return ReturnToPredecessor(std::move(takeover.saved), restored);
  ServeInheritedInit(session);
  CommitTakeover(takeover.saved);
  context.files.ContinueInherited();
  context.upgrade->FinishTakeover(takeover.saved);
  takeover = {};
  return OkStatus();
}

Status MountAndRun(fuse_session* session, MountContext& context, const SessionOptions& options) {
  MountedFileSystem& files = context.files;
  KernelLink& link = *context.link;
  Takeover* const takeover = options.takeover;
  const std::string& mount_point = options.mount_point;
  SignalWatch signals(session, files, [&options] {
    return options.end != nullptr ? options.end->Begin() : Deadline::After(options.timeout);
  });
  EndOnSignal(session, mount_point, signals.descriptor());
  if (takeover == nullptr && fuse_session_mount(session, mount_point.c_str()) != 0) {
    EndOnNextSignal();
    return ExplainFailedMount(mount_point);
  }
  const std::string device =
      takeover == nullptr ? DeviceAt(mount_point) : takeover->saved.connection().device();
  const int descriptor = takeover == nullptr ? fuse_session_fd(session)
                                             : takeover->saved.connection().file_descriptor();
  AbortOnNextSignal(AbortFileOf(device));
  // The loop waits for all calls, and those that cannot be cancelled would keep the process alive.
  const auto on_disconnect = [&options] {
    if (options.hard && options.end != nullptr) options.end->Begin();
  };
  std::optional<MountUpgrade> upgrade;
  if (options.launch != nullptr)
    context.upgrade = &upgrade.emplace(context, session, *options.launch, mount_point);
  Status status = link.Install(session, descriptor, device, on_disconnect);
  if (takeover != nullptr) {
    status = status.ok() ? TakeOver(session, context, *takeover)
                         : ReturnToPredecessor(takeover->saved, status);
    if (status.ok()) PrepareForCrash(session, context, options);
  }
  if (status.ok()) status = RunLoop(session, options.hard);
  DismissKeeper();
  signals.OnLoopEnded();
  if (upgrade) upgrade->Cancel();
  files.locks().EndWaits();  // their replies need the session
  link.Stop();
  EndMount(session, mount_point, device);
  // Of one that has not ended it unmounts whatever is at the path.
  if (HasEnded(session) || DeviceAt(mount_point) == device) fuse_session_unmount(session);
  upgrade.reset();  // It may have been waiting for pages, which have ended with the connection.
  link.expirer().Stop();
  link.page_notifier().Stop();
  EndOnNextSignal();
  return status;
}

}  // namespace

Status ServeMount(MountedFileSystem& files, const SessionOptions& options) {
  Greeter greeter(options);
  KernelLink link(options.root, options.squash, options.meter, options.records);
  fuse_session* session = nullptr;
  MountContext context{files,
                       [&, is_new = options.takeover == nullptr] {
                         if (!is_new) return;
                         greeter.Start([&] { PrepareForCrash(session, context, options); });
                       },
                       &link,
                       options.timeout,
                       options.end,
                       options.allows_commands,
                       options.diagnostics,
                       options.records};
  Arguments arguments(options);
  fuse_lowlevel_ops operations = Operations();
  session = fuse_session_new(arguments.get(), &operations, sizeof(operations), &context);
  if (session == nullptr) {
    Status refusal(ErrorCode::kInvalidArgument, "libfuse rejected the mount options");
    if (options.takeover == nullptr) return refusal;
    return ReturnToPredecessor(options.takeover->saved, refusal);
  }
  KernelCacheOf kernel(session, link);
  files.SetKernelCache(&kernel);
  Status status = MountAndRun(session, context, options);
  files.SetKernelCache(nullptr);  // unmounted: nothing is kept any more
  context.late_replies->Close();
  const Status greeted = greeter.Finish();
  DismissKeeper();  // The greeter may have come late.
  fuse_session_destroy(session);
  return status.ok() ? greeted : status;
}

}  // namespace cairn::fuse
