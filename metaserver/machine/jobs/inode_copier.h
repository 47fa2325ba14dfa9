// Makes the copy of one inode for a job, and decides who may have it and who owns it. Pure.
#pragma once

#include <cstdint>

#include "metaserver/machine/jobs/tree_source.h"

namespace cairn {

// Takes a number that no other inode has had (rule M1).
InodeId TakeInodeNumber(MetadataTransaction& txn);

// Records that the directory succeeds another one, unless it has too many predecessors.
void AddFormerInode(uint64_t former, v1::InodeRecord& directory);

// Thread-compatible. Its arguments must outlive it.
class InodeCopier {
 public:
  // The result of the job is to lie in `directory`.
  InodeCopier(const v1::TreeJobOrder& order, const v1::InodeRecord& directory, const v1::Time& now);

  // Returns kAccessDenied if the caller cannot read it, and kPermission for a device.
  Status CheckRights(const v1::InodeRecord& source) const;
  // Writes the extended attributes. The caller then adds the inode, which has the links of one
  // name.
  Result<v1::InodeRecord> Copy(const SourceEntry& source, MetadataTransaction& txn) const;

 private:
  void SetOwners(v1::Attributes& attributes) const;
  bool Keeps(const v1::XattrRecord& xattr) const;

  const v1::TreeJobOrder& order_;
  const v1::Time& now_;
  const uint32_t new_group_;  // A file that the caller made in the directory would have it.
};

}  // namespace cairn
