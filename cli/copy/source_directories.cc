#include "cli/copy/source_directories.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <pwd.h>
#include <sys/vfs.h>

#include <cstdlib>
#include <filesystem>

#include "cli/files/local_file.h"
#include "common/hash.h"
#include "common/shown_inode.h"

namespace cairn::copying {
namespace {

constexpr uint64_t kUnfinished = 0;
constexpr uint64_t kMountPointBit = uint64_t{1} << 63;

// These file systems may invent new numbers at each mount.
bool HasStableInodes(const Node& root) {
  struct statfs info{};
  if (::fstatfs(root.get(), &info) != 0) return false;
  if (info.f_type == FUSE_SUPER_MAGIC) return IsOnCairn(root);
  return info.f_type != MSDOS_SUPER_MAGIC && info.f_type != EXFAT_SUPER_MAGIC;
}

bool IsOfInodeSeries(uint64_t shown) {
  return ToShownInode(FromShownInode(shown)) != shown;
}

// $HOME may be another user's under sudo. No other thread runs yet.
Result<Node> OpenCacheDirectory() {
  const char* chosen = std::getenv("XDG_CACHE_HOME");  // NOLINT(concurrency-mt-unsafe)
  const passwd* user = ::getpwuid(::geteuid());        // NOLINT(concurrency-mt-unsafe)
  std::filesystem::path path;
  if (chosen != nullptr && *chosen == '/') {
    path = chosen;
  } else if (user != nullptr) {
    path = std::filesystem::path(user->pw_dir) / ".cache";
  } else {
    return Fail(ErrorCode::kNotFound, "the user has no home directory");
  }
  for (const char* below : {"", "cairn", "copy"}) (void)::mkdir((path /= below).c_str(), S_IRWXU);
  return OpenRoot(path);
}

}  // namespace

SourceDirectories::SourceDirectories(const Node& source_root, const Node& target_root, bool writes)
    : is_snapshot_(source_root.status.st_ino >= kFirstInodeInSnapshots && IsOnCairn(source_root)),
      is_of_series_(is_snapshot_ && IsOfInodeSeries(source_root.status.st_ino)) {
  if (!target_root.descriptor.is_open() || !HasStableInodes(source_root)) return;
  const Result<std::string> target = ReadLink(AT_FDCWD, target_root.ProcPath());
  const Result<Node> cache = OpenCacheDirectory();
  if (!target || !cache) return;
  const std::string name = fmt::format("{:016x}", NameHash(*target));
  const std::string bytes = LoadFileAt(*cache, name).value_or(std::nullopt).value_or("");
  const absl::MutexLock lock(&mu_);
  records_ = ParseDirectoryRecords(bytes);
  if (!writes) return;
  Result<Node> file = OpenAt(cache->get(), name, O_WRONLY | O_CREAT | O_APPEND | O_NONBLOCK);
  const auto whole = static_cast<off_t>(bytes.size() - bytes.size() % sizeof(DirectoryRecord));
  if (file && ::ftruncate(file->get(), whole) == 0) file_ = *std::move(file);
}

uint64_t SourceDirectories::NumberOf(const Stat& directory, const Stat& parent) {
  return ((directory.st_ino + 1) & ~kMountPointBit) |
         (directory.st_dev == parent.st_dev ? 0 : kMountPointBit);
}

SourceDirectories::Origin SourceDirectories::Compare(const std::string& path,
                                                     uint64_t number) const {
  if (is_of_series_ && path.empty()) return Origin::kOther;
  const absl::MutexLock lock(&mu_);
  const auto found = records_.find(NameHash(path));
  if (found == records_.end()) return Origin::kUnknown;
  if (found->second == number) return Origin::kSame;
  return (found->second & ~number & kMountPointBit) != 0 ? Origin::kMountedFileSystem
                                                         : Origin::kOther;
}

void SourceDirectories::Note(const std::string& path, uint64_t number, bool replaces) {
  const absl::MutexLock lock(&mu_);
  Append(path, replaces ? kUnfinished : number);
  if (replaces) replacing_[path] = number;
}

void SourceDirectories::NoteProblem(std::string path) {
  const absl::MutexLock lock(&mu_);
  has_problem_ = true;
  replacing_.erase(path);
  while (!path.empty()) {
    const size_t slash = path.rfind('/');
    path.resize(slash == std::string::npos ? 0 : slash);
    replacing_.erase(path);
  }
}

void SourceDirectories::Commit() {
  const absl::MutexLock lock(&mu_);
  for (const auto& [path, number] : replacing_) Append(path, number);
  // The record of a snapshot serves only to resume. The next one may have the same numbers.
  if (is_snapshot_ && !has_problem_) Append("", kUnfinished);
}

// A run visits each path once, so it need not keep what it appends in memory.
void SourceDirectories::Append(const std::string& path, uint64_t number) {
  const DirectoryRecord record{NameHash(path), number};
  const auto known = records_.find(record[0]);
  if (known != records_.end() && std::exchange(known->second, number) == number) return;
  if (!file_.descriptor.is_open()) return;
  if (::write(file_.get(), record.data(), sizeof(record)) == sizeof(record)) return;
  if (::ftruncate(file_.get(), 0) == 0) file_ = Node();  // Its records would be outdated.
}

}  // namespace cairn::copying
