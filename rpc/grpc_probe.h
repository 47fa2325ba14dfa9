// Finds out why gRPC cannot connect. gRPC itself reports a refused certificate, a wrong port and a
// server that is down all as UNAVAILABLE.
#pragma once

#include "common/clock.h"
#include "common/status.h"
#include "rpc/address.h"
#include "rpc/tls.h"

namespace cairn {

// Makes a TLS handshake with `address`. Returns kUnauthenticated or kWrongPort with the reason, and
// ok in every other case, also if nobody answers by the deadline.
Status ProbeForRefusal(const Address& address, const TlsContext& tls, Deadline deadline);

}  // namespace cairn
