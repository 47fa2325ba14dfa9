// One row for each method: who may call it, and which server answers it.
#pragma once

#include <cstdint>

#include "cairn/v1/methods.pb.h"

namespace cairn {

struct MethodTraits {
  enum Caller : uint32_t {
    // The holders of a certificate with that role.
    kMetaservers = 1 << 0,
    kChunkservers = 1 << 1,
    kClients = 1 << 2,
    kAdmins = 1 << 3,
    // Ordinary users at a metaserver's UNIX socket. A chunkserver checks their tokens instead.
    kLocalUsers = 1 << 4,

    kMounts = kClients | kAdmins,
    kServers = kMetaservers | kChunkservers,
  };
  enum class ServedBy {
    kAnyServer,  // The handler itself asks for the leader if it needs one.
    kLeader,     // Only the leader of a founded cluster runs the handler.
  };

  bool Allows(Caller caller) const { return (callers & caller) != 0; }

  uint32_t callers;
  ServedBy served_by;
};

MethodTraits TraitsOf(v1::Method method);

}  // namespace cairn
