// Checks a data directory that is marked as failed, and takes the mark away. It works on the disk's
// own host, for both kinds of server, and needs no cluster.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "common/data_directory.h"
#include "common/file.h"
#include "common/status.h"

namespace cairn {

struct Readmission {
  IdentityFile disk;
  bool was_marked = false;
  uint64_t files = 0;  // So many were read from the disk, past the page cache.
  uint64_t bytes = 0;
};

// The mark stays unless the disk keeps a new file and gives back every file that it has. Contents
// are not judged here: the server verifies what it reads. kInUse: a process uses the directory.
Result<Readmission> Readmit(FileSystem& files, const std::string& directory,
                            const std::function<void(const Readmission&)>& progress);

}  // namespace cairn
