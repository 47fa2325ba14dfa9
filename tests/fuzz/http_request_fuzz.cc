// What browsers and Prometheus send to the HTTP port.
#include "monitoring/http_message.h"
#include "tests/fuzz/target.h"

namespace cairn {

CAIRN_FUZZ_TARGET(http_request, std::string_view bytes) {
  const Result<HttpRequest> request = ParseHttpRequest(bytes);
  if (!request.has_value()) return;
  const std::string answer = SerializeHttpResponse(
      {.body = request->path, .headers = {{"Echo", request->header("origin")}}}, *request);
  // The headers end where they should, whatever was echoed in them.
  CAIRN_CHECK(answer.find("X-Content-Type-Options") < answer.find("\r\n\r\n"));
}

}  // namespace cairn
