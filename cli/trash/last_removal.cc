#include "cli/trash/last_removal.h"

#include <algorithm>
#include <functional>

namespace cairn {
namespace {

constexpr uint64_t kLongestPauseOfRemovalMs = 60'000;

}  // namespace

LastRemoval FindLastRemoval(std::vector<v1::TrashItem> items, std::optional<uint64_t> since_ms) {
  LastRemoval removal;
  if (items.empty()) return removal;
  std::ranges::sort(items, std::greater(), &v1::TrashItem::id);
  removal.since_ms = since_ms.value_or(items.front().began_ms());
  if (!since_ms) removal.remover = items.front().remover();
  const uint64_t pause_ms = since_ms ? 0 : kLongestPauseOfRemovalMs;
  for (const v1::TrashItem& item : items) {
    if (item.remover() != removal.remover.value_or(item.remover())) continue;
    if (item.removed_ms() + pause_ms < removal.since_ms) break;
    if (!since_ms) removal.since_ms = std::min(removal.since_ms, item.began_ms());
    removal.newest_id = std::max(removal.newest_id, item.id());
    const size_t slash = item.path().rfind('/');
    removal.directories.insert(item.path().substr(0, slash == std::string::npos ? 0 : slash));
  }
  return removal;
}

}  // namespace cairn
