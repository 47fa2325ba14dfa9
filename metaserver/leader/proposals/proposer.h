// The stages "recall" and "propose" of a change.
#pragma once

#include <functional>

#include "metaserver/leader/proposals/quota_watch.h"
#include "metaserver/leader/proposals/write_gate.h"
#include "metaserver/leader/sessions/lease_table.h"
#include "metaserver/leader/sessions/notices.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// Returns whether the command changes an existing file without regard to its size and contents.
bool ChangesOnlyMetadata(const v1::Command& command);

// Thread-safe. No call waits: each continues in `done`.
class Proposer {
 public:
  // The error of an outcome comes as an error of the result.
  using Done = std::function<void(const Result<v1::Outcome>&)>;

  Proposer(ReplicatedState& state, Notices& notices, LeaseTable& leases, QuotaWatch& quotas)
      : state_(state), notices_(notices), leases_(leases), quotas_(quotas), gate_(state) {}

  // Proposes when no other session has a lease on the inodes that the command names. None gets one
  // until `done` has returned.
  void RecallAndPropose(SessionId session, v1::Command command, Done done);
  // Proposes a command that needs no recall, or for which `change` keeps the other sessions away.
  // It may first wait at the gate.
  void Propose(v1::Command command, Done done, LeaseTable::Change change = nullptr);

  // Tells the sessions whose requests for locks wait no longer because of a command. Propose() does
  // so for its own.
  void TellWoken(const v1::Outcome& outcome);

  WriteGate& gate() { return gate_; }
  QuotaWatch& quotas() { return quotas_; }

 private:
  ReplicatedState& state_;
  Notices& notices_;
  LeaseTable& leases_;
  QuotaWatch& quotas_;
  WriteGate gate_;
};

}  // namespace cairn
