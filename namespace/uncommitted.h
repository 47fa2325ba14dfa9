// How writes that a mount has not committed yet show in a file's attributes. The writing mount
// applies this for its own programs, and the leader applies it for other mounts.
#pragma once

#include <algorithm>
#include <optional>

#include "namespace/times.h"

namespace cairn {

// Returns whether a write at `time` is older than one that another mount has committed. A modify
// time beyond the change time was set by a program, and any write replaces it.
inline bool IsOvertaken(const v1::Time& time, const v1::Attributes& attributes) {
  return IsLater(attributes.modify_time(), time) &&
         !IsLater(attributes.modify_time(), attributes.change_time());
}

// `end` is the offset behind the last written byte. Without `modify_time` the times stay.
inline void OverlayUncommitted(uint64_t end, const std::optional<v1::Time>& modify_time,
                               v1::Attributes& attributes) {
  attributes.set_size(std::max(attributes.size(), end));
  if (!modify_time) return;
  *attributes.mutable_modify_time() = *modify_time;
  if (IsLater(*modify_time, attributes.change_time())) {
    *attributes.mutable_change_time() = *modify_time;
  }
}

}  // namespace cairn
