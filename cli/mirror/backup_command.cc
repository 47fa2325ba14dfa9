// A pass that leaves the copying to a backup program.
#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include "cli/copy/mirror_marks.h"
#include "cli/files/change_text.h"
#include "cli/mirror/child_command.h"
#include "cli/mirror/passes.h"

namespace cairn::mirroring {
namespace {

// The command inherits the lock on its snapshot, so it counts even if this process was killed.
Status ReleaseLeftovers(const Mirror& mirror, const Console& console) {
  for (const v1::SnapshotInfo& snapshot : mirror.status.snapshots()) {
    if (snapshot.name() != "mirror-" + mirror.name()) {
      return Status::Error(ErrorCode::kInvalidArgument,
                           "mirror {} copies to a directory: add another one for a command",
                           mirror.name());
    }
    const Result<Node> root = mirror.source.OpenSnapshot(snapshot);
    if (root && ::flock(root->get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
      return Status::Error(ErrorCode::kInUse, "mirror {} is already running", mirror.name());
    RETURN_IF_ERROR(mirror.source.Release(mirror.name(), snapshot.id()));
    console.err << "cairn: removed the snapshot of an unfinished pass, which now fails if it is "
                   "still running on another mount\n";
  }
  return OkStatus();
}

Result<int> RunInSnapshot(const Mirror& mirror, const v1::SnapshotInfo& snapshot,
                          int64_t requested_seconds, std::vector<std::string> words) {
  ASSIGN_OR_RETURN(const Node root, mirror.source.OpenSnapshot(snapshot));
  RETURN_IF_ERROR(copying::CheckIsOutsidePass(root));
  (void)::flock(root.get(), LOCK_EX | LOCK_NB);
  std::error_code error;
  const std::string path = std::filesystem::read_symlink(root.ProcPath(), error);
  // A relative program is the caller's, and not one in the snapshot.
  if (words[0].find('/') != std::string::npos)
    words[0] = std::filesystem::absolute(words[0], error);
  // Whatever the snapshot lacks has a later time, also on a host whose clock is a little behind.
  const int64_t time = std::min<int64_t>(requested_seconds, snapshot.time().seconds()) - 1;
  return RunChild(
      {std::move(words),
       {"PWD=" + path, "CAIRN_MIRROR_SNAPSHOT=" + path, fmt::format("CAIRN_MIRROR_TIME={}", time)},
       root.get()});
}

}  // namespace

Result<ExitCode> RunBackupCommand(const Mirror& mirror, const std::vector<std::string>& words,
                                  const Console& console) {
  RETURN_IF_ERROR(ReleaseLeftovers(mirror, console));
  const int64_t now = SystemClock().WallNow().seconds;
  ASSIGN_OR_RETURN(const v1::SnapshotInfo snapshot, mirror.source.TakeFor(mirror.name(), ""));
  const Result<int> code = RunInSnapshot(mirror, snapshot, now, words);
  Status recorded;
  if (code && *code == 0) {
    v1::MirrorReport report;
    report.set_completed(snapshot.id());
    recorded = mirror.source.Report(mirror.name(), report);
  } else if (code) {
    const std::string message = fmt::format("{} exited with code {}", QuotedPath(words[0]), *code);
    console.err << "cairn: " << message << ", so this pass does not count as a backup\n";
    mirror.source.ReportError(mirror.name(), message);
  }
  const Status released = mirror.source.Release(mirror.name(), snapshot.id());
  if (!released.ok()) console.err << "cairn: the snapshot stays: " << released.message() << "\n";
  RETURN_IF_ERROR(code);
  RETURN_IF_ERROR(recorded);
  return static_cast<ExitCode>(*code);
}

}  // namespace cairn::mirroring
