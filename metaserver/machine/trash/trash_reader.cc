#include "metaserver/machine/trash/trash_reader.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "absl/strings/strip.h"
#include "common/barriers.h"
#include "common/database_files.h"
#include "common/printable.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/rows/timers.h"
#include "metaserver/machine/transactions/request_check.h"
#include "metaserver/machine/trash/deletion_gaps.h"
#include "metaserver/machine/trash/open_databases.h"
#include "metaserver/machine/trash/trash_selection.h"
#include "namespace/names.h"
#include "namespace/rows/ancestor_walk.h"
#include "permissions/access.h"

namespace cairn {
namespace {

constexpr size_t kTrashRowsPerPage = 1000;
// A long path counts as several rows, so that a page stays small.
constexpr size_t kTrashPathBytesPerRow = 128;
// What lies deeper is not listed, but is restored with its tree.
constexpr size_t kLongestTrashPath = 16u << 10;
constexpr size_t kLongestTrashRequestPath = 4096;
// Each name of a path may have meant ten directories, and only the newest of all are followed.
constexpr size_t kMostDirectoriesOfPath = 20;

std::string TrashCursor(InodeId directory, std::string_view from) {
  return schema::NumberValue(directory.value).append(from);
}

v1::TrashGap::Cause CauseOfGap(const DeletionGap& gap) {
  if (gap.cause() == DeletionGap::RESTORED_ELSEWHERE) return v1::TrashGap::RESTORED_ELSEWHERE;
  return gap.cause() == DeletionGap::TRASH_OFF ? v1::TrashGap::TRASH_OFF : v1::TrashGap::LEFT_TRASH;
}

bool IsRestoredFromOther(const ReadView& view, InodeId live, InodeId removed) {
  const Result<v1::InodeRecord> directory = LoadDirectory(view, live);
  return directory && !directory->former_inodes().empty() &&
         std::ranges::count(directory->former_inodes(), removed.value) == 0;
}

void DescribeSmallFile(const ReadView& view, const v1::TrashEntry& entry, v1::TrashItem& item) {
  const auto queued = LoadRow<v1::QueuedTrash>(view, TrashQueueKey(entry)).value_or(std::nullopt);
  if (!queued || !queued->has_kept()) return;
  const v1::InodeRecord& file = queued->kept().inode();
  item.set_has_lost_writes(file.has_lost_writes());
  item.set_is_incomplete(file.attributes().is_incomplete());
  // Only the times tell whether a journal fits a database.
  if (entry.size() > 0 && (HasWholePages(entry.size()) || !DatabaseOfJournal(item.path()).empty()))
    *item.mutable_modify_time() = file.attributes().modify_time();
}

}  // namespace

std::pair<std::string_view, std::string_view> SplitOffLastName(std::string_view path) {
  const size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) return {"", path};
  return {path.substr(0, std::max<size_t>(slash, 1)), path.substr(slash + 1)};
}

bool TrashReader::MayList(const Directory& directory) const {
  return CheckAccess(directory.attributes, caller_, kMayRead | kMayExecute).ok();
}

// ---- Paths ----

Result<std::vector<TrashReader::Directory>> TrashReader::FindDirectories(
    std::string_view path) const {
  if (path.size() > kLongestTrashRequestPath) {
    return Fail(ErrorCode::kNameTooLong, "the path is too long");
  }
  if (path.starts_with('/')) return Fail(ErrorCode::kInvalidArgument, "the path is not relative");
  ASSIGN_OR_RETURN(const v1::InodeRecord base, LoadDirectory(view_, base_));
  std::vector<Directory> found{{base_, base.attributes(), true}};
  // At the top of a mount, no path leads to these.
  for (Directory& origin : FindOriginsOf(base_)) {
    const auto removed = FindTrashedInode(view_, origin.inode);
    if (removed && removed->inode().name() == base.name() && base.trash_hidden_from_exports() == 0)
      found.push_back(std::move(origin));
  }
  for (const std::string_view name : NamesOnPath(path)) {
    RETURN_IF_ERROR(CheckName(name));
    std::vector<Directory> next;
    Status refusal =
        Status::Error(ErrorCode::kNotFound, "directory {} does not exist and is not in the trash",
                      Printable(name));
    for (const Directory& parent : found) {
      if (next.size() >= kMostDirectoriesOfPath) break;
      if (Status added = AddDirectories(parent, name, next); !added.ok()) refusal = added;
    }
    if (next.empty()) return Fail(std::move(refusal));
    found = std::move(next);
  }
  return found;
}

