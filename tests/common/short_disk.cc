#include "tests/common/short_disk.h"

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "common/shortage_watch.h"

namespace cairn::shortage {
namespace {

constexpr uint64_t kShortWriteStep = 512;
constexpr Duration kShortestPause = std::chrono::milliseconds(500);
constexpr Duration kLongestPause = std::chrono::seconds(4);

}  // namespace

// The files below the watch of one opening.
class ShortDisk::Opening final : public FileSystem {
 public:
  Opening(ShortDisk& disk, FileSystem& below) : disk_(disk), below_(below) {}
  ShortageWatch& watch() { return watch_; }
  std::mt19937_64& random() { return disk_.episode_.random(); }

  // A chunk store walks through 256 folders alike, of which only the first two count.
  Status Meet(FileCall call, std::string_view verb, const std::string& path) {
    if (disk_.current_ != this) return OkStatus();
    const bool is_walk = (verb == "list" || verb == "mkdir") && verb == last_verb_;
    repeats_ = is_walk ? repeats_ + 1 : 0;
    last_verb_ = verb;
    const bool counts = repeats_ < 2 || path.find("/chunks/") == std::string::npos;
    return disk_.episode_.Meet(&disk_, call, verb, path, counts);
  }

  Status Flush(std::string_view verb, const std::string& path,
               const std::function<Status()>& flush) {
    Status failure = Meet(FileCall::kFlush, verb, path);
    if (!failure.ok()) disk_.medium_.LoseNextFlush(random()());
    RETURN_IF_ERROR(flush());
    return failure;
  }

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  Status MakeDirectory(const std::string& path) override {
    RETURN_IF_ERROR(Meet(below_.Exists(path) ? FileCall::kLook : FileCall::kCreate, "mkdir", path));
    return below_.MakeDirectory(path);
  }
  Status Remove(const std::string& path) override {
    RETURN_IF_ERROR(
        Meet(below_.Exists(path) ? FileCall::kChange : FileCall::kLook, "remove", path));
    return below_.Remove(path);
  }
  Status Rename(const std::string& from, const std::string& to) override {
    RETURN_IF_ERROR(Meet(FileCall::kChange, "rename", from));
    return below_.Rename(from, to);
  }
  Result<std::vector<std::string>> List(const std::string& directory) override {
    RETURN_IF_ERROR(Meet(FileCall::kOpen, "list", directory));
    Result<std::vector<std::string>> names = below_.List(directory);
    if (!names.has_value() || below_.Exists(directory)) return names;
    return Fail(ErrorCode::kNotFound, "list {}", directory);
  }
  bool Exists(const std::string& path) override {
    return !Meet(FileCall::kLook, "look for", path).ok() || below_.Exists(path);
  }
  Status SyncDirectory(const std::string& directory) override {
    RETURN_IF_ERROR(Meet(FileCall::kFlushDirectory, "sync", directory));
    return below_.SyncDirectory(directory);
  }
  Status SyncAll(const std::string& path) override {
    return Flush("syncfs", path, [&] { return below_.SyncAll(path); });
  }
  Result<std::unique_ptr<WholeDisk>> OpenWholeDisk(const std::string& path) override {
    RETURN_IF_ERROR(Meet(FileCall::kOpen, "open", path));
    return FileSystem::OpenWholeDisk(path);
  }
  Result<DiskSpace> Space(const std::string& path) override {
    RETURN_IF_ERROR(Meet(FileCall::kLook, "statfs", path));
    return below_.Space(path);
  }

 private:
  void FlushFailed(const Status& cause) {
    if (disk_.current_ != this) return;
    disk_.cache_lost_ = true;
    ++disk_.episode_.outcome().failed_flushes;
    disk_.End(cause);
  }

  ShortDisk& disk_;
  FileSystem& below_;
  std::string_view last_verb_;
  int repeats_ = 0;
  ShortageWatch watch_{*this, [this](const Status& cause) { FlushFailed(cause); }};
};

class ShortDisk::ShortFile final : public File {
 public:
  ShortFile(Opening& opening, std::unique_ptr<File> below, std::string path)
      : opening_(opening), below_(std::move(below)), path_(std::move(path)) {}

