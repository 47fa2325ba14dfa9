// cpp-httplib's own loop is not used. It waits with select(), which fails once a process has 1024
// descriptors, it polls idle connections a hundred times a second, and it accepts any number of
// headers and of connections.
#include "monitoring/http_server.h"

#include <httplib.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/descriptor.h"
#include "common/logging.h"
#include "common/thread.h"
#include "common/thread_pool.h"
#include "rpc/listener.h"

namespace cairn {
namespace {

constexpr Duration kConnectionTime = std::chrono::seconds(5);
constexpr Duration kAcceptPause = std::chrono::milliseconds(100);
constexpr int kHttpThreads = 4;

int MillisecondsLeft(const Deadline& deadline) {
  return static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(deadline.Left()).count());
}

struct HttpConnection {
  Descriptor socket;
  std::string request{};
  Deadline deadline = Deadline::After(kConnectionTime);
};

// Gives the library a request that has arrived whole, and sends its answer in the time that is
// left.
class BoundedStream final : public httplib::Stream {
 public:
  // The stream fails as soon as `stop` is readable.
  BoundedStream(const HttpConnection& connection, int stop)
      : connection_(connection), unread_(connection.request), stop_(stop) {}

  bool is_readable() const override { return !unread_.empty(); }
  bool is_writable() const override {
    std::array<pollfd, 2> watched{{{connection_.socket.get(), POLLOUT, 0}, {stop_, POLLIN, 0}}};
    return !connection_.deadline.Passed() &&
           poll(watched.data(), watched.size(), MillisecondsLeft(connection_.deadline)) > 0 &&
           watched[1].revents == 0;
  }
  ssize_t read(char* into, size_t size) override {
    const size_t count = unread_.copy(into, size);
    unread_.remove_prefix(count);
    return static_cast<ssize_t>(count);
  }
  ssize_t write(const char* bytes, size_t size) override {
    return is_writable() ? send(connection_.socket.get(), bytes, size, MSG_NOSIGNAL) : -1;
  }
  void get_remote_ip_and_port(std::string&, int&) const override {}
  void get_local_ip_and_port(std::string&, int&) const override {}
  // The library only compares this with the limit of select().
  int socket() const override { return 0; }

 private:
  const HttpConnection& connection_;
  std::string_view unread_;
  const int stop_;
};

// Reads one request from a stream and writes its answer. Thread-safe.
class Responder final : private httplib::Server {
 public:
  Responder(HttpRoutes routes, bool loopback) : routes_(std::move(routes)), loopback_(loopback) {
    // This handler runs before the library would read a body.
    set_pre_routing_handler([this](const httplib::Request& request, httplib::Response& response) {
      HttpResponse answer = Route(request);
      response.status = answer.status;
      response.body = std::move(answer.body);
      answer.headers.insert({{"Content-Type", answer.content_type},
                             {"X-Content-Type-Options", "nosniff"},
                             {"Cache-Control", "no-store"}});
      for (const auto& [name, value] : answer.headers) response.set_header(name, value);
      return HandlerResponse::Handled;
    });
  }

  void Answer(httplib::Stream& stream) {
    bool closed = false;
    process_request(stream, /*close_connection=*/true, closed, [](httplib::Request& request) {
      request.ranges.clear();
      // The library would prefer Brotli at its slowest level.
      const bool gzip = request.get_header_value("Accept-Encoding").find("gzip") != npos;
      request.headers.erase("Accept-Encoding");
      if (gzip) request.set_header("Accept-Encoding", "gzip");
    });
  }

 private:
  static constexpr size_t npos = std::string::npos;

  HttpResponse Route(const httplib::Request& request) const {
    if (request.method != "GET" && request.method != "HEAD") {
      return {
          .status = 405, .body = "This port only reads.\n", .headers = {{"Allow", "GET, HEAD"}}};
    }
    // A web page could reach a loopback port by letting its own name resolve to 127.0.0.1.
    if (loopback_ && request.has_header("Host")) {
      const Result<Address> host = ParseAddress(request.get_header_value("Host"), 80);
      if (!host || !IsLoopbackHost(host->host)) {
        return {.status = 403, .body = "This port listens on loopback; call it localhost.\n"};
      }
    }
    const auto route = routes_.find(request.path);
    if (route == routes_.end()) return {.status = 404, .body = "There is no such page.\n"};
    return route->second(
        {{request.params.begin(), request.params.end()}, request.get_header_value("Origin")});
  }

