#include "metaserver/store/state_home.h"

#include <charconv>
#include <optional>
#include <utility>

namespace cairn {

namespace {

constexpr std::string_view kFirstName = "state";
constexpr std::string_view kNumbered = "state-";
constexpr std::string_view kCurrent = "state-current";

// 0 is "state", the first store; 7 is "state-7".
std::optional<uint64_t> NumberOf(std::string_view name) {
  if (name == kFirstName) return 0;
  if (!name.starts_with(kNumbered)) return std::nullopt;
  const std::string_view digits = name.substr(kNumbered.size());
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  if (error != std::errc() || end != digits.data() + digits.size()) return std::nullopt;
  return number;
}

// It goes through the file layer, whose errors tell a shortage from a fault. Absent is ok.
Status RemoveTree(FileSystem& files, const std::string& path) {
  Status removed = files.Remove(path);
  if (removed.code() == ErrorCode::kNotFound) return OkStatus();
  if (removed.code() != ErrorCode::kNotEmpty) return removed;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(path));
  for (const std::string& name : names) RETURN_IF_ERROR(RemoveTree(files, path + "/" + name));
  return files.Remove(path);
}

class LevelDbHome final : public StateHome {
 public:
  LevelDbHome(std::string directory, FileSystem& files, bool unclean_boot, StoreOpener open)
      : directory_(std::move(directory)),
        files_(files),
        unclean_boot_(unclean_boot),
        open_(std::move(open)) {}

  Result<std::unique_ptr<KvStore>> Open() override {
    RETURN_IF_ERROR(LoadCurrent());
    ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.List(directory_));
    std::vector<uint64_t> others;
    for (const std::string& name : names) {
      const std::optional<uint64_t> number = NumberOf(name);
      if (number && *number != current_) others.push_back(*number);
    }
    // Another store is begun only beside a current one, so here the other may be the state itself.
    if (!others.empty() && !files_.Exists(PathOf(current_) + "/CURRENT")) {
      return Fail(ErrorCode::kCorruption,
                  "{} contains no metadata, but {} exists: {}/{} may be corrupt", PathOf(current_),
                  PathOf(others.back()), directory_, kCurrent);
    }
    Result<std::unique_ptr<KvStore>> store = open_(PathOf(current_), unclean_boot_);
    // A store is examined before it is written to, so one that only lacks room is there and usable.
    if (!store && store.error().code() != ErrorCode::kNoSpace) return store;
    for (const uint64_t number : others) RETURN_IF_ERROR(Remove(number));
    if (!store && !others.empty()) return open_(PathOf(current_), unclean_boot_);
    return store;
  }

  Result<std::unique_ptr<KvStore>> BeginAnother() override {
    // A number that is free: stores that were discarded may still be open.
    another_ = std::max(another_, current_) + 1;
    RETURN_IF_ERROR(Remove(another_));
    return open_(PathOf(another_), false);
  }

  Status Switch() override {
    CAIRN_CHECK(another_ > current_);
    RETURN_IF_ERROR(files_.SyncDirectory(directory_));
    RETURN_IF_ERROR(ReplaceFile(files_, directory_ + "/" + std::string(kCurrent),
                                std::to_string(another_) + "\n"));
    current_ = another_;
    return OkStatus();
  }

 private:
  Status LoadCurrent() {
    const Result<std::string> text = LoadFile(files_, directory_ + "/" + std::string(kCurrent));
    if (!text && text.error().code() == ErrorCode::kNotFound) return OkStatus();
    RETURN_IF_ERROR(text);
    const std::optional<uint64_t> number =
        text->ends_with('\n') ? NumberOf(std::string(kNumbered) + text->substr(0, text->size() - 1))
                              : std::nullopt;
    if (!number) {
      return Status::Error(ErrorCode::kCorruption,
                           "{}/{} does not contain the name of a metadata store", directory_,
                           kCurrent);
    }
    current_ = *number;
    return OkStatus();
  }

  Status Remove(uint64_t number) { return RemoveTree(files_, PathOf(number)); }

  std::string PathOf(uint64_t number) const {
    if (number == 0) return directory_ + "/" + std::string(kFirstName);
    return directory_ + "/" + std::string(kNumbered) + std::to_string(number);
  }

  const std::string directory_;
  FileSystem& files_;
  const bool unclean_boot_;
  const StoreOpener open_;
  uint64_t current_ = 0;
  uint64_t another_ = 0;
};

}  // namespace

std::unique_ptr<StateHome> MakeLevelDbHome(std::string directory, FileSystem& files,
                                           bool unclean_boot, StoreOpener open) {
  return std::make_unique<LevelDbHome>(std::move(directory), files, unclean_boot, std::move(open));
}

}  // namespace cairn
