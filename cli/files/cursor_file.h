// The file in which `cairn watch --cursor` remembers how far it has come. It is one line:
//
//   cairn-cursor 1 CLUSTER DIRECTORY REVISION CHECKSUM
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"

namespace cairn {

struct FeedCursor {
  std::string cluster_id;
  uint64_t directory = 0;
  uint64_t revision = 0;

  friend bool operator==(const FeedCursor&, const FeedCursor&) = default;
};

std::string CursorText(const FeedCursor& cursor);
// Returns nullopt for a text that is blank. kCorruption says what is wrong with any other.
Result<std::optional<FeedCursor>> ParseCursor(std::string_view text);

// Returns nullopt if the file is missing or blank.
Result<std::optional<FeedCursor>> LoadCursor(const std::string& path);
// The file has the old cursor or the new one, even after a loss of power.
Status SaveCursor(const std::string& path, const FeedCursor& cursor);

}  // namespace cairn
