#include "cli/diagnosis/mount_report.h"

#include <sys/mman.h>
#include <sys/xattr.h>

#include <cerrno>
#include <filesystem>

#include "absl/cleanup/cleanup.h"
#include "common/mount_request.h"
#include "common/printable.h"
#include "common/run_apart.h"

namespace cairn {
namespace {

constexpr Duration kReportGrace = std::chrono::seconds(6);

Status ExplainQueryError(int error, const std::string& mount_point) {
  const auto failure = [&](ErrorCode code, std::string_view cause) {
    return Status::Error(code, "{}: {}", Printable(mount_point), cause);
  };
  switch (error) {
    case ENODATA:
    case EOPNOTSUPP:
      return failure(ErrorCode::kUnimplemented,
                     "the mount runs a release before 0.4; unmount it and mount it again");
    case ENOTCONN:
    case ECONNABORTED:
      return failure(ErrorCode::kUnavailable, "its cairn-fuse process has exited");
    case EPERM:
      return failure(ErrorCode::kPermission,
                     "commands are disabled by the mount option no_commands");
    case EACCES:
      return failure(ErrorCode::kAccessDenied,
                     "permission denied; run this as the user who mounted it");
    case EBUSY:
      return failure(ErrorCode::kInUse,
                     "too many 'cairn stats' or 'cairn doctor' commands of yours are running");
    default:
      return Status::FromErrno(error, Printable(mount_point));
  }
}

Result<std::string> QueryMount(const MountEntry& mount, const std::string& name, Duration timeout) {
  struct Answer {
    ssize_t size;
    std::array<char, kMaxReportBytes> bytes;
  };
  void* shared =
      ::mmap(nullptr, sizeof(Answer), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared == MAP_FAILED) return Fail(Status::FromErrno(errno, "mmap"));
  const absl::Cleanup unmap = [shared] { ::munmap(shared, sizeof(Answer)); };
  auto& answer = *static_cast<Answer*>(shared);
  const auto ask = [&] {
    answer.size = ::getxattr(mount.mount_point.c_str(), name.c_str(), answer.bytes.data(),
                             answer.bytes.size());
    return answer.size < 0 ? errno : 0;
  };
  const Result<int> error = RunApart(ask, timeout);
  if (!error && error.error().code() == ErrorCode::kDeadlineExceeded) {
    return Fail(ErrorCode::kDeadlineExceeded, "{}: its cairn-fuse process does not respond",
                Printable(mount.mount_point));
  }
  RETURN_IF_ERROR(error);
  if (*error != 0) return Fail(ExplainQueryError(*error, mount.mount_point));
  return std::string(answer.bytes.data(), static_cast<size_t>(answer.size));
}

void LocalizePath(const MountEntry& mount, std::string& path) {
  const std::string root = mount.root == "/" ? "" : mount.root;
  if (path.empty() || !(path + "/").starts_with(root + "/")) return;
  path = Printable(mount.mount_point) + (path == "/" ? "" : path.substr(root.size()));
}

}  // namespace

// Links are followed only up to the first Cairn mount, since a lookup there could hang.
Result<MountEntry> FindMountContaining(const std::string& path) {
  constexpr int kMaxSymbolicLinks = 40;
  const std::vector<MountEntry> mounts = ListMounts();
  std::error_code error;
  std::filesystem::path whole = std::filesystem::absolute(path, error);
  for (int links = 0; links < kMaxSymbolicLinks; ++links) {
    const MountEntry* mount = MountOf(mounts, whole.lexically_normal().string());
    if (mount != nullptr && mount->type == kCairnMountType) return *mount;
    std::filesystem::path resolved;
    bool has_link = false;
    for (const std::filesystem::path& name : whole) {
      const bool follows = !has_link && std::filesystem::is_symlink(resolved / name, error);
      resolved /= follows ? std::filesystem::read_symlink(resolved / name, error) : name;
      has_link |= follows;
    }
    if (!has_link) break;
    whole = resolved;
  }
  return Fail(ErrorCode::kInvalidArgument,
              "{} is not on a Cairn mount; 'findmnt -t fuse.cairn' lists them", Printable(path));
}

Result<v1::MountReport> ObserveMount(const MountEntry& mount, Duration interval,
                                     bool probes_servers) {
  const std::string name = fmt::format("{}{}", probes_servers ? kDoctorAttribute : kStatsAttribute,
                                       interval / std::chrono::milliseconds(1));
  ASSIGN_OR_RETURN(const std::string bytes, QueryMount(mount, name, interval + kReportGrace));
  v1::MountReport report;
  if (!report.ParseFromString(bytes) || report.interval_ms() == 0)
    return Fail(ErrorCode::kCorruption, "{} sent an invalid report", Printable(mount.mount_point));
  for (v1::WaitingCall& call : *report.mutable_waiting()) LocalizePath(mount, *call.mutable_path());
  if (!report.has_cluster()) return report;
  for (auto* blockers :
       {report.mutable_cluster()->mutable_leases(), report.mutable_cluster()->mutable_locks()}) {
    for (v1::Blocker& blocker : *blockers) LocalizePath(mount, *blocker.mutable_path());
  }
  return report;
}

Result<std::string> ChangeMountLogLevel(const MountEntry& mount, const std::string& level,
                                        uint32_t seconds) {
  return QueryMount(mount, fmt::format("{}{}.{}", kLogLevelAttribute, level, seconds),
                    kReportGrace);
}

}  // namespace cairn
