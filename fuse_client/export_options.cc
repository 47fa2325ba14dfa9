#include "fuse_client/export_options.h"

#include <algorithm>

namespace cairn::fuse {

void NarrowToExport(const v1::Export& rule, MountArguments& arguments) {
  std::vector<std::string>& words = arguments.kernel;
  if (rule.read_only() && std::ranges::count(words, "ro") == 0) words.emplace_back("ro");
  if (rule.squash() == v1::SQUASH_NONE) return;
  // With users squashed the kernel does not check who opens a device.
  std::erase(words, "dev");
  Squash& squash = arguments.squash;
  const bool only_root = rule.squash() == v1::SQUASH_ROOT;
  const bool keeps_own_user = only_root && squash.whom == Squash::Whom::kAll && squash.uid != 0;
  if (!keeps_own_user) squash.uid = rule.anonymous_uid();
  if (!keeps_own_user || squash.gid == 0) squash.gid = rule.anonymous_gid();
  squash.whom = std::max(squash.whom, only_root ? Squash::Whom::kRoot : Squash::Whom::kAll);
}

}  // namespace cairn::fuse
