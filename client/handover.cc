#include "client/handover.h"

#include <fcntl.h>

#include <memory>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "client/metadata/conversions.h"
#include "common/printable.h"
#include "rpc/handover_fields.h"

namespace cairn::client {

// ---- Settling ----

// No other sync covers them, and the successor could not tell that a power loss has damaged them.
Status Handover::SyncUnlinkedFiles(Deadline deadline) {
  for (const FileStatePtr& file : mount_.files.Active()) {
    FileWriter& writer = file->writer();
    if (!writer.IsUnlinked()) continue;
    RETURN_IF_ERROR(writer.AwaitCommittedUntil(writer.StartFlush(), deadline));
    if (writer.HasHandles() && writer.Unsynced().HasOwnWrites()) {
      RETURN_IF_ERROR(writer.SyncWithin(deadline.Left()));
    }
  }
  return OkStatus();
}

Status Handover::Settle(Deadline deadline) {
  if (mount_.metadata.delegation().halted() || mount_.session.halted_users().any()) {
    return {ErrorCode::kIoError, "the mount has halted after a loss: run 'cairn resume' first"};
  }
  mount_.commits.SendNow();
  RETURN_IF_ERROR(parts_.write_back.SyncAccepted(deadline, EveryFile));
  RETURN_IF_ERROR(SyncUnlinkedFiles(deadline));
  parts_.held_jobs.ReleaseSynced();
  for (const FileStatePtr& file : mount_.files.All()) mount_.files.CloseIfIdle(file->id());
  RETURN_IF_ERROR(mount_.session.ReportOpens(InodeId(), deadline));
  mount_.session.FlushCloses(deadline);
  mount_.access_times.CommitAll(deadline);
  return mount_.metadata.delegation().Return(deadline);
}

// ---- Saving ----

Result<OpenFilePtr> Handover::SaveDescriptor(const OpenFilePtr& file, v1::SavedDescriptor& saved) {
  saved.set_inode(file->inode.value);
  saved.set_flags(file->flags);
  saved.set_handle(file->number);
  const OpenFilePtr leased = UnleasedOpens::LeasedIfAny(file);
  if (leased->session == kUnleased) {
    UnleasedOpens::Save(file, saved);
    return file;
  }
  OpenFilePtr newest = parts_.reopener.Newest(leased);
  if (newest->session != mount_.session.Current() ||
      !parts_.reopener.CheckNothingLost(leased).ok()) {
    return Fail(ErrorCode::kInUse, "{} is still open from a lost session: close it first",
                Printable(mount_.session.names().PathOf(file->inode)));
  }
  *saved.mutable_opener() = ToCaller(FileHandle::Of(newest).opener());
  FileHandle::Of(newest).SaveErrorCursors(saved);
  return newest;
}

// The mount has also opened files for itself. The leader finds out later that those are closed.
Status Handover::SaveFiles(v1::ClientHandover& saved) {
  absl::flat_hash_set<InodeId> open;
  for (const v1::SavedDescriptor& descriptor : saved.descriptors()) {
    if (!descriptor.has_unleased()) open.emplace(descriptor.inode());
  }
  for (const FileStatePtr& file : mount_.files.All()) {
    if (file->session() != mount_.session.Current()) continue;
    v1::SavedFile state;
    RETURN_IF_ERROR(file->writer().Save(state));
    state.set_had_lease(mount_.cache.MayRead(file->id()));
    if (open.erase(file->id()) > 0) {
      *saved.add_files() = std::move(state);
    } else if (state.is_intent_active() || !file->writer().HasHandles()) {
      return Status::Error(ErrorCode::kBusy, "inode {} is being closed", file->id());
    }
  }
  return open.empty() ? OkStatus() : Status(ErrorCode::kBusy, "the session has changed");
}

Status Handover::Save(const std::vector<OpenFilePtr>& files, v1::ClientHandover& saved) {
  if (!parts_.write_back.ListUnsynced().empty()) {
    return {ErrorCode::kBusy, "writes are not on disk yet"};
  }
  std::vector<const OpenFile*> handles;
  for (const OpenFilePtr& file : files) {
    ASSIGN_OR_RETURN(const OpenFilePtr handle, SaveDescriptor(file, *saved.add_descriptors()));
    handles.push_back(handle.get());
  }
  const bool needs_leases =
      mount_.options.buffers.consistency.level == Consistency::kStrong && !files.empty();
  if (needs_leases && !mount_.cache.IsRenewed()) {
    return {ErrorCode::kBusy, "no metaserver leader is answering"};
  }
  const SessionId session = mount_.session.Current();
  RETURN_IF_ERROR(SaveFiles(saved));
  RETURN_IF_ERROR(parts_.locks.Save(handles, *saved.mutable_locks()));
  RETURN_IF_ERROR(parts_.transactions.Save(*saved.mutable_locks()));
  RETURN_IF_ERROR(mount_.session.Save(*saved.mutable_session()));
  if (SessionId(saved.session().id()) != session || mount_.metadata.delegation().halted()) {
    return {ErrorCode::kBusy, "the session has changed"};
  }
  const Lapses::Renewal renewal = mount_.cache.lapses().LastRenewal();
  saved.set_leases_renewed(SaveTime(renewal.sent));
  saved.set_leader_term(renewal.term);
  saved.set_power_losses_checked_here(parts_.power.checked_here());
  saved.set_power_losses_checked_everywhere(parts_.power.checked_everywhere());
  saved.set_last_outage(SaveTime(parts_.interrupted_jobs.last_outage()));
  mount_.kernel.OnAllLeasesLost();  // The successor does not know which attributes the kernel has.
  return OkStatus();
}

// ---- Restoring ----

Result<OpenFilePtr> Handover::RestoreDescriptor(const v1::SavedDescriptor& saved,
                                                const v1::SavedFile* file) {
  const v1::Caller& caller = saved.opener();
  const Identity opener{
      caller.uid(), caller.gid(), {caller.groups().begin(), caller.groups().end()}};
  if (saved.has_unleased()) return parts_.unleased_opens.Restore(opener, saved);
  if (file == nullptr) {
    return Fail(ErrorCode::kCorruption, "the state of open inode {} is missing", saved.inode());
  }
  ASSIGN_OR_RETURN(const FileStatePtr state,
                   mount_.files.Acquire(file->entry(), mount_.session.Current()));
  if ((saved.flags() & O_ACCMODE) == O_RDONLY) state->writer().MakeHandleReader();
  if ((saved.flags() & O_ACCMODE) == O_RDWR) state->OnOpenForMapping();
  OpenFilePtr handle = std::make_shared<FileHandle>(state, opener, saved);
  parts_.reopener.Add(opener, handle);
  return handle;
}

Result<std::vector<OpenFilePtr>> Handover::Restore(const v1::ClientHandover& saved) {
  mount_.session.Restore(saved.session());
  mount_.cache.lapses().Inherit({RestoreTime(saved.leases_renewed()), saved.leader_term()});
  parts_.power.Inherit(saved.power_losses_checked_here(), saved.power_losses_checked_everywhere());
  parts_.interrupted_jobs.InheritOutage(RestoreTime(saved.last_outage()));
  absl::flat_hash_map<uint64_t, const v1::SavedFile*> by_inode;
  for (const v1::SavedFile& file : saved.files())
    by_inode[file.entry().attributes().inode()] = &file;
  std::vector<OpenFilePtr> files;
  std::vector<const OpenFile*> handles;
  for (const v1::SavedDescriptor& descriptor : saved.descriptors()) {
    ASSIGN_OR_RETURN(files.emplace_back(),
                     RestoreDescriptor(descriptor, by_inode[descriptor.inode()]));
    handles.push_back(files.back().get());
    files.back()->number = descriptor.handle();
  }
  for (const FileStatePtr& state : mount_.files.Active()) {
    const v1::SavedFile& file = *by_inode.at(state->id().value);
    state->writer().Restore(file);
    if (!file.had_lease()) state->pages()->OnForeignResize();  // The kernel may not have been told.
  }
  parts_.locks.Restore(mount_.session.Current(), handles, saved.locks());
  parts_.transactions.Restore(saved.locks());
  return files;
}

}  // namespace cairn::client
