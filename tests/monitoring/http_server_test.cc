#include "monitoring/http_server.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <vector>

#include "common/descriptor.h"
#include "monitoring/probes.h"

namespace cairn {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// This is more than Linux lets a socket buffer for sending, which is 4 MiB by default.
constexpr size_t kLargeBytes = size_t{8} << 20;

class HttpServerTest : public ::testing::Test {
 protected:
  HttpServerTest() {
    const auto ready = [this] {
      return is_ready_ ? OkStatus() : Status(ErrorCode::kUnavailable, "no leader");
    };
    HttpRoutes routes = ProbeRoutes({[](Scrape&) {}, ready});
    routes["/echo"] = [](const HttpRequest& request) {
      return HttpResponse{.body = request.query.at("word")};
    };
    routes["/large"] = [](const HttpRequest&) {
      return HttpResponse{.body = std::string(kLargeBytes, 'x')};
    };
    server_ = HttpServer::Start({"127.0.0.1", 0, ""}, std::move(routes)).value();
  }

  Descriptor Connect() const {
    Descriptor connection(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const int receive_buffer_bytes = 256 << 10;
    (void)setsockopt(connection.get(), SOL_SOCKET, SO_RCVBUF, &receive_buffer_bytes, sizeof(int));
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(server_->port());
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(connect(connection.get(), reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
    return connection;
  }
  std::string Exchange(const std::string& request) const {
    const Descriptor connection = Connect();
    (void)send(connection.get(), request.data(), request.size(), MSG_NOSIGNAL);
    std::string answer;
    std::array<char, 65536> buffer{};
    for (ssize_t count = 0; (count = read(connection.get(), buffer.data(), buffer.size())) > 0;) {
      answer.append(buffer.data(), static_cast<size_t>(count));
    }
    return answer;
  }
  std::string Get(const std::string& path, const std::string& headers = "") const {
    return Exchange("GET " + path + " HTTP/1.1\r\n" + headers + "\r\n");
  }

  std::atomic<bool> is_ready_{true};
  std::unique_ptr<HttpServer> server_;
};

TEST_F(HttpServerTest, AnswersItsRoutesAndNoOthers) {
  EXPECT_THAT(Get("/echo?word=a%20b"), EndsWith("\r\n\r\na b"));
  EXPECT_THAT(Get("/../etc/passwd"), StartsWith("HTTP/1.1 404"));
  EXPECT_THAT(Exchange("POST /livez HTTP/1.1\r\nContent-Length: 99999999999\r\n\r\n"),
              StartsWith("HTTP/1.1 405"));
  EXPECT_THAT(Exchange("nonsense\r\n\r\n"), StartsWith("HTTP/1.1 400"));
}

TEST_F(HttpServerTest, AnAnswerLargerThanTheSocketsBuffersArrivesWhole) {
  const std::string answer = Get("/large");
  EXPECT_EQ(answer.size() - answer.find("\r\n\r\n") - 4, kLargeBytes);
}

TEST_F(HttpServerTest, AServerThatIsNotReadyIsAliveAndSaysWhy) {
  EXPECT_THAT(Get("/readyz"), StartsWith("HTTP/1.1 200"));
  is_ready_ = false;
  EXPECT_THAT(Get("/readyz"), AllOf(StartsWith("HTTP/1.1 503"), EndsWith("no leader\n")));
  EXPECT_THAT(Get("/livez"), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(Get("/metrics"), HasSubstr("\ncairn_ready 0\n"));
}

TEST_F(HttpServerTest, OnLoopbackItAnswersOnlyToTheNamesOfLoopback) {
  for (const std::string host : {"localhost:1", "127.0.0.1", "[::1]:7402"}) {
    EXPECT_THAT(Get("/livez", "Host: " + host + "\r\n"), StartsWith("HTTP/1.1 200"));
  }
  EXPECT_THAT(Get("/livez", "Host: 127.0.0.1.example.org\r\n"), StartsWith("HTTP/1.1 403"));
}

TEST_F(HttpServerTest, EndlessHeadersAreCutOff) {
  std::string headers;
  while (headers.size() < 2 * HttpServer::kMaxRequestBytes) headers += "A: b\r\n";
  EXPECT_THAT(Get("/livez", headers), Not(HasSubstr("200 OK")));
}

TEST_F(HttpServerTest, ItCompressesWithGzipOnlyAndIgnoresRanges) {
  EXPECT_THAT(Get("/metrics", "Accept-Encoding: br, gzip\r\n"), HasSubstr("Encoding: gzip"));
  EXPECT_THAT(Get("/livez", "Range: bytes=1-999\r\n"), EndsWith("\r\n\r\nok\n"));
}

TEST_F(HttpServerTest, SlowConnectionsKeepNobodyWaitingAndDoNotHoldUpTheEnd) {
  std::vector<Descriptor> silent;
  silent.reserve(size_t{2} * HttpServer::kMaxConnections);
  for (int i = 0; i < 2 * HttpServer::kMaxConnections; ++i) {
    silent.push_back(Connect());
    (void)send(silent.back().get(), "G", static_cast<size_t>(i % 2), MSG_NOSIGNAL);
  }
  EXPECT_THAT(Get("/livez"), StartsWith("HTTP/1.1 200"));
  server_.reset();
}

TEST_F(HttpServerTest, ItWorksInAProcessWithThousandsOfOpenFiles) {
  rlimit limit{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &limit), 0);
  limit.rlim_cur = limit.rlim_max;
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &limit), 0);
  std::vector<Descriptor> files(2000);
  for (Descriptor& file : files) file = Descriptor(open("/dev/null", O_RDONLY | O_CLOEXEC));
  EXPECT_THAT(Get("/livez"), StartsWith("HTTP/1.1 200"));
}

TEST_F(HttpServerTest, APortThatIsTakenIsNotShared) {
  const Address same{"127.0.0.1", server_->port(), ""};
  EXPECT_THAT(HttpServer::Start(same, {}).error().message(), HasSubstr(std::to_string(same.port)));
  EXPECT_EQ(HttpServer::StartIfPossible(same, {}), nullptr);
}

}  // namespace
}  // namespace cairn
