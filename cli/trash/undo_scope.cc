#include "cli/trash/undo_scope.h"

#include <fnmatch.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <utility>

#include "cli/jobs/directory_copy.h"
#include "cli/jobs/job_wait.h"
#include "cli/trash/journal_pairs.h"
#include "cli/trash/trash_pages.h"
#include "common/backoff.h"
#include "common/hash.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr Duration kLongestCloseDelay = std::chrono::seconds(3);

// A leader of 0.3 names no inodes. An entry lay in the next directory of its path to be removed.
void GuessDirectories(std::vector<v1::TrashItem>& items) {
  constexpr uint64_t kLiveBit = uint64_t{1} << 63;
  std::ranges::sort(items, std::greater(), &v1::TrashItem::id);
  std::map<std::string, uint64_t> removed;
  for (v1::TrashItem& item : items) {
    const std::string parent = item.path().empty() ? "/" : ParentInTrashTree(item.path());
    const auto directory = removed.find(parent);
    item.set_inode(item.id());
    item.set_is_in_removed_directory(directory != removed.end());
    item.set_directory(directory != removed.end() ? directory->second
                                                  : NameHash(parent) | kLiveBit);
    if (S_ISDIR(item.mode())) removed[item.path()] = item.id();
  }
}

bool MayHoldMatches(const std::filesystem::path& directory, const std::filesystem::path& pattern) {
  auto part = pattern.begin();
  for (auto name = directory.begin(); name != directory.end() && part != pattern.end();
       ++name, ++part) {
    if (::fnmatch(part->c_str(), name->c_str(), FNM_PERIOD) != 0) return false;
  }
  return true;
}

// A directory that exists is meant literally, such as `photos [2026]`.
size_t FindFirstWildcard(const std::string& path) {
  size_t wildcard = path.find_first_of("*?[");
  while (wildcard != std::string::npos) {
    const size_t slash = path.find('/', wildcard);
    if (slash == std::string::npos || !IsExistingDirectory(path.substr(0, slash))) break;
    wildcard = path.find_first_of("*?[", slash);
  }
  return wildcard;
}

}  // namespace

Result<std::unique_ptr<UndoScope>> UndoScope::Fetch(const std::string& path,
                                                    const std::optional<std::string>& to) {
  auto scope = std::make_unique<UndoScope>();
  const Status loaded = scope->Load(path, to);
  const size_t wildcard = FindFirstWildcard(path);
  const bool is_literal = scope->tree_.is_live_directory || !scope->tree_.items.empty();
  if (wildcard == std::string::npos || is_literal) {
    RETURN_IF_ERROR(loaded);
    return scope;
  }
  if (path.find("**") != std::string::npos) {
    return Fail(ErrorCode::kInvalidArgument,
                "'**' is not supported: specify a pattern for each depth");
  }
  const size_t slash = path.rfind('/', wildcard);
  const size_t begin = slash == std::string::npos ? 0 : slash + 1;
  scope = std::make_unique<UndoScope>();
  RETURN_IF_ERROR(scope->Load(begin == 0 ? "." : path.substr(0, begin), to));
  scope->KeepMatches(path.substr(begin, path.find_last_not_of('/') + 1 - begin));
  return scope;
}

Status UndoScope::Load(const std::string& path, const std::optional<std::string>& to) {
  const Result<LocalFile> live = FindLocalFile(path);
  if (!live && live.error().code() == ErrorCode::kUnavailable) return live.error();
  source_ = typed_source_ = path;
  target_ = typed_target_ = to.value_or(path);
  ASSIGN_OR_RETURN(base_, FindTrashBase({&source_, &target_}));
  tree_.is_live_directory = IsExistingDirectory(path);
  tree_.is_in_place = source_ == target_;
  tree_.top_path = source_;
  tree_.stat_target = [this](const std::string& below) { return StatTarget(below); };
  tree_.acl_of_target = [this](const std::string& below) { return ReadAccessAcl(TargetOf(below)); };
  tree_.has_foreign_partner = [this](const v1::TrashItem& item) {
    return HasForeignPartner(TargetOf(item.path()), item,
                             tree_.is_in_place && !item.is_in_removed_directory());
  };
  ASSIGN_OR_RETURN(const MountCaller mount, MountCaller::OpenDirectory(base_));
  RETURN_IF_ERROR(LoadItems(mount));
  knows_inodes_ = tree_.items.empty() || tree_.items.front().inode() != 0;
  if (!knows_inodes_) GuessDirectories(tree_.items);
  return OkStatus();
}

