// Converts values that many parts of a mount put into handover.proto.
#pragma once

#include <cstdint>

#include "cairn/v1/handover.pb.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/status.h"

namespace cairn {

inline v1::SavedStatus SaveStatus(const Status& status) {
  v1::SavedStatus saved;
  saved.set_code(static_cast<uint32_t>(status.code()));
  saved.set_message(status.message());
  return saved;
}
inline Status RestoreStatus(const v1::SavedStatus& saved) {
  return {static_cast<ErrorCode>(saved.code()), saved.message()};
}

inline int64_t SaveTime(BootTime time) {
  return time.since_boot / std::chrono::nanoseconds(1);
}
inline BootTime RestoreTime(int64_t saved) {
  return {std::chrono::nanoseconds(saved)};
}

template <typename Inodes>
void SaveInodes(const Inodes& inodes, google::protobuf::RepeatedField<uint64_t>* saved) {
  for (const InodeId inode : inodes) saved->Add(inode.value);
}
template <typename Inodes>
void RestoreInodes(const google::protobuf::RepeatedField<uint64_t>& saved, Inodes& inodes) {
  for (const uint64_t inode : saved) inodes.insert(inodes.end(), InodeId(inode));
}

}  // namespace cairn
