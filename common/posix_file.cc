#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <limits>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/file.h"

namespace cairn {

namespace {

Status Failure(std::string_view call, const std::string& path) {
  return Status::FromErrno(errno, fmt::format("{} {}", call, path));
}

// Every offset from outside is checked before it becomes an off_t.
Status CheckRange(uint64_t offset, uint64_t length, const std::string& path) {
  constexpr uint64_t kMost = std::numeric_limits<off_t>::max();
  if (offset <= kMost && length <= kMost - offset) return OkStatus();
  return Status::Error(ErrorCode::kFileTooBig, "{}: offset {} length {}", path, offset, length);
}

Result<Descriptor> OpenDescriptor(const std::string& path, int flags) {
  for (;;) {
    int descriptor = open(path.c_str(), flags | O_CLOEXEC, 0644);
    if (descriptor >= 0) return Descriptor(descriptor);
    if (errno != EINTR) return Fail(Failure("open", path));
  }
}

// The kernel tells a descriptor once of a write that failed: whoever asks at the same time, or
// later, must hear it too. So one asks at a time, and the answer is kept.
class SyncOnce {
 public:
  template <typename Call>
  Status Run(Call call) {
    absl::MutexLock lock(&mu_);
    if (failure_.ok()) failure_ = call();
    return failure_;
  }

 private:
  absl::Mutex mu_;  // held while the disk is at work
  Status failure_ ABSL_GUARDED_BY(mu_);
};

class PosixFile final : public File {
 public:
  PosixFile(Descriptor descriptor, std::string path)
      : descriptor_(std::move(descriptor)), path_(std::move(path)) {}

  Result<size_t> Read(uint64_t offset, std::span<std::byte> out) override {
    RETURN_IF_ERROR(CheckRange(offset, out.size(), path_));
    size_t done = 0;
    while (done < out.size()) {
      ssize_t got = pread(fd(), out.data() + done, out.size() - done,
                          static_cast<off_t>(offset + done));
      if (got < 0 && errno == EINTR) continue;
      if (got < 0) return Fail(Failure("read", path_));
      if (got == 0) break;
      done += static_cast<size_t>(got);
    }
    return done;
  }

  std::optional<size_t> ReadCached(uint64_t offset, std::span<std::byte> out) override {
    if (!CheckRange(offset, out.size(), path_).ok()) return std::nullopt;
    size_t done = 0;
    while (done < out.size()) {
      const iovec rest{out.data() + done, out.size() - done};
      const ssize_t got = preadv2(fd(), &rest, 1, static_cast<off_t>(offset + done), RWF_NOWAIT);
      if (got < 0) return std::nullopt;
      if (got == 0) break;
      done += static_cast<size_t>(got);
    }
    return done;
  }

  Status Write(uint64_t offset, std::span<const std::byte> data) override {
    RETURN_IF_ERROR(CheckRange(offset, data.size(), path_));
    while (!data.empty()) {
      ssize_t put = pwrite(fd(), data.data(), data.size(), static_cast<off_t>(offset));
      if (put < 0 && errno == EINTR) continue;
      if (put < 0) return Failure("write", path_);
      data = data.subspan(static_cast<size_t>(put));
      offset += static_cast<size_t>(put);
    }
    return OkStatus();
  }

  Status Sync() override {
    // Not repeated on EINTR: a second call could succeed without the pages the first one lost.
    return sync_.Run(
        [&] { return fdatasync(fd()) == 0 ? OkStatus() : Failure("fdatasync", path_); });
  }

  Status Truncate(uint64_t size_bytes) override {
    RETURN_IF_ERROR(CheckRange(size_bytes, 0, path_));
    while (ftruncate(fd(), static_cast<off_t>(size_bytes)) != 0) {
      if (errno != EINTR) return Failure("truncate", path_);
    }
    return OkStatus();
  }

  Status PunchHole(uint64_t offset, uint64_t length) override {
    return Allocate(FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset, length, "punch hole");
  }

