// The one table that decides which errors are retried, and the questions that callers ask of it.
// These answers also decide whether a mount keeps or drops buffered writes (decision 0056).
#pragma once

#include "common/status.h"

namespace cairn {

// What has to change before a failed request can succeed.
enum class RetryClass {
  kFinal,         // Nothing: this is the answer.
  kUnreachable,   // The server must respond. The request may have run.
  kNoLeader,      // The request must go to the current leader.
  kBusy,          // The server must finish other work. The request has not run.
  kStaleMap,      // One side needs a newer cluster map.
  kOutOfService,  // The cluster must recover replicas, the session or a valid certificate.
  kStaleAccess,   // The caller must refresh the file's generation or token, or check its session.
  kCancelled,     // One side stopped the call, usually to shut down. The request may have run.
};

// A code from a later release is final.
RetryClass RetryClassOf(ErrorCode code);

// Each of the next five includes the one before it.

// The server did not respond, so another replica is worth trying.
bool IsUnreachable(ErrorCode code);
// No server that may decide the request has responded.
bool IsTransient(ErrorCode code);
// The request was neither granted nor refused, and may be sent again as it is.
bool MayRetryUnchanged(ErrorCode code);
// The cluster cannot serve now, and nothing is wrong with the request. Buffered writes are kept.
bool IsOutage(ErrorCode code);
// Another attempt may succeed, possibly with a newer map, generation or token.
bool IsRetryable(ErrorCode code);

// Servers ask the first three questions of their own calls too. Unlike a mount, whose calls are
// cancelled when it ends, they treat a cancelled call as one without a response.

bool IsPeerUnreachable(ErrorCode code);
bool IsPeerOutcomeUnknown(ErrorCode code);
bool MayRetryPeerCall(ErrorCode code);
// The peer is healthy, but has another map or older work to finish.
bool IsPeerLagging(ErrorCode code);

}  // namespace cairn