std::pair<InodeId, bool> TrashReader::FindLastLiveDirectory(std::string_view path) const {
  InodeId directory = base_;
  for (const std::string_view name : NamesOnPath(path.substr(0, 2 * kLongestTrashRequestPath))) {
    const Result<v1::DentryRecord> entry = LoadEntry(view_, directory, name);
    if (!entry || !S_ISDIR(entry->mode())) return {directory, false};
    const Result<v1::InodeRecord> next = LoadDirectory(view_, InodeId(entry->inode()));
    if (!next || !CheckAccess(next->attributes(), caller_, kMayExecute).ok())
      return {directory, false};
    directory = InodeId(entry->inode());
  }
  return {directory, true};
}

Status TrashReader::AddDirectories(const Directory& parent, std::string_view name,
                                   std::vector<Directory>& found) const {
  if (!CheckAccess(parent.attributes, caller_, kMayExecute).ok()) {
    return Status::Error(ErrorCode::kAccessDenied,
                         "no search permission on the parent directory of {}", Printable(name));
  }
  ASSIGN_OR_RETURN(const auto live, FindEntry(view_, parent.inode, name));
  if (live && std::ranges::count(barriers_, live->inode()) > 0) {
    return Status::Error(ErrorCode::kCrossDevice, "{} is another mount point", Printable(name));
  }
  if (live && S_ISDIR(live->mode())) {
    if (HasUnknownBarriers(barriers_)) return UnknownMountsError(name);
    ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadDirectory(view_, InodeId(live->inode())));
    found.push_back({InodeId(live->inode()), record.attributes(), true});
  }
  if (!MayList(parent)) return OkStatus();
  const v1::TrashedName row = FindTrashedName(view_, parent.inode, name);
  for (auto entry = row.entries().rbegin(); entry != row.entries().rend(); ++entry) {
    const InodeId inode(entry->inode());
    const auto kept = S_ISDIR(entry->mode()) ? FindTrashedInode(view_, inode) : std::nullopt;
    if (kept && visibility_.Shows(parent.inode, *entry))
      found.push_back({inode, kept->inode().attributes(), false});
  }
  return OkStatus();
}

Result<TrashReader::Directory> TrashReader::FindTops(std::string_view path, bool with_former) {
  ASSIGN_OR_RETURN(std::vector<Directory> found, FindDirectories(path));
  const Directory& top = found.front();
  if (!MayList(top)) return Fail(ErrorCode::kAccessDenied, "no permission to list the directory");
  places_.clear();
  tops_.clear();
  for (const Directory& each : found) {
    if (&each != &top && !(with_former && MayList(each))) continue;
    places_[each.inode] = Place{"", each.is_live};
    tops_.insert(each.inode);
  }
  return top;
}

// A restore leaves the entries that it does not take in the removed directory.
std::vector<TrashReader::Directory> TrashReader::FindOriginsOf(InodeId restored) const {
  std::vector<Directory> origins;
  const v1::InodeRecord live = LoadDirectory(view_, restored).value_or(v1::InodeRecord());
  for (const uint64_t former : live.former_inodes()) {
    const auto removed = FindTrashedInode(view_, InodeId(former));
    if (!removed || !MayList({InodeId(former), removed->inode().attributes()})) continue;
    // After a restore from a snapshot, the trash may have the only copy of the newer files.
    const v1::TrashedName row =
        FindTrashedName(view_, InodeId(removed->inode().parent()), removed->inode().name());
    const auto entry = std::ranges::find(row.entries(), former, &v1::TrashEntry::inode);
    if (entry != row.entries().end() && entry->is_restored())
      origins.push_back({InodeId(former), removed->inode().attributes(), false});
  }
  return origins;
}

Result<TrashReader::Scope> TrashReader::FindTreeOrFile(std::string_view path, bool must_exist) {
  const Result<Directory> tree = FindTops(path, /*with_former=*/true);
  if (tree && tree->is_live) {
    for (const Directory& origin : FindOriginsOf(tree->inode)) places_[origin.inode] = Place();
    return Scope{v1::ListTrashRequest::TREE, ""};
  }
  if (!tree && tree.error().code() != ErrorCode::kNotFound) return Fail(tree.error());
  const auto [above, name] = SplitOffLastName(path);
  RETURN_IF_ERROR(FindTops(above, /*with_former=*/true));
  if (tree) return Scope{v1::ListTrashRequest::TREE, name};
  const auto has_name = [&, name = name](InodeId top) {
    return !FindTrashedName(view_, top, name).entries().empty();
  };
  if (must_exist && std::ranges::none_of(tops_, has_name)) return Fail(tree.error());
  return Scope{v1::ListTrashRequest::DIRECTORY, name};
}

