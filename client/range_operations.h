// The calls fallocate, lseek and copy_file_range. file_system.h describes them.
#pragma once

#include "client/file_operations.h"
#include "client/ranges/range_writer.h"
#include "client/read/hole_finder.h"

namespace cairn::client {

// Thread-safe.
class RangeOperations {
 public:
  struct Source {
    FileHandle& handle;
    uint64_t offset;
    uint64_t length;
  };

  RangeOperations(const MountParts& mount, MetadataOperations& names, FileOperations& files)
      : mount_(mount),
        names_(names),
        files_(files),
        ranges_(&mount.chunks, mount.options.timeout),
        holes_(&mount.chunks, mount.options.timeout) {}

  Status Allocate(uint32_t uid, FileHandle& handle, int mode, uint64_t offset, uint64_t length);
  Result<uint64_t> Seek(FileHandle& handle, uint64_t offset, int whence);
  Status FindOrigins(FileHandle& handle, FileOrigins& origins);
  Result<uint64_t> CopyRange(uint32_t uid, const Source& from, FileHandle& to, uint64_t offset);

 private:
  // Refuses a large allocation that cannot fit, before it fills a disk in vain.
  Status CheckRoom(FileWriter& file, uint64_t begin, uint64_t end);
  // Has the kernel write back the dirty pages of what looks like a hole. Returns whether the file
  // was written since its write count was `known`.
  bool WriteBackPages(FileState& state, uint64_t known, uint64_t begin, uint64_t end);
  Result<uint64_t> SeekData(FileState& state, uint64_t offset);
  Result<uint64_t> SeekHole(FileState& state, uint64_t offset);
  // Returns how long the target is to be as a clone of the source, or 0 if it is to be copied.
  uint64_t PlanClone(const Source& from, FileHandle& to, uint64_t offset);
  Status SendClone(uint32_t uid, FileWriter& source, FileWriter& target, uint64_t length);
  // Has the target share the chunks of the source. Returns 0 if the bytes have to be copied.
  Result<uint64_t> Clone(uint32_t uid, const Source& from, FileHandle& to, uint64_t offset);
  Result<uint64_t> CopyPart(uint32_t uid, Source from, FileHandle& to, uint64_t offset);
  // Copies at most one window by reading and writing it.
  Result<uint64_t> CopyThrough(uint32_t uid, const Source& from, FileHandle& to, uint64_t offset);
  // Copies between chunkservers. REQUIRES: both offsets are aligned, and a whole block is left.
  Result<uint64_t> CopyBlocks(uint32_t uid, const Source& from, FileHandle& to, uint64_t offset);

  const MountParts mount_;
  MetadataOperations& names_;
  FileOperations& files_;
  RangeWriter ranges_;
  const HoleFinder holes_;
};

}  // namespace cairn::client
