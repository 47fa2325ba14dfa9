// Preloaded into a mount, this lets a test act between two FUSE requests of one system call. It
// sends the header of each request of thread CAIRN_GATE_THREAD to the socket CAIRN_GATE_SOCKET,
// and holds the request until the test closes the connection.
#include <dlfcn.h>
#include <linux/fuse.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>

namespace {

// NOLINTBEGIN(concurrency-mt-unsafe): a mount does not change its environment.
void PassGate(const fuse_in_header& header) {
  const char* thread = std::getenv("CAIRN_GATE_THREAD");
  const char* path = std::getenv("CAIRN_GATE_SOCKET");
  if (thread == nullptr || path == nullptr) return;
  if (header.pid != std::strtoul(thread, nullptr, 10)) return;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::strncpy(address.sun_path, path, sizeof(address.sun_path) - 1);
  const int gate = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
  if (gate < 0) return;
  if (connect(gate, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0) {
    send(gate, &header, sizeof(header), MSG_NOSIGNAL);
    char end = 0;
    TEMP_FAILURE_RETRY(recv(gate, &end, 1, 0));  // An upgrade interrupts the threads that read.
  }
  close(gate);
}
// NOLINTEND(concurrency-mt-unsafe)

}  // namespace

// NOLINTNEXTLINE(readability-*): the C library declares it.
extern "C" ssize_t readv(int descriptor, const iovec* pieces, int piece_count) {
  static const auto kReadv = reinterpret_cast<decltype(&readv)>(dlsym(RTLD_NEXT, "readv"));
  const ssize_t count = kReadv(descriptor, pieces, piece_count);
  fuse_in_header header{};
  if (count < static_cast<ssize_t>(sizeof(header)) || pieces[0].iov_len < sizeof(header))
    return count;
  std::memcpy(&header, pieces[0].iov_base, sizeof(header));
  if (header.len == count) PassGate(header);
  return count;
}
