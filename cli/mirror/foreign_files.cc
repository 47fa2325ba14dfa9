#include "cli/mirror/foreign_files.h"

#include <fcntl.h>
#include <sys/xattr.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "cli/copy/file_data.h"
#include "cli/copy/walk.h"
#include "cli/mirror/change_plan.h"
#include "common/mount_request.h"

namespace cairn::mirroring {
namespace {

using copying::Stat;

constexpr char kScratchSnapshot[] = "examining-unfinished-pass";
constexpr int64_t kClockMarginSeconds = 2;

struct Suspect {
  std::string path;
  std::string published_path;  // Empty if the file is new.
};

// Collects the files whose size and time are those of no file of the source. Thread-safe.
class Screening {
 public:
  Screening(const Node& target, const std::vector<Node>& sources, int64_t since)
      : target_(target), sources_(sources), since_(since) {}

  void AddFile(Suspect file) {
    tasks_.Push([this, file = std::move(file)] {
      const Result<Node> node = copying::OpenBelow(target_.get(), file.path);
      if (node && !S_ISDIR(node->status.st_mode)) Screen(file, node->status);
    });
  }

  // The pass that follows reports what cannot be listed, and removes nothing there.
  void AddTree(const std::string& path) {
    tasks_.Push([this, path] {
      const Result<Node> directory = copying::OpenBelow(target_.get(), path);
      const auto names = directory.and_then([](const Node& at) { return copying::ListNames(at); });
      if (!names) return;
      for (const std::string& name : *names) {
        const std::string below = std::filesystem::path(path) / name;
        const auto status = copying::StatAt(directory->get(), name).value_or(std::nullopt);
        if (!status || IsStatePath(below)) continue;
        S_ISDIR(status->st_mode) ? AddTree(below) : Screen({below, ""}, *status);
      }
    });
  }

  std::vector<Suspect> Run(int jobs) {
    tasks_.Run(jobs);
    const absl::MutexLock lock(&mu_);
    return std::move(suspects_);
  }

 private:
  void Screen(const Suspect& file, const Stat& copy) {
    if (copy.st_ctim.tv_sec < since_) return;
    if (copying::IsTemporaryName(std::filesystem::path(file.path).filename())) return;
    for (const Node& root : sources_) {
      const Result<Node> original = copying::OpenBelow(root.get(), file.path);
      if (!original || (original->status.st_mode & S_IFMT) != (copy.st_mode & S_IFMT)) continue;
      if (original->status.st_size != copy.st_size) continue;
      if (!S_ISREG(copy.st_mode) || copying::HasSameTime(original->status, copy)) return;
    }
    const absl::MutexLock lock(&mu_);
    suspects_.push_back(file);
  }

