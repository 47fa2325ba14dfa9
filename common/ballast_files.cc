#include "common/ballast_files.h"

#include <memory>

namespace cairn {
namespace {

// The first file has the bytes, and the others are empty.
std::string BallastPath(const std::string& directory, int number) {
  return number == 0 ? directory + "/ballast" : fmt::format("{}/ballast-{}", directory, number);
}

// A file that is there may have been copied from another disk, and without its room.
Status FillBallast(FileSystem& files, const std::string& directory, uint64_t size_bytes) {
  for (int number = 1; number < kBallastInodes; ++number) {
    RETURN_IF_ERROR(files.Open(BallastPath(directory, number), OpenMode::kCreate));
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                   files.Open(BallastPath(directory, 0), OpenMode::kCreate));
  // Only an attempt shows that a quota leaves the server as much again.
  ASSIGN_OR_RETURN(const uint64_t old_size_bytes, file->Size());
  if (old_size_bytes == 0) RETURN_IF_ERROR(file->Preallocate(2 * size_bytes));
  RETURN_IF_ERROR(file->Truncate(size_bytes));
  return file->Preallocate(size_bytes);
}

}  // namespace

Status MakeBallast(FileSystem& files, const std::string& directory, uint64_t size_bytes) {
  Status filled = FillBallast(files, directory, size_bytes);
  if (filled.code() == ErrorCode::kNoSpace) (void)RemoveBallast(files, directory).has_value();
  return filled;
}

Result<bool> RemoveBallast(FileSystem& files, const std::string& directory) {
  bool removed = false;
  for (int number = 0; number < kBallastInodes; ++number) {
    const Status status = files.Remove(BallastPath(directory, number));
    if (!status.ok() && status.code() != ErrorCode::kNotFound) return Fail(status);
    removed = removed || status.ok();
  }
  return removed;
}

}  // namespace cairn
