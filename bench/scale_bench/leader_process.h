// A real metaserver, alone in its group, in a process of its own so that its cost can be read.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <string>

#include "common/status.h"
#include "rpc/address.h"
#include "rpc/tls.h"

namespace cairn::bench {

class LeaderProcess {
 public:
  // It forks, so no other thread may run yet. The server keeps its data in `directory`.
  static Result<std::unique_ptr<LeaderProcess>> Start(const std::string& directory,
                                                      const TlsFiles& tls);
  LeaderProcess(pid_t pid, uint16_t port) : pid_(pid), port_(port) {}
  ~LeaderProcess();
  LeaderProcess(const LeaderProcess&) = delete;
  LeaderProcess& operator=(const LeaderProcess&) = delete;

  Address address() const { return {"127.0.0.1", port_, ""}; }
  double CpuSeconds() const;
  // The memory that is not backed by files.
  double MemoryMebibytes() const;

 private:
  const pid_t pid_;
  const uint16_t port_;
};

}  // namespace cairn::bench