  const Node& target_;
  const std::vector<Node>& sources_;
  const int64_t since_;
  copying::WorkStack tasks_;
  absl::Mutex mu_;
  std::vector<Suspect> suspects_ ABSL_GUARDED_BY(mu_);
};

Result<std::vector<Node>> OpenSources(const CairnDirectory& source, const TargetState& state) {
  std::vector<Node> roots;
  for (const uint64_t id : {state.pass, state.base}) {
    ASSIGN_OR_RETURN(const auto snapshot, source.FindSnapshot(id));
    if (!snapshot) continue;
    ASSIGN_OR_RETURN(roots.emplace_back(), source.OpenSnapshot(*snapshot));
  }
  return roots;
}

Result<int64_t> KeptUntil(const CairnDirectory& target) {
  ASSIGN_OR_RETURN(const auto snapshots, target.ListSnapshots());
  int64_t newest = 0;
  for (const v1::SnapshotInfo& snapshot : snapshots) {
    if (snapshot.name().starts_with("before-"))
      newest = std::max<int64_t>(newest, snapshot.time().seconds());
  }
  return newest - kClockMarginSeconds;
}

bool IsPartialCopy(const Suspect& file, const std::vector<Node>& sources, const Node& published,
                   const Node& present) {
  const Result<Node> copy = OpenFileBelow(present, file.path);
  if (!copy) return copy.error().code() == ErrorCode::kIoError;  // Its writes were lost.
  const Result<Node> older = OpenFileBelow(published, file.published_path);
  const bool has_lost_writes = ::fgetxattr(copy->get(), kIncompleteAttribute, nullptr, 0) >= 0;
  return std::ranges::any_of(sources, [&](const Node& root) {
    const Result<Node> original = OpenFileBelow(root, file.path);
    return original && copy->status.st_size <= original->status.st_size &&
           HasOnlyWritesFrom(*original, older ? &*older : nullptr, *copy, has_lost_writes)
               .value_or(false);
  });
}

// Only a snapshot can say which blocks of a file were written.
Result<std::vector<std::string>> DropPartialCopies(const std::vector<Suspect>& suspects,
                                                   const std::vector<Node>& sources,
                                                   const Node& published,
                                                   const MirrorTarget& target) {
  ASSIGN_OR_RETURN(const uint64_t id, target.Publish(kScratchSnapshot));
  ASSIGN_OR_RETURN(const auto snapshot, target.cairn()->FindSnapshot(id));
  if (!snapshot) return Fail(ErrorCode::kNotFound, "a new snapshot of the target was removed");
  ASSIGN_OR_RETURN(const Node present, target.cairn()->OpenSnapshot(*snapshot));
  std::vector<std::string> foreign;
  for (const Suspect& file : suspects) {
    if (!IsPartialCopy(file, sources, published, present)) foreign.push_back(file.path);
  }
  std::ranges::sort(foreign);
  return foreign;
}

}  // namespace

Result<std::vector<std::string>> FindForeignFiles(const CairnDirectory& source,
                                                  const TargetState& state,
                                                  const MirrorTarget& target,
                                                  const std::optional<RecentChanges>& recent,
                                                  int jobs) {
  ASSIGN_OR_RETURN(const std::vector<Node> sources, OpenSources(source, state));
  ASSIGN_OR_RETURN(const int64_t kept_until, KeptUntil(*target.cairn()));
  // What is older than the last pass was examined before it began.
  const int64_t began = state.pass_began_nanoseconds / 1'000'000'000;
  Screening screening(target.root(), sources, std::max(kept_until, began));
  Node published;
  if (recent) {
    ASSIGN_OR_RETURN(published, target.cairn()->OpenSnapshot(recent->published));
    for (const v1::Difference& each : recent->differences) {
      const bool is_new_file = each.kind() == v1::CHANGE_CREATED && each.other_path().empty();
      if (is_new_file || each.kind() == v1::CHANGE_MODIFIED)
        screening.AddFile({each.path(), each.other_path()});
    }
  } else {
    screening.AddTree("");
  }
  const std::vector<Suspect> suspects = screening.Run(jobs);
  Result<std::vector<std::string>> foreign;
  if (!suspects.empty()) foreign = DropPartialCopies(suspects, sources, published, target);
  (void)target.cairn()->RemoveSnapshot(kScratchSnapshot).ok();  // Or that of a killed process.
  return foreign;
}

Result<bool> HasOnlyWritesFrom(const Node& source, const Node* older, const Node& newer,
                               bool accepts_zeros) {
  copying::ByteRanges written = copying::ByteRanges().Complement(copying::SizeOf(newer.status));
  // A small file has no layers.
  if (older != nullptr) written = copying::FindChangedRanges(*older, newer).value_or(written);
  for (const Node* file : {&source, &newer}) ::posix_fadvise(file->get(), 0, 0, POSIX_FADV_RANDOM);
  const auto go_on = [](copying::Range, uint64_t) { return OkStatus(); };
  for (const auto& [begin, end] : written.ranges()) {
    ASSIGN_OR_RETURN(const bool is_same,
                     accepts_zeros ? copying::HasSameRangeOrZeros(source, newer, {begin, end})
                                   : copying::HasSameRange(source, newer, {begin, end}, go_on));
    if (!is_same) return false;
  }
  return true;
}

Result<Node> OpenFileBelow(const Node& root, const std::string& path) {
  ASSIGN_OR_RETURN(const Node file, copying::OpenBelow(root.get(), path));
  if (!S_ISREG(file.status.st_mode)) return Fail(ErrorCode::kNotFound, "it is no regular file");
  return copying::Reopen(file, O_RDONLY);
}

}  // namespace cairn::mirroring
