#include "monitoring/http_message.h"

#include <http_parser.h>
#include <zlib.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"

namespace cairn {
namespace {

// The parser gets all bytes at once, so it hands over each of these parts in one piece.
struct RequestParts {
  std::string target;
  std::string header_name;
  std::map<std::string, std::string> headers;
  bool is_complete = false;
};

RequestParts& PartsOf(http_parser* parser) {
  return *static_cast<RequestParts*>(parser->data);
}

http_parser_settings PartCollectors() {
  http_parser_settings settings{};
  settings.on_url = [](http_parser* parser, const char* text, size_t size) {
    PartsOf(parser).target.assign(text, size);
    return 0;
  };
  settings.on_header_field = [](http_parser* parser, const char* text, size_t size) {
    PartsOf(parser).header_name = absl::AsciiStrToLower({text, size});
    return 0;
  };
  settings.on_header_value = [](http_parser* parser, const char* text, size_t size) {
    RequestParts& parts = PartsOf(parser);
    parts.headers.emplace(parts.header_name, absl::StripTrailingAsciiWhitespace({text, size}));
    return 0;
  };
  settings.on_headers_complete = [](http_parser* parser) {
    PartsOf(parser).is_complete = true;
    return -1;  // This stops the parser.
  };
  return settings;
}

// A percent sign without two hexadecimal digits stands for itself.
std::string PercentDecoded(const std::string& text) {
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    const char* digits = text.data() + i + 1;
    uint8_t byte = 0;
    const bool is_escape = text[i] == '%' && i + 2 < text.size() &&
                           std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2;
    decoded += is_escape ? static_cast<char>(byte) : text[i];
    if (is_escape) i += 2;
  }
  return decoded;
}

std::map<std::string, std::string> ParseQuery(std::string text) {
  std::replace(text.begin(), text.end(), '+', ' ');
  std::map<std::string, std::string> query;
  for (const auto part : absl::StrSplit(text, '&', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> pair = absl::StrSplit(part, absl::MaxSplits('=', 1));
    query.emplace(PercentDecoded(pair.first), PercentDecoded(pair.second));
  }
  return query;
}

std::string Gzipped(std::string bytes) {
  constexpr int kWindowBitsForGzip = MAX_WBITS + 16;
  constexpr int kDefaultMemoryLevel = 8;
  z_stream stream{};
  CAIRN_CHECK(deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, kWindowBitsForGzip,
                           kDefaultMemoryLevel, Z_DEFAULT_STRATEGY) == Z_OK);
  std::string packed(deflateBound(&stream, bytes.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(bytes.data());
  stream.avail_in = static_cast<uInt>(bytes.size());
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  CAIRN_CHECK(deflate(&stream, Z_FINISH) == Z_STREAM_END);
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  return packed;
}

}  // namespace

std::string HttpRequest::header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

Result<HttpRequest> ParseHttpRequest(std::string_view bytes) {
  RequestParts parts;
  http_parser parser{};
  http_parser_init(&parser, HTTP_REQUEST);
  parser.data = &parts;
  const http_parser_settings collectors = PartCollectors();
  http_parser_execute(&parser, &collectors, bytes.data(), bytes.size());
  if (!parts.is_complete) return Fail(ErrorCode::kInvalidArgument, "malformed HTTP request");
  const std::pair<std::string, std::string> target =
      absl::StrSplit(parts.target, absl::MaxSplits('?', 1));
  return HttpRequest{.method = http_method_str(static_cast<http_method>(parser.method)),
                     .path = PercentDecoded(target.first),
                     .query = ParseQuery(target.second),
                     .headers = std::move(parts.headers)};
}

std::string SerializeHttpResponse(HttpResponse response, const HttpRequest& request) {
  if (!response.body.empty() &&
      request.header("accept-encoding").find("gzip") != std::string::npos) {
    response.body = Gzipped(std::move(response.body));
    response.headers.emplace("Content-Encoding", "gzip");
  }
  response.headers.insert({{"Content-Type", response.content_type},
                           {"Content-Length", std::to_string(response.body.size())},
                           {"Connection", "close"},
                           {"X-Content-Type-Options", "nosniff"},
                           {"Cache-Control", "no-store"}});
  std::string bytes = fmt::format("HTTP/1.1 {} {}\r\n", response.status,
                                  http_status_str(static_cast<http_status>(response.status)));
  for (const auto& [name, value] : response.headers) {
    // A line break would end the header and begin one that nobody meant.
    if (value.find_first_of("\r\n") != std::string::npos) continue;
    bytes += fmt::format("{}: {}\r\n", name, value);
  }
  bytes += "\r\n";
  if (request.method != "HEAD") bytes += response.body;
  return bytes;
}

}  // namespace cairn
