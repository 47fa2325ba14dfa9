#include "metaserver/machine/snapshots/row_history.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "common/cluster_version.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/rows/name_rows.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/snapshots/kept_settings.h"
#include "metaserver/machine/transactions/lives.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

InodeId DirectoryAbove(const v1::InodeRecord& directory) {
  return directory.attributes().inode() == kRootInode.value ? InodeId()
                                                            : InodeId(directory.parent());
}

// The operation may have changed some of the rows before it stores the inode.
Status AddFormerXattrs(const ReadView& view, InodeId inode, const RowObserver::FormerXattrs& former,
                       v1::SavedRow& row) {
  const std::string prefix = schema::XattrPrefix(inode);
  RowObserver::FormerXattrs rows;
  RETURN_IF_ERROR(VisitRawRows(view, prefix, [&](std::string_view key, std::string_view value) {
    rows.emplace(key, value);
  }));
  for (const auto& [key, value] : former) {
    if (key.starts_with(prefix) && !MetaBugIs(MetaBug::kSavesNewXattrs)) rows[key] = value;
  }
  for (const auto& [key, value] : rows) {
    if (value) RETURN_IF_ERROR(ParseRow(key, *value, *row.add_xattrs()));
  }
  return OkStatus();
}

}  // namespace

// Covers of one directory that overlap become one, so that a snapshot lists a row once.
RowHistory::Holders RowHistory::Since(Holders holders, uint64_t born) {
  std::erase_if(holders, [born](const Holder& holder) { return holder.newest_era < born; });
  std::ranges::sort(holders, {}, [](const Holder& holder) {
    return std::tuple(holder.cover.directory(), holder.cover.first_era(), holder.cover.end_era());
  });
  Holders merged;
  for (Holder& holder : holders) {
    v1::Cover& cover = holder.cover;
    cover.set_first_era(std::max(cover.first_era(), born));
    Holder* last = merged.empty() ? nullptr : &merged.back();
    if (last == nullptr || last->cover.directory() != cover.directory() ||
        last->cover.end_era() < cover.first_era()) {
      merged.push_back(std::move(holder));
      continue;
    }
    last->cover.set_end_era(std::max(last->cover.end_era(), cover.end_era()));
    last->newest_era = std::max(last->newest_era, holder.newest_era);
  }
  return merged;
}

Status RowHistory::AddHolder(const v1::Cover& cover, Holders& holders) const {
  ASSIGN_OR_RETURN(const std::optional<uint64_t> newest, FindNewestSnapshot(txn_, cover));
  if (newest) holders.push_back({cover, *newest});
  return OkStatus();
}

Result<RowHistory::Holders> RowHistory::HoldersFromAbove(const v1::InodeRecord& directory,
                                                         Holders of_parent) const {
  Holders holders = Since(std::move(of_parent), directory.moved_era());
  for (const v1::Cover& cover : directory.former_covers()) {
    RETURN_IF_ERROR(AddHolder(cover, holders));
  }
  return holders;
}

Result<RowHistory::Holders> RowHistory::HoldersOfDirectory(InodeId directory) {
  std::vector<v1::InodeRecord> unknown;  // The lowest comes first.
  AncestorWalk at(txn_, directory);
  for (; at && !directories_.contains(at.id()); at.Up()) {
    if (unknown.size() > txn_.state().inode_count()) {
      return Fail(ErrorCode::kCorruption, "directory {} is its own ancestor", directory);
    }
    ASSIGN_OR_RETURN(auto record, at.FindInode());
    if (record) unknown.push_back(*std::move(record));
  }
  Holders holders = at ? directories_[at.id()] : Holders();
  for (; !unknown.empty(); unknown.pop_back()) {
    ASSIGN_OR_RETURN(holders, HoldersFromAbove(unknown.back(), std::move(holders)));
    v1::Cover own;
    own.set_directory(unknown.back().attributes().inode());
    own.set_end_era(era());
    RETURN_IF_ERROR(AddHolder(own, holders));
    directories_[InodeId(own.directory())] = holders;
  }
  return holders;
}