// It climbs to a directory that is known, so it finds only what lies below the top.
const TrashReader::Place* TrashReader::FindPlace(InodeId directory) {
  struct Step {
    InodeId inode;
    std::string name;
    bool is_live = false;
    bool is_open = false;
  };
  std::vector<Step> way;
  AncestorWalk at(view_, directory);
  for (; at && places_.try_emplace(at.id()).second; at.Up()) {
    ++work_;
    Result<v1::InodeRecord> record = at.LoadDirectory();
    const bool is_live = record.has_value();
    if (!is_live) record = FindTrashedInode(view_, at.id()).value_or(v1::TrashedInode()).inode();
    if (!IsDirectory(*record)) return nullptr;
    const bool is_open = MayList({at.id(), record->attributes()}) &&
                         std::ranges::count(barriers_, at.id().value) == 0 &&
                         !(is_live && HasUnknownBarriers(barriers_));
    way.push_back({at.id(), record->name(), is_live, is_open});
    at.UseRow(*record);
  }
  const std::optional<Place>* place = &places_[at.id()];
  for (auto step = way.rbegin(); step != way.rend(); ++step) {
    if (!place->has_value() || (*place)->path.size() > kLongestTrashPath) return nullptr;
    Place next{(*place)->path, step->is_live, (*place)->is_hidden || !step->is_open};
    if (!(*place)->is_hidden) next.path += step->name + "/";
    place = &(places_[step->inode] = std::move(next));
  }
  return place->has_value() ? &**place : nullptr;
}

// ---- Pages ----

// No row leads from a tree to its entries, so this looks at each directory that has any.
Result<std::string> TrashReader::Walk(const Scope& scope, std::string_view cursor,
                                      const Visit& visit) {
  if (!cursor.empty() && cursor.size() < sizeof(uint64_t)) {
    return Fail(ErrorCode::kInvalidArgument, "invalid trash cursor");
  }
  const InodeId first(cursor.empty() ? 0 : schema::KeyNumber(cursor));
  const std::string_view from = cursor.substr(std::min(cursor.size(), sizeof(uint64_t)));
  std::vector<InodeId> directories;
  const auto add = [&](std::string_view key, std::string_view) {
    directories.emplace_back(schema::KeyNumber(key.substr(1)));
    return directories.size() <= kTrashRowsPerPage;
  };
  if (scope.depth == v1::ListTrashRequest::DIRECTORY) {
    directories.assign(tops_.lower_bound(first), tops_.end());
  } else {
    RETURN_IF_ERROR(
        view_.Scan(schema::kTrashedDirectoryPrefix, schema::TrashedDirectoryKey(first), add));
  }
  for (const InodeId directory : directories) {
    if (work_ >= kTrashRowsPerPage && directory != directories.front()) {
      return TrashCursor(directory, "");
    }
    ++work_;
    ASSIGN_OR_RETURN(std::string next,
                     WalkNames(scope, directory, directory == first ? from : "", visit));
    if (!next.empty()) return next;
  }
  return std::string();
}

Result<std::string> TrashReader::WalkNames(const Scope& scope, InodeId directory,
                                           std::string_view from, const Visit& visit) {
  const Place* place = FindPlace(directory);
  if (place == nullptr) return std::string();
  if (place->is_hidden) {
    AddGapsOfHidden(scope, directory, *place);
    return std::string();
  }
  if (scope.depth == v1::ListTrashRequest::LIVE_TREE && !place->is_live) return std::string();
  if (!scope.name.empty() && tops_.contains(directory)) {
    visit(directory, *place,
          {std::string(scope.name), FindTrashedName(view_, directory, scope.name)});
    return std::string();
  }
  if (!scope.Contains(*place)) return std::string();
  // The last name is only the cursor, so each page has at least one.
  const size_t most = 2 + kTrashRowsPerPage - std::min(work_, kTrashRowsPerPage);
  ASSIGN_OR_RETURN(const auto names, FindTrashedNames(view_, directory, from, most));
  for (const NameInTrash& name : names) {
    if (work_ >= kTrashRowsPerPage && &name != names.data()) {
      return TrashCursor(directory, name.name);
    }
    visit(directory, *place, name);
    const size_t weight = 1 + (place->path.size() + name.name.size()) / kTrashPathBytesPerRow;
    work_ += weight * static_cast<size_t>(std::max(name.row.entries_size(), 1));
  }
  return std::string();
}

