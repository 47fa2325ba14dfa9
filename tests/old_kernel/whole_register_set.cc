// Preloaded into User-Mode Linux 6.1, so that it runs on processors with AMX. Its buffer for a
// process's extended registers is too short for those, and ptrace(2) sets only the whole set.
#include <dlfcn.h>
#include <elf.h>
#include <linux/ptrace.h>
#include <sys/types.h>
#include <sys/uio.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>

namespace {

using Ptrace = int64_t (*)(int, pid_t, uintptr_t, void*);

// The guest has one CPU and short stacks. The registers that it does not know stay zero.
std::array<std::byte, size_t{1} << 16> registers;
size_t register_bytes = 0;

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): It replaces the function of the C library.
extern "C" int64_t ptrace(int request, pid_t pid, uintptr_t address, void* data) {
  static const auto kNext = reinterpret_cast<Ptrace>(dlsym(RTLD_NEXT, "ptrace"));
  if (request != PTRACE_SETREGSET || address != NT_X86_XSTATE) {
    return kNext(request, pid, address, data);
  }
  if (register_bytes == 0) {
    iovec asked{registers.data(), registers.size()};
    if (kNext(PTRACE_GETREGSET, pid, address, &asked) != 0) return -1;
    register_bytes = asked.iov_len;
    registers.fill(std::byte{0});
  }
  const auto* known = static_cast<const iovec*>(data);
  if (known->iov_len >= register_bytes) return kNext(request, pid, address, data);
  std::memcpy(registers.data(), known->iov_base, known->iov_len);
  iovec whole{registers.data(), register_bytes};
  return kNext(request, pid, address, &whole);
}
