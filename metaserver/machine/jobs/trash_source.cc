#include "metaserver/machine/jobs/trash_source.h"

#include <sys/stat.h>

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "common/printable.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/rows/name_rows.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/trash/open_databases.h"
#include "metaserver/machine/trash/recreated_directories.h"
#include "metaserver/machine/trash/trash_entries.h"
#include "metaserver/machine/trash/trash_reader.h"
#include "metaserver/machine/trash/trash_selection.h"
#include "namespace/names.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

constexpr size_t kTrashNamesErasedAtOnce = 500;
constexpr size_t kTrashNamesScannedAtOnce = 32;
constexpr int kMaxTrashFilterItems = 1 << 15;
// A page ends early when its small files and attributes are so large.
constexpr size_t kTrashBytesPerSourcePage = 4u << 20;

struct InodeToRestore {
  v1::TrashedInode kept;
  bool is_live = false;  // The file is open or has other names, so the restore makes a copy of it.
};

Result<InodeToRestore> LoadInodeToRestore(const ReadView& view, const v1::TrashEntry& entry) {
  const InodeId inode(entry.inode());
  if (entry.is_purged()) {
    return Fail(ErrorCode::kNotFound, "the entry was purged because space was low");
  }
  if (!entry.is_large() && !S_ISDIR(entry.mode())) {
    ASSIGN_OR_RETURN(auto queued, LoadRow<v1::QueuedTrash>(view, TrashQueueKey(entry)));
    if (queued && queued->has_kept()) return InodeToRestore{std::move(*queued->mutable_kept())};
  }
  InodeToRestore found{FindTrashedInode(view, inode).value_or(v1::TrashedInode())};
  if (found.kept.has_inode()) return found;
  ASSIGN_OR_RETURN(auto live, FindInodeRow(view, inode));
  if (!live || live->is_released()) {
    return Fail(ErrorCode::kCorruption, "inode {} is missing from the trash", inode);
  }
  found.is_live = true;
  *found.kept.mutable_inode() = *std::move(live);
  if (found.kept.inode().attributes().xattrs() == 0) return found;
  RETURN_IF_ERROR(VisitRows<v1::XattrRecord>(
      view, schema::XattrPrefix(inode),
      [&](auto, v1::XattrRecord row) { *found.kept.add_xattrs() = std::move(row); }));
  return found;
}

bool IsAtRest(const ReadView& view, const InodeToRestore& file, uint64_t synced_era) {
  const v1::InodeRecord& inode = file.kept.inode();
  if (file.is_live && HasWriter(view, InodeId(inode.attributes().inode())).value_or(true)) {
    return false;
  }
  return inode.file().runs().empty() || IsCold(inode.file(), synced_era);
}

class TrashSource final : public TreeSource {
 public:
  TrashSource(const ReadView& view, v1::TreeJobOrder order, v1::TrashSelection selection)
      : view_(view), order_(std::move(order)), selection_(std::move(selection)) {
    const v1::TrashedName row = FindTrashedName(view_, directory(), selection_.name());
    const auto top = std::ranges::find(row.entries(), selection_.entry(), &v1::TrashEntry::id);
    if (top != row.entries().end()) top_ = *top;
  }

  Result<SourceEntry> Top() override;
  Result<SourcePage> List(std::string_view place, std::string_view cursor, size_t most) override;
  void NoteCopy(const SourceEntry& entry, InodeId copy, MetadataTransaction& txn) override;
  Result<bool> AfterAppearing(std::string& cursor, MetadataTransaction& txn) override;

 private:
  struct Position {
    InodeId directory;
    std::string from;
  };