  const HttpRoutes routes_;
  const bool loopback_;
};

class ListeningHttpServer final : public HttpServer {
 public:
  ListeningHttpServer(const std::vector<int>& sockets, const Address& address, HttpRoutes routes)
      : listeners_(sockets.begin(), sockets.end()),
        port_(address.port),
        responder_(std::move(routes), IsLoopbackHost(address.host)) {}
  ~ListeningHttpServer() override {
    (void)eventfd_write(stop_.get(), 1);
    acceptor_.Join();
    workers_.Stop();
  }

  uint16_t port() const override { return port_; }

 private:
  using ConnectionPtr = std::shared_ptr<HttpConnection>;

  // A connection gets a thread only when its request is whole, so slow ones keep nobody waiting.
  void Run() {
    for (;;) {
      std::vector<pollfd> watched;
      watched.reserve(reading_.size() + listeners_.size() + 1);
      for (const ConnectionPtr& each : reading_) watched.push_back({each->socket.get(), POLLIN, 0});
      for (const Descriptor& listener : listeners_) watched.push_back({listener.get(), POLLIN, 0});
      watched.push_back({stop_.get(), POLLIN, 0});
      const int timeout = reading_.empty() ? -1 : MillisecondsLeft(reading_.front()->deadline);
      (void)poll(watched.data(), watched.size(), timeout);
      if (watched.back().revents != 0) return;
      size_t next = 0;
      for (const ConnectionPtr& each : std::exchange(reading_, {})) {
        const bool needs_more = watched[next++].revents == 0 || Receive(each);
        if (needs_more && !each->deadline.Passed()) reading_.push_back(each);
      }
      for (const Descriptor& listener : listeners_) {
        if (watched[next++].revents != 0) Accept(listener);
      }
    }
  }

  void Accept(const Descriptor& listener) {
    Descriptor socket(accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
    if (!socket.is_open()) {
      (void)workers_.Pause(kAcceptPause);  // The process may have no descriptors left.
      return;
    }
    if (std::ssize(reading_) + serving_ >= kMaxConnections) {
      if (reading_.empty()) return;
      reading_.erase(reading_.begin());
    }
    reading_.push_back(std::make_shared<HttpConnection>(HttpConnection{std::move(socket)}));
  }

  // Returns whether more of the request is to come.
  bool Receive(const ConnectionPtr& connection) {
    std::array<char, 4096> buffer{};
    const ssize_t count = recv(connection->socket.get(), buffer.data(), buffer.size(), 0);
    if (count <= 0) return count < 0 && errno == EAGAIN;
    connection->request.append(buffer.data(), static_cast<size_t>(count));
    if (connection->request.find("\r\n\r\n") == std::string::npos) {
      return connection->request.size() < kMaxRequestBytes;
    }
    ++serving_;
    workers_.Submit([this, connection] {
      BoundedStream stream(*connection, stop_.get());
      if (!connection->deadline.Passed()) responder_.Answer(stream);
      --serving_;
    });
    return false;
  }

  const std::vector<Descriptor> listeners_;
  const uint16_t port_;
  const Descriptor stop_{eventfd(0, EFD_CLOEXEC)};
  Responder responder_;
  std::vector<ConnectionPtr> reading_;  // Confined to the acceptor. The oldest comes first.
  std::atomic<int> serving_{0};
  ThreadPool workers_{"http", kHttpThreads};
  Thread acceptor_{"http-accept", [this] { Run(); }};
};

}  // namespace

bool IsLoopbackHost(const std::string& host) {
  in_addr address{};
  if (inet_pton(AF_INET, host.c_str(), &address) == 1) {
    return ntohl(address.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
  }
  return host == "localhost" || host == "::1";
}

Result<std::unique_ptr<HttpServer>> HttpServer::Start(const Address& listen, HttpRoutes routes) {
  Address bound = listen;
  ASSIGN_OR_RETURN(const std::vector<int> sockets, ListenTcp(bound.host, bound.port));
  return std::make_unique<ListeningHttpServer>(sockets, bound, std::move(routes));
}

std::unique_ptr<HttpServer> HttpServer::StartIfPossible(const Address& listen, HttpRoutes routes) {
  if (listen.host.empty()) return nullptr;
  Result<std::unique_ptr<HttpServer>> server = Start(listen, std::move(routes));
  if (server.has_value()) return *std::move(server);
  LOG_WARN("running without the HTTP port; choose another address for it reason={}",
           server.error());
  return nullptr;
}

}  // namespace cairn