Status UndoScope::LoadItems(const MountCaller& mount) {
  v1::ListTrashRequest request;
  request.set_is_complete(true);
  request.set_below(ParentInTrashTree(source_));
  request.set_name(source_.substr(source_.rfind('/') + 1));
  const size_t prefix = request.name().empty() ? 0 : request.name().size() + 1;
  const auto add = [&](const v1::ListTrashResponse& page) {
    tree_.supports_filters = page.supports_filters();
    tree_.deletion_sizes.insert(page.deletion_sizes().begin(), page.deletion_sizes().end());
    for (const v1::TrashItem& item : page.items()) {
      tree_.items.emplace_back(item).mutable_path()->erase(0, prefix);
    }
    for (v1::TrashGap gap : page.gaps()) {
      if (gap.has_path()) gap.mutable_path()->erase(0, prefix);
      tree_.gaps.push_back(std::move(gap));
    }
  };
  // Listing a tree scans all directories that have entries, which a single file does not need.
  if (!tree_.is_live_directory) RETURN_IF_ERROR(FetchTrashPages(mount, request, add));
  const auto is_directory = [](const v1::TrashItem& item) { return S_ISDIR(item.mode()); };
  if (tree_.is_live_directory || std::ranges::any_of(tree_.items, is_directory)) {
    tree_.items.clear();
    request.set_depth(v1::ListTrashRequest::TREE);
    RETURN_IF_ERROR(FetchTrashPages(mount, request, add));
  }
  ASSIGN_OR_RETURN(const bool has_waited, AwaitWriters(mount, request));
  if (!has_waited) return OkStatus();
  tree_.items.clear();  // Their sizes may have changed, and their last writes may have been lost.
  tree_.gaps.clear();
  return FetchTrashPages(mount, request, add);
}

// A mount stores a closed file in the background. The wait goes on while it makes progress.
Result<bool> UndoScope::AwaitWriters(const MountCaller& mount, v1::ListTrashRequest request) {
  request.set_only_written(true);
  Deadline patience = Deadline::After(kLongestCloseDelay);
  Backoff backoff;
  size_t fewest = SIZE_MAX;
  for (bool has_waited = false;; has_waited = true) {
    tree_.written.clear();
    RETURN_IF_ERROR(FetchTrashPages(mount, request, [&](const v1::ListTrashResponse& page) {
      for (const v1::TrashItem& item : page.items()) tree_.written.insert(item.id());
    }));
    if (tree_.written.size() < fewest) patience = Deadline::After(kLongestCloseDelay);
    fewest = std::min(fewest, tree_.written.size());
    if (fewest == 0 || !backoff.Sleep(patience)) return has_waited;
  }
}

void UndoScope::KeepMatches(const std::string& pattern) {
  tree_.named_depth = 1 + static_cast<size_t>(std::ranges::count(pattern, '/'));
  std::erase_if(tree_.items, [&](const v1::TrashItem& item) {
    return item.path().empty() || ::fnmatch(pattern.c_str(), item.path().c_str(),
                                            FNM_PATHNAME | FNM_PERIOD | FNM_LEADING_DIR) != 0;
  });
  std::erase_if(tree_.gaps,
                [&](const v1::TrashGap& gap) { return !MayHoldMatches(gap.path(), pattern); });
}

// It follows no symbolic link below the top, because the job does not either.
std::optional<struct stat> UndoScope::StatTarget(const std::string& path) {
  if (!path.empty() && !tree_.HasTargetDirectory(ParentInTrashTree(path))) return std::nullopt;
  const auto [known, is_new] = targets_.try_emplace(path);
  if (!is_new) return known->second;
  const std::string target = TargetOf(path);
  if (struct stat found{}; ::lstat(target.c_str(), &found) == 0) {
    known->second = found;
  } else if (errno != ENOENT && errno != ENOTDIR && errno != EACCES) {
    target_status_ = Status::FromErrno(errno, Printable(target));
  }
  return known->second;
}

std::string UndoScope::SourceOf(const std::string& path) const {
  return PathOfTrashItem(typed_source_, path);
}

std::string UndoScope::TargetOf(const std::string& path) const {
  return PathOfTrashItem(typed_target_, path);
}

Result<MountCaller> UndoScope::Address(const std::string& path,
                                       v1::RestoreTrashRequest& request) const {
  request.set_source(PathOfTrashItem(source_, path));
  request.set_target(PathOfTrashItem(target_, path));
  request.set_shown_source(ShownPath(SourceOf(path)));
  request.set_shown_target(ShownPath(TargetOf(path)));
  return MountCaller::OpenDirectory(base_);
}

}  // namespace cairn
