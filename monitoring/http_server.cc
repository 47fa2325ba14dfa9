#include "monitoring/http_server.h"

#include <arpa/inet.h>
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

// Gives up when the connection's time is over, or as soon as `stop` is readable.
void SendAnswer(const HttpConnection& connection, std::string_view bytes, const Descriptor& stop) {
  std::array<pollfd, 2> watched{{{connection.socket.get(), POLLOUT, 0}, {stop.get(), POLLIN, 0}}};
  while (!bytes.empty() && !connection.deadline.Passed()) {
    if (poll(watched.data(), watched.size(), MillisecondsLeft(connection.deadline)) <= 0) continue;
    if (watched[1].revents != 0) return;
    const ssize_t count = send(connection.socket.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (count < 0 && errno != EAGAIN) return;
    if (count > 0) bytes.remove_prefix(static_cast<size_t>(count));
  }
}

// Turns the bytes of a request into those of its answer. Thread-safe.
class Responder {
 public:
  Responder(HttpRoutes routes, bool loopback) : routes_(std::move(routes)), loopback_(loopback) {}

  std::string Answer(std::string_view bytes) const {
    const Result<HttpRequest> request = ParseHttpRequest(bytes);
    if (request.has_value()) return SerializeHttpResponse(Route(*request), *request);
    return SerializeHttpResponse({.status = 400, .body = "Malformed HTTP request.\n"}, {});
  }

 private:
  HttpResponse Route(const HttpRequest& request) const {
    if (request.method != "GET" && request.method != "HEAD") {
      return {.status = 405,
              .body = "Method not allowed: this port is read-only.\n",
              .headers = {{"Allow", "GET, HEAD"}}};
    }
    // A web page could reach a loopback port by letting its own name resolve to 127.0.0.1.
    if (loopback_ && request.headers.contains("host")) {
      const Result<Address> host = ParseAddress(request.header("host"), 80);
      if (!host || !IsLoopbackHost(host->host)) {
        return {.status = 403,
                .body = "This port listens on loopback only; use the host name localhost.\n"};
      }
    }
    const auto route = routes_.find(request.path);
    if (route == routes_.end()) return {.status = 404, .body = "Page not found.\n"};
    return route->second(request);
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
      if (!connection->deadline.Passed()) {
        SendAnswer(*connection, responder_.Answer(connection->request), stop_);
      }
      --serving_;
    });
    return false;
  }

  const std::vector<Descriptor> listeners_;
  const uint16_t port_;
  const Descriptor stop_{eventfd(0, EFD_CLOEXEC)};
  const Responder responder_;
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
