#include "common/file_presence.h"

namespace cairn {
namespace {

Result<bool> WasFound(const Status& looked) {
  if (looked.code() == ErrorCode::kNotFound) return false;
  RETURN_IF_ERROR(looked);
  return true;
}

}  // namespace

Result<bool> HasFile(FileSystem& files, const std::string& path) {
  if (!files.Exists(path)) return false;
  return WasFound(internal::StatusOf(files.Open(path, OpenMode::kRead)));
}

Result<bool> HasDirectory(FileSystem& files, const std::string& path) {
  if (!files.Exists(path)) return false;
  return WasFound(internal::StatusOf(files.List(path)));
}

}  // namespace cairn
