#include "client/moved_files.h"

#include <unistd.h>

#include <algorithm>

#include "common/backoff.h"

namespace cairn::client {
namespace {

// In a larger tree it is faster to sync all moved files. Damaged files have no such limit.
constexpr size_t kMaxEntriesSearched = 20'000;
constexpr uint32_t kEntriesPerSearchPage = 1000;

}  // namespace

bool MovedFileSearch::HasMoved(InodeId inode) {
  if (const auto known = has_moved_.find(inode); known != has_moved_.end()) return known->second;
  const auto [parent, name] = names_.OnlyPlaceOf(inode);
  if (parent == InodeId() || is_unanswered_) return true;
  if (private_.contains(parent)) return false;
  Result<Entry> now = files_.Lookup(who_, parent, name);
  if (!now && now.error().code() == ErrorCode::kAccessDenied) {
    now = files_.Lookup({0, 0, {}}, parent, name);  // Its owner may have moved it out.
    const ErrorCode code = internal::StatusOf(now).code();
    if (code == ErrorCode::kAccessDenied || code == ErrorCode::kPermission) {
      private_.insert(parent);
      return false;
    }
  }
  is_unanswered_ = !now && IsTransient(now.error().code());
  return has_moved_[inode] = !now || now->attributes.st_ino != inode.value ||
                             names_.OnlyPlaceOf(inode).first != parent;
}

void MovedFileSearch::AddMoved(const std::vector<InodeId>& files) {
  for (const InodeId file : files) {
    if (std::ranges::any_of(names_.Ancestry(file), [&](InodeId id) { return HasMoved(id); }))
      missing_.insert(file);
  }
}

Status MovedFileSearch::SearchDirectory(InodeId directory) {
  RETURN_IF_ERROR(files_.CheckAccess(who_, directory, R_OK));
  for (uint64_t cookie = 0; entries_left_ > 0;) {
    ASSIGN_OR_RETURN(const std::vector<DirectoryItem> items,
                     files_.ReadDirectory(who_, directory, cookie, kEntriesPerSearchPage, false));
    entries_left_ -= std::min(entries_left_, items.size());
    for (const DirectoryItem& item : items) {
      const InodeId inode(item.attributes.st_ino);
      if (S_ISDIR(item.attributes.st_mode)) {
        names_.Note(inode, directory, item.name, KnownNames::Kind::kDirectory);
        directories_.push_back(inode);
      } else if (missing_.erase(inode) > 0) {
        found_.push_back(inode);
        std::ignore = files_.Lookup(who_, directory, item.name);  // This corrects its place.
      }
    }
    if (items.empty() || items.back().last) break;
    cookie = items.back().cookie;
  }
  return OkStatus();
}

std::vector<InodeId> MovedFileSearch::Run(InodeId top, const std::vector<InodeId>& unsynced,
                                          const std::vector<InodeId>& damaged) {
  if (unsynced.empty() && damaged.empty()) return {};
  const Result<Entry> entry = files_.GetAttributes(top);
  if (entry && !S_ISDIR(entry->attributes.st_mode)) return {};
  AddMoved(damaged);
  entries_left_ = missing_.empty() ? kMaxEntriesSearched : SIZE_MAX;
  AddMoved(unsynced);
  bool is_complete = true;
  directories_ = {top};
  while (!directories_.empty() && !missing_.empty() && entries_left_ > 0 && !is_unanswered_) {
    const InodeId directory = directories_.back();
    directories_.pop_back();
    const Status searched = SearchDirectory(directory);
    is_complete = is_complete && searched.ok();
    is_unanswered_ = IsTransient(searched.code());
  }
  if (!is_complete || entries_left_ == 0 || is_unanswered_)
    found_.insert(found_.end(), missing_.begin(), missing_.end());
  std::ranges::sort(found_);
  return found_;
}

}  // namespace cairn::client