  InodeId directory() const { return InodeId(selection_.directory()); }
  bool is_merge() const { return selection_.name().empty(); }
  EntryFate fate() const {
    return order_.relinks() ? EntryFate::kRestored : EntryFate::kRestoredElsewhere;
  }
  SourceEntry SourceEntryOf(std::string name, v1::TrashedInode kept, bool is_live = false) const;
  Status CheckTopIsThere() const;
  bool MayCopy(const InodeToRestore& file) const;
  const v1::TrashEntry* Choose(InodeId parent, const v1::TrashedName& row) const;
  bool IsLinkedAgain(InodeId parent, std::string_view name, const v1::InodeRecord& file) const;
  bool WasRestored(InodeId parent, std::string_view name, const v1::TrashEntry& entry) const;
  // Returns false when the directory has no more names.
  Result<bool> EraseSome(Position& at, size_t& left, MetadataTransaction& txn) const;

  const ReadView& view_;
  const v1::TreeJobOrder order_;
  const v1::TrashSelection selection_;
  const TrashVisibility visibility_{view_, order_.caller(), order_.export_serial() != 0};
  std::optional<v1::TrashEntry> top_;
};

// Returns the file that an earlier restore has made for another name, if it is still unchanged.
InodeId FindRestoredLink(const ReadView& view, const v1::TrashedInode& kept) {
  const InodeId id(kept.restored_as());
  if (id == InodeId()) return {};
  const auto state_of = [](const v1::InodeRecord& inode) {
    const v1::Attributes& a = inode.attributes();
    return std::tuple(a.mode(), a.uid(), a.gid(), a.size(), a.modify_time().SerializeAsString(),
                      inode.file().inline_data());
  };
  const Result<v1::InodeRecord> file = LoadInode(view, id);
  const bool is_same =
      file && state_of(*file) == state_of(kept.inode()) && !HasWriter(view, id).value_or(true);
  return is_same && LiesInTree(view, id, kRootInode).value_or(false) ? id : InodeId();
}

SourceEntry TrashSource::SourceEntryOf(std::string name, v1::TrashedInode kept,
                                       bool is_live) const {
  SourceEntry entry;
  entry.survivor =
      is_live ? InodeId(kept.inode().attributes().inode()) : FindRestoredLink(view_, kept);
  if (kept.has_quota()) entry.quota = kept.quota();
  if (kept.has_queue()) entry.queue = kept.queue();
  entry.name = std::move(name);
  entry.inode = std::move(*kept.mutable_inode());
  entry.xattrs.assign(kept.xattrs().begin(), kept.xattrs().end());
  entry.place = schema::NumberValue(entry.inode.attributes().inode());
  if (!IsDirectory(entry.inode)) {
    entry.inode.mutable_attributes()->set_links(std::max(kept.entries(), 1u));
  }
  return entry;
}

Status TrashSource::CheckTopIsThere() const {
  if (is_merge() || top_) return OkStatus();
  return {ErrorCode::kNotFound, "the entry has left the trash"};
}

bool TrashSource::MayCopy(const InodeToRestore& file) const {
  const InodeId inode(file.kept.inode().attributes().inode());
  if (order_.relinks() && file.is_live && IsOpenDatabase(view_, inode)) return false;
  return IsAtRest(view_, file, selection_.synced_era());
}

Result<SourceEntry> TrashSource::Top() {
  RETURN_IF_ERROR(CheckTopIsThere());
  if (!top_) {
    if (auto removed =
            selection_.has_filter() ? FindTrashedInode(view_, directory()) : std::nullopt) {
      return SourceEntryOf("", *std::move(removed));
    }
    v1::TrashedInode live;
    ASSIGN_OR_RETURN(*live.mutable_inode(), LoadDirectory(view_, directory()));
    return SourceEntryOf("", std::move(live));
  }
  ASSIGN_OR_RETURN(InodeToRestore found, LoadInodeToRestore(view_, *top_));
  if (!MayCopy(found)) {
    return Fail(ErrorCode::kTextBusy, "a program is still writing the file");
  }
  return SourceEntryOf("", std::move(found.kept), found.is_live);
}

