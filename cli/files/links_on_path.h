// Finds symbolic links among the directories of a path.
#pragma once

#include <filesystem>
#include <optional>

namespace cairn {

// Returns the first link between `top` and the last name of `relative`. In a snapshot, following it
// could lead to live files.
inline std::optional<std::filesystem::path> FindLinkOnPath(std::filesystem::path top,
                                                           const std::filesystem::path& relative) {
  for (const std::filesystem::path& name : relative.parent_path()) {
    top /= name;
    if (std::error_code error; std::filesystem::is_symlink(top, error)) return top;
  }
  return std::nullopt;
}

}  // namespace cairn
