// The calls on names, attributes and extended attributes. Each is answered from the cache if a
// lease allows that, and by the leader otherwise. file_system.h describes them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/metadata/conversions.h"
#include "client/mount_parts.h"
#include "client/read/directory_readahead.h"
#include "namespace/snapshot_ids.h"

namespace cairn::client {

inline Status CheckNotInSnapshot(InodeId inode) {
  if (!IsInSnapshot(inode)) return OkStatus();
  return {ErrorCode::kReadOnly, "a snapshot cannot be changed"};
}

// Thread-safe.
class MetadataOperations {
 public:
  explicit MetadataOperations(const MountParts& mount) : mount_(mount) {}

  Result<Entry> Lookup(const Identity& who, InodeId parent, std::string_view name);
  Result<Entry> GetAttributes(InodeId inode);
  // Returns cached attributes that the kernel may cache too, unless the file has handles.
  std::optional<Entry> FindCacheable(InodeId inode) const;
  // Does the same, also for an open file.
  std::optional<Entry> FindLeased(InodeId inode) const;
  Result<Entry> SetAttributesOf(const Identity& who, InodeId inode, const AttributeChanges& change);
  Status CheckAccess(const Identity& who, InodeId inode, uint32_t mask);
  Result<Entry> MakeNode(const Identity& who, InodeId parent, std::string_view name, uint32_t mode,
                         uint64_t device);
  Result<Entry> MakeDirectory(const Identity& who, InodeId parent, std::string_view name,
                              uint32_t mode);
  Result<Entry> MakeSymlink(const Identity& who, InodeId parent, std::string_view name,
                            std::string_view target);
  Result<Entry> Link(const Identity& who, InodeId inode, InodeId new_parent,
                     std::string_view new_name);
  Status Unlink(const Identity& who, InodeId parent, std::string_view name);
  Status RemoveDirectory(const Identity& who, InodeId parent, std::string_view name);
  Status Rename(const Identity& who, InodeId parent, std::string_view name, InodeId new_parent,
                std::string_view new_name, uint32_t flags);
  Result<std::string> ReadSymlink(InodeId inode);
  Result<std::vector<DirectoryItem>> ReadDirectory(const Identity& who, InodeId inode,
                                                   uint64_t cookie, uint32_t limit,
                                                   bool attributes);
  Result<std::string> GetXattr(const Identity& who, InodeId inode, std::string_view name);
  Result<std::vector<std::string>> ListXattrs(const Identity& who, InodeId inode);
  // Makes a change that names one inode and needs nothing else from the mount.
  template <typename Request>
  Status ChangeInode(const Identity& who, v1::Method method, InodeId inode, Request request);
  Result<FileSystemSpace> Space(InodeId inode);
  // Waits until the queued changes are committed, and reports if some of the inode were lost.
  // `opened_under` is 0 for a directory.
  Status SyncChanges(InodeId inode, SessionId opened_under);

  // See DirectoryReadahead::FindTarget.
  std::optional<PrefetchTarget> FindPrefetchTarget(const Identity& who, const ListedFile& file,
                                                   Deadline deadline);

  // The calls on open files use these too.

  // Checks, without a round trip, that the name is valid and that it may be changed here.
  Status CheckChange(InodeId parent, std::string_view name) const;
  // With a `reader`, it is part of a lookup, and the reply may bring a token to open the file.
  Result<v1::EntryResponse> FetchAttributes(InodeId inode, const Identity* reader = nullptr,
                                            std::optional<Deadline> deadline = std::nullopt);
  // Returns the entry as programs are to see it, with this mount's uncommitted changes on top.
  Entry ToEntry(v1::EntryResponse response) const;
  // Records what `name` stands for at the directory's version in `also`. A child of 0 means that
  // the name is absent, and nullopt that it is unknown.
  void CacheName(const google::protobuf::RepeatedPtrField<v1::Witness>& also, InodeId directory,
                 std::string_view name, std::optional<InodeId> child);

