// Reads /proc with the process ids of the caller's PID namespace. After `unshare --pid` without
// `--mount-proc`, /proc has those of an outer one.
#pragma once

#include <sys/types.h>

#include <map>
#include <string>
#include <vector>

namespace cairn {

// The directory does not exist if the process is gone.
std::string ProcPathOf(pid_t process);
std::multimap<pid_t, pid_t> ReadChildrenByParent();
std::vector<pid_t> ListDescendants(std::multimap<pid_t, pid_t> children, pid_t ancestor);

}  // namespace cairn
