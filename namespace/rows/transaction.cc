#include "namespace/rows/transaction.h"

#include <sys/stat.h>

#include <utility>
#include <vector>

#include "namespace/rows/scan_rows.h"
#include "namespace/runs.h"

namespace cairn {

namespace {

// LevelDB keeps a tombstone for every erase, and a scan steps over all of them until it meets a
// row, even far beyond its prefix.
Status DropErasesOfAbsentRows(const ReadView& before, RowChanges& changes) {
  for (auto change = changes.begin(); change != changes.end();) {
    bool needed = change->second.has_value();
    if (!needed) {
      ASSIGN_OR_RETURN(const std::optional<std::string> row, before.Get(change->first));
      needed = row.has_value();
    }
    change = needed ? std::next(change) : changes.erase(change);
  }
  return OkStatus();
}

}  // namespace

InodeSummary SummaryOf(const v1::InodeRecord& inode) {
  const v1::Attributes& attributes = inode.attributes();
  return {.mode = attributes.mode(),
          .uid = attributes.uid(),
          .gid = attributes.gid(),
          .links = attributes.links(),
          .parent = InodeId(inode.parent()),
          .size_bytes = attributes.size(),
          .allocated_bytes = inode.has_file() ? AllocatedBytes(inode.file(), attributes.size()) : 0,
          .holds_name = !inode.name().empty(),
          .is_released = inode.is_released(),
          .is_frozen_top = attributes.frozen_top() != 0,
          .is_incomplete = attributes.is_incomplete(),
          .access_acl = attributes.access_acl()};
}

Result<MetadataTransaction> MetadataTransaction::Begin(const ReadView& base) {
  ASSIGN_OR_RETURN(v1::StateRecord state, LoadState(base));
  return MetadataTransaction(base, std::move(state));
}

Result<std::optional<std::string>> MetadataTransaction::Get(std::string_view key) const {
  // The stored row is as old as the batch, and members batch entries differently (rule M7).
  if (key == schema::kStatePrefix) return std::optional(marked_state_.SerializeAsString());
  auto value = rows_.Get(key);
  if (!value) store_status_ = value.error();
  return value;
}

Status MetadataTransaction::EraseAll(std::string_view prefix) {
  std::vector<std::string> keys;
  RETURN_IF_ERROR(VisitRawRows(*this, prefix, [&](auto key, auto) { keys.emplace_back(key); }));
  for (std::string& key : keys) Erase(std::move(key));
  return OkStatus();
}

Status MetadataTransaction::Scan(
    std::string_view prefix, std::string_view from,
    const std::function<bool(std::string_view, std::string_view)>& visit) const {
  Status status = rows_.Scan(prefix, from, visit);
  if (!status.ok()) store_status_ = status;
  return status;
}

void MetadataTransaction::Put(std::string key, const google::protobuf::MessageLite& row) {
  rows_.Put(std::move(key), row.SerializeAsString());
}

void MetadataTransaction::PutNew(std::string key, const google::protobuf::MessageLite& row) {
  // An earlier command of the batch may have erased a row that the store still has.
  if (!rows_.changes().contains(key)) new_keys_.insert(key);
  Put(std::move(key), row);
}

void MetadataTransaction::PutNumber(std::string key, uint64_t value) {
  rows_.Put(std::move(key), schema::NumberValue(value));
}

// The operation has read the same row without an error, and one of the store is remembered.
std::optional<InodeSummary> MetadataTransaction::BeginInodeChange(InodeId inode,
                                                                  v1::InodeRecord* next) {
  const auto loaded = FindInodeRow(*this, inode);
  if (!loaded) return std::nullopt;
  const std::optional<v1::InodeRecord>& stored = *loaded;
  if (!stored) return std::nullopt;
  if (row_observer_ != nullptr) row_observer_->BeforeInodeChanges(&*stored, next, former_xattrs_);
  return SummaryOf(*stored);
}

void MetadataTransaction::PutInode(v1::InodeRecord& inode,
                                   const std::optional<InodeSummary>& before) {
  v1::Attributes& attributes = *inode.mutable_attributes();
  const InodeId id(attributes.inode());
  attributes.set_version(attributes.version() + 1);
  change_.inodes.push_back({id, before, SummaryOf(inode)});
  Put(schema::InodeKey(id), inode);
}

void MetadataTransaction::AddInode(v1::InodeRecord& inode) {
  state_.set_inode_count(state_.inode_count() + 1);
  if (row_observer_ != nullptr) row_observer_->BeforeInodeChanges(nullptr, &inode, {});
  PutInode(inode, std::nullopt);
}

void MetadataTransaction::StoreInode(v1::InodeRecord& inode) {
  PutInode(inode, BeginInodeChange(InodeId(inode.attributes().inode()), &inode));
}

void MetadataTransaction::StoreLayers(v1::InodeRecord& inode) {
  const InodeId id(inode.attributes().inode());
  BeginInodeChange(id, &inode);
  Put(schema::InodeKey(id), inode);
}

void MetadataTransaction::StoreAccessTime(const v1::InodeRecord& inode) {
  Put(schema::InodeKey(InodeId(inode.attributes().inode())), inode);
}

void MetadataTransaction::ChangeSize(v1::InodeRecord& inode, uint64_t size_bytes) {
  state_.set_file_bytes(state_.file_bytes() - inode.attributes().size() + size_bytes);
  inode.mutable_attributes()->set_size(size_bytes);
}

void MetadataTransaction::RemoveInode(const v1::InodeRecord& inode) {
  const InodeId id(inode.attributes().inode());
  change_.inodes.push_back({id, BeginInodeChange(id, nullptr), std::nullopt});
  if (!IsRegularFile(inode) && !IsSymlink(inode)) change_.vanished.push_back(inode.attributes());
  state_.set_inode_count(state_.inode_count() - 1);
  if (IsRegularFile(inode)) {
    state_.set_file_bytes(state_.file_bytes() - inode.attributes().size());
    Erase(schema::TrimKey(id));
  }
  // An error of the store is remembered, as any is.
  if (inode.attributes().xattrs() > 0) (void)EraseAll(schema::XattrPrefix(id)).ok();
  Erase(schema::InodeKey(id));
}

void MetadataTransaction::AddEntry(InodeId parent, std::string_view name, InodeId child,
                                   uint32_t mode) {
  v1::DentryRecord entry;
  entry.set_inode(child.value);
  entry.set_mode(mode & S_IFMT);
  entry.set_name(name.data(), name.size());
  entry.set_born(state_.books().era());
  Put(schema::DentryKey(parent, name), entry);
  change_.added_names.push_back({parent, std::move(*entry.mutable_name()), child});
}

void MetadataTransaction::RemoveEntry(InodeId parent, std::string_view name, InodeId child) {
  std::string key = schema::DentryKey(parent, name);
  if (row_observer_ != nullptr) row_observer_->BeforeEntryGoes(parent, key);
  Erase(std::move(key));
  change_.removed_names.push_back({parent, std::string(name), child});
}

void MetadataTransaction::ChangeXattr(std::string key, const v1::XattrRecord* row) {
  if (state_.books().snapshot_count() > 0) {
    former_xattrs_.try_emplace(key, Get(key).value_or(std::nullopt));
  }
  row == nullptr ? Erase(std::move(key)) : Put(std::move(key), *row);
}

void MetadataTransaction::NoteEvent(v1::ChangeKind kind, const v1::InodeRecord& inode) {
  if (!state_.has_books()) return;
  const InodeId id(inode.attributes().inode());
  auto& events = change_.events;
  // That a file is written says that it was modified.
  if (kind == v1::CHANGE_WRITTEN && !events.empty() && events.back().inode == id) events.pop_back();
  events.push_back({kind, id, SummaryOf(inode), inode.name()});
}

const ChangeSet& MetadataTransaction::EndChange(const v1::Time& time) {
  change_.time = {time.seconds(), time.nanoseconds()};
  if (observer_) observer_(change_);
  former_xattrs_.clear();
  return ended_changes_.emplace_back(std::exchange(change_, {}));
}

void MetadataTransaction::Mark() {
  rows_.Mark();
  marked_state_ = state_;
  ended_changes_.clear();
}

void MetadataTransaction::RollBack() {
  rows_.RollBack();
  state_ = marked_state_;
  change_ = {};
  former_xattrs_.clear();
  ended_changes_.clear();
}

Result<RowChanges> MetadataTransaction::Finish() {
  ASSIGN_OR_RETURN(const uint64_t hash,
                   HashAfter(state_.state_hash(), *base_, rows_.changes(), new_keys_));
  state_.set_state_hash(hash);
  Put(schema::StateKey(), state_);
  RowChanges changes = rows_.TakeChanges();
  RETURN_IF_ERROR(DropErasesOfAbsentRows(*base_, changes));
  return changes;
}

}  // namespace cairn
