#include "fuse_client/stale_size.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <optional>
#include <string>
#include <tuple>

#include "common/thread.h"
#include "fuse_client/isolated_notifier.h"
#include "fuse_client/thread_activity.h"

namespace cairn::fuse {
namespace {

constexpr int kMaxSizeQueries = 4;  // A late invalidation can void each of them as well.

std::optional<uint64_t> SizeAt(const std::string& path, int sync) {
  struct statx file{};
  if (::statx(AT_FDCWD, path.c_str(), sync, STATX_SIZE, &file) != 0) return std::nullopt;
  return file.stx_size;
}

}  // namespace

Status LowerStaleSize(uint32_t thread, uint64_t size, absl::FunctionRef<uint64_t()> latest_size) {
  const std::optional<uint32_t> descriptor = FindReadOrSeekDescriptor(thread);
  if (!descriptor) return OkStatus();
  const std::string path = fmt::format("/proc/{}/fd/{}", thread, *descriptor);
  for (int queries = 0;; ++queries) {
    const uint64_t kept = SizeAt(path, AT_STATX_DONT_SYNC).value_or(0);
    if (kept <= size || kept <= latest_size()) return OkStatus();
    if (queries == kMaxSizeQueries) {
      return {ErrorCode::kStaleHandle, "the kernel keeps the size from before a truncation"};
    }
    Thread("fuse-size", [&] {
      std::ignore = KeepOnlyDescriptor(STDIN_FILENO);  // It must not keep a killed mount alive.
      size = SizeAt(path, AT_STATX_FORCE_SYNC).value_or(size);
    }).Join();
  }
}

}  // namespace cairn::fuse
