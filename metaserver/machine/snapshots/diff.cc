#include "metaserver/machine/snapshots/diff.h"

#include <sys/stat.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/snapshots/tree_side.h"
#include "namespace/operations/parents.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

constexpr size_t kMostDiffBytes = 1U << 20;
constexpr size_t kListedKeysAtOnce = 256;
// Passing over a name that has not changed costs about this part of telling one.
constexpr size_t kNamesPassedPerRow = 64;

bool HasOtherBytes(const v1::InodeRecord& before, const v1::InodeRecord& after) {
  const v1::FileMap& a = before.file();
  const v1::FileMap& b = after.file();
  return before.attributes().size() != after.attributes().size() ||
         a.inline_data() != b.inline_data() || a.generation() != b.generation() ||
         (a.write_era() != b.write_era() && !b.runs().empty());
}

// The lists of the snapshots from the older side on name each row of it that has changed. A saved
// name tells of a removal, a saved inode of a rename or a change, and a saved directory is searched
// for new names. What is created or removed with all below it is then walked.
class Differ {
 public:
  Differ(const ReadView& view, const DiffPage& page, v1::DiffCursor cursor)
      : view_(view),
        page_(page),
        top_(page.from.directory()),
        before_(view, page.from.slot(), top_, page.caller),
        after_(view, page.to == nullptr ? 0 : page.to->slot(), top_, page.caller),
        cursor_(std::move(cursor)) {}

  Result<v1::DiffSnapshotsResponse> Run() {
    while (rows_ < page_.most_rows && bytes_ < kMostDiffBytes) {
      ++rows_;
      if (cursor_.top() != 0) {
        RETURN_IF_ERROR(Walk());
        continue;
      }
      ASSIGN_OR_RETURN(const std::optional<std::string> key, NextListedKey());
      if (!key) return Finish();
      RETURN_IF_ERROR(Compare(*key));
    }
    response_.set_cursor(cursor_.SerializeAsString());
    return Finish();
  }

 private:
  v1::DiffSnapshotsResponse Finish() {
    response_.set_is_complete(page_.is_detailed && !may_lack_links_ && !before_.has_hidden() &&
                              !after_.has_hidden());
    return std::move(response_);
  }

  // Returns any path of the inode on that side, or "".
  Result<std::string> FindOtherPath(TreeSide& side, const std::optional<v1::InodeRecord>& inode) {
    if (!page_.is_detailed || !inode) return std::string();
    ASSIGN_OR_RETURN(const std::vector<std::string> paths, FindPaths(side, *inode));
    return paths.empty() ? "" : paths.front();
  }

  // The links of a file that is in many directories are found through the live file.
  Result<std::vector<std::string>> FindPaths(TreeSide& side, const v1::InodeRecord& inode) {
    ASSIGN_OR_RETURN(std::vector<std::string> paths, side.FindPaths(inode));
    may_lack_links_ |= paths.empty() && !IsDirectory(inode) && !ListsAllParents(inode);
    return paths;
  }

  // The lists are merged by key, because the removal of a snapshot moves rows from one to another
  // between two pages.
  Status FindListedKeys() {
    ASSIGN_OR_RETURN(const std::vector<v1::SnapshotRow> snapshots, FindSnapshots(view_, top_));
    for (const v1::SnapshotRow& snapshot : snapshots) {
      if (snapshot.era() < page_.from.era()) continue;
      if (page_.to != nullptr && snapshot.era() >= page_.to->era()) break;
      const std::string prefix = schema::SavedRowListPrefix(top_, snapshot.era());
      const auto add = [&](std::string_view key, std::string_view) {
        const auto added = listed_.emplace(key.substr(prefix.size())).first;
        if (listed_.size() <= kListedKeysAtOnce) return true;
        const bool is_last = std::next(added) == listed_.end();
        listed_.erase(std::prev(listed_.end()));
        return !is_last;
      };
      RETURN_IF_ERROR(view_.Scan(prefix, prefix + cursor_.listed(), add));
    }
    return OkStatus();
  }

  Result<std::optional<std::string>> NextListedKey() {
    if (listed_.empty()) RETURN_IF_ERROR(FindListedKeys());
    if (listed_.empty()) return std::nullopt;
    std::string key = std::move(listed_.extract(listed_.begin()).value());
    cursor_.set_listed(key + '\0');
    return key;
  }

  // Rows that the older side does not hold are steps between the two.
  Status Compare(const std::string& saved_key) {
    ASSIGN_OR_RETURN(const auto row, LoadRow<v1::SavedRow>(view_, saved_key));
    if (!row) return OkStatus();
    const bool is_held = std::ranges::any_of(row->covers(), [&](const v1::Cover& cover) {
      return cover.directory() == top_.value && cover.first_era() <= page_.from.era() &&
             page_.from.era() < cover.end_era();
    });
    if (!is_held) return OkStatus();
    const InodeId owner(schema::KeyNumber(saved_key.substr(2)));
    return row->has_inode() ? CompareInode(owner) : CompareName(owner, row->entry());
  }