// Whoever may restore a directory also gets what its remover has removed inside it.
const v1::TrashEntry* TrashSource::Choose(InodeId parent, const v1::TrashedName& row) const {
  for (auto entry = row.entries().rbegin(); entry != row.entries().rend(); ++entry) {
    if (!FitsSelection(selection_, *entry) || !visibility_.Shows(parent, *entry)) continue;
    const bool went_with_top = top_ ? entry->remover() == top_->remover()
                                    : selection_.has_remover() && parent != directory();
    if (went_with_top || MayRestoreFrom(view_, parent, *entry, order_.caller())) return &*entry;
  }
  return nullptr;
}

Result<SourcePage> TrashSource::List(std::string_view place, std::string_view cursor, size_t most) {
  RETURN_IF_ERROR(CheckTopIsThere());
  const InodeId parent(schema::KeyNumber(place));
  ASSIGN_OR_RETURN(auto names, FindTrashedNames(view_, parent, cursor, most));
  SourcePage page;
  size_t bytes = 0;
  for (NameInTrash& name : names) {
    if (bytes > kTrashBytesPerSourcePage) return page;
    page.next = AfterTrashedName(name.name);
    const v1::TrashEntry* entry = Choose(parent, name.row);
    if (entry == nullptr || entry->is_purged()) continue;
    if (parent == directory()) {
      ASSIGN_OR_RETURN(const auto taken, FindEntry(view_, InodeId(order_.directory()), name.name));
      if (taken) continue;
    }
    ASSIGN_OR_RETURN(InodeToRestore found, LoadInodeToRestore(view_, *entry));
    if (!MayCopy(found)) continue;
    bytes += found.kept.ByteSizeLong();
    page.entries.push_back(
        SourceEntryOf(std::move(name.name), std::move(found.kept), found.is_live));
    page.entries.back().next = page.next;
  }
  if (names.size() < most) page.next.clear();
  return page;
}

void TrashSource::NoteCopy(const SourceEntry& entry, InodeId copy, MetadataTransaction& txn) {
  const v1::Attributes& attributes = entry.inode.attributes();
  if (!order_.relinks() || IsDirectory(entry.inode) || attributes.links() < 2) return;
  std::optional<v1::TrashedInode> kept = FindTrashedInode(txn, InodeId(attributes.inode()));
  if (!kept || !kept->has_inode()) return;
  kept->set_restored_as(copy.value);
  txn.Put(schema::TrashedInodeKey(InodeId(attributes.inode())), *kept);
}

bool TrashSource::IsLinkedAgain(InodeId parent, std::string_view name,
                                const v1::InodeRecord& file) const {
  if (!order_.relinks()) return false;
  const auto has_link = [&](InodeId live) {
    const Result<v1::DentryRecord> now = LoadEntry(view_, live, name);
    return now && now->inode() == file.attributes().inode();
  };
  if (parent == directory()) return has_link(InodeId(order_.directory()));
  const auto parents = FindAllParents(view_, file).value_or(std::vector<InodeId>());
  return std::ranges::any_of(parents, [&](InodeId live) {
    const Result<v1::InodeRecord> restored = LoadDirectory(view_, live);
    return restored && std::ranges::count(restored->former_inodes(), parent.value) > 0 &&
           has_link(live);
  });
}

// In doubt the entry stays. A merge has left out the names that were taken.
bool TrashSource::WasRestored(InodeId parent, std::string_view name,
                              const v1::TrashEntry& entry) const {
  const Result<InodeToRestore> found = LoadInodeToRestore(view_, entry);
  if (!found) return false;
  if (found->is_live) return IsLinkedAgain(parent, name, found->kept.inode());
  // Even a small file that is not cold may have had a writer when the job came to it.
  const v1::InodeRecord& inode = found->kept.inode();
  if (IsRegularFile(inode) && !IsCold(inode.file(), selection_.synced_era())) return false;
  const uint64_t closed_era = found->kept.closed_era();
  if (closed_era != 0 && closed_era >= selection_.synced_era()) return false;
  if (!is_merge() || parent != directory()) return true;
  const Result<v1::DentryRecord> now = LoadEntry(view_, InodeId(order_.directory()), name);
  if (now && now->inode() == found->kept.restored_as()) return true;
  if (!now || now->inode() < selection_.first_inode()) return false;
  const Result<v1::InodeRecord> made = LoadInode(view_, InodeId(now->inode()));
  const v1::Time& modified = found->kept.inode().attributes().modify_time();
  return made && made->attributes().modify_time().seconds() == modified.seconds() &&
         made->attributes().modify_time().nanoseconds() == modified.nanoseconds();
}

