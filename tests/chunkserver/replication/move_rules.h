// A scenario for each rule of moves that has a seeded bug. It holds unless that bug is switched on.
#pragma once

#include <ostream>
#include <span>

#include "chunkserver/replication/core/seeded_bug.h"
#include "tests/chunkserver/replication/move_cluster.h"

namespace cairn {

struct MoveRule {
  const char* name;
  ReplicationBug bug;
  bool (*holds)(MoveCluster& cluster);
};

inline void PrintTo(const MoveRule& rule, std::ostream* out) {
  *out << rule.name;
}

std::span<const MoveRule> MoveRules();

}  // namespace cairn
