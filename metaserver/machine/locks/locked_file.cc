#include "metaserver/machine/locks/locked_file.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "metaserver/machine/rows/replies.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {

namespace {

// Every owner with locks in the file, and whether it waits there.
using Owners = std::map<std::pair<uint64_t, uint64_t>, bool>;

Owners OwnersOf(const v1::LockRecord& record) {
  Owners owners;
  for (const v1::LockEntry& lock : record.held()) {
    owners.try_emplace({lock.session(), lock.owner()}, false);
  }
  for (const v1::LockEntry& lock : record.waiting()) {
    owners[{lock.session(), lock.owner()}] = true;
  }
  return owners;
}

std::vector<InodeId> Unique(std::vector<InodeId> inodes) {
  std::sort(inodes.begin(), inodes.end());
  inodes.erase(std::unique(inodes.begin(), inodes.end()), inodes.end());
  return inodes;
}

Result<std::vector<InodeId>> FilesBelow(const std::string& prefix, bool awaited,
                                        const MetadataTransaction& txn) {
  std::vector<InodeId> inodes;
  RETURN_IF_ERROR(VisitRawRows(txn, prefix, [&](std::string_view key, std::string_view value) {
    if (!awaited || schema::KeyNumber(value) != 0) inodes.push_back(schema::LockedInode(key));
  }));
  return Unique(std::move(inodes));
}

void EraseOf(SessionId session, LockEntries& entries) {
  entries.erase(std::remove_if(entries.begin(), entries.end(),
                               [session](const v1::LockEntry& entry) {
                                 return entry.session() == session.value;
                               }),
                entries.end());
}

}  // namespace

LockedFile::LockedFile(InodeId inode, v1::LockRecord record)
    : inode_(inode), record_(record), stored_(std::move(record)) {}

Result<LockedFile> LockedFile::Load(InodeId inode, const MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(auto record, LoadRow<v1::LockRecord>(txn, schema::LockKey(inode)));
  return LockedFile(inode, std::move(record).value_or(v1::LockRecord()));
}

Status LockedFile::Settle(const v1::Command& command, v1::Outcome& outcome,
                          MetadataTransaction& txn) {
  const LockMoment now = MomentOf(command, txn);
  v1::Outcome granted;
  granted.set_fencing_term(now.term);
  granted.set_fencing_index(now.index);
  for (const v1::LockEntry& entry : GrantWaiting(record_, now)) {
    outcome.add_woken(entry.session());
    outcome.add_woken(entry.sequence());
    RETURN_IF_ERROR(ChangeReply(SessionId(entry.session()), entry.sequence(), granted, txn));
  }
  Store(txn);
  txn.NoteLocks(inode_);
  return OkStatus();
}

void LockedFile::Store(MetadataTransaction& txn) const {
  const Owners before = OwnersOf(stored_);
  const Owners after = OwnersOf(record_);
  const auto key = [this](const Owners::value_type& owner) {
    return schema::LockOwnerKey(SessionId(owner.first.first), owner.first.second, inode_);
  };
  for (const auto& owner : after) {
    const auto known = before.find(owner.first);
    const bool changed = known == before.end() || known->second != owner.second;
    if (changed) txn.PutNumber(key(owner), owner.second ? 1 : 0);
  }
  for (const auto& owner : before) {
    if (!after.contains(owner.first)) txn.Erase(key(owner));
  }
  if (after.empty()) {
    if (!before.empty()) txn.Erase(schema::LockKey(inode_));
  } else {
    txn.Put(schema::LockKey(inode_), record_);
  }
}

LockMoment MomentOf(const v1::Command& command, const MetadataTransaction& txn) {
  return {command.time(), txn.state().applied_term(), txn.state().applied_index()};
}

Result<std::vector<InodeId>> LockedFiles(SessionId session, const MetadataTransaction& txn,
                                         uint64_t owner) {
  return FilesBelow(
      owner != 0 ? schema::LockOwnerPrefix(session, owner) : schema::LockOwnerPrefix(session),
      /*awaited=*/false, txn);
}

uint64_t TokenOf(const v1::LockEntry& lock, const v1::StateRecord& state) {
  return state.books().token_floor() + lock.fencing_index();
}

const v1::LockEntry* FindFlock(const v1::LockRecord& locks, uint64_t fencing_index) {
  for (const v1::LockEntry& lock : locks.held()) {
    if (lock.flock() && lock.fencing_index() == fencing_index) return &lock;
  }
  return nullptr;
}

Result<std::vector<InodeId>> AwaitedFiles(SessionId session, std::optional<uint64_t> owner,
                                          const MetadataTransaction& txn) {
  return FilesBelow(
      owner ? schema::LockOwnerPrefix(session, *owner) : schema::LockOwnerPrefix(session),
      /*awaited=*/true, txn);
}

Status EndLocks(SessionId session, bool shut_out, const v1::Command& command, v1::Outcome& outcome,
                MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const std::vector<InodeId> inodes, LockedFiles(session, txn));
  for (const InodeId inode : inodes) {
    ASSIGN_OR_RETURN(LockedFile locks, LockedFile::Load(inode, txn));
    EraseOf(session, *locks.record().mutable_waiting());
    if (!shut_out) EraseOf(session, *locks.record().mutable_held());
    RETURN_IF_ERROR(locks.Settle(command, outcome, txn));
  }
  return OkStatus();
}

}  // namespace cairn
