#include "client/delegation/delegated_rows.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "cairn/v1/records.pb.h"
#include "common/hash.h"
#include "namespace/delegation_bug.h"
#include "namespace/rows/schema.h"

namespace cairn::client {

Status DelegatedRows::CheckDelegated(std::string_view key) const {
  const RowKind* kind = FindRowKind(key);
  if (kind != nullptr && kind->mount_copy == MountCopy::kStandIn) return OkStatus();
  const InodeId inode = OwnerOfRow(key);
  return inode != InodeId() && inodes_.contains(inode) ? OkStatus() : Miss(inode);
}

Status DelegatedRows::Miss(InodeId inode) const {
  if (missing_ == InodeId()) missing_ = inode;
  return Status(ErrorCode::kUnavailable, "not delegated");
}

std::optional<uint64_t> DelegatedRows::FirstUnfetched(std::string_view key) const {
  if (unfetched_.empty() || !key.starts_with(schema::kDentryPrefix)) return std::nullopt;
  const auto names = unfetched_.find(OwnerOfRow(key));
  if (names == unfetched_.end()) return std::nullopt;
  const bool has_hash = key.size() > 2 * sizeof(uint64_t);
  return names->second.FirstFrom(has_hash ? schema::DentryCookie(key) : 0);
}

Result<std::optional<std::string>> DelegatedRows::Get(std::string_view key) const {
  RETURN_IF_ERROR(CheckDelegated(key));
  const std::optional<uint64_t> unfetched = FirstUnfetched(key);
  if (unfetched && *unfetched == schema::DentryCookie(key) &&
      !DelegationBugIs(DelegationBug::kUnfetchedNameIsAbsent)) {
    return Fail(Miss(OwnerOfRow(key)));
  }
  const auto row = rows_.find(key);
  return row == rows_.end() ? std::nullopt : std::optional(row->second);
}

Status DelegatedRows::Scan(
    std::string_view prefix, std::string_view from,
    const std::function<bool(std::string_view, std::string_view)>& visit) const {
  RETURN_IF_ERROR(CheckDelegated(prefix));
  const std::string_view first = std::max(prefix, from);
  const std::optional<uint64_t> unfetched = FirstUnfetched(first);
  for (auto row = rows_.lower_bound(first); row != rows_.end(); ++row) {
    if (!row->first.starts_with(prefix)) break;
    if (unfetched && schema::DentryCookie(row->first) >= *unfetched) break;
    if (!visit(row->first, row->second)) return OkStatus();
  }
  return unfetched ? Miss(OwnerOfRow(prefix)) : OkStatus();
}

// A row that does not parse ends the visit, and no operation can get past it either.
void DelegatedRows::VisitNames(InodeId directory,
                               const std::function<bool(const v1::DentryRecord&)>& visit) const {
  const std::string prefix = schema::DentryPrefix(directory);
  v1::DentryRecord entry;
  for (auto row = rows_.lower_bound(prefix); row != rows_.end(); ++row) {
    if (!row->first.starts_with(prefix) || !entry.ParseFromString(row->second)) return;
    if (!visit(entry)) return;
  }
}

UnfetchedNames* DelegatedRows::FindUnfetched(InodeId directory) {
  const auto found = unfetched_.find(directory);
  return found == unfetched_.end() ? nullptr : &found->second;
}

bool DelegatedRows::TakeName(const std::string& key, const std::string& value) {
  if (!key.starts_with(schema::kDentryPrefix) || !IsWholeKey(key)) return false;
  UnfetchedNames* names = FindUnfetched(OwnerOfRow(key));
  if (names == nullptr || rows_.contains(key) || !names->Take(schema::DentryCookie(key))) {
    return false;
  }
  Write(key, value);
  return true;
}

size_t DelegatedRows::CountUnfetchedNames() const {
  size_t count = 0;
  for (const auto& [directory, names] : unfetched_) count += names.size();
  return count;
}

DelegatedInode* DelegatedRows::Find(InodeId inode) {
  const auto found = inodes_.find(inode);
  return found == inodes_.end() ? nullptr : &found->second;
}

const DelegatedInode* DelegatedRows::Find(InodeId inode) const {
  const auto found = inodes_.find(inode);
  return found == inodes_.end() ? nullptr : &found->second;
}

void DelegatedRows::Add(InodeId inode, const DelegatedInode& state) {
  inodes_[inode] = state;
  if (state.is_directory) directories_.insert(inode);
}

void DelegatedRows::Write(const std::string& key, std::optional<std::string> value) {
  const auto [row, fresh] = rows_.try_emplace(key);
  if (!fresh) bytes_ -= key.size() + row->second.size();
  if (!value) {
    rows_.erase(row);
    return;
  }
  bytes_ += key.size() + value->size();
  row->second = *std::move(value);
}

void DelegatedRows::EraseRows(InodeId inode) {
  std::string prefix = schema::InodeKey(inode);
  for (const RowKind& kind : AllRowKinds()) {
    if (kind.mount_copy != MountCopy::kOfInode) continue;
    prefix.front() = kind.letter;
    auto row = rows_.lower_bound(prefix);
    while (row != rows_.end() && row->first.starts_with(prefix)) {
      bytes_ -= row->first.size() + row->second.size();
      row = rows_.erase(row);
    }
  }
  directories_.erase(inode);
  unfetched_.erase(inode);
}

void DelegatedRows::MarkGone(InodeId inode) {
  EraseRows(inode);
  inodes_.at(inode).gone = true;
}

void DelegatedRows::Drop(InodeId inode) {
  if (directories_.contains(inode)) {
    std::vector<InodeId> files;
    VisitNames(inode, [&](const v1::DentryRecord& entry) {
      if (!S_ISDIR(entry.mode())) files.emplace_back(entry.inode());
      return true;
    });
    for (const InodeId file : files) {
      if (inodes_.erase(file) > 0) EraseRows(file);
    }
  }
  if (inodes_.erase(inode) > 0) EraseRows(inode);
}

void DelegatedRows::DropSubdirectoriesOf(InodeId parent) {
  std::vector<InodeId> subdirectories;
  for (const InodeId directory : directories_) {
    if (inodes_.at(directory).parent == parent) subdirectories.push_back(directory);
  }
  for (const InodeId directory : subdirectories) Drop(directory);
}

void DelegatedRows::DropCommittedFiles(uint64_t committed) {
  std::vector<InodeId> files;
  for (const auto& [inode, state] : inodes_) {
    const bool in_use = !state.gone && (state.is_directory || state.open);
    if (!in_use && state.last_change <= committed) files.push_back(inode);
  }
  for (const InodeId file : files) Drop(file);
}

std::optional<v1::DelegationRequest> DelegatedRows::RequestForFile(InodeId file) const {
  std::optional<v1::DelegationRequest> request;
  int names_left = 4096;
  for (const InodeId directory : directories_) {
    VisitNames(directory, [&](const v1::DentryRecord& entry) {
      if (entry.inode() != file.value) return --names_left > 0;
      request.emplace();
      request->set_directory(directory.value);
      request->set_cookie(NameHash(entry.name()));
      request->set_max_file_bytes(1);  // A grant ends with the file that reaches this size.
      return false;
    });
    if (request || --names_left <= 0) break;
  }
  return request;
}

}  // namespace cairn::client
