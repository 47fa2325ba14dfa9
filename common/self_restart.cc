#include "common/self_restart.h"

#include <unistd.h>

#include <chrono>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <thread>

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
  std::perror("cannot restart the server");
  std::_Exit(EXIT_FAILURE);
}

}  // namespace cairn
