#include "common/self_restart.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <thread>
#include <vector>

#include "common/descriptor.h"

namespace cairn {
namespace {

constexpr auto kShortestLife = std::chrono::seconds(1);
const auto kProcessStart = std::chrono::steady_clock::now();

}  // namespace

void RestartProcess(char** argv) {
  std::this_thread::sleep_until(kProcessStart + kShortestLife);
  std::fflush(nullptr);
  (void)close_range(STDERR_FILENO + 1, UINT_MAX, CLOSE_RANGE_CLOEXEC);
  // By its path the process keeps its name. After an upgrade only the link finds this program.
  std::error_code ignored;
  execv(std::filesystem::read_symlink("/proc/self/exe", ignored).c_str(), argv);
  execv("/proc/self/exe", argv);
  std::perror("the server cannot start anew");
  std::_Exit(EXIT_FAILURE);
}

Status CheckFreeDescriptors(size_t count) {
  std::vector<Descriptor> held;
  while (held.size() < count) {
    if (held.emplace_back(open("/", O_PATH | O_CLOEXEC)).is_open()) continue;
    const Status failure = Status::FromErrno(errno, "too few file descriptors are free");
    return {ErrorCode::kShortage, failure.message()};
  }
  return OkStatus();
}

}  // namespace cairn
