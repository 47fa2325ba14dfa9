// What gRPC takes for TlsContext: the same files, both certificates, and TLS 1.3 only.
#pragma once

#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>

#include <memory>

#include "rpc/tls.h"

namespace cairn {

// Without TLS when `tls` is null. A server follows the reloads of `tls`.
// REQUIRES: `tls` and the result outlive the server.
std::shared_ptr<grpc::ServerCredentials> GrpcServerCredentials(const TlsContext* tls);
std::shared_ptr<grpc::ChannelCredentials> GrpcChannelCredentials(const TlsCredentials* tls);

}  // namespace cairn
