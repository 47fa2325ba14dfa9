#include "cli/monitoring/bench_workloads.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <filesystem>
#include <random>

#include "common/descriptor.h"

namespace cairn {
namespace {

constexpr size_t kLargeTransfer = 1 << 20;
constexpr size_t kSmallTransfer = 4 << 10;
constexpr uint64_t kMaxFileMebibytes = 1024;
// Syncs in between keep the last one from taking much longer than the workload's time.
constexpr uint64_t kMebibytesPerSync = 128;
constexpr uint64_t kMaxBenchFiles = 20000;

class Workloads {
 public:
  Workloads(std::string directory, Duration time, const BenchObserver& observer)
      : directory_(std::move(directory)), share_(time / kBenchWorkloads), observer_(observer) {
    // Some file systems would compress zeros.
    std::generate(buffer_.begin(), buffer_.end(), [this] { return static_cast<char>(random_()); });
  }
  ~Workloads() {
    std::error_code ignored;
    std::filesystem::remove_all(directory_, ignored);
  }

  Result<std::vector<BenchResult>> Run() {
    RETURN_IF_ERROR(MeasureData());
    RETURN_IF_ERROR(MeasureNames());
    return results_;
  }

 private:
  struct Workload {
    std::string name;
    uint64_t max_steps = 0;
    std::function<bool(uint64_t)> step;      // Returns false and sets errno if it fails.
    std::function<bool()> finish = nullptr;  // Its time counts too.
    size_t bytes_per_step = 0;               // 0 if the result counts steps.
  };

  // Returns the number of steps that it has run, which is at least one.
  Result<uint64_t> Measure(const Workload& workload) {
    const BootTime began = SystemClock().Now();
    const Deadline deadline = Deadline::After(share_);
    const auto failure = [&] {
      return Status::FromErrno(errno, workload.name + " in " + directory_);
    };
    uint64_t steps = 0;
    do {
      RETURN_IF_ERROR(observer_(static_cast<int>(results_.size())));
      errno = EIO;  // A short transfer sets none.
      if (!workload.step(steps++)) return Fail(failure());
    } while (steps < workload.max_steps && !deadline.Passed());
    if (workload.finish && !workload.finish()) return Fail(failure());
    const std::chrono::duration<double> time = SystemClock().Now() - began;
    const uint64_t amount = steps * std::max<size_t>(1, workload.bytes_per_step);
    results_.push_back(
        {workload.name, workload.bytes_per_step > 0, static_cast<double>(amount) / time.count()});
    return steps;
  }

  bool Write(const Descriptor& file, size_t size, uint64_t index) {
    return pwrite(file.get(), buffer_.data(), size, static_cast<off_t>(index * size)) ==
           static_cast<ssize_t>(size);
  }
  bool Read(const Descriptor& file, size_t size, uint64_t index) {
    return pread(file.get(), buffer_.data(), size, static_cast<off_t>(index * size)) ==
           static_cast<ssize_t>(size);
  }

  Status MeasureData() {
    const std::string path = directory_ + "/large";
    const Descriptor file(open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    struct statvfs space{};
    if (!file.is_open() || fstatvfs(file.get(), &space) != 0) return Status::FromErrno(errno, path);
    const auto sync = [&] { return fsync(file.get()) == 0; };
    const auto write = [&](uint64_t i) {
      return Write(file, kLargeTransfer, i) && ((i + 1) % kMebibytesPerSync != 0 || sync());
    };
    const uint64_t tenth_of_room = space.f_bavail * space.f_frsize / kLargeTransfer / 10;
    ASSIGN_OR_RETURN(const uint64_t mebibytes,
                     Measure({"sequential write", std::min(kMaxFileMebibytes, tenth_of_room), write,
                              sync, kLargeTransfer}));

    (void)posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED);
    const auto read = [&](uint64_t i) { return Read(file, kLargeTransfer, i); };
    RETURN_IF_ERROR(Measure({"sequential read", mebibytes, read, nullptr, kLargeTransfer}));

    (void)posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED);
    (void)posix_fadvise(file.get(), 0, 0, POSIX_FADV_RANDOM);
    // With an eighth of the blocks, few are read twice.
    const uint64_t blocks = mebibytes * kLargeTransfer / kSmallTransfer;
    const auto read_any = [&](uint64_t) { return Read(file, kSmallTransfer, random_() % blocks); };
    RETURN_IF_ERROR(Measure({"random 4 KiB read", blocks / 8, read_any}));
    const auto write_any = [&](uint64_t) {
      return Write(file, kSmallTransfer, random_() % blocks) && fdatasync(file.get()) == 0;
    };
    return internal::StatusOf(Measure({"random 4 KiB write and sync", blocks, write_any}));
  }

  Status MeasureNames() {
    const Descriptor directory(open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!directory.is_open()) return Status::FromErrno(errno, directory_);
    const int in = directory.get();
    const auto sync = [in] { return fsync(in) == 0; };
    const auto name = [](const char* prefix, uint64_t i) { return fmt::format("{}{}", prefix, i); };
    const auto create = [&](uint64_t i) {
      const Descriptor file(openat(in, name("a", i).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
      return file.is_open() && Write(file, kSmallTransfer, 0);
    };
    ASSIGN_OR_RETURN(const uint64_t files,
                     Measure({"create 4 KiB file", kMaxBenchFiles, create, sync}));
    const auto look = [&](uint64_t i) {
      struct stat attributes{};
      return fstatat(in, name("a", i).c_str(), &attributes, 0) == 0;
    };
    RETURN_IF_ERROR(Measure({"stat", files, look}));
    const auto rename = [&](uint64_t i) {
      return renameat(in, name("a", i).c_str(), in, name("b", i).c_str()) == 0;
    };
    ASSIGN_OR_RETURN(const uint64_t renamed, Measure({"rename", files, rename, sync}));
    const auto remove = [&](uint64_t i) { return unlinkat(in, name("b", i).c_str(), 0) == 0; };
    return internal::StatusOf(Measure({"unlink", renamed, remove, sync}));
  }

  const std::string directory_;
  const Duration share_;
  const BenchObserver& observer_;
  std::mt19937_64 random_{std::random_device()()};
  std::vector<char> buffer_ = std::vector<char>(kLargeTransfer);
  std::vector<BenchResult> results_;
};

}  // namespace

Result<std::vector<BenchResult>> RunWorkloads(const std::string& parent, Duration time,
                                              const BenchObserver& observer) {
  std::string directory = parent + "/cairn-bench-XXXXXX";
  if (mkdtemp(directory.data()) == nullptr) return Fail(Status::FromErrno(errno, parent));
  return Workloads(directory, time, observer).Run();
}

}  // namespace cairn