Result<bool> TrashSource::EraseSome(Position& at, size_t& left, MetadataTransaction& txn) const {
  ASSIGN_OR_RETURN(const auto names,
                   FindTrashedNames(txn, at.directory, at.from, kTrashNamesScannedAtOnce));
  for (const NameInTrash& name : names) {
    left -= std::min<size_t>(left, 1);
    at.from = AfterTrashedName(name.name);
    const v1::TrashEntry* entry = Choose(at.directory, name.row);
    if (entry == nullptr) continue;
    if (!entry->is_purged() && !WasRestored(at.directory, name.name, *entry)) continue;
    if (S_ISDIR(entry->mode()) && FindTrashedDirectory(txn, InodeId(entry->inode()))) {
      at = {InodeId(entry->inode()), ""};
      return true;
    }
    EraseTrashEntry(at.directory, name.name, entry->id(), fate(), txn);
  }
  return names.size() == kTrashNamesScannedAtOnce;
}

// It walks the tree once more. A directory's row leads back to its entry, so it needs no stack.
Result<bool> TrashSource::AfterAppearing(std::string& cursor, MetadataTransaction& txn) {
  if (!CheckTopIsThere().ok()) return true;
  if (top_ && !S_ISDIR(top_->mode())) {
    // A program may go on writing an open file, and only the entry keeps those bytes.
    const Result<InodeToRestore> found = LoadInodeToRestore(view_, *top_);
    if (RecordsDeletions(txn.state()) && found && found->is_live &&
        !IsLinkedAgain(directory(), order_.name(), found->kept.inode()))
      return true;
    EraseTrashEntry(directory(), selection_.name(), top_->id(), fate(), txn);
    return true;
  }
  const InodeId top = top_ ? InodeId(top_->inode()) : directory();
  Position at{top, ""};
  if (!cursor.empty()) at = {InodeId(schema::KeyNumber(cursor)), cursor.substr(sizeof(uint64_t))};
  for (size_t left = kTrashNamesErasedAtOnce; left > 0; left -= std::min<size_t>(left, 1)) {
    ASSIGN_OR_RETURN(const bool goes_on, EraseSome(at, left, txn));
    if (goes_on) continue;
    const std::optional<v1::TrashedInode> kept = FindTrashedInode(txn, at.directory);
    if (!kept || (at.directory == top && is_merge() && !order_.relinks())) return true;
    const InodeId parent(kept->inode().parent());
    const std::string& name = kept->inode().name();
    const v1::TrashedName row = FindTrashedName(txn, parent, name);
    const auto entry = std::ranges::find(row.entries(), at.directory.value, &v1::TrashEntry::inode);
    if (entry != row.entries().end() && PassesFilter(selection_.filter(), *entry))
      EraseTrashLeaf(parent, name, entry->id(), fate(), txn);
    if (at.directory == top) return true;
    at = {parent, AfterTrashedName(name)};
  }
  cursor = schema::NumberValue(at.directory.value) + at.from;
  return false;
}

// ---- Planning ----

struct FoundTrashEntry {
  InodeId directory;
  v1::TrashEntry entry;
};

