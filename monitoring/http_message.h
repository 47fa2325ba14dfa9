// HTTP requests and responses, and their form on the wire. Nothing here touches a socket.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "common/status.h"

namespace cairn {

struct HttpRequest {
  std::string method{};
  std::string path{};
  std::map<std::string, std::string> query{};
  std::map<std::string, std::string> headers{};  // The names are in lower case.

  // Returns an empty string if there is no such header. `name` is in lower case.
  std::string header(const std::string& name) const;
};

struct HttpResponse {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body{};
  std::map<std::string, std::string> headers{};
};

// Parses the request line and the headers, and ignores a body. kInvalidArgument: they are malformed
// or incomplete.
Result<HttpRequest> ParseHttpRequest(std::string_view bytes);

// Returns the last bytes of a connection. The body is compressed if `request` accepts gzip.
std::string SerializeHttpResponse(HttpResponse response, const HttpRequest& request);

}  // namespace cairn
