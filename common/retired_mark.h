// The file that keeps a metaserver from starting after another cluster has taken over the disks of
// its own (decision 0033, docs/formats/data_directory.md).
#pragma once

#include <string>

#include "common/file.h"
#include "common/file_presence.h"
#include "common/printable.h"
#include "common/status.h"

namespace cairn {

// Durable on return. `successor` is the id of the cluster that has the disks now.
inline Status MarkRetired(FileSystem& files, const std::string& directory,
                          const std::string& successor) {
  return ReplaceFile(files, directory + "/retired", successor + "\n");
}

// kWrongCluster. It says what has happened and what to do.
inline Status RetiredStatus(const std::string& directory, const std::string& successor) {
  return Status::Error(
      ErrorCode::kWrongCluster,
      "{0} is retired, because cluster {1} has taken over its disks. Keep the directory until that "
      "cluster works. To use this host as a metaserver again, start it on a new directory and run "
      "'cairn meta add'. If that cluster never went into service and is gone, delete {0}/retired",
      directory, Printable(successor));
}

// A mark that names the cluster `unless_by` does not count.
inline Status CheckNotRetired(FileSystem& files, const std::string& directory,
                              const std::string& unless_by = "") {
  const std::string path = directory + "/retired";
  ASSIGN_OR_RETURN(const bool is_retired, HasFile(files, path));
  if (!is_retired) return OkStatus();
  const std::string text = LoadFile(files, path).value_or("(unknown)");
  const std::string successor = text.substr(0, text.find('\n'));
  if (!unless_by.empty() && successor == unless_by) return OkStatus();
  return RetiredStatus(directory, successor);
}

}  // namespace cairn
