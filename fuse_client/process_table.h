// Tells who a process's parent is, and which files of one mount it has open.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/ids.h"

namespace cairn::fuse {

// All ids are those of the mount's own pid namespace, in which the kernel also names callers.
struct ProcessIds {
  uint32_t process = 0;
  uint32_t parent = 0;  // It is 0 for the first process of the namespace.
  uint32_t group = 0;
  std::string cgroup{};
  bool is_container_shim = false;  // It is the parent of a container that a daemon has started.
  bool adopts_orphans = false;     // It is process 1, or a program known to be a subreaper.
};

struct ProcessInfo {
  ProcessIds ids;
  uint64_t start_ticks = 0;  // Tells apart processes that have had the same id.
  std::string name;
};

// Describes the thread's process. Returns nullopt if it has ended or is hidden.
std::optional<ProcessInfo> ReadProcessInfo(uint32_t thread);
std::optional<ProcessIds> ReadProcessIds(uint32_t thread);
std::optional<ProcessIds> ReadProcessIdsAndCgroup(uint32_t thread);
// Lists the children of the process's first thread, which gets the orphans.
std::vector<uint32_t> ListChildrenOf(uint32_t process);
// Lists the running commands, such as `docker run`, that have a daemon start containers.
std::vector<uint32_t> ListContainerClients();

struct OpenInodes {
  std::set<InodeId> inodes;
  bool complete = true;  // It is false if some descriptors may not be looked at.
};

// Thread-safe.
class ProcessTable {
 public:
  virtual ~ProcessTable() = default;

  // Returns nullopt if the thread has ended or is hidden.
  virtual std::optional<ProcessIds> IdsOf(uint32_t thread) const = 0;
  virtual OpenInodes OpenInodesOf(uint32_t process) const = 0;
  virtual std::vector<uint32_t> ListProcesses() const = 0;
};

// Reads /proc. It opens no file of the mount and sends it no request, so a callback may use it.
class ProcDirectory final : public ProcessTable {
 public:
  // `device` is the mount's, as in "0:57". REQUIRES: no other thread uses this object yet.
  void SetDevice(std::string device) { device_ = std::move(device); }

  std::optional<ProcessIds> IdsOf(uint32_t thread) const override;
  OpenInodes OpenInodesOf(uint32_t process) const override;
  std::vector<uint32_t> ListProcesses() const override;
  // Returns whether a visible process has a shared mapping through which it may write the file. It
  // waits for the processes that are changing their mappings.
  bool IsMappedWritable(InodeId inode) const;

 private:
  std::string device_;
};

}  // namespace cairn::fuse