  Status Preallocate(uint64_t size_bytes) override {
    if (size_bytes == 0) return OkStatus();
    Status status = Allocate(0, 0, size_bytes, "preallocate");
    if (status.code() != ErrorCode::kNotSupported) return status;
    int error = posix_fallocate(fd(), 0, static_cast<off_t>(size_bytes));
    return error == 0 ? OkStatus() : Status::FromErrno(error, "preallocate " + path_);
  }

  Result<uint64_t> Size() override {
    struct stat attributes {};
    if (fstat(fd(), &attributes) != 0) return Fail(Failure("stat", path_));
    return static_cast<uint64_t>(attributes.st_size);
  }

  bool IsHole(uint64_t offset, uint64_t length) override {
    if (!CheckRange(offset, length, path_).ok()) return false;
    const off_t data = lseek(fd(), static_cast<off_t>(offset), SEEK_DATA);
    return data < 0 ? errno == ENXIO : static_cast<uint64_t>(data) >= offset + length;
  }

  void DropCached(uint64_t offset, uint64_t length) override {
    if (!CheckRange(offset, length, path_).ok()) return;
    // A failure is a hint not taken.
    posix_fadvise(fd(), static_cast<off_t>(offset), static_cast<off_t>(length),
                  POSIX_FADV_DONTNEED);
  }

  void StartWriteOut(uint64_t offset, uint64_t length) override {
    if (!CheckRange(offset, length, path_).ok()) return;
    // What fails is found by the Sync() that follows.
    sync_file_range(fd(), static_cast<off_t>(offset), static_cast<off_t>(length),
                    SYNC_FILE_RANGE_WRITE);
  }

 private:
  int fd() const { return descriptor_.get(); }

  Status Allocate(int mode, uint64_t offset, uint64_t length, std::string_view call) {
    RETURN_IF_ERROR(CheckRange(offset, length, path_));
    if (length == 0) return OkStatus();
    while (fallocate(fd(), mode, static_cast<off_t>(offset), static_cast<off_t>(length)) != 0) {
      if (errno == EOPNOTSUPP) {
        return Status::Error(ErrorCode::kNotSupported, "{} {}: not supported", call, path_);
      }
      if (errno != EINTR) return Failure(call, path_);
    }
    return OkStatus();
  }

  Descriptor descriptor_;
  std::string path_;
  SyncOnce sync_;
};

// An error counts for descriptors that were open when it happened, and for the first new one after
// it: hence one descriptor for all calls (lib/errseq.c of the kernel).
class PosixWholeDisk final : public WholeDisk {
 public:
  PosixWholeDisk(Descriptor descriptor, std::string path)
      : descriptor_(std::move(descriptor)), path_(std::move(path)) {}
  Status Sync() override {
    return sync_.Run([&] {
      return syncfs(descriptor_.get()) == 0 ? OkStatus() : Failure("syncfs", path_);
    });
  }

 private:
  const Descriptor descriptor_;
  const std::string path_;
  SyncOnce sync_;
};

int FlagsFor(OpenMode mode) {
  switch (mode) {
    case OpenMode::kRead: return O_RDONLY;
    case OpenMode::kReadWrite: return O_RDWR;
    case OpenMode::kCreate: return O_RDWR | O_CREAT;
    case OpenMode::kCreateExclusive: return O_RDWR | O_CREAT | O_EXCL;
  }
  return O_RDONLY;
}

bool CopiesOnWrite(uint32_t file_system_type) {
  constexpr uint32_t kBtrfs = 0x9123683e;
  constexpr uint32_t kZfs = 0x2fc12fc1;
  constexpr uint32_t kBcachefs = 0xca451a4e;
  return file_system_type == kBtrfs || file_system_type == kZfs || file_system_type == kBcachefs;
}

class PosixFileSystem final : public FileSystem {
 public:
  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    ASSIGN_OR_RETURN(Descriptor descriptor, OpenDescriptor(path, FlagsFor(mode)));
    return std::make_unique<PosixFile>(std::move(descriptor), path);
  }

  Result<Descriptor> OpenToShare(const std::string& path) override {
    return OpenDescriptor(path, O_RDONLY | O_NOFOLLOW);
  }

  Status MakeDirectory(const std::string& path) override {
    for (size_t slash = path.find('/', 1); slash != std::string::npos;
         slash = path.find('/', slash + 1)) {
      RETURN_IF_ERROR(MakeOne(path.substr(0, slash)));
    }
    return MakeOne(path);
  }