 private:
  // Returns what the cache or the delegation knows of a name.
  std::optional<DelegatedName> FindKnownName(InodeId parent, std::string_view name) const;
  void NoteIfDirectory(const v1::EntryResponse& entry, InodeId parent, std::string_view name) const;
  // Refuses to remove, move or replace the directory that lists snapshots.
  Status CheckNotListing(const Identity& who, InodeId parent, std::string_view name);
  // These two try the cache first.
  Result<v1::EntryResponse> FindEntry(const Identity& who, InodeId parent, std::string_view name);
  Result<v1::EntryResponse> FindAttributes(InodeId inode, const Identity* reader = nullptr);
  // The kernel lists most of a large directory without attributes. Once a program works through
  // such names, this fetches their attributes and tokens a page at a time.
  void PrefetchAround(const Identity& who, InodeId parent, std::string_view name);
  // Does the same for a directory that was not listed, once lookups keep missing in it.
  void PrefetchAfterMiss(const Identity& who, InodeId parent);
  Result<v1::ReadDirectoryResponse> PrefetchPage(const Identity& who, InodeId directory,
                                                 ListingPage page);
  // Completes and sends the request, and caches the reply.
  Result<v1::ReadDirectoryResponse> FetchListing(const Identity& who,
                                                 v1::ReadDirectoryRequest request,
                                                 Duration timeout);
  // Returns the file if programs have it open and recalls arrive, and null otherwise.
  FileStatePtr FindInUse(InodeId inode) const;
  Result<v1::EntryResponse> FetchEntry(const Identity& who, InodeId parent, std::string_view name);
  FileWriter::Reconciled Reconcile(v1::EntryResponse& response) const;
  // Like ToEntry, and lets the kernel cache the attributes while the lease lasts.
  Entry ToCacheableEntry(v1::EntryResponse response) const;

  template <typename Request>
  Result<Entry> MakeEntry(const Identity& who, v1::Method method, Request request);
  // Sends a request that removes `name`. If its file is idle here, the same request closes it.
  template <typename Request>
  Result<v1::RemovedResponse> Remove(MetadataClient& admitted, v1::Method method, Request request,
                                     InodeId parent, std::string_view name);
  // Commits the source of a rename that replaces a file. It fails if writes were lost, because the
  // file that would be replaced is then the only good one.
  Status FlushBeforeReplacing(const Identity& who, InodeId parent, std::string_view name,
                              InodeId new_parent, std::string_view new_name);

  // A quota judges a file by its committed size, so these commit what would come under another.
  // The second returns whether the two directories lie under different quotas.
  Status FlushIfQuotas(InodeId inode);
  Result<bool> FlushBeforeMoving(const Identity& who, const v1::RenameRequest& request);
  // For the change feed: an open file must not arrive, and a tree's closed files arrive with it.
  void PrepareArrival(InodeId moved);
  void NoteMoved(const v1::RemovedResponse& moved, InodeId parent, InodeId new_parent,
                 bool changes_quotas);

  // Does the same for queued changes. The program that renames may not be the one that resumed.
  Status CheckNoChangesLost(const Identity& who, InodeId parent, std::string_view name);
  // Returns whether the commit of buffered writes would undo the change.
  static bool MustFollowWrites(const v1::SetXattrRequest& request);
  static bool MustFollowWrites(const google::protobuf::MessageLite&) { return false; }
  // Returns attributes from which a question about `name` can be answered without a round trip.
  std::optional<v1::Attributes> AttributesForXattr(InodeId inode, std::string_view name) const;

  const MountParts mount_;
};

template <typename Request>
Status MetadataOperations::ChangeInode(const Identity& who, v1::Method method, InodeId inode,
                                       Request request) {
  *request.mutable_caller() = ToCaller(who);
  request.set_inode(inode.value);
  RETURN_IF_ERROR(CheckNotInSnapshot(inode));
  ASSIGN_OR_RETURN(MetadataClient admitted, mount_.Admit(who));
  const FileStatePtr file = mount_.files.Find(inode);
  if (file != nullptr && MustFollowWrites(request)) RETURN_IF_ERROR(file->writer().Flush());
  ASSIGN_OR_RETURN(auto response, admitted.Change<v1::EntryResponse>(method, std::move(request)));
  if (file != nullptr) file->writer().LearnOwnChange(response);
  return OkStatus();
}

}  // namespace cairn::client
