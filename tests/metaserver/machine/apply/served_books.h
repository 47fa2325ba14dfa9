// A leader in memory that keeps the books.
#pragma once

#include <string>
#include <vector>

#include "tests/support/memory_metaserver.h"

namespace cairn::testing {

class ServedBooks {
 public:
  explicit ServedBooks(uint32_t version = kMaxClusterVersion)
      : leader_(entries_, clock_, Term(1), nullptr, {.version = version}) {}

  ReplicatedState& state() { return leader_.state(); }
  uint64_t MakeDirectory(uint64_t parent, const std::string& name) {
    v1::Command command;
    command.mutable_make_directory()->set_parent(parent);
    command.mutable_make_directory()->set_name(name);
    return state().ProposeAndWait(command).value().inode();
  }

 private:
  ManualClock clock_;
  std::vector<LogEntry> entries_;
  MemoryMetaserver leader_;
};

}  // namespace cairn::testing
