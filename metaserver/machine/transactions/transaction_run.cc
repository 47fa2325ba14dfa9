#include "metaserver/machine/transactions/transaction_run.h"

#include <sys/stat.h>

#include <algorithm>
#include <system_error>
#include <utility>

#include "common/hash.h"
#include "common/printable.h"
#include "metaserver/machine/locks/locked_file.h"
#include "metaserver/machine/transactions/request_check.h"
#include "namespace/operations/delegable.h"
#include "namespace/operations/new_entry.h"

namespace cairn {

Status AsSystemError(const Status& error) {
  if (error.ok() || error.code() >= ErrorCode::kIoError) return error;
  return {error.code(), std::generic_category().message(ErrnoFromCode(error.code()))};
}

void TransactionRun::Note(std::set<InodeId>& inodes, InodeId inode) const {
  if (inode != InodeId() && inode < first_new_) inodes.insert(inode);
}

void TransactionRun::Hold(InodeId inode) {
  Note(footprint_.held, inode);
}

Result<PathPlace> TransactionRun::Follow(std::string_view path) {
  PathPlace place{.directory = InodeId(), .name = "", .inode = InodeId(request().inode())};
  uint32_t type = S_IFDIR;
  for (const std::string_view name : NamesOnPath(path)) {
    if (place.inode == InodeId()) {
      place.is_reachable = false;
      break;
    }
    if (S_ISLNK(type)) {
      return Fail(ErrorCode::kLoop, "{} is a symbolic link, which is not followed",
                  Printable(place.name));
    }
    Note(footprint_.directories, place.inode);
    const auto parent = LoadParent(txn_, place.inode.value, name, caller());
    if (!parent) return Fail(AsSystemError(parent.error()));
    ASSIGN_OR_RETURN(const auto entry, FindEntry(txn_, place.inode, name));
    place = {place.inode, std::string(name), InodeId(entry ? entry->inode() : 0)};
    type = entry ? entry->mode() : 0;
    if (entry && std::ranges::count(request().barriers(), entry->inode()) > 0) {
      return Fail(ErrorCode::kCrossDevice, "{} is another mount point", Printable(name));
    }
  }
  Note(footprint_.files, place.inode);
  return place;
}

Result<PathPlace> TransactionRun::FindPlace(std::string_view path) {
  ASSIGN_OR_RETURN(PathPlace place, Follow(path));
  if (place.is_reachable) return place;
  return Fail(ErrorCode::kNotFound, "directory {} does not exist", Printable(place.name));
}

Result<PathPlace> TransactionRun::FindExisting(std::string_view path) {
  ASSIGN_OR_RETURN(PathPlace place, FindPlace(path));
  if (place.inode != InodeId()) return place;
  return Fail(ErrorCode::kNotFound, "{} does not exist", Printable(place.name));
}

Result<v1::InodeRecord> TransactionRun::FindDirectory(std::string_view path) {
  ASSIGN_OR_RETURN(const PathPlace place, FindExisting(path));
  Note(footprint_.directories, place.inode);
  return LoadDirectory(txn_, place.inode).transform_error(AsSystemError);
}

v1::Command TransactionRun::NewCommand(bool makes_inode) {
  v1::Command command;
  *command.mutable_time() = command_.time();
  if (!makes_inode) return command;
  command.set_new_inode(txn_.state().next_inode());
  command.set_layout_seed(MixBits(command.new_inode()));
  txn_.mutable_state().set_next_inode(command.new_inode() + 1);
  return command;
}

Result<v1::Outcome> TransactionRun::Run(v1::Command command, InodeId victim) {
  Note(footprint_.victims, victim);
  command.set_expected_victim(victim.value);
  for (const v1::TransactCommand::Victim& known : command_.transact().victims()) {
    if (known.inode() == victim.value) *command.mutable_holders() = known.holders();
  }
  Result<v1::Outcome> outcome = RunDelegable(command, txn_).transform_error(AsSystemError);
  if (outcome) EndChange();
  return outcome;
}

Status TransactionRun::Unlink(const PathPlace& place) {
  v1::Command command = NewCommand();
  v1::UnlinkRequest& unlink = *command.mutable_unlink();
  *unlink.mutable_caller() = caller();
  unlink.set_parent(place.directory.value);
  unlink.set_name(place.name);
  return internal::StatusOf(Run(std::move(command), place.inode));
}

Status TransactionRun::Rename(const PathPlace& from, const PathPlace& to, uint32_t flags) {
  v1::Command command = NewCommand();
  v1::RenameRequest& rename = *command.mutable_rename();
  *rename.mutable_caller() = caller();
  rename.set_parent(from.directory.value);
  rename.set_name(from.name);
  rename.set_new_parent(to.directory.value);
  rename.set_new_name(to.name);
  rename.set_flags(flags);
  return internal::StatusOf(Run(std::move(command), to.inode));
}

void TransactionRun::EndChange() {
  for (const InodeChange& change : txn_.EndChange(command_.time()).inodes) Hold(change.inode);
}

uint64_t TransactionRun::NextSequence(uint64_t skipped) {
  const v1::Books& books = txn_.state().books();
  const uint64_t usual = books.revision() + ++sequences_;
  if (skipped == 0 && usual > books.sequence_floor()) return usual;
  const uint64_t next = std::max(usual, books.sequence_floor() + 1) + skipped;
  txn_.mutable_state().mutable_books()->set_sequence_floor(next);
  return next;
}

v1::LockEntry TransactionRun::OwnLock() const {
  v1::LockRequest wanted;
  *wanted.mutable_id() = request().id();
  wanted.set_flock(true);
  wanted.set_type(v1::LOCK_EXCLUSIVE);
  wanted.set_owner(request().owner());
  wanted.set_pid(request().pid());
  return LockEntryOf(wanted, command_.time());
}

Result<v1::LockEntry> TransactionRun::Lock(InodeId inode) {
  ASSIGN_OR_RETURN(LockedFile locks, LockedFile::Load(inode, txn_));
  v1::LockEntry lock = OwnLock();
  if (FindConflict(locks.record().held(), lock) != nullptr) {
    return Fail(ErrorCode::kWouldBlock, "the file is locked by another process");
  }
  const LockMoment now = MomentOf(command_, txn_);
  Grant(locks.record(), lock, now);
  RETURN_IF_ERROR(locks.Settle(command_, outcome_, txn_));
  lock.set_fencing_index(now.index);
  return lock;
}

}  // namespace cairn
