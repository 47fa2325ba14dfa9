// Finds the ancestors of the threads that call the mount, and caches them briefly.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "fuse_client/process_table.h"

namespace cairn::fuse {

using ProcessReader = std::function<std::optional<ProcessIds>(uint32_t thread)>;

struct Lineage {
  std::vector<uint32_t> processes;  // The thread's own, and its ancestors.
  std::vector<uint32_t> reapers;    // Those of them that adopt orphans.
  uint32_t group = 0;
  std::string cgroup;
  bool is_complete = false;
  std::shared_ptr<const Lineage> starters;  // Of a container: those that may have started it.
  BootTime read{};
};

// Thread-safe.
class ProcessLineages {
 public:
  ProcessLineages(const Clock& clock, ProcessReader read_process)
      : clock_(clock), read_process_(std::move(read_process)) {}

  std::shared_ptr<const Lineage> Find(uint32_t thread);

 private:
  std::shared_ptr<const Lineage> FindContainerStarters();
  std::shared_ptr<const Lineage> FindCached(uint32_t thread);

  const Clock& clock_;
  const ProcessReader read_process_;
  absl::Mutex mu_;  // Not held while /proc is read.
  absl::flat_hash_map<uint32_t, std::shared_ptr<const Lineage>> lineages_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::fuse
