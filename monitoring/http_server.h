// A small read-only HTTP server for metrics and the dashboard.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "common/status.h"
#include "rpc/address.h"

namespace cairn {

struct HttpRequest {
  std::map<std::string, std::string> query;
  std::string origin;  // A browser sends this when a page of another server asks.
};

struct HttpResponse {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body{};
  std::map<std::string, std::string> headers{};
};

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
