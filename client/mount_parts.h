// The parts of a mount that the file system calls work with. file_system.cc owns them.
#pragma once

#include "client/cache/metadata_cache.h"
#include "client/file_system.h"
#include "client/file_table.h"
#include "client/metadata/access_times.h"
#include "client/metadata/near_full.h"

namespace cairn::client {

struct MountParts {
  const MountOptions& options;
  Session& session;
  MetadataClient& metadata;
  MetadataCache& cache;
  KernelInvalidator& kernel;
  AccessTimes& access_times;
  const NearFull& near_full;
  ChunkClient& chunks;
  FileTable& files;

  Status CheckWritable() const {
    return options.read_only ? Status(ErrorCode::kReadOnly, "the mount is read-only") : OkStatus();
  }
};

}  // namespace cairn::client
