#include "namespace/names.h"

#include "common/ids.h"

namespace cairn {

Status CheckName(std::string_view name) {
  if (name.size() > kMaxNameBytes) {
    return Status::Error(ErrorCode::kNameTooLong, "the name is {} bytes long", name.size());
  }
  if (name.empty()) return Status(ErrorCode::kInvalidArgument, "the name is empty");
  if (name == "." || name == "..") {
    return Status::Error(ErrorCode::kInvalidArgument, "invalid file name '{}'", name);
  }
  if (name.find('/') != std::string_view::npos || name.find('\0') != std::string_view::npos) {
    return Status(ErrorCode::kInvalidArgument, "the name contains a slash or a NUL byte");
  }
  return OkStatus();
}

Status CheckSymlinkTarget(std::string_view target) {
  if (target.empty()) return Status(ErrorCode::kNotFound, "the symbolic link target is empty");
  if (target.size() > kMaxSymlinkBytes) {
    return Status::Error(ErrorCode::kNameTooLong, "the symbolic link target is {} bytes long",
                         target.size());
  }
  if (target.find('\0') != std::string_view::npos) {
    return Status(ErrorCode::kInvalidArgument, "the symbolic link target contains a NUL byte");
  }
  return OkStatus();
}

}  // namespace cairn