void TrashReader::AddGap(const Scope& scope, const Place* place, v1::TrashGap gap) {
  if (place != nullptr) {
    if (!scope.Contains(*place)) return;
    gap.set_path(std::string(absl::StripSuffix(place->path, "/")));
  }
  work_ += 1 + gap.path().size() / kTrashPathBytesPerRow;
  *scope.gaps->add_gaps() = std::move(gap);
}

// Only the remover and root learn of gaps in directories that they cannot list.
void TrashReader::AddGapsOfDeletion(const Scope& scope, const v1::TrashEntry& entry) {
  if (scope.gaps == nullptr || !IsRemoval(entry)) return;
  const auto [key, is_new] = seen_deletions_.insert(TrashedDeletionKey(entry));
  const auto deletion = is_new ? FindTrashedDeletion(view_, *key) : std::nullopt;
  if (!deletion) return;
  const bool sees_all = IsRoot(caller_) || caller_.uid() == entry.remover();
  if (sees_all)
    (*scope.gaps->mutable_deletion_sizes())[entry.deletion().id()] = deletion->unrestored_entries();
  for (const v1::TrashedDeletion::Gap& stored : deletion->gaps()) {
    const Place* place = FindPlace(InodeId(stored.directory()));
    if (place == nullptr ? stored.directory() != 0 : place->is_hidden && !sees_all) continue;
    v1::TrashGap gap;
    gap.set_deletion(entry.deletion().id());
    gap.set_cause(CauseOfGap(stored));
    gap.set_names(stored.names());
    gap.set_last_removed_ms(stored.last_removed_ms());
    AddGap(scope, place, std::move(gap));
  }
}

// The entries of a removed directory come back with it, listed or not.
void TrashReader::AddGapsOfHidden(const Scope& scope, InodeId directory, const Place& place) {
  if (scope.gaps == nullptr || !place.is_live) return;
  const auto row = FindTrashedDirectory(view_, directory).value_or(v1::TrashedDirectory());
  for (const v1::TrashedDirectory::Burst& burst : row.bursts()) {
    if (burst.deletion() == 0 || (!IsRoot(caller_) && burst.remover() != caller_.uid())) continue;
    v1::TrashGap gap;
    gap.set_deletion(burst.deletion());
    gap.set_cause(v1::TrashGap::UNLISTED);
    gap.set_names(burst.names());
    gap.set_last_removed_ms(burst.last_ms());
    AddGap(scope, &place, std::move(gap));
  }
}

v1::TrashItem TrashReader::Describe(InodeId directory, const Place& place, std::string_view name,
                                    const v1::TrashEntry& entry) const {
  v1::TrashItem item;
  item.set_id(entry.id());
  item.set_path(place.path + std::string(name));
  item.set_mode(entry.mode());
  item.set_uid(entry.uid());
  item.set_size(entry.size());
  item.set_remover(entry.remover());
  item.set_removed_ms(entry.removed_ms());
  item.set_began_ms(entry.began_ms());
  item.set_may_restore(MayRestoreFrom(view_, directory, entry, caller_));
  const std::optional<v1::DentryRecord> taken =
      place.is_live ? FindEntry(view_, directory, name).value_or(std::nullopt) : std::nullopt;
  item.set_is_taken(taken.has_value());
  item.set_is_restored(entry.is_restored());
  item.set_is_outdated(entry.is_outdated());
  if (entry.has_deletion()) *item.mutable_deletion() = entry.deletion();
  item.set_is_purged(entry.is_purged());
  item.set_inode(entry.inode());
  item.set_directory(directory.value);
  item.set_is_in_removed_directory(!place.is_live);
  item.set_names_inside(entry.names_inside());
  if (!entry.is_large() && !S_ISDIR(entry.mode())) {
    if (item.may_restore()) DescribeSmallFile(view_, entry, item);
    return item;
  }

  const InodeId inode(entry.inode());
  v1::InodeRecord record = FindTrashedInode(view_, inode).value_or(v1::TrashedInode()).inode();
  if (!record.has_attributes()) {
    record = LoadInode(view_, inode).value_or(v1::InodeRecord());
    item.set_is_open(record.has_attributes() && record.attributes().links() == 0);
  }
  if (S_ISDIR(entry.mode())) {
    item.set_is_taken_by_restored(taken &&
                                  IsRestoredFromOther(view_, InodeId(taken->inode()), inode));
    item.set_had_trash_off(record.has_trash_seconds() && record.trash_seconds() == 0);
    item.set_gid(record.attributes().gid());
    item.set_access_acl(record.attributes().access_acl());
    item.set_is_read_only(!CheckAccess(record.attributes(), caller_, kMayWrite).ok());
    item.set_is_unlisted(!MayList({inode, record.attributes()}));
  } else if (item.may_restore()) {
    if (record.has_attributes()) item.set_size(record.attributes().size());
    item.set_has_lost_writes(record.has_lost_writes());
    item.set_is_incomplete(record.attributes().is_incomplete());
    *item.mutable_modify_time() = record.attributes().modify_time();
  }
  return item;
}

