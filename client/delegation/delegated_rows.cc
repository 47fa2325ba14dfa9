#include "client/delegation/delegated_rows.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "cairn/v1/records.pb.h"
#include "common/hash.h"
#include "namespace/rows/row_kinds.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"

namespace cairn::client {

Status DelegatedRows::CheckDelegated(std::string_view key) const {
  const RowKind* kind = FindRowKind(key);
  if (kind != nullptr && kind->mount_copy == MountCopy::kStandIn) return OkStatus();
  const InodeId inode = OwnerOfRow(key);
  if (inode != InodeId() && inodes_.contains(inode)) return OkStatus();
  if (missing_ == InodeId()) missing_ = inode;
  return Status(ErrorCode::kUnavailable, "not delegated");
}

Result<std::optional<std::string>> DelegatedRows::Get(std::string_view key) const {
  RETURN_IF_ERROR(CheckDelegated(key));
  const auto row = rows_.find(key);
  return row == rows_.end() ? std::nullopt : std::optional(row->second);
}

Status DelegatedRows::Scan(
    std::string_view prefix, std::string_view from,
    const std::function<bool(std::string_view, std::string_view)>& visit) const {
  RETURN_IF_ERROR(CheckDelegated(prefix));
  for (auto row = rows_.lower_bound(std::max(prefix, from)); row != rows_.end(); ++row) {
    if (!row->first.starts_with(prefix) || !visit(row->first, row->second)) break;
  }
  return OkStatus();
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
}

void DelegatedRows::MarkGone(InodeId inode) {
  EraseRows(inode);
  inodes_.at(inode).gone = true;
}

void DelegatedRows::Drop(InodeId inode) {
  if (directories_.contains(inode)) {
    std::vector<InodeId> files;
    const std::string prefix = schema::DentryPrefix(inode);
    const auto add = [&](std::string_view, const v1::DentryRecord& entry) {
      if (!S_ISDIR(entry.mode())) files.emplace_back(entry.inode());
      return true;
    };
    // A row that does not parse ends the scan, and no operation can get past it either.
    (void)ScanRows<v1::DentryRecord>(*this, prefix, prefix, add).ok();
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
    const auto look = [&](std::string_view, const v1::DentryRecord& entry) {
      if (entry.inode() != file.value) return --names_left > 0;
      request.emplace();
      request->set_directory(directory.value);
      request->set_cookie(NameHash(entry.name()));
      request->set_max_file_bytes(1);  // A grant ends with the file that reaches this size.
      return false;
    };
    const std::string prefix = schema::DentryPrefix(directory);
    if (!ScanRows<v1::DentryRecord>(*this, prefix, prefix, look).ok() || request) break;
    if (--names_left <= 0) break;
  }
  return request;
}

}  // namespace cairn::client
