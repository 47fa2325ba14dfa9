#include "rpc/link_state.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <array>
#include <cstddef>
#include <cstring>

namespace cairn {

LinkState ReadLinkState(int socket) {
  // glibc's tcp_info may end before the byte counts, and <linux/tcp.h> conflicts with its header.
  constexpr size_t kByteCountsOffset = offsetof(tcp_info, tcpi_total_retrans) + 4 + 16;
  constexpr int kShortQueueBytes = 64 << 10;
  std::array<char, sizeof(tcp_info) + 32> raw{};
  socklen_t size = raw.size();
  LinkState state;
  if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, raw.data(), &size) != 0) return state;
  tcp_info info{};
  std::memcpy(&info, raw.data(), sizeof(info));
  std::memcpy(&state.sent_bytes, &raw[kByteCountsOffset], sizeof(uint64_t));
  std::memcpy(&state.received_bytes, &raw[kByteCountsOffset + sizeof(uint64_t)], sizeof(uint64_t));
  state.is_sending = info.tcpi_unacked > 1 && info.tcpi_backoff == 0;
  int unread = 0;
  state.is_receive_queue_short =
      ::ioctl(socket, FIONREAD, &unread) == 0 && unread < kShortQueueBytes;
  state.round_trip = std::chrono::microseconds(info.tcpi_rtt);
  return state;
}

}  // namespace cairn
