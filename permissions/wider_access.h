// Decides whether a directory that was created again would expose the files of the former one.
#pragma once

#include <sys/stat.h>

#include <cstdint>

#include "cairn/v1/common.pb.h"

namespace cairn {

inline constexpr uint32_t kRightsOfOthers = S_IRGRP | S_IXGRP | S_IROTH | S_IXOTH;

inline bool AdmitsMoreUsers(const v1::Attributes& now, const v1::Attributes& before,
                            uint32_t caller) {
  if ((~before.mode() & kRightsOfOthers) == 0 && before.access_acl().empty()) return false;
  if (now.uid() != before.uid() && now.uid() != 0 && now.uid() != caller) return true;
  const uint32_t rights = now.mode() & kRightsOfOthers;
  return rights != 0 && ((rights & ~before.mode()) != 0 || now.gid() != before.gid() ||
                         now.access_acl() != before.access_acl());
}

}  // namespace cairn