  Result<size_t> Read(uint64_t offset, std::span<std::byte> out) override {
    RETURN_IF_ERROR(opening_.Meet(FileCall::kLook, "read", path_));
    return below_->Read(offset, out);
  }
  Status Write(uint64_t offset, std::span<const std::byte> data) override {
    Status failure = opening_.Meet(FileCall::kChange, "write", path_);
    if (failure.ok()) return below_->Write(offset, data);
    if (data.empty() || opening_.random()() % 3 == 0) return failure;
    uint64_t end = offset + (opening_.random()() % data.size());
    end -= end % kShortWriteStep;
    if (end > offset) RETURN_IF_ERROR(below_->Write(offset, data.first(end - offset)));
    return failure;
  }
  Status Sync() override {
    return opening_.Flush("fdatasync", path_, [this] { return below_->Sync(); });
  }
  Status Truncate(uint64_t size_bytes) override {
    RETURN_IF_ERROR(opening_.Meet(FileCall::kChange, "truncate", path_));
    return below_->Truncate(size_bytes);
  }
  Status PunchHole(uint64_t offset, uint64_t length) override {
    RETURN_IF_ERROR(opening_.Meet(FileCall::kChange, "punch hole", path_));
    return below_->PunchHole(offset, length);
  }
  Status Preallocate(uint64_t size_bytes) override {
    RETURN_IF_ERROR(opening_.Meet(FileCall::kChange, "preallocate", path_));
    return below_->Preallocate(size_bytes);
  }
  Result<uint64_t> Size() override {
    RETURN_IF_ERROR(opening_.Meet(FileCall::kLook, "stat", path_));
    return below_->Size();
  }
  void DropCached(uint64_t offset, uint64_t length) override { below_->DropCached(offset, length); }

 private:
  Opening& opening_;
  const std::unique_ptr<File> below_;
  const std::string path_;
};

Result<std::unique_ptr<File>> ShortDisk::Opening::Open(const std::string& path, OpenMode mode) {
  const bool may_create = mode == OpenMode::kCreate || mode == OpenMode::kCreateExclusive;
  const bool creates = may_create && !below_.Exists(path);
  RETURN_IF_ERROR(Meet(creates ? FileCall::kCreate : FileCall::kOpen, "open", path));
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, below_.Open(path, mode));
  return std::make_unique<ShortFile>(*this, std::move(file), path);
}

ShortDisk::ShortDisk(Episode& episode, ForgetfulFiles& medium, std::function<void()> ended)
    : episode_(episode), medium_(medium), ended_(std::move(ended)) {}

ShortDisk::~ShortDisk() = default;

FileSystem& ShortDisk::Attach(FileSystem& below, bool unclean_boot) {
  current_ = openings_.emplace_back(std::make_unique<Opening>(*this, below)).get();
  has_ended_ = false;
  current_->watch().SetDropCache(unclean_boot && !episode_.chosen().trusts_cache);
  return current_->watch();
}

void ShortDisk::NoteOpened() {
  if (has_ended_ || current_ == nullptr) return;
  current_->watch().SetDropCache(false);
  medium_.DropCaches();
  cache_lost_ = false;
  rest_ = Duration::zero();
}

void ShortDisk::Detach() {
  current_ = nullptr;
}

void ShortDisk::End(const Status& failure) {
  if (current_ == nullptr || std::exchange(has_ended_, true)) return;
  ++episode_.outcome().pauses;
  if (episode_.chosen().trace) fmt::print("the disk is closed: {}\n", failure);
  if (!episode_.has_begun() || current_->watch().Judge(failure).code() != ErrorCode::kShortage) {
    episode_.NoteViolation(fmt::format("the disk does not come back after: {}", failure));
  }
  if (ended_) ended_();
}

Duration ShortDisk::NextRest() {
  rest_ = std::clamp(2 * rest_, kShortestPause, kLongestPause);
  return rest_;
}

}  // namespace cairn::shortage