  Status CompareName(InodeId directory, const v1::DentryRecord& entry) {
    ASSIGN_OR_RETURN(const auto prefix, before_.FindPrefix(directory));
    ASSIGN_OR_RETURN(const auto stays, after_.FindPrefix(directory));
    if (!prefix || !stays) return OkStatus();
    ASSIGN_OR_RETURN(const bool is_there, HasEntry(after_, directory, entry));
    if (is_there) return OkStatus();
    ASSIGN_OR_RETURN(const bool enters, TellName(before_, *prefix, entry));
    if (enters) BeginWalk(before_.NumberOf(InodeId(entry.inode())), /*only_new=*/false);
    return OkStatus();
  }

  Status CompareInode(InodeId inode) {
    ASSIGN_OR_RETURN(const auto before, before_.Find(inode));
    ASSIGN_OR_RETURN(const auto after, after_.Find(inode));
    if (!before || !after) return OkStatus();
    ASSIGN_OR_RETURN(const auto old_path, before_.FindOnlyPath(*before));
    ASSIGN_OR_RETURN(const auto new_path, after_.FindOnlyPath(*after));
    const bool is_renamed =
        LiveInodeOf(InodeId(before->parent())) != LiveInodeOf(InodeId(after->parent())) ||
        before->name() != after->name();
    if (old_path && new_path && is_renamed && inode != top_) {
      Tell(v1::CHANGE_RENAMED, *new_path, *after, *old_path).set_from(*old_path);
    }
    ASSIGN_OR_RETURN(const v1::ChangeKind kind, FindChange(*before, *after));
    if (kind != v1::CHANGE_NONE) {
      ASSIGN_OR_RETURN(const std::vector<std::string> paths, FindPaths(after_, *after));
      ASSIGN_OR_RETURN(const std::string other_path, FindOtherPath(before_, before));
      for (const std::string& path : paths) Tell(kind, path, *after, other_path);
    }
    ASSIGN_OR_RETURN(const auto was_listed, before_.FindPrefix(inode));
    if (was_listed) BeginWalk(after_.NumberOf(inode), /*only_new=*/true);
    return OkStatus();
  }

  Result<std::string> XattrsOf(const v1::InodeRecord& inode) const {
    std::string all;
    if (inode.attributes().xattrs() == 0) return all;
    RETURN_IF_ERROR(VisitRawRows(view_, schema::XattrPrefix(InodeId(inode.attributes().inode())),
                                 [&](std::string_view, std::string_view row) { all.append(row); }));
    return all;
  }

  // The time of a directory follows its names, which are told themselves.
  Result<v1::ChangeKind> FindChange(const v1::InodeRecord& before,
                                    const v1::InodeRecord& after) const {
    const v1::Attributes& a = before.attributes();
    const v1::Attributes& b = after.attributes();
    const bool is_modified = IsRegularFile(after) && HasOtherBytes(before, after);
    if (is_modified && page_.is_detailed) return v1::CHANGE_MODIFIED;
    if (a.version() == b.version()) return v1::CHANGE_NONE;
    if (is_modified) return v1::CHANGE_MODIFIED;
    if (IsDirectory(after) && page_.is_detailed) return v1::CHANGE_CHANGED;
    ASSIGN_OR_RETURN(const std::string old_xattrs, XattrsOf(before));
    ASSIGN_OR_RETURN(const std::string new_xattrs, XattrsOf(after));
    const bool has_other_time = a.modify_time().seconds() != b.modify_time().seconds() ||
                                a.modify_time().nanoseconds() != b.modify_time().nanoseconds();
    const bool differs = a.mode() != b.mode() || a.uid() != b.uid() || a.gid() != b.gid() ||
                         a.access_acl() != b.access_acl() || a.default_acl() != b.default_acl() ||
                         old_xattrs != new_xattrs || (has_other_time && !IsDirectory(after));
    return differs ? v1::CHANGE_CHANGED : v1::CHANGE_NONE;
  }

  void BeginWalk(InodeId top, bool only_new) {
    cursor_.set_top(top.value);
    cursor_.set_directory(top.value);
    cursor_.clear_after();
    cursor_.set_only_new(only_new);
  }

