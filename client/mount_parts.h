// The parts of a mount that the file system calls work with. mount.h owns them.
#pragma once

#include "client/cache/metadata_cache.h"
#include "client/file_system.h"
#include "client/file_table.h"
#include "client/metadata/access_times.h"
#include "client/metadata/near_full.h"
#include "client/write/commit_batcher.h"

namespace cairn::client {

struct MountParts {
  const MountOptions& options;
  Session& session;
  MetadataClient& metadata;
  MetadataCache& cache;
  KernelInvalidator& kernel;
  AccessTimes& access_times;
  NearFull& near_full;
  ChunkClient& chunks;
  FileTable& files;
  CommitBatcher& commits;

  Status CheckWritable() const {
    if (options.read_only) return Status(ErrorCode::kReadOnly, "the mount is read-only");
    Delegation& delegation = metadata.delegation();
    return delegation.halted() ? delegation.CheckNotHalted() : OkStatus();
  }
  Status CheckWritableBy(uint32_t user) const {
    RETURN_IF_ERROR(CheckWritable());
    return session.halted_users().Check(user);
  }
  // Returns whether a truncation to `size` may free space. It asks no server.
  bool MayHaveBlocksPast(InodeId inode, uint64_t size) const {
    const FileStatePtr file = files.Find(inode);
    const std::optional<v1::Attributes> known =
        file != nullptr ? file->writer().CommittedAttributes() : cache.FindAttributes(inode);
    return !known || known->size() / kBlockSize > size / kBlockSize;
  }
  // Every change of names or attributes, and every open for writing, goes through the client that
  // this returns. That client must not outlive `who`.
  Result<MetadataClient> Admit(const Identity& who) const {
    RETURN_IF_ERROR(CheckWritableBy(who.uid));
    return metadata.Admit([this, &who]() -> Status {
      RETURN_IF_ERROR(metadata.delegation().CheckNotHalted());
      return who.check_change ? who.check_change() : OkStatus();
    });
  }
};

}  // namespace cairn::client
