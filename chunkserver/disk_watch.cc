#include "chunkserver/disk_watch.h"

#include <utility>
#include <vector>

#include "common/data_directory.h"
#include "common/logging.h"

namespace cairn {
namespace {

template <typename Operation>
auto Watched(CallWatch& calls, const Operation& operation) {
  const CallWatch::Call call(calls);
  return operation();
}

class WatchedFile final : public File {
 public:
  WatchedFile(std::unique_ptr<File> below, CallWatch& calls, std::atomic<bool>& flushed)
      : below_(std::move(below)), calls_(calls), flushed_(flushed) {}

  Result<size_t> Read(uint64_t offset, std::span<std::byte> out) override {
    return Watched(calls_, [&] { return below_->Read(offset, out); });
  }
  std::optional<size_t> ReadCached(uint64_t offset, std::span<std::byte> out) override {
    return below_->ReadCached(offset, out);
  }
  Status Write(uint64_t offset, std::span<const std::byte> data) override {
    return Watched(calls_, [&] { return below_->Write(offset, data); });
  }
  Status Sync() override {
    flushed_ = true;
    return Watched(calls_, [&] { return below_->Sync(); });
  }
  Status Truncate(uint64_t size_bytes) override {
    return Watched(calls_, [&] { return below_->Truncate(size_bytes); });
  }
  Status PunchHole(uint64_t offset, uint64_t length) override {
    return Watched(calls_, [&] { return below_->PunchHole(offset, length); });
  }
  Status Preallocate(uint64_t size_bytes) override {
    return Watched(calls_, [&] { return below_->Preallocate(size_bytes); });
  }
  Result<uint64_t> Size() override {
    return Watched(calls_, [&] { return below_->Size(); });
  }
  bool IsHole(uint64_t offset, uint64_t length) override {
    return Watched(calls_, [&] { return below_->IsHole(offset, length); });
  }
  void DropCached(uint64_t offset, uint64_t length) override {
    Watched(calls_, [&] { below_->DropCached(offset, length); });
  }
  void StartWriteOut(uint64_t offset, uint64_t length) override {
    Watched(calls_, [&] { below_->StartWriteOut(offset, length); });
  }

 private:
  const std::unique_ptr<File> below_;
  CallWatch& calls_;
  std::atomic<bool>& flushed_;
};

class WatchedFileSystem final : public FileSystem {
 public:
  WatchedFileSystem(FileSystem& below, CallWatch& calls, std::atomic<bool>& flushed)
      : below_(below), calls_(calls), flushed_(flushed) {}

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    const CallWatch::Call call(calls_);
    ASSIGN_OR_RETURN(std::unique_ptr<File> file, below_.Open(path, mode));
    return std::make_unique<WatchedFile>(std::move(file), calls_, flushed_);
  }
  Result<Descriptor> OpenToShare(const std::string& path) override {
    return Watched(calls_, [&] { return below_.OpenToShare(path); });
  }
  Status MakeDirectory(const std::string& path) override {
    return Watched(calls_, [&] { return below_.MakeDirectory(path); });
  }
  Status Remove(const std::string& path) override {
    return Watched(calls_, [&] { return below_.Remove(path); });
  }
  Status Rename(const std::string& from, const std::string& to) override {
    return Watched(calls_, [&] { return below_.Rename(from, to); });
  }
  Status Link(const std::string& from, const std::string& to) override {
    return Watched(calls_, [&] { return below_.Link(from, to); });
  }
  Result<bool> HasOtherLinks(const std::string& path) override {
    return Watched(calls_, [&] { return below_.HasOtherLinks(path); });
  }
  std::optional<uint64_t> AllocatedBytes(const std::string& path) override {
    return Watched(calls_, [&] { return below_.AllocatedBytes(path); });
  }
  Result<std::vector<std::string>> List(const std::string& directory) override {
    return Watched(calls_, [&] { return below_.List(directory); });
  }
  bool Exists(const std::string& path) override {
    return Watched(calls_, [&] { return below_.Exists(path); });
  }
  Status SyncDirectory(const std::string& directory) override {
    return Watched(calls_, [&] { return below_.SyncDirectory(directory); });
  }
  Result<DiskSpace> Space(const std::string& path) override {
    return Watched(calls_, [&] { return below_.Space(path); });
  }
  Status SyncAll(const std::string& path) override { return below_.SyncAll(path); }
  Result<std::unique_ptr<WholeDisk>> OpenWholeDisk(const std::string& path) override {
    return below_.OpenWholeDisk(path);
  }

 private:
  FileSystem& below_;
  CallWatch& calls_;
  std::atomic<bool>& flushed_;
};

Status WriteProbe(FileSystem& files, const std::string& directory) {
  if (!files.Exists(directory + "/identity") || IsMarkedFailed(files, directory)) return OkStatus();
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                   files.Open(directory + "/probe", OpenMode::kCreate));
  const std::byte newline{'\n'};
  RETURN_IF_ERROR(file->Write(0, {&newline, 1}));
  return file->Sync();
}

}  // namespace

DiskWatch::DiskWatch(std::string directory, FileSystem& below, FileSystem& probed,
                     const Clock& clock)
    : directory_(std::move(directory)),
      probed_(probed),
      calls_(clock),
      files_(std::make_unique<WatchedFileSystem>(below, calls_, flushed_)) {}

Duration DiskWatch::HungFor() {
  const Duration age = calls_.Look();
  const bool hangs = age >= kDiskHangsAfter;
  const bool hung_before = hangs_.exchange(hangs);
  if (hangs && !hung_before) LOG_ERROR("disk is unresponsive directory={}", directory_);
  if (hung_before && !hangs) LOG_INFO("disk is responding again directory={}", directory_);
  return hangs ? age : Duration::zero();
}

void DiskWatch::Probe() {
  if (flushed_.exchange(false)) return;
  // An error is an answer too. The store judges the errors of its own calls.
  const Status status = Watched(calls_, [this] { return WriteProbe(probed_, directory_); });
  if (!status.ok()) LOG_DEBUG("disk probe failed directory={} reason={}", directory_, status);
}

void DiskWatch::StartProbes() {
  prober_.Start("disk-probe", kDiskProbePeriod, [this] { Probe(); });
}

}  // namespace cairn