  // Takes one step in depth. A cursor is not trusted, so each step checks where it is.
  Status Walk() {
    const InodeId directory(cursor_.directory());
    TreeSide& side = SlotOf(directory) == page_.from.slot() ? before_ : after_;
    const bool only_new = cursor_.only_new() && cursor_.directory() == cursor_.top();
    ASSIGN_OR_RETURN(const auto prefix, side.FindPrefix(directory));
    if (!prefix) return LeaveDirectory(side);
    ASSIGN_OR_RETURN(const auto entry, NextEntry(side.NumberOf(directory), only_new));
    if (!entry) return LeaveDirectory(side);
    cursor_.set_after(entry->name());
    if (only_new) {
      ASSIGN_OR_RETURN(const bool was_there, HasEntry(before_, directory, *entry));
      if (was_there) return OkStatus();
    }
    ASSIGN_OR_RETURN(const bool enters, TellName(side, *prefix, *entry));
    if (!enters) return OkStatus();
    cursor_.set_directory(entry->inode());
    cursor_.clear_after();
    return OkStatus();
  }

  // It returns an old name too when it has passed over many, so that a page ends in time.
  Result<std::optional<v1::DentryRecord>> NextEntry(InodeId directory, bool only_new) {
    const std::string prefix = schema::DentryPrefix(directory);
    const std::string from = cursor_.after().empty()
                                 ? prefix
                                 : schema::DentryKey(directory, cursor_.after()).append(1, '\0');
    std::optional<v1::DentryRecord> next;
    size_t passed = 0;
    RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(view_, prefix, from, [&](auto, auto entry) {
      const bool is_old = only_new && entry.born() <= page_.from.era();
      if (!is_old || ++passed == kNamesPassedPerRow) next = std::move(entry);
      return !next.has_value();
    }));
    return next;
  }

  Status LeaveDirectory(const TreeSide& side) {
    ASSIGN_OR_RETURN(const auto record, side.Find(InodeId(cursor_.directory())));
    const bool is_top = LiveInodeOf(InodeId(cursor_.directory())) == top_;
    if (!record || is_top || cursor_.directory() == cursor_.top()) {
      BeginWalk(InodeId(), false);
      return OkStatus();
    }
    cursor_.set_directory(record->parent());
    cursor_.set_after(record->name());
    return OkStatus();
  }

  Result<bool> HasEntry(const TreeSide& side, InodeId directory, const v1::DentryRecord& entry) {
    ASSIGN_OR_RETURN(const auto found, FindEntry(view_, side.NumberOf(directory), entry.name()));
    return found && InodeId(found->inode()) == side.NumberOf(InodeId(entry.inode()));
  }

  // Tells a name that only this side has, unless it is that of a rename. Returns whether the names
  // below it have to be told too.
  Result<bool> TellName(TreeSide& side, const std::string& prefix, const v1::DentryRecord& entry) {
    const bool is_removed = &side == &before_;
    TreeSide& other = is_removed ? after_ : before_;
    ASSIGN_OR_RETURN(const auto here, side.Find(InodeId(entry.inode())));
    ASSIGN_OR_RETURN(const auto there, other.Find(InodeId(entry.inode())));
    if (!here) return false;
    if (there) {
      ASSIGN_OR_RETURN(const auto path, side.FindOnlyPath(*here));
      ASSIGN_OR_RETURN(const auto other_path, other.FindOnlyPath(*there));
      if (path && other_path) return false;
    }
    ASSIGN_OR_RETURN(const std::string other_path, FindOtherPath(other, there));
    Tell(is_removed ? v1::CHANGE_REMOVED : v1::CHANGE_CREATED, prefix + entry.name(), *here,
         other_path);
    return S_ISDIR(entry.mode());
  }

  v1::Difference& Tell(v1::ChangeKind kind, const std::string& path, const v1::InodeRecord& inode,
                       const std::string& other_path) {
    v1::Difference& difference = *response_.add_differences();
    difference.set_kind(kind);
    difference.set_path(path);
    difference.set_mode(inode.attributes().mode());
    difference.set_size(inode.attributes().size());
    if (page_.is_detailed) {
      difference.set_inode(LiveInodeOf(InodeId(inode.attributes().inode())).value);
      difference.set_other_path(other_path);
    }
    bytes_ += 2 * (path.size() + difference.other_path().size());
    return difference;
  }

  const ReadView& view_;
  const DiffPage& page_;
  const InodeId top_;
  TreeSide before_;
  TreeSide after_;
  v1::DiffCursor cursor_;
  std::set<std::string> listed_;  // These keys of saved rows come next.
  v1::DiffSnapshotsResponse response_;
  size_t rows_ = 0;
  size_t bytes_ = 0;
  bool may_lack_links_ = false;
};

}  // namespace

Result<v1::DiffSnapshotsResponse> DiffSnapshots(const ReadView& view, const DiffPage& page) {
  if (page.to != nullptr && page.to->era() < page.from.era()) {
    return Fail(ErrorCode::kInvalidArgument, "specify the older snapshot first");
  }
  v1::DiffCursor cursor;
  if (!cursor.ParseFromString(std::string(page.cursor))) {
    return Fail(ErrorCode::kInvalidArgument, "invalid snapshot diff cursor");
  }
  return Differ(view, page, std::move(cursor)).Run();
}

}  // namespace cairn