Result<FoundTrashEntry> FindEntryToRestore(const ReadView& view, const TrashReader& reader,
                                           const v1::RestoreTrashRequest& request) {
  const auto [above, name] = SplitOffLastName(request.source());
  RETURN_IF_ERROR(CheckName(name));
  ASSIGN_OR_RETURN(auto directories, reader.FindDirectories(above));
  std::erase_if(directories, [&](const auto& directory) { return !reader.MayList(directory); });
  if (directories.empty()) {
    return Fail(ErrorCode::kAccessDenied, "no permission to list the parent directory");
  }
  FoundTrashEntry newest;
  for (const TrashReader::Directory& directory : directories) {
    const v1::TrashedName row = FindTrashedName(view, directory.inode, name);
    for (const v1::TrashEntry& entry : row.entries()) {
      if (!reader.visibility().Shows(directory.inode, entry)) continue;
      const bool is_meant = request.id() == 0 || request.id() == entry.id();
      if (is_meant && entry.id() > newest.entry.id()) newest = {directory.inode, entry};
    }
  }
  if (newest.entry.id() == 0) {
    return Fail(ErrorCode::kNotFound, "the trash has no {}{}",
                request.id() == 0 ? "" : "such entry for ", Printable(name));
  }
  if (MayRestoreFrom(view, newest.directory, newest.entry, request.caller())) return newest;
  return Fail(ErrorCode::kPermission,
              "only root, the owner or the user who removed the entry can restore it");
}

Result<TrashReader::Directory> FindLiveDirectory(const TrashReader& reader, std::string_view path) {
  ASSIGN_OR_RETURN(std::vector<TrashReader::Directory> found, reader.FindDirectories(path));
  if (found.front().is_live) return std::move(found.front());
  return Fail(ErrorCode::kNoData, "the directory {} was removed too", Printable(path));
}

Result<TrashReader::Directory> FindMergeSource(const TrashReader& reader,
                                               const v1::RestoreTrashRequest& request) {
  if (request.directory() == 0 || !request.has_filter()) {
    return FindLiveDirectory(reader, request.source());
  }
  ASSIGN_OR_RETURN(const auto found, reader.FindDirectories(request.source()));
  const auto source =
      std::ranges::find(found, InodeId(request.directory()), &TrashReader::Directory::inode);
  if (source != found.end()) return *source;
  return Fail(ErrorCode::kNotFound, "the directory was moved or has left the trash");
}

// Every step of the job rewrites its row, and the filter with it.
Status AdoptFilter(const v1::RestoreTrashRequest& request, const v1::StateRecord& state,
                   v1::TrashSelection& selection) {
  if (!RecordsDeletions(state)) {
    return {ErrorCode::kNotSupported, "this needs cluster version 4: run 'cairn upgrade finalize'"};
  }
  v1::TrashFilter& filter = *selection.mutable_filter() = request.filter();
  filter.DiscardUnknownFields();
  if (filter.deletions_size() + filter.skipped_entries_size() > kMaxTrashFilterItems) {
    return {ErrorCode::kTooLarge,
            "the selected entries are spread among too many others: restore smaller parts"};
  }
  for (auto* list : {filter.mutable_deletions(), filter.mutable_skipped_entries()}) {
    std::sort(list->begin(), list->end());
  }
  if (request.last_entry() != 0) {
    selection.set_last_entry(std::min(selection.last_entry(), request.last_entry()));
  }
  if (request.has_remover()) selection.set_remover(request.remover());
  return OkStatus();
}

Status PlanTrashMerge(const ReadView& view, const TrashReader& reader,
                      const v1::RestoreTrashRequest& request, v1::TrashSelection& selection,
                      TrashRestorePlan& plan) {
  ASSIGN_OR_RETURN(const auto source, FindMergeSource(reader, request));
  if (!reader.MayList(source)) {
    return {ErrorCode::kAccessDenied, "no permission to list the directory"};
  }
  ASSIGN_OR_RETURN(const auto target, FindLiveDirectory(reader, request.target()));
  if (request.source() == request.target())
    RETURN_IF_ERROR(
        CheckIsGuardedAsBefore(view, source.inode, target.inode, request.caller().uid()));
  selection.set_directory(source.inode.value);
  selection.set_since_ms(request.since_ms());
  if (request.has_remover()) selection.set_remover(request.remover());
  plan.order.set_directory(target.inode.value);
  plan.needs_era = !request.follows_merge();
  return OkStatus();
}

