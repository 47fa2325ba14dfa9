#include "fuse_client/successor.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "common/clock.h"
#include "common/descriptor.h"
#include "common/printable.h"

namespace cairn::fuse {
namespace {

constexpr char kHandoverVariable[] = "CAIRN_HANDOVER_FD";
constexpr Duration kLongestCheck = std::chrono::seconds(15);
constexpr int kCheckedStateDescriptor = 3;

// The arguments or the environment of a program.
class WordList {
 public:
  void Add(std::string word) { words_.push_back(std::move(word)); }
  char** Get() {
    pointers_.clear();
    for (std::string& word : words_) pointers_.push_back(word.data());
    pointers_.push_back(nullptr);
    return pointers_.data();
  }

 private:
  std::vector<std::string> words_;
  std::vector<char*> pointers_;
};

WordList ArgumentsOf(const v1::MountLaunch& launch) {
  WordList arguments;
  for (const std::string& argument : launch.arguments()) arguments.Add(argument);
  return arguments;
}

WordList EnvironmentWithState(int state) {
  WordList environment;
  for (char** entry = environ; *entry != nullptr; ++entry) environment.Add(*entry);
  environment.Add(fmt::format("{}={}", kHandoverVariable, state));
  return environment;
}

Result<Descriptor> WriteState(const v1::MountHandover& handover) {
  Descriptor file(::memfd_create("cairn-handover", 0));
  if (file.is_open() && handover.SerializeToFileDescriptor(file.get()) &&
      ::lseek(file.get(), 0, SEEK_SET) == 0) {
    return file;
  }
  return Fail(Status::FromErrno(errno, "cannot store the state of the mount"));
}

sigset_t EndingSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGTERM, SIGINT, SIGHUP}) sigaddset(&signals, signal);
  return signals;
}

// Executes the descriptor, or else the installed program. Signals stay pending until the next
// program has handlers for them.
Status Execute(const v1::MountHandover& handover, std::optional<int> program) {
  ASSIGN_OR_RETURN(const Descriptor state, WriteState(handover));
  WordList arguments = ArgumentsOf(handover.launch());
  WordList environment = EnvironmentWithState(state.get());
  const int connection = handover.connection().file_descriptor();
  const sigset_t blocked = EndingSignals();
  sigset_t before;
  pthread_sigmask(SIG_SETMASK, &blocked, &before);
  ::fcntl(connection, F_SETFD, 0);
  const std::string& path = handover.launch().program();
  program ? ::fexecve(*program, arguments.Get(), environment.Get())
          : ::execve(path.c_str(), arguments.Get(), environment.Get());
  const Status failure = Status::FromErrno(errno, "cannot execute " + path);
  ::fcntl(connection, F_SETFD, FD_CLOEXEC);
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return failure;
}

// A leader that sees a connection close waits only briefly for its mount.
std::vector<Descriptor> DuplicateConnectedSockets() {
  std::vector<int> numbers;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd", error)) {
    int number = 0;
    sockaddr_storage peer{};
    socklen_t size = sizeof(peer);
    if (absl::SimpleAtoi(entry.path().filename().string(), &number) &&
        ::getpeername(number, reinterpret_cast<sockaddr*>(&peer), &size) == 0) {
      numbers.push_back(number);
    }
  }
  std::vector<Descriptor> sockets;
  for (const int number : numbers) {
    if (Descriptor copy(::dup(number)); copy.is_open()) sockets.push_back(std::move(copy));
  }
  return sockets;
}

Result<pid_t> StartCheck(const v1::MountLaunch& launch, int state, int output) {
  WordList arguments = ArgumentsOf(launch);
  arguments.Add(kCheckTakeoverFlag);
  WordList environment = EnvironmentWithState(kCheckedStateDescriptor);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&files, output, STDERR_FILENO);
  posix_spawn_file_actions_adddup2(&files, state, kCheckedStateDescriptor);
  pid_t child = 0;
  const int error = ::posix_spawn(&child, launch.program().c_str(), &files, nullptr,
                                  arguments.Get(), environment.Get());
  posix_spawn_file_actions_destroy(&files);
  if (error != 0) return Fail(Status::FromErrno(error, "cannot execute " + launch.program()));
  return child;
}

