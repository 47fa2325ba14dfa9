// Replaces the line that gRPC prints for every failed TLS handshake, which names neither the
// certificate nor the reason, with a throttled warning that names both. gRPC has one log function
// for the whole process, so this state is global. Thread-safe.
#pragma once

#include "rpc/tls.h"

namespace cairn {

// Drops those lines; a GrpcChannel returns the reason to its caller. Other lines go to stderr.
void FilterGrpcLog();

// From now on failed handshakes are logged as refusals by a server that uses `files`.
void LogGrpcRefusals(const TlsFiles& files);

}  // namespace cairn
