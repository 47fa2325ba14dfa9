#include "cli/backup/exported_directory.h"

#include <fcntl.h>
#include <google/protobuf/io/zero_copy_stream_impl.h>
#include <google/protobuf/util/delimited_message_util.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "cli/connection/survey.h"
#include "cli/dev/process.h"
#include "cli/dev/servers.h"
#include "cli/output/interruption.h"
#include "cli/output/progress_report.h"
#include "common/file.h"

namespace cairn {
namespace {

constexpr std::chrono::hours kExportTime{6};
constexpr Duration kExportEndTime = std::chrono::seconds(5);

// The program keeps its copy of the directory in `scratch`, and its errors too.
Result<pid_t> StartExport(std::string directory, const std::string& scratch, int output) {
  ASSIGN_OR_RETURN(std::string program, SiblingProgram("cairn-metaserver"));
  std::string option = "--export";
  std::string variable = "TMPDIR=" + scratch;
  const std::string errors = scratch + "/errors";
  const std::array<char*, 4> arguments{program.data(), option.data(), directory.data(), nullptr};
  const std::array<char*, 2> environment{variable.data(), nullptr};
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
  ::posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, errors.c_str(), O_WRONLY | O_CREAT,
                                     0600);
  pid_t child = 0;
  const int error = ::posix_spawn(&child, program.c_str(), &actions, nullptr, arguments.data(),
                                  environment.data());
  ::posix_spawn_file_actions_destroy(&actions);
  if (error != 0) return Fail(Status::FromErrno(error, "start " + program));
  return child;
}

// Returns the status as waitpid(2) gives it.
Result<int> AwaitExport(pid_t child, const Interruption& interruption, ProgressReport& progress) {
  const SystemClock clock;
  const BootTime start = clock.Now();
  int status = 0;
  const auto has_ended = [&] { return ::waitpid(child, &status, WNOHANG) == child; };
  bool interrupted = false;
  while (!interrupted && clock.Now() - start < kExportTime) {
    if (has_ended()) return status;
    const auto seconds = std::chrono::floor<std::chrono::seconds>(clock.Now() - start).count();
    progress.Show({"reading the directory", "seconds", static_cast<uint64_t>(seconds)});
    interrupted = interruption.Rest(kRest);
  }
  ::kill(child, SIGKILL);
  WaitUntil(Deadline::After(kExportEndTime), has_ended);
  if (interrupted) return Fail(ErrorCode::kCancelled, "interrupted; run the command again");
  return Fail(ErrorCode::kIoError, "reading the data directory timed out after {} hours",
              kExportTime.count());
}

ErrorCode ErrorOfExport(int status) {
  switch (static_cast<ExitCode>(WIFEXITED(status) ? WEXITSTATUS(status) : 1)) {
    case ExitCode::kUsage:
      return ErrorCode::kInvalidArgument;
    case ExitCode::kNotFound:
      return ErrorCode::kNotFound;
    case ExitCode::kDenied:
      return ErrorCode::kAccessDenied;
    case ExitCode::kRefused:
      return ErrorCode::kInUse;
    default:
      return ErrorCode::kIoError;
  }
}

// The program's last words follow its name.
Status ExplainExport(int status, const std::string& scratch) {
  constexpr std::string_view kName = "cairn-metaserver: ";
  std::string errors = LoadFile(PosixFiles(), scratch + "/errors").value_or("");
  while (errors.ends_with('\n')) errors.pop_back();
  const size_t name = errors.rfind(kName);
  if (name == std::string::npos) {
    return Status::Error(ErrorCode::kIoError, "cairn-metaserver --export failed: {}", errors);
  }
  return Status(ErrorOfExport(status), errors.substr(name + kName.size()));
}

Result<Descriptor> RunExport(const std::string& directory, const std::string& scratch,
                             const Interruption& interruption, ProgressReport& progress) {
  const std::string path = scratch + "/records";
  Descriptor file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!file.is_open()) return Fail(Status::FromErrno(errno, path));
  ::unlink(path.c_str());
  ASSIGN_OR_RETURN(const pid_t child, StartExport(directory, scratch, file.get()));
  ASSIGN_OR_RETURN(const int status, AwaitExport(child, interruption, progress));
  if (status != 0) return Fail(ExplainExport(status, scratch));
  return file;
}

// An interruption leaves no copy of the metadata behind.
Result<Descriptor> ExportThroughScratch(const std::string& directory, ProgressReport& progress) {
  const Interruption interruption;
  std::error_code error;
  std::string scratch = std::filesystem::temp_directory_path(error) / "cairn-rebuild-XXXXXX";
  if (error) return Fail(Status::FromErrno(error.value(), "$TMPDIR"));
  if (::mkdtemp(scratch.data()) == nullptr) return Fail(Status::FromErrno(errno, scratch));
  Result<Descriptor> file = RunExport(directory, scratch, interruption, progress);
  std::filesystem::remove_all(scratch, error);
  return file;
}

}  // namespace

Result<ExportedDirectory> ExportedDirectory::Make(const std::string& directory,
                                                  const Console& console, bool json) {
  const SystemClock clock;
  ProgressReport progress(console, clock, json);
  ASSIGN_OR_RETURN(Descriptor file, ExportThroughScratch(directory, progress));
  ExportedDirectory exported(std::move(file));
  RETURN_IF_ERROR(exported.Read([&](uint64_t position, const v1::SnapshotRecord& record) {
    if (record.has_header()) exported.header_ = record.header();
    exported.records_ = position + 1;
    return OkStatus();
  }));
  return exported;
}

Status ExportedDirectory::Read(
    const std::function<Status(uint64_t, const v1::SnapshotRecord&)>& visit) const {
  if (::lseek(file_.get(), 0, SEEK_SET) != 0) return Status::FromErrno(errno, "the backup");
  google::protobuf::io::FileInputStream in(file_.get());
  for (uint64_t position = 0;; ++position) {
    v1::SnapshotRecord record;
    if (!google::protobuf::util::ParseDelimitedFromZeroCopyStream(&record, &in, nullptr)) {
      return Status(ErrorCode::kIoError, "cannot read the temporary backup in $TMPDIR");
    }
    RETURN_IF_ERROR(visit(position, record));
    if (record.has_end()) return OkStatus();
  }
}

}  // namespace cairn