  Status Remove(const std::string& path) override {
    return ::remove(path.c_str()) == 0 ? OkStatus() : Failure("remove", path);
  }

  Status Rename(const std::string& from, const std::string& to) override {
    return ::rename(from.c_str(), to.c_str()) == 0 ? OkStatus() : Failure("rename", from);
  }

  Status Link(const std::string& from, const std::string& to) override {
    if (::link(from.c_str(), to.c_str()) == 0) return OkStatus();
    const bool is_refused =
        errno == EPERM || errno == EOPNOTSUPP || errno == ENOSYS || errno == EXDEV;
    return is_refused ? FileSystem::Link(from, to) : Failure("link", to);
  }

  Result<bool> HasOtherLinks(const std::string& path) override {
    struct stat attributes {};
    if (::stat(path.c_str(), &attributes) == 0) return attributes.st_nlink > 1;
    if (errno == ENOENT) return false;
    return Fail(Failure("stat", path));
  }

  std::optional<uint64_t> AllocatedBytes(const std::string& path) override {
    struct stat attributes {};
    if (::stat(path.c_str(), &attributes) != 0) return std::nullopt;
    return static_cast<uint64_t>(attributes.st_blocks) * S_BLKSIZE;
  }

  Result<std::vector<std::string>> List(const std::string& directory) override {
    std::unique_ptr<DIR, int (*)(DIR*)> stream(opendir(directory.c_str()), closedir);
    if (stream == nullptr) return Fail(Failure("list", directory));
    std::vector<std::string> names;
    for (;;) {
      errno = 0;
      const dirent* entry = readdir(stream.get());
      if (entry == nullptr) break;
      std::string_view name = entry->d_name;
      if (name != "." && name != "..") names.emplace_back(name);
    }
    if (errno != 0) return Fail(Failure("list", directory));
    std::sort(names.begin(), names.end());
    return names;
  }

  bool Exists(const std::string& path) override {
    struct stat attributes {};
    return lstat(path.c_str(), &attributes) == 0 || errno == ENOMEM;
  }

  Status SyncDirectory(const std::string& directory) override {
    ASSIGN_OR_RETURN(Descriptor descriptor, OpenDescriptor(directory, O_RDONLY | O_DIRECTORY));
    return fsync(descriptor.get()) == 0 ? OkStatus() : Failure("sync", directory);
  }

  Status SyncAll(const std::string& path) override {
    ASSIGN_OR_RETURN(const std::unique_ptr<WholeDisk> disk, OpenWholeDisk(path));
    return disk->Sync();
  }

  Result<std::unique_ptr<WholeDisk>> OpenWholeDisk(const std::string& path) override {
    ASSIGN_OR_RETURN(Descriptor descriptor, OpenDescriptor(path, O_RDONLY));
    return std::make_unique<PosixWholeDisk>(std::move(descriptor), path);
  }

  Result<DiskSpace> Space(const std::string& path) override {
    struct statfs space {};
    if (statfs(path.c_str(), &space) != 0) return Fail(Failure("statfs", path));
    const auto unit = static_cast<uint64_t>(space.f_frsize != 0 ? space.f_frsize : space.f_bsize);
    return DiskSpace{.total_bytes = space.f_blocks * unit,
                     .available_bytes = space.f_bavail * unit,
                     .total_inodes = space.f_files,
                     .available_inodes = space.f_ffree,
                     .copies_on_write = CopiesOnWrite(static_cast<uint32_t>(space.f_type))};
  }

 private:
  static Status MakeOne(const std::string& path) {
    if (path.empty() || mkdir(path.c_str(), 0755) == 0) return OkStatus();
    if (errno != EEXIST) return Failure("mkdir", path);
    struct stat attributes {};
    if (stat(path.c_str(), &attributes) == 0 && S_ISDIR(attributes.st_mode)) return OkStatus();
    return Status::Error(ErrorCode::kNotDirectory, "mkdir {}: not a directory", path);
  }
};

}  // namespace

FileSystem& PosixFiles() {
  static PosixFileSystem files;
  return files;
}

}  // namespace cairn
