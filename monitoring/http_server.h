// A small read-only HTTP server for metrics and the dashboard.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "common/status.h"
#include "monitoring/http_message.h"
#include "rpc/address.h"

namespace cairn {

// Handlers by path. They run on several threads at once, and may block for a second or two.
using HttpRoutes = std::map<std::string, std::function<HttpResponse(const HttpRequest&)>>;

// Returns whether a host name or address means the machine that uses it.
bool IsLoopbackHost(const std::string& host);

// Thread-safe.
class HttpServer {
 public:
  static constexpr size_t kMaxRequestBytes = 16 << 10;
  static constexpr int kMaxConnections = 64;

  // Listens on return. Port 0 picks a free one. kUnavailable names the address that is in use.
  static Result<std::unique_ptr<HttpServer>> Start(const Address& listen, HttpRoutes routes);
  // Like Start, but logs a failure and returns null. It also returns null for an empty address.
  static std::unique_ptr<HttpServer> StartIfPossible(const Address& listen, HttpRoutes routes);
  // Waits for the handlers that are running.
  virtual ~HttpServer() = default;

  virtual uint16_t port() const = 0;
};

}  // namespace cairn