// Each change of its names stores an inode, so it has had these since it was born.
Result<RowHistory::Holders> RowHistory::HoldersOfInode(const v1::InodeRecord& inode) {
  std::vector<InodeId> directories{InodeId(inode.attributes().inode())};
  if (!IsDirectory(inode)) {
    ASSIGN_OR_RETURN(directories, FindAllParents(txn_, inode));
    if (MetaBugIs(MetaBug::kClimbsOneName)) directories.resize(1);
  }
  Holders all;
  for (const InodeId directory : directories) {
    ASSIGN_OR_RETURN(const Holders holders, HoldersOfDirectory(directory));
    all.insert(all.end(), holders.begin(), holders.end());
  }
  return Since(std::move(all), inode.born());
}

void RowHistory::Save(const std::string& key, const Holders& holders, v1::SavedRow& row) {
  const std::string saved_key = SavedRowKey(key, era());
  for (const Holder& holder : holders) {
    *row.add_covers() = holder.cover;
    const InodeId directory(holder.cover.directory());
    txn_.PutBytes(schema::SavedRowListPrefix(directory, holder.newest_era) + saved_key, "");
  }
  txn_.Put(saved_key, row);
}

Status RowHistory::SaveInode(const v1::InodeRecord& stored, v1::InodeRecord* next,
                             const RowObserver::FormerXattrs& xattrs) {
  ASSIGN_OR_RETURN(const Holders holders, HoldersOfInode(stored));
  if (holders.empty()) return OkStatus();
  const InodeId inode(stored.attributes().inode());
  v1::SavedRow row;
  ASSIGN_OR_RETURN(*row.mutable_inode(),
                   KeepBytes(stored, next, {LayerUser::Kind::kSnapshot, inode, era()}, txn_));
  row.mutable_inode()->clear_former_covers();
  if (txn_.state().cluster_version() >= kInPlaceRestoreClusterVersion) {
    const v1::Books& books = txn_.state().books();
    row.mutable_inode()->set_was_ephemeral(books.life_count() > 0 && IsEphemeral(txn_, inode));
    if (IsDirectory(stored)) KeepDirectorySettings(txn_, inode, books, *row.mutable_inode());
  }
  if (stored.attributes().xattrs() > 0) RETURN_IF_ERROR(AddFormerXattrs(txn_, inode, xattrs, row));
  Save(schema::InodeKey(inode), holders, row);
  return OkStatus();
}

// What lies below the directory is not saved now, and has to find its snapshots later.
Status RowHistory::NoteMove(const v1::InodeRecord& stored, v1::InodeRecord& next) {
  ASSIGN_OR_RETURN(Holders of_parent, HoldersOfDirectory(DirectoryAbove(stored)));
  ASSIGN_OR_RETURN(Holders holders, HoldersFromAbove(stored, std::move(of_parent)));
  directories_.clear();
  next.set_moved_era(era());
  next.clear_former_covers();
  if (MetaBugIs(MetaBug::kForgetsMovedDirectory)) return OkStatus();
  for (const Holder& holder : Since(std::move(holders), 0)) {
    *next.add_former_covers() = holder.cover;
  }
  return OkStatus();
}

Status RowHistory::BeforeInodeChanges(const v1::InodeRecord* stored, v1::InodeRecord* next,
                                      const RowObserver::FormerXattrs& xattrs) {
  if (era() == 0) return OkStatus();
  if (next != nullptr) next->set_born(era());
  if (stored == nullptr) {
    next->clear_moved_era();
    next->clear_former_covers();
    if (next->has_file() && !next->file().has_layers()) next->mutable_file()->set_write_era(era());
    return OkStatus();
  }
  if (!has_snapshots()) {
    if (next != nullptr) next->clear_former_covers();
    return OkStatus();
  }
  if (stored->born() < era() && stored->attributes().links() > 0) {
    RETURN_IF_ERROR(SaveInode(*stored, next, xattrs));
  }
  const bool moves = next != nullptr && IsDirectory(*next) && next->parent() != stored->parent();
  return moves ? NoteMove(*stored, *next) : OkStatus();
}

Status RowHistory::BeforeEntryGoes(InodeId directory, const std::string& key) {
  if (!has_snapshots()) return OkStatus();
  ASSIGN_OR_RETURN(auto entry, LoadRow<v1::DentryRecord>(txn_, key));
  if (!entry || entry->born() == era()) return OkStatus();
  ASSIGN_OR_RETURN(Holders holders, HoldersOfDirectory(directory));
  holders = Since(std::move(holders), entry->born());
  if (holders.empty()) return OkStatus();
  v1::SavedRow row;
  *row.mutable_entry() = *std::move(entry);
  Save(key, holders, row);
  return OkStatus();
}

}  // namespace cairn
