#include "cli/mounts/mount_upgrade.h"

#include <sys/mman.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <nlohmann/json.hpp>
#include <vector>

#include "common/descriptor.h"
#include "common/mount_request.h"
#include "common/mount_table.h"
#include "common/printable.h"
#include "common/run_apart.h"

namespace cairn {
namespace {

template <size_t Size>
std::string UpgradeAnswerText(const std::array<char, Size>& text) {
  return Printable(std::string_view(text.data(), strnlen(text.data(), Size)));
}

Result<UpgradeAnswer> AskMountToUpgrade(const std::string& mount_point) {
  const Descriptor reply(::memfd_create("upgrade", MFD_CLOEXEC));
  UpgradeAnswer answer;
  const auto ask = [&] {
    if (::getxattr(mount_point.c_str(), kUpgradeAttribute, &answer, sizeof(answer)) < 0)
      return errno;
    return ::write(reply.get(), &answer, sizeof(answer)) < 0 ? errno : 0;
  };
  const Result<int> error = RunApart(ask, kLongestUpgrade + std::chrono::seconds(10));
  if (!error) {
    return Fail(error.error().code(), "{}: its cairn-fuse process does not respond", mount_point);
  }
  if (*error == ENODATA || *error == EOPNOTSUPP) {
    return Fail(
        ErrorCode::kNotSupported,
        "{} is served by release 0.3 or older, which cannot be upgraded in place: unmount it "
        "and mount it again",
        mount_point);
  }
  if (*error == ENOTCONN || *error == ECONNABORTED) {
    return Fail(ErrorCode::kUnavailable, "{}: its cairn-fuse process has exited; mount it again",
                mount_point);
  }
  if (*error != 0 || ::pread(reply.get(), &answer, sizeof(answer), 0) < 0) {
    return Fail(Status::FromErrno(*error != 0 ? *error : errno, "upgrade " + mount_point));
  }
  return answer;
}

}  // namespace

Result<ExitCode> UpgradeMount(const std::string& path, bool json, const Console& console) {
  ASSIGN_OR_RETURN(const std::string mount_point, ResolveMountPoint(path));
  const std::vector<MountEntry> mounts = ListMounts();
  const MountEntry* mount = MountAt(mounts, mount_point);
  if (mount == nullptr || mount->type != kCairnMountType) {
    return Fail(ErrorCode::kNotFound, "{} is not a Cairn mount", path);
  }
  ASSIGN_OR_RETURN(const UpgradeAnswer answer, AskMountToUpgrade(mount_point));
  const std::string previous = UpgradeAnswerText(answer.previous_version);
  const std::string version = UpgradeAnswerText(answer.version);
  if (answer.code != 0) {
    return Fail(static_cast<ErrorCode>(answer.code),
                "{} was not upgraded, and version {} goes on serving it: {}", mount_point, previous,
                UpgradeAnswerText(answer.cause));
  }
  if (json) {
    PrintJson({{"mount_point", Printable(mount_point)},
               {"previous_version", previous},
               {"version", version},
               {"pause_ms", answer.pause_ms}},
              console);
  } else {
    console.out << fmt::format("{}: upgraded from {} to {}, with a pause of {} ms\n",
                               Printable(mount_point), previous, version, answer.pause_ms);
  }
  return ExitCode::kOk;
}

}  // namespace cairn
