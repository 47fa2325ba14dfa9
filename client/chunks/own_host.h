// Tells whether a chunkserver runs on the mount's own host.
#pragma once

#include <string>

#include "cairn/v1/common.pb.h"

namespace cairn::client {

bool IsLoopbackHost(const std::string& host);

// It does if its address is a loopback one, or if it runs on this kernel. In the second case an
// address in digits must also be one of this host's, because a link may lie between two containers.
bool IsOnOwnHost(const v1::Endpoint& endpoint);

}  // namespace cairn::client