Result<v1::ListTrashResponse> TrashReader::List(const v1::ListTrashRequest& request,
                                                const v1::Time& now) {
  if (!request.name().empty()) RETURN_IF_ERROR(CheckName(request.name()));
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view_));
  ASSIGN_OR_RETURN(const Directory top, FindTops(request.below(), request.is_complete()));
  const v1::TrashBooks& trash = state.books().trash();
  const uint64_t clock_ms = ReadTrashClock(trash, now);
  v1::ListTrashResponse response;
  response.set_keep_seconds(top.is_live ? FindRetention(view_, trash, top.inode) : 0);
  response.set_is_suspended(trash.is_suspended());
  response.set_supports_filters(request.is_complete() && RecordsDeletions(state));
  if (request.only_written() && trash.awaited() == 0) return response;
  const bool wants_gaps = request.is_complete() && !request.only_written() &&
                          request.depth() == v1::ListTrashRequest::TREE;
  const Scope scope{request.depth(), request.name(), wants_gaps ? &response : nullptr};
  const auto add = [&](InodeId directory, const Place& place, const NameInTrash& name) {
    for (auto entry = name.row.entries().rbegin(); entry != name.row.entries().rend(); ++entry) {
      if (entry->is_purged() && !request.is_complete()) continue;
      if (!visibility_.Shows(directory, *entry)) continue;
      const InodeId inode(entry->inode());
      if (request.only_written() && !HasWriter(view_, inode).value_or(false) &&
          !IsOpenDatabase(view_, inode)) {
        continue;
      }
      v1::TrashItem& item = *response.add_items() = Describe(directory, place, name.name, *entry);
      item.set_expires_ms(MillisecondsAfter(now) + std::max(entry->due_ms(), clock_ms) - clock_ms);
      AddGapsOfDeletion(scope, *entry);
    }
  };
  ASSIGN_OR_RETURN(*response.mutable_cursor(), Walk(scope, request.cursor(), add));
  return response;
}

Result<v1::EmptyTrashResponse> TrashReader::PlanEmptying(const v1::EmptyTrashRequest& request,
                                                         const v1::Time& now,
                                                         v1::TrashCommand::Erase& erase) {
  ASSIGN_OR_RETURN(const Scope scope, FindTreeOrFile(request.below(), request.cursor().empty()));
  ASSIGN_OR_RETURN(const RunningRestores restores, RunningRestores::Load(view_));
  const uint64_t now_ms = MillisecondsAfter(now);
  v1::EmptyTrashResponse response;
  const auto add = [&](InodeId directory, const Place&, const NameInTrash& name) {
    for (const v1::TrashEntry& entry : name.row.entries()) {
      const uint64_t age_ms = now_ms - std::min(now_ms, entry.removed_ms());
      if (age_ms / 1000 < request.older_seconds() || !visibility_.Shows(directory, entry)) continue;
      const bool is_needed = restores.MayNeed(entry);
      if (is_needed) response.set_restoring(response.restoring() + 1);
      if (is_needed || !MayRestore(entry, caller_) ||
          (S_ISDIR(entry.mode()) && FindTrashedDirectory(view_, InodeId(entry.inode())))) {
        response.set_refused(response.refused() + 1);
        continue;
      }
      v1::TrashCommand::Erase::Entry& going = *erase.add_entries();
      going.set_directory(directory.value);
      going.set_name(name.name);
      going.set_id(entry.id());
    }
  };
  ASSIGN_OR_RETURN(*response.mutable_cursor(), Walk(scope, request.cursor(), add));
  return response;
}

}  // namespace cairn
