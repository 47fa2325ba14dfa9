#include "client/sync_without_open.h"

#include <fcntl.h>

#include <utility>

#include "client/write/file_contents.h"
#include "common/backoff.h"
#include "common/cluster_version.h"

namespace cairn::client {
namespace {

// Confined to one thread.
class SyncOnlyFile final : public ChunkFile {
 public:
  SyncOnlyFile(const v1::EntryResponse& entry, SessionId session)
      : ChunkFile(InodeId(entry.attributes().inode()), session) {
    contents_.Update(entry);
    tokens().Learn(entry.token(), O_RDONLY, v1::Caller());
  }

  const RunSet& chunks() const { return contents_.committed_chunks(); }

  v1::Layout layout() const override { return contents_.map().layout(); }
  uint32_t chunk_size() const override { return contents_.chunk_size(); }
  v1::ChunkAddress AddressOf(uint32_t index) const override { return contents_.AddressOf(index); }
  bool HasChunk(uint32_t index) const override { return chunks().Contains(index); }
  bool NeedsReservation(uint64_t, uint64_t) const override { return false; }
  void Learn(const v1::EntryResponse& entry) override { contents_.Update(entry); }
  void NoteProgress() override {}

 private:
  FileContents contents_;
};

// The reply bypasses the cache, which would take its token for one that reads.
Result<v1::EntryResponse> FetchWithSyncToken(const MountParts& mount, InodeId inode,
                                             SessionId session, Deadline deadline) {
  RETURN_IF_ERROR(mount.metadata.delegation().AwaitChangesOf(inode, deadline));
  v1::GetAttributesRequest request;
  request.set_inode(inode.value);
  request.set_session(session.value);
  request.set_to_read(true);
  request.set_wants_sync_token(true);
  for (Backoff backoff;;) {
    Result<v1::EntryResponse> entry =
        mount.metadata.QueryOnce<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request, deadline);
    if (entry || entry.error().code() != ErrorCode::kBusy || !backoff.Sleep(deadline)) return entry;
  }
}

}  // namespace

Status SyncWithoutOpen(const MountParts& mount, InodeId inode) {
  if (mount.session.cluster_version() < kSharedHostsClusterVersion)
    return {ErrorCode::kNotSupported, "syncing an unreadable file requires cluster version 4"};
  const Deadline deadline = Deadline::After(mount.options.timeout);
  ASSIGN_OR_RETURN(const SessionId session, mount.session.Ensure(deadline));
  ASSIGN_OR_RETURN(const v1::EntryResponse entry,
                   FetchWithSyncToken(mount, inode, session, deadline));
  SyncOnlyFile file(entry, session);
  UnsyncedChunks all;
  all.AddUnknown(file.chunks());
  return mount.chunks.Sync(file, std::move(all), mount.options.timeout).status;
}

}  // namespace cairn::client
