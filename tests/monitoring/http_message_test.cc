#include "monitoring/http_message.h"

#include <gmock/gmock.h>
#include <zlib.h>

namespace cairn {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::Pair;

TEST(HttpMessageTest, ThePathAndTheQueryAreDecoded) {
  const HttpRequest request =
      ParseHttpRequest("GET /a%20b+?sum=1+%2b=2&&bare&bad=%zz%-1%4 HTTP/1.1\r\n\r\n").value();
  EXPECT_EQ(request.path, "/a b+");
  EXPECT_THAT(request.query,
              ElementsAre(Pair("bad", "%zz%-1%4"), Pair("bare", ""), Pair("sum", "1 +=2")));
}

TEST(HttpMessageTest, HeadersAreFoundInAnyCaseAndWithoutSpaces) {
  const HttpRequest request =
      ParseHttpRequest("GET / HTTP/1.0\r\nEmpty:\r\nhOST:  here \r\n\r\n").value();
  EXPECT_EQ(request.header("host"), "here");
  EXPECT_EQ(request.header("empty"), "");
  EXPECT_EQ(request.header("origin"), "");
}

TEST(HttpMessageTest, WhatIsMalformedOrIncompleteIsRefused) {
  for (const char* bytes : {"", "GET / HTTP/1.1\r\n", "GET / HTTP/1.1\r\nno colon\r\n\r\n"}) {
    EXPECT_FALSE(ParseHttpRequest(bytes).has_value()) << bytes;
  }
}

TEST(HttpMessageTest, TheAnswerToHeadHasTheLengthButNotTheBody) {
  EXPECT_THAT(SerializeHttpResponse({.body = "four"}, {.method = "HEAD"}),
              AllOf(HasSubstr("\r\nContent-Length: 4\r\n"), EndsWith("\r\n\r\n")));
}

TEST(HttpMessageTest, TheHeadersOfAHandlerReplaceTheDefaultsButCannotBreakALine) {
  const HttpResponse response{.headers = {{"Cache-Control", "no-cache"}, {"A", "b\r\nC: d"}}};
  EXPECT_THAT(SerializeHttpResponse(response, {}),
              AllOf(HasSubstr("no-cache"), Not(HasSubstr("no-store")), Not(HasSubstr("C: d"))));
}

TEST(HttpMessageTest, ACompressedBodyUnpacksToTheOriginal) {
  const std::string body(100'000, 'x');
  const std::string answer =
      SerializeHttpResponse({.body = body}, {.headers = {{"accept-encoding", "gzip"}}});
  std::string packed = answer.substr(answer.find("\r\n\r\n") + 4);
  EXPECT_THAT(answer, HasSubstr(fmt::format("Content-Length: {}\r\n", packed.size())));
  std::string unpacked(body.size(), '\0');
  z_stream stream{};
  ASSERT_EQ(inflateInit2(&stream, MAX_WBITS + 16), Z_OK);
  stream.next_in = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_in = static_cast<uInt>(packed.size());
  stream.next_out = reinterpret_cast<Bytef*>(unpacked.data());
  stream.avail_out = static_cast<uInt>(unpacked.size());
  EXPECT_EQ(inflate(&stream, Z_FINISH), Z_STREAM_END);
  inflateEnd(&stream);
  EXPECT_EQ(unpacked, body);
}

}  // namespace
}  // namespace cairn
