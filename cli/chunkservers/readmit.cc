#include "cli/chunkservers/readmit.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <span>
#include <vector>

#include "common/hash.h"

namespace cairn {
namespace {

constexpr size_t kProbeBytes = 4096;
constexpr size_t kReadBytes = size_t{4} << 20;

Status WriteAndReadBack(FileSystem& files, const std::string& path) {
  const std::string written = RandomHex(kProbeBytes / 2);
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(path, OpenMode::kCreate));
  RETURN_IF_ERROR(file->Write(0, std::as_bytes(std::span(written))));
  RETURN_IF_ERROR(file->Sync());
  file->DropCached(0, written.size());
  ASSIGN_OR_RETURN(const std::string read, LoadFile(files, path));
  if (read == written) return OkStatus();
  return Status::Error(ErrorCode::kCorruption, "write test failed: {} returned different data",
                       path);
}

Status CheckWrites(FileSystem& files, const std::string& directory) {
  const std::string path = directory + "/readmit.tmp";
  Status status = WriteAndReadBack(files, path);
  (void)files.Remove(path).ok();
  return status;
}

Result<uint64_t> ReadFromDisk(FileSystem& files, const std::string& path,
                              std::span<std::byte> buffer) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const uint64_t size_bytes, file->Size());
  file->DropCached(0, size_bytes);
  for (uint64_t at = 0; at < size_bytes; at += buffer.size()) {
    RETURN_IF_ERROR(file->Read(at, buffer));
  }
  file->DropCached(0, size_bytes);  // The server's other disks have better use for the memory.
  return size_bytes;
}

Status CheckReads(FileSystem& files, const std::string& directory, Readmission& done,
                  const std::function<void(const Readmission&)>& progress) {
  std::vector<std::byte> buffer(kReadBytes);
  std::error_code error;
  std::filesystem::recursive_directory_iterator entry(directory, error);
  for (; !error && entry != end(entry); entry.increment(error)) {
    if (entry->path().filename() == "lost+found") entry.disable_recursion_pending();
    std::error_code unknown;
    if (!entry->is_regular_file(unknown) && !unknown) continue;
    ASSIGN_OR_RETURN(const uint64_t bytes, ReadFromDisk(files, entry->path().string(), buffer));
    ++done.files;
    done.bytes += bytes;
    progress(done);
  }
  return error ? Status::FromErrno(error.value(), "list " + directory) : OkStatus();
}

// The identity is written anew, often by root, and the server's user must be able to read it.
Status ClearMarkForOwner(FileSystem& files, const std::string& directory) {
  const std::string path = directory + "/identity";
  struct stat before = {};
  if (stat(path.c_str(), &before) != 0) return Status::FromErrno(errno, path);
  RETURN_IF_ERROR(ClearFailureMark(files, directory));
  if (geteuid() != 0 || lchown(path.c_str(), before.st_uid, before.st_gid) == 0) return OkStatus();
  return Status::FromErrno(errno, "chown " + path);
}

}  // namespace

Result<Readmission> Readmit(FileSystem& files, const std::string& directory,
                            const std::function<void(const Readmission&)>& progress) {
  if (!files.Exists(directory + "/identity")) {
    return Fail(ErrorCode::kNotFound,
                "{} is not a server data directory: the 'identity' file is missing", directory);
  }
  Readmission done;
  ASSIGN_OR_RETURN(done.disk, LoadIdentityFile(files, directory));
  done.was_marked = IsMarkedFailed(files, directory);
  if (!done.was_marked) return done;
  ASSIGN_OR_RETURN(const std::unique_ptr<DirectoryLock> lock, DirectoryLock::Acquire(directory));
  Status checked = CheckMayClearMark(done.disk);
  if (checked.ok()) checked = CheckWrites(files, directory);
  if (checked.ok()) checked = CheckReads(files, directory, done, progress);
  if (!checked.ok()) {
    return Fail(checked.code(), "{} remains marked as failed: {}", directory, checked.message());
  }
  RETURN_IF_ERROR(ClearMarkForOwner(files, directory));
  return done;
}

}  // namespace cairn
