#include "client/chunks/own_host.h"

#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <memory>
#include <string>

#include "common/boot_id.h"

namespace cairn::client {
namespace {

// Returns the usual spelling of an IP address, and nothing for other kinds.
std::string DigitsOf(const sockaddr* address) {
  if (address == nullptr) return {};
  const socklen_t size = address->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  std::array<char, NI_MAXHOST> text{};
  const bool is_ip = address->sa_family == AF_INET || address->sa_family == AF_INET6;
  if (is_ip) getnameinfo(address, size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
  return text.data();
}

// A name is not looked up, because that could take any time.
bool IsNameOrOwnAddress(const std::string& host) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST;
  addrinfo* parsed = nullptr;
  if (getaddrinfo(host.c_str(), nullptr, &hints, &parsed) != 0) return true;
  const std::string digits = DigitsOf(parsed->ai_addr);
  freeaddrinfo(parsed);
  ifaddrs* first = nullptr;
  if (getifaddrs(&first) != 0) return false;
  const std::unique_ptr<ifaddrs, decltype(&freeifaddrs)> owner(first, &freeifaddrs);
  for (const ifaddrs* each = first; each != nullptr; each = each->ifa_next) {
    if (DigitsOf(each->ifa_addr) == digits) return true;
  }
  return false;
}

}  // namespace

bool IsLoopbackHost(const std::string& host) {
  return host.starts_with("127.") || host == "::1" || host == "localhost";
}

bool IsOnOwnHost(const v1::Endpoint& endpoint) {
  static const std::string kOwnBootId = BootId();
  const std::string& host = endpoint.host();
  if (IsLoopbackHost(host)) return true;
  return !kOwnBootId.empty() && endpoint.boot_id() == kOwnBootId && IsNameOrOwnAddress(host);
}

}  // namespace cairn::client
