#include "common/syslog_sink.h"

#include <spdlog/sinks/base_sink.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <mutex>
#include <string_view>
#include <utility>

#include "common/descriptor.h"

namespace cairn {
namespace {

// RFC 5424, section 6.2.1. The macros of <syslog.h> collide with those of logging.h.
int SyslogPriority(spdlog::level::level_enum level) {
  constexpr int kDaemonFacility = 3 * 8;
  if (level >= spdlog::level::err) return kDaemonFacility + 3;
  if (level == spdlog::level::warn) return kDaemonFacility + 4;
  return kDaemonFacility + (level == spdlog::level::info ? 6 : 7);
}

class SyslogSink final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  SyslogSink(Descriptor socket, const sockaddr_un& address)
      : socket_(std::move(socket)), address_(address) {}

 private:
  // Each line names the address, so that a daemon that starts later or again gets it.
  void sink_it_(const spdlog::details::log_msg& message) override {
    const std::string line =
        fmt::format("<{}>{}[{}]: {}", SyslogPriority(message.level),
                    std::string_view(message.logger_name.data(), message.logger_name.size()),
                    ::getpid(), std::string_view(message.payload.data(), message.payload.size()));
    const int flags = MSG_NOSIGNAL | (dropping_ ? MSG_DONTWAIT : 0);
    dropping_ = ::sendto(socket_.get(), line.data(), line.size(), flags,
                         reinterpret_cast<const sockaddr*>(&address_), sizeof(address_)) < 0;
  }
  void flush_() override {}

  const Descriptor socket_;
  const sockaddr_un address_;
  bool dropping_ = false;
};

}  // namespace

Result<spdlog::sink_ptr> MakeSyslogSink(const std::string& socket_path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (socket_path.size() >= sizeof(address.sun_path)) {
    return Fail(ErrorCode::kInvalidArgument, "socket path {} is too long", socket_path);
  }
  socket_path.copy(address.sun_path, socket_path.size());
  Descriptor socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  const timeval patience{.tv_sec = 0, .tv_usec = 500'000};
  if (!socket.is_open() ||
      ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience)) != 0) {
    return Fail(Status::FromErrno(errno, "create the syslog socket"));
  }
  return std::make_shared<SyslogSink>(std::move(socket), address);
}

}  // namespace cairn