Status PlanTrashEntry(const ReadView& view, const TrashReader& reader,
                      const v1::RestoreTrashRequest& request, v1::TrashSelection& selection,
                      TrashRestorePlan& plan) {
  ASSIGN_OR_RETURN(const FoundTrashEntry found, FindEntryToRestore(view, reader, request));
  const v1::TrashEntry& entry = found.entry;
  selection.set_directory(found.directory.value);
  selection.set_name(std::string(SplitOffLastName(request.source()).second));
  selection.set_entry(entry.id());
  selection.set_since_ms(request.has_since_ms() ? request.since_ms() : entry.began_ms());
  if (!request.has_since_ms()) selection.set_remover(entry.remover());
  if (!request.has_since_ms() && !request.has_filter() && entry.has_deletion()) {
    selection.mutable_filter()->add_deletions(entry.deletion().id());
    selection.set_since_ms(0);  // The directory may have forgotten when the deletion began.
  }

  const auto [above, name] = SplitOffLastName(request.target());
  RETURN_IF_ERROR(CheckName(name));
  ASSIGN_OR_RETURN(const auto target, FindLiveDirectory(reader, above));
  if (request.source() == request.target())
    RETURN_IF_ERROR(
        CheckIsGuardedAsBefore(view, found.directory, target.inode, request.caller().uid()));
  plan.order.set_directory(target.inode.value);
  plan.order.set_name(std::string(name));
  plan.order.set_guessed_inodes(1 + entry.names_inside());
  ASSIGN_OR_RETURN(const InodeToRestore top, LoadInodeToRestore(view, entry));
  // The entry of a live file stays, so its copies could use up the quota of another user.
  if (top.is_live && request.source() != request.target())
    plan.order.set_keeps_owners(entry.uid() == request.caller().uid());
  ASSIGN_OR_RETURN(const auto taken, FindEntry(view, target.inode, name));
  plan.needs_era =
      !taken && (S_ISDIR(entry.mode()) || !IsAtRest(view, top, selection.synced_era()));
  return OkStatus();
}

}  // namespace

Result<TrashRestorePlan> PlanTrashRestore(const ReadView& view,
                                          const v1::RestoreTrashRequest& request,
                                          uint64_t synced_era, bool is_of_export) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  v1::TrashSelection selection;
  selection.set_last_entry(state.books().trash().last_entry());
  selection.set_synced_era(synced_era);
  selection.set_first_inode(state.next_inode());
  if (request.has_filter()) RETURN_IF_ERROR(AdoptFilter(request, state, selection));
  TrashRestorePlan plan;
  plan.order.set_keeps_owners(true);
  const TrashReader reader(view, request, is_of_export);
  RETURN_IF_ERROR(request.is_merge() ? PlanTrashMerge(view, reader, request, selection, plan)
                                     : PlanTrashEntry(view, reader, request, selection, plan));
  // A new leader may not know yet of the era that an earlier merge has had synced.
  if (request.is_merge() && synced_era < state.books().sync_era()) plan.needs_era = true;
  v1::TreeJobOrder& order = plan.order;
  order.set_kind(v1::TreeJobOrder::TRASH_RESTORE);
  *order.mutable_caller() = request.caller();
  order.set_nonce(request.nonce());
  order.set_trash(selection.SerializeAsString());
  if (RecordsDeletions(state)) order.set_planned_inodes(request.planned_inodes());
  order.set_relinks(state.cluster_version() >= kInPlaceRestoreClusterVersion &&
                    request.source() == request.target());
  order.set_shown_source(request.shown_source());
  order.set_shown_target(request.shown_target());
  return plan;
}

Result<std::unique_ptr<TreeSource>> OpenTrashSource(const v1::TreeJobOrder& order,
                                                    const ReadView& view) {
  v1::TrashSelection selection;
  if (!selection.ParseFromString(order.trash())) {
    return Fail(ErrorCode::kCorruption, "the job does not specify what to restore");
  }
  return std::unique_ptr<TreeSource>(std::make_unique<TrashSource>(view, order, selection));
}

}  // namespace cairn
