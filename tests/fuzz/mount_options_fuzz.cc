// What mount(8) passes on: a line with the source, then the words behind -o.
#include <algorithm>

#include "fuse_client/mount_options.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

void CheckAccepted(const MountArguments& arguments) {
  CAIRN_CHECK(!arguments.mount.metaservers.empty());
  CAIRN_CHECK(arguments.mount.timeout >= std::chrono::seconds(1));
  CAIRN_CHECK(arguments.squash.uid != UINT32_MAX && arguments.squash.gid != UINT32_MAX);
  std::vector<std::string> kernel = arguments.kernel;
  std::sort(kernel.begin(), kernel.end());
  CAIRN_CHECK(std::adjacent_find(kernel.begin(), kernel.end()) == kernel.end());
}

bool Same(const MountArguments& a, const MountArguments& b) {
  return a.mount.metaservers == b.mount.metaservers &&
         a.mount.place.directory == b.mount.place.directory && a.mount.timeout == b.mount.timeout &&
         a.mount.access_times == b.mount.access_times && a.squash.whom == b.squash.whom &&
         a.squash.uid == b.squash.uid && a.kernel == b.kernel && a.tls.ca == b.tls.ca &&
         a.only_owner == b.only_owner;
}

}  // namespace

CAIRN_FUZZ_TARGET(mount_options, std::string_view bytes) {
  const std::string_view source = bytes.substr(0, bytes.find('\n'));
  const std::string_view options = bytes.substr(std::min(source.size() + 1, bytes.size()));
  const Result<MountArguments> arguments = ParseMountArguments(source, options);
  const Result<MountArguments> sloppy = ParseMountArguments(source, options, /*sloppy=*/true);
  if (!arguments.has_value()) return;
  CheckAccepted(*arguments);
  CAIRN_CHECK(sloppy.has_value() && Same(*sloppy, *arguments));
  // The later word counts, so saying everything twice says nothing new.
  if (options.ends_with('\\')) return;
  const auto twice = ParseMountArguments(source, fmt::format("{},{}", options, options));
  CAIRN_CHECK(twice.has_value() && Same(*twice, *arguments));
}

}  // namespace cairn