// Returns the status of waitpid(2), or nullopt if the child had to be killed.
std::optional<int> AwaitCheck(pid_t child) {
  const Deadline deadline = Deadline::After(kLongestCheck);
  int status = 0;
  while (::waitpid(child, &status, WNOHANG) == 0) {
    if (deadline.Passed()) {
      ::kill(child, SIGKILL);
      ::waitpid(child, &status, 0);
      return std::nullopt;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  return status;
}

}  // namespace

v1::MountLaunch DescribeLaunch(int argc, char** argv) {
  v1::MountLaunch launch;
  std::error_code error;
  const std::filesystem::path directory = std::filesystem::current_path(error);
  launch.set_working_directory(directory.string());
  // Symbolic links stay, so that one which is switched to a new release is followed there.
  const auto* program = reinterpret_cast<const char*>(  // NOLINT(performance-no-int-to-ptr)
      ::getauxval(AT_EXECFN));
  std::filesystem::path path = directory;
  for (const std::filesystem::path& name : std::filesystem::path(program)) {
    // The working directory may be gone by then.
    const bool goes_up = name == ".." && !std::filesystem::is_symlink(path, error);
    if (name != ".") path = goes_up ? path.parent_path() : path / name;
  }
  launch.set_program(path.string());
  for (int i = 0; i < argc; ++i) launch.add_arguments(argv[i]);
  return launch;
}

Status CheckOutsideMount(const std::string& path, const std::string& mounted_device) {
  for (std::filesystem::path part = path; part.has_relative_path(); part = part.parent_path()) {
    struct stat file{};
    if (::stat(part.c_str(), &file) == 0 &&
        fmt::format("{}:{}", major(file.st_dev), minor(file.st_dev)) == mounted_device) {
      return Status::Error(ErrorCode::kInvalidArgument,
                           "{} lies below the mount point, where the new program cannot open it",
                           path);
    }
  }
  return OkStatus();
}

Status CheckSuccessor(const v1::MountLaunch& launch, const std::string& mounted_device) {
  const std::string& path = launch.program();
  RETURN_IF_ERROR(CheckOutsideMount(path, mounted_device));
  v1::MountHandover handover;
  handover.set_format(kHandoverFormat);
  handover.mutable_connection()->set_device(mounted_device);
  *handover.mutable_launch() = launch;
  ASSIGN_OR_RETURN(const Descriptor state, WriteState(handover));
  const Descriptor output(::memfd_create("cairn-check", MFD_CLOEXEC));
  ASSIGN_OR_RETURN(const pid_t child, StartCheck(launch, state.get(), output.get()));
  const std::optional<int> status = AwaitCheck(child);
  std::array<char, 600> bytes{};
  const ssize_t count = ::pread(output.get(), bytes.data(), bytes.size(), 0);
  const std::string said(bytes.data(), static_cast<size_t>(std::max<ssize_t>(count, 0)));
  if (status == 0 && said.ends_with(kCheckTakeoverFlag)) return OkStatus();
  std::string cause =
      Printable(std::string(absl::StripAsciiWhitespace(said.substr(0, said.find('\n')))));
  if (!status) cause = "it did not finish its check in time";
  if (status && WIFSIGNALED(*status))
    cause = fmt::format("it died of signal {}", WTERMSIG(*status));
  return Status::Error(ErrorCode::kIoError, "{} cannot take over: {}", path,
                       cause.empty() ? "it gave no reason" : cause);
}

Status BecomeSuccessor(v1::MountHandover handover) {
  const Descriptor own_program(::open("/proc/self/exe", O_PATH));
  if (!own_program.is_open()) return Status::FromErrno(errno, "/proc/self/exe");
  handover.set_previous_program(own_program.get());
  const std::vector<Descriptor> sockets = DuplicateConnectedSockets();
  for (const Descriptor& socket : sockets) handover.add_idle_sockets(socket.get());
  return Execute(handover, std::nullopt);
}

Result<std::optional<v1::MountHandover>> ReceiveHandover() {
  const char* text = std::getenv(kHandoverVariable);  // NOLINT(concurrency-mt-unsafe)
  if (text == nullptr) return std::nullopt;
  int number = -1;
  const Descriptor file(absl::SimpleAtoi(text, &number) ? number : -1);
  ::unsetenv(kHandoverVariable);  // NOLINT(concurrency-mt-unsafe)
  v1::MountHandover handover;
  if (!handover.ParseFromFileDescriptor(file.get()) || !handover.has_launch()) {
    return Fail(ErrorCode::kCorruption, "{} does not name the state of a mount", kHandoverVariable);
  }
  if (handover.format() > kHandoverFormat) {
    return Fail(ErrorCode::kNotSupported,
                "the mount's state has format {}, and this program knows only {}",
                handover.format(), kHandoverFormat);
  }
  return handover;
}

Status ReturnToPredecessor(v1::MountHandover handover, const Status& cause) {
  if (!handover.failure().empty()) return cause;
  handover.set_failure(
      fmt::format("{} cannot take over: {}", handover.launch().program(), cause.message()));
  (void)Execute(handover, handover.previous_program()).ok();
  return cause;
}

void CommitTakeover(const v1::MountHandover& handover) {
  ::fcntl(handover.connection().file_descriptor(), F_SETFD, FD_CLOEXEC);
  if (handover.previous_program() != 0) ::close(handover.previous_program());
  // After a return, the process may be named after that descriptor.
  ::prctl(PR_SET_NAME, std::filesystem::path(handover.launch().program()).filename().c_str());
  const sigset_t blocked = EndingSignals();
  pthread_sigmask(SIG_UNBLOCK, &blocked, nullptr);
}

}  // namespace cairn::fuse
