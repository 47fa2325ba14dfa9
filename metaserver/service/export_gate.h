// Holds the calls of client certificates to their exports, before any handler of the Metadata
// service sees them (decision 0016). Calls of all other peers pass unchanged.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "metaserver/replicated_state.h"
#include "metaserver/service/export_scope.h"
#include "metaserver/service/token_issuer.h"
#include "metaserver/sessions/session_table.h"
#include "rpc/dispatcher.h"

namespace cairn {

// The files that a session claims to hold open when it is opened again.
struct ClaimedFiles {
  std::vector<InodeId> held;
  std::vector<InodeId> unnamed;  // held only if their orphan rows say so
};

// Thread-safe. Must outlive the calls that it has admitted.
class ExportGate {
 public:
  ExportGate(ReplicatedState& state, const SessionTable& sessions, TokenIssuer& tokens)
      : state_(state), sessions_(sessions), tokens_(tokens) {}

  // The call to give to the handler: its caller is squashed and its answer is filtered.
  // kAccessDenied: no export, or an inode outside it; kReadOnly; kUnknownSession: the session was
  // not opened under the export as it is now; kStaleHandle: the inode has no name.
  Result<std::shared_ptr<ServerCall>> Admit(v1::Method method, std::shared_ptr<ServerCall> call);

  // Ties a session that is being opened to the export of `peer`, which it returns, and drops the
  // files that the export does not cover. Errors as of FindExport; kNotFound: the export's
  // directory was removed.
  Result<std::optional<v1::Export>> BindSession(const PeerIdentity& peer,
                                                v1::OpenSessionCommand& open, ClaimedFiles& files);

 private:
  class ConfinedCall;

  ReplicatedState& state_;
  const SessionTable& sessions_;
  TokenIssuer& tokens_;
  LinkCache links_;
};

}  // namespace cairn
