#include "cli/files/resolved_path.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <cerrno>
#include <tuple>

#include "common/descriptor.h"

namespace cairn {
namespace {

// The kernel names an open file without checking the directories above it.
std::filesystem::path RealPathFromKernel(std::filesystem::path existing, std::error_code& error) {
  for (std::filesystem::path rest;; existing = existing.parent_path()) {
    const Descriptor file(::open(existing.empty() ? "." : existing.c_str(), O_PATH | O_CLOEXEC));
    if (file.is_open()) {
      const auto real =
          std::filesystem::read_symlink(fmt::format("/proc/self/fd/{}", file.get()), error);
      return rest.empty() ? real : (real / rest).lexically_normal();
    }
    error.assign(errno, std::generic_category());
    if (errno != ENOENT || !existing.has_relative_path()) return {};
    rest = rest.empty() ? existing.filename() : existing.filename() / rest;
  }
}

}  // namespace

std::filesystem::path RealPathOf(const std::filesystem::path& path, std::error_code& error) {
  std::filesystem::path real = std::filesystem::absolute(path, error);
  if (!error) real = std::filesystem::weakly_canonical(real, error);
  if (error != std::errc::permission_denied) return real;
  return RealPathFromKernel(ReachablePathOf(path), error);
}

std::filesystem::path ReachablePathOf(const std::filesystem::path& real) {
  const auto is_denied = [](const std::filesystem::path& path) {
    struct stat found{};
    return ::lstat(path.c_str(), &found) != 0 && errno == EACCES;
  };
  if (real.is_relative() || !is_denied(real)) return real;
  std::error_code error;
  const auto relative = real.lexically_relative(std::filesystem::current_path(error));
  return relative.empty() || is_denied(relative) ? real : relative;
}

int LstatReachable(const std::filesystem::path& real, struct stat* attributes) {
  const int result = ::lstat(real.c_str(), attributes);
  if (result == 0 || errno != EACCES) return result;
  return ::lstat(ReachablePathOf(real).c_str(), attributes);
}

std::filesystem::path ResolveExistingPath(const std::filesystem::path& path,
                                          std::error_code& error) {
  std::filesystem::path real = std::filesystem::canonical(path, error);
  if (error != std::errc::permission_denied) return real;
  const std::filesystem::path reachable = ReachablePathOf(path);
  std::ignore = std::filesystem::status(reachable, error);
  return error ? real : ReachablePathOf(RealPathFromKernel(reachable, error));
}

}  // namespace cairn
