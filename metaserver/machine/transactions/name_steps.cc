// The steps that read, make and remove names, and those that end the lives of files.
#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <optional>
#include <utility>

#include "common/cluster_version.h"
#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/locks/locked_file.h"
#include "metaserver/machine/queues/jobs.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "metaserver/machine/rows/timers.h"
#include "metaserver/machine/transactions/lives.h"
#include "metaserver/machine/transactions/steps.h"
#include "namespace/names.h"
#include "namespace/operations/new_entry.h"
#include "permissions/access.h"
#include "permissions/acl.h"

namespace cairn {
namespace {

constexpr uint32_t kUsualUmask = 022;
constexpr uint64_t kMaxSequenceStride = 1000;

uint32_t UmaskOfStep(const TransactionRun& run, const v1::Step& step) {
  if (step.has_mode()) return 0;
  return run.request().has_umask() ? run.request().umask() : kUsualUmask;
}

Status CheckIsRegular(const v1::InodeRecord& inode) {
  if (IsRegularFile(inode)) return OkStatus();
  return {IsDirectory(inode) ? ErrorCode::kIsDirectory : ErrorCode::kInvalidArgument,
          "the source is not a regular file"};
}

// A file that only its owner could read must not become readable by being replaced. One whose group
// the caller cannot lend gives its new group no more than it gave to everybody.
void TakeOverRights(const v1::Attributes& replaced, TransactionRun& run,
                    v1::Attributes& attributes) {
  const v1::Caller& caller = run.caller();
  if (IsRoot(caller)) attributes.set_uid(replaced.uid());
  uint32_t bits = replaced.mode() & 0777;
  if (IsRoot(caller) || InGroup(caller, replaced.gid())) attributes.set_gid(replaced.gid());
  attributes.set_access_acl(replaced.access_acl());
  if (attributes.gid() != replaced.gid()) {
    Acl acl = ParseAcl(replaced.access_acl()).value_or(Acl());
    const auto group = std::ranges::find(acl, AclEntry::kOwningGroup, &AclEntry::tag);
    if (group != acl.end() && run.txn().state().cluster_version() >= kSharedHostsClusterVersion) {
      group->rights &= bits & 07;  // The mode has the mask, which named users still need.
      attributes.set_access_acl(AclBytes(acl));
    } else {
      bits &= ~070u | ((bits & 07) << 3);
    }
  }
  attributes.set_mode(S_IFREG | bits);
  FitAclToMode(attributes);
}

void SetRightsOfPut(TransactionRun& run, const v1::Step& step,
                    const std::optional<v1::InodeRecord>& replaced, v1::Attributes& attributes) {
  if (replaced && IsRegularFile(*replaced)) {
    TakeOverRights(replaced->attributes(), run, attributes);
  }
  if (!step.has_mode()) return;
  attributes.set_mode(S_IFREG | (step.mode() & 0777));
  FitAclToMode(attributes);
}

Result<InodeId> PutData(TransactionRun& run, const v1::Step& step, const PathPlace& place,
                        const std::optional<v1::InodeRecord>& replaced) {
  MetadataTransaction& txn = run.txn();
  if (replaced) RETURN_IF_ERROR(run.Unlink(place));
  const v1::Command command = run.NewCommand(/*makes_inode=*/true);
  ASSIGN_OR_RETURN(v1::InodeRecord parent,
                   LoadParentOfNew(txn, place.directory.value, place.name, run.caller())
                       .transform_error(AsSystemError));
  ASSIGN_OR_RETURN(v1::InodeRecord file, NewInode(command, txn, parent, run.caller(),
                                                  S_IFREG | 0666, UmaskOfStep(run, step)));
  RETURN_IF_ERROR(AddFileMap(command, txn, parent, file));
  SetRightsOfPut(run, step, replaced, *file.mutable_attributes());
  file.mutable_file()->set_inline_data(step.data());
  txn.ChangeSize(file, step.data().size());
  RETURN_IF_ERROR(StoreNewEntry(command, txn, parent, place.name, file));
  txn.NoteEvent(v1::CHANGE_WRITTEN, file);
  run.EndChange();
  return InodeId(command.new_inode());
}

Result<InodeId> PutSource(TransactionRun& run, const v1::Step& step, const PathPlace& place,
                          const std::optional<v1::InodeRecord>& replaced) {
  ASSIGN_OR_RETURN(const PathPlace source, run.FindExisting(step.source()));
  ASSIGN_OR_RETURN(v1::InodeRecord file, LoadInode(run.txn(), source.inode));
  RETURN_IF_ERROR(CheckIsRegular(file));
  if (file.attributes().links() != 1) {
    return Fail(ErrorCode::kInvalidArgument, "the source has multiple hard links");
  }
  RETURN_IF_ERROR(run.Rename(source, place));
  ASSIGN_OR_RETURN(file, LoadInode(run.txn(), source.inode));
  // A squashed or stranger's file keeps its rights, because the caller could not change them.
  if (IsOwner(file.attributes(), run.caller())) {
    SetRightsOfPut(run, step, replaced, *file.mutable_attributes());
  }
  run.txn().StoreInode(file);
  run.txn().NoteEvent(v1::CHANGE_WRITTEN, file);
  run.EndChange();
  PublishJob(source.inode, SessionId(run.request().id().session()), run.command().time(),
             run.txn());
  return source.inode;
}

Result<PathPlace> FindPlaceOfPut(TransactionRun& run, const v1::Step& step) {
  if (!step.is_sequential()) return run.FindPlace(step.path());
  // Another user, or a copy from another cluster, may have taken the next names. The growing
  // stride gets past half a million of them.
  const bool may_skip = run.txn().state().cluster_version() >= kSharedHostsClusterVersion;
  for (uint64_t skipped = 0; skipped <= (may_skip ? kMaxSequenceStride : 0); ++skipped) {
    const std::string path =
        fmt::format("{}{:0{}}", step.path(), run.NextSequence(skipped), kSequenceDigits);
    ASSIGN_OR_RETURN(PathPlace place, run.FindPlace(path));
    if (place.inode == InodeId()) return place;
  }
  return Fail(ErrorCode::kExists, "a file with the next sequence number already exists");
}

// The process that has registered it is still there.
Status CheckNotRegistered(const MetadataTransaction& txn, InodeId inode) {
  ASSIGN_OR_RETURN(LockedFile locks, LockedFile::Load(inode, txn));
  const auto is_exclusive = [](const v1::LockEntry& lock) {
    return lock.flock() && lock.exclusive();
  };
  if (std::ranges::none_of(locks.record().held(), is_exclusive)) return OkStatus();
  return {ErrorCode::kWouldBlock, "another process has registered or locked the file"};
}

v1::LifeRecord LifeAt(const PathPlace& place) {
  v1::LifeRecord life;
  life.set_directory(place.directory.value);
  life.set_name(place.name);
  return life;
}

}  // namespace

void AddSmallContents(const v1::InodeRecord& file, const v1::Caller& caller,
                      v1::StepResult& result) {
  const bool is_small = file.file().inline_data().size() == file.attributes().size() &&
                        file.attributes().size() <= kMaxInlineBytes;
  if (is_small && CheckAccess(file.attributes(), caller, kMayRead).ok()) {
    result.set_data(file.file().inline_data());
  }
}

Status RunGet(TransactionRun& run, const v1::Step& step, v1::StepResult& result) {
  ASSIGN_OR_RETURN(const PathPlace place, run.Follow(step.path()));
  if (place.inode == InodeId()) return OkStatus();
  ASSIGN_OR_RETURN(const v1::InodeRecord inode,
                   LoadInode(run.txn(), place.inode).transform_error(AsSystemError));
  result.set_inode(place.inode.value);
  if (IsSymlink(inode)) result.set_data(inode.symlink_target());
  if (IsRegularFile(inode)) AddSmallContents(inode, run.caller(), result);
  return OkStatus();
}

Status RunPut(TransactionRun& run, const v1::Step& step, v1::StepResult& result) {
  ASSIGN_OR_RETURN(const PathPlace place, FindPlaceOfPut(run, step));
  std::optional<v1::InodeRecord> replaced;
  if (place.inode != InodeId()) {
    ASSIGN_OR_RETURN(replaced, LoadInode(run.txn(), place.inode));
    if (step.is_ephemeral()) RETURN_IF_ERROR(CheckNotRegistered(run.txn(), place.inode));
  }
  ASSIGN_OR_RETURN(const InodeId inode, step.source().empty()
                                            ? PutData(run, step, place, replaced)
                                            : PutSource(run, step, place, replaced));
  result.set_inode(inode.value);
  if (step.is_sequential()) result.set_name(place.name);
  v1::LifeRecord life = LifeAt(place);
  if (step.is_ephemeral()) {
    ASSIGN_OR_RETURN(const v1::LockEntry lock, run.Lock(inode));
    life.set_lock_index(lock.fencing_index());
    result.set_token(TokenOf(lock, run.txn().state()));
  } else if (step.seconds() != 0) {
    life.set_due_ms(MillisecondsAfter(run.command().time(), step.seconds()));
  } else {
    return OkStatus();
  }
  SetLife(inode, life, run.command().time(), run.txn());
  run.EndChange();
  return OkStatus();
}

Status RunMkdir(TransactionRun& run, const v1::Step& step, v1::StepResult& result) {
  ASSIGN_OR_RETURN(const PathPlace place, run.FindPlace(step.path()));
  v1::Command command = run.NewCommand(/*makes_inode=*/true);
  result.set_inode(command.new_inode());
  v1::MakeDirectoryRequest& make = *command.mutable_make_directory();
  *make.mutable_caller() = run.caller();
  make.set_parent(place.directory.value);
  make.set_name(place.name);
  make.set_mode(step.has_mode() ? step.mode() : 0777);
  make.set_umask(UmaskOfStep(run, step));
  return internal::StatusOf(run.Run(std::move(command)));
}

Status RunSymlink(TransactionRun& run, const v1::Step& step, v1::StepResult& result) {
  ASSIGN_OR_RETURN(const PathPlace place, run.FindPlace(step.path()));
  if (place.inode != InodeId()) RETURN_IF_ERROR(run.Unlink(place));
  v1::Command command = run.NewCommand(/*makes_inode=*/true);
  result.set_inode(command.new_inode());
  v1::MakeSymlinkRequest& make = *command.mutable_make_symlink();
  *make.mutable_caller() = run.caller();
  make.set_parent(place.directory.value);
  make.set_name(place.name);
  make.set_target(step.data());
  return internal::StatusOf(run.Run(std::move(command)));
}

Status RunLink(TransactionRun& run, const v1::Step& step, v1::StepResult& result) {
  ASSIGN_OR_RETURN(const PathPlace source, run.FindExisting(step.source()));
  ASSIGN_OR_RETURN(const PathPlace place, run.FindPlace(step.path()));
  result.set_inode(source.inode.value);
  v1::Command command = run.NewCommand();
  v1::LinkRequest& link = *command.mutable_link();
  *link.mutable_caller() = run.caller();
  link.set_inode(source.inode.value);
  link.set_new_parent(place.directory.value);
  link.set_new_name(place.name);
  return internal::StatusOf(run.Run(std::move(command)));
}

Status RunRename(TransactionRun& run, const v1::Step& step, v1::StepResult& result) {
  ASSIGN_OR_RETURN(const PathPlace source, run.FindExisting(step.source()));
  ASSIGN_OR_RETURN(const PathPlace place, run.FindPlace(step.path()));
  result.set_inode(source.inode.value);
  return run.Rename(source, place, step.kind() == v1::Step::EXCHANGE ? RENAME_EXCHANGE : 0);
}

Status RunRemove(TransactionRun& run, const v1::Step& step, v1::StepResult&) {
  ASSIGN_OR_RETURN(const PathPlace place, run.FindExisting(step.path()));
  ASSIGN_OR_RETURN(const v1::InodeRecord inode, LoadInode(run.txn(), place.inode));
  if (!IsDirectory(inode)) return run.Unlink(place);
  v1::Command command = run.NewCommand();
  v1::RemoveDirectoryRequest& remove = *command.mutable_remove_directory();
  *remove.mutable_caller() = run.caller();
  remove.set_parent(place.directory.value);
  remove.set_name(place.name);
  return internal::StatusOf(run.Run(std::move(command)));
}

// The leader removes the file as root, so the caller must have the right to remove it now.
Status RunKeep(TransactionRun& run, const v1::Step& step, v1::StepResult& result) {
  MetadataTransaction& txn = run.txn();
  ASSIGN_OR_RETURN(const PathPlace place, run.FindExisting(step.path()));
  ASSIGN_OR_RETURN(const v1::InodeRecord inode, LoadInode(txn, place.inode));
  if (IsDirectory(inode)) {
    return {ErrorCode::kIsDirectory, "a directory cannot have a time to live"};
  }
  ASSIGN_OR_RETURN(const v1::InodeRecord parent, LoadDirectory(txn, place.directory));
  RETURN_IF_ERROR(AsSystemError(CheckAccess(parent.attributes(), run.caller(), kMayWrite)));
  RETURN_IF_ERROR(
      AsSystemError(CheckSticky(parent.attributes(), inode.attributes(), run.caller())));
  RETURN_IF_ERROR(CheckNotFrozen(txn, inode));
  const std::optional<v1::LifeRecord> old = FindLife(txn, place.inode);
  if (old && old->lock_index() != 0) return {ErrorCode::kInvalidArgument, "the file is ephemeral"};
  if (old && (old->directory() != place.directory.value || old->name() != place.name)) {
    return {ErrorCode::kExists, "another hard link to the file has a time to live"};
  }
  // The expiry outlasts the caller's rights. Only an open descriptor for writing does so too.
  const bool may_destroy = IsOwner(inode.attributes(), run.caller()) ||
                           IsOwner(parent.attributes(), run.caller()) ||
                           CheckAccess(inode.attributes(), run.caller(), kMayWrite).ok();
  if (!may_destroy && !old && step.seconds() != 0 &&
      txn.state().cluster_version() >= kSharedHostsClusterVersion) {
    return {ErrorCode::kAccessDenied,
            "setting a time to live on another user's file requires write permission on it"};
  }
  result.set_inode(place.inode.value);
  v1::LifeRecord life = LifeAt(place);
  life.set_due_ms(MillisecondsAfter(run.command().time(), step.seconds()));
  step.seconds() == 0 ? EraseLife(place.inode, txn)
                      : SetLife(place.inode, life, run.command().time(), txn);
  return OkStatus();
}

// The step names the inode and its time, so it removes neither a successor nor a file that was
// renewed meanwhile (rule T4).
Status ExpireFile(TransactionRun& run, const v1::Step& step, v1::StepResult&) {
  MetadataTransaction& txn = run.txn();
  const InodeId inode(step.inode());
  EraseTimer(step.timer(), step.due_ms(), inode, txn);
  const std::optional<v1::LifeRecord> life = FindLife(txn, inode);
  if (!life || (life->due_ms() != step.due_ms() && !MetaBugIs(MetaBug::kExpiresAfterRenewal))) {
    return OkStatus();
  }
  EraseLife(inode, txn);
  const PathPlace place{InodeId(life->directory()), life->name(), inode};
  ASSIGN_OR_RETURN(const auto entry, FindEntry(txn, place.directory, place.name));
  if (!entry || entry->inode() != inode.value) return OkStatus();
  ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadInode(txn, inode));
  return CheckNotFrozen(txn, record).ok() ? run.Unlink(place) : OkStatus();
}

}  // namespace cairn
