// What every FUSE callback needs: the file system behind the request, the caller, the answers. Each
// callback builds the caller, calls client/, fills the reply; nothing else lives in this folder.
#pragma once

#define FUSE_USE_VERSION 314
#include <fuse_lowlevel.h>

#include <functional>
#include <memory>

#include "client/file_system.h"
#include "fuse_client/deletion_tracker.h"
#include "fuse_client/descriptor_calls.h"
#include "fuse_client/directory_nodes.h"
#include "fuse_client/handle_table.h"
#include "fuse_client/inode_generations.h"
#include "fuse_client/write_scopes.h"
#include "monitoring/diagnostics.h"

namespace cairn::fuse {

class DirectoryStream;
struct Handle;
class KernelLink;
class KernelNames;
class MountEnd;
class MountUpgrade;

// What libfuse hands to every callback.
struct MountContext {
  MountedFileSystem& files;
  std::function<void()> on_answering;
  KernelLink* link = nullptr;
  Duration timeout{};  // for writing back
  MountEnd* end = nullptr;  // may be null
  bool allows_commands = true;
  Diagnostics* diagnostics = nullptr;  // If it is set, so is the meter.
  RecordStore* records = nullptr;      // may be null
  MountUpgrade* upgrade = nullptr;     // may be null
  HandleTable<Handle> open_files{1};
  HandleTable<DirectoryStream> open_directories{2};
  std::shared_ptr<ReplyGate> late_replies = std::make_shared<ReplyGate>();
  ChangeKeys change_keys{};
  ChangeKeys directory_keys{};
  SystemClock clock{};
  DeletionTracker deletions{clock, ReadProcessInfo, records};
  InodeGenerations generations{records};
  WriteScopes scopes{files, clock, ReadProcessIdsAndCgroup, records};
};

inline MountContext& ContextOf(fuse_req_t request) {
  return *static_cast<MountContext*>(fuse_req_userdata(request));
}
MountedFileSystem& FileSystemOf(fuse_req_t request);
KernelLink& KernelLinkOf(fuse_req_t request);
KernelNames& NamesOf(fuse_req_t request);
DeletionTracker& DeletionsOf(fuse_req_t request);
WriteScopes& ScopesOf(fuse_req_t request);
// close(2) does not wait for the release of its handle. This briefly waits for those under way.
void AwaitReleases(fuse_req_t request);
// Records for the scopes that the caller has written the file.
void NoteWritten(fuse_req_t request, fuse_ino_t inode, bool changes_bytes = true);
WriteScopes::Actor CallingActor();

// REQUIRES: `directory` is the handle of one.
std::shared_ptr<DescriptorCalls> CallsOf(fuse_req_t request, const fuse_file_info* directory);
// The request only waits, so a successor may serve it again.
void AllowRepeat(fuse_req_t request);
// The request changes nothing, so it is served again after a crash. An upgrade waits for it.
void AllowRepeatAfterCrash(fuse_req_t request);

// Returns the file's dead handles if a mapping that may be theirs shares the kernel's inode.
std::vector<uint64_t> FindDeadMappers(fuse_req_t request, InodeId inode);
// Returns the generation for a reply that names the file. It is a new one if that is the case.
uint64_t ChooseGeneration(fuse_req_t request, InodeId inode);
// Must precede the reply that hands out a descriptor of the inode.
void BeforeOpenReply(fuse_req_t request, InodeId inode);

// The calling process. Supplementary groups are read only for callers whom mode bits can refuse.
Identity CallerOf(fuse_req_t request);
Identity CallerWithoutGroups(fuse_req_t request);
Identity CallerWithGroups(fuse_req_t request);

// Returns whether the caller is an ordinary user who is known to own the directory. Groups do not
// matter to its owner, and reading them from /proc takes as long as the rest of a call.
bool IsByOwnerOf(fuse_req_t request, InodeId directory);

// Makes a call that needs only rights to the directory, which may just have got another owner.
template <typename Call>
auto AsCallerIn(fuse_req_t request, InodeId directory, const Call& call) {
  if (IsByOwnerOf(request, directory)) {
    auto result = call(CallerWithoutGroups(request));
    const ErrorCode code = internal::StatusOf(result).code();
    if (code != ErrorCode::kAccessDenied) return result;
  }
  return call(CallerOf(request));
}

// Returns null unless the calling thread has pinned the inode in a retry.
PinnedInodePtr FindPin(fuse_req_t request, fuse_ino_t inode);

// Returns `result`, unless the inode is gone and the caller's pin of it can answer instead.
template <typename Outcome, typename FromPin>
Outcome OrFromPin(fuse_req_t request, fuse_ino_t inode, Outcome result, const FromPin& from_pin) {
  if (internal::StatusOf(result).code() != ErrorCode::kStaleHandle) return result;
  const PinnedInodePtr pin = FindPin(request, inode);
  if (pin == nullptr) return result;
  return from_pin(*pin);
}

Status CheckCallerAccess(fuse_req_t request, fuse_ino_t inode, uint32_t mask);

inline InodeId InodeOf(fuse_ino_t inode) {
  return InodeId{inode};
}

inline double Seconds(Duration time) {
  return std::chrono::duration<double>(time).count();
}

// The kernel may keep neither the name nor the attributes.
fuse_entry_param EntryParameters(const struct stat& attributes);

// The attributes of a directory let the kernel use the names in it. This waits until the revoked
// ones have expired (rule L3), and must precede each lookup or getattr reply. Only a getattr
// may get ESTALE instead: a failed lookup would detach the mounts below the directory.
Result<Entry> AfterRevokedNames(fuse_req_t request, Result<Entry> entry, bool is_getattr = false);
// Makes the kernel look up every file again.
void RevokeFileNames(fuse_req_t request);

void ReplyStatus(fuse_req_t request, const Status& status);
// REQUIRES: the entry is no directory.
void ReplyEntry(fuse_req_t request, const Result<Entry>& entry);
// Only a name that KernelNames tracks, or that needs no lease, may have a timeout. The attributes
// of an inode that is new to the kernel get one only if the entry has `name_valid`.
void ReplyEntry(fuse_req_t request, const DirectoryNodes::Lookup& lookup,
                const Result<Entry>& entry, Duration name_timeout = {});
// Returns how long the kernel may cache these attributes of the request's node.
double AttributeTimeout(fuse_req_t request, const Entry& entry);
void ReplyAttributes(fuse_req_t request, const Result<Entry>& entry);
// Answers a getxattr of one of the attributes that sync (common/mount_request.h).
void AnswerSyncRequest(fuse_req_t request, InodeId inode, size_t size, std::string_view name);
// REQUIRES: `file` is the handle of the directory.
void AnswerMountCall(fuse_req_t request, InodeId directory, const fuse_file_info* file,
                     const MountCall& call);

// One function per callback family fills its part of the table.
void AddNameOperations(fuse_lowlevel_ops& operations);
void AddAttributeOperations(fuse_lowlevel_ops& operations);
void AddDirectoryOperations(fuse_lowlevel_ops& operations);
void AddFileOperations(fuse_lowlevel_ops& operations);
void AddRangeOperations(fuse_lowlevel_ops& operations);
void AddXattrOperations(fuse_lowlevel_ops& operations);
void AddIoctlOperations(fuse_lowlevel_ops& operations);
void AddLockOperations(fuse_lowlevel_ops& operations);

}  // namespace cairn::fuse
