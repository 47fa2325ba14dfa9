#include "metaserver/machine/trash/displacement.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "metaserver/machine/rows/trash_rows.h"
#include "metaserver/machine/trash/deletion_gaps.h"

namespace cairn {
namespace {

// They share one row, which every further entry rewrites.
constexpr int kMaxEntriesReplacedByMove = 1000;

// Names and bytes, so any tree outweighs any file.
using EntryWeight = std::pair<uint64_t, uint64_t>;

EntryWeight WeightOfEntry(const v1::TrashEntry& entry, const ReadView& view) {
  if (entry.is_purged()) return {};
  // A large file may have been written after its removal.
  if (!S_ISDIR(entry.mode()))
    return {0, std::max<uint64_t>(entry.size(), entry.is_large() ? 1 : 0)};
  const auto inside = FindTrashedDirectory(view, InodeId(entry.inode()));
  if (!inside) return {};
  return {std::max(inside->entries(), entry.is_restored() ? 0 : entry.names_inside()), 0};
}

// If DIR does not exist, a loop of `mv FILE DIR` replaces files that are not versions of each
// other. From another file system, mv unlinks the target and renames nothing.
bool IsReplacedByMove(const v1::TrashEntry& entry) {
  const v1::Deletion& deletion = entry.deletion();
  return (deletion.is_move() || deletion.program() == "mv") && !S_ISDIR(entry.mode());
}

}  // namespace

bool HasSpaceForEntry(const v1::TrashedName& name, const v1::TrashEntry& added) {
  const bool is_by_move = IsReplacedByMove(added);
  return std::ranges::count(name.entries(), is_by_move, IsReplacedByMove) <
         (is_by_move ? kMaxEntriesReplacedByMove : kMostTrashEntriesOfName);
}

// A job that keeps saving or recreating a name must not displace what a user has deleted.
int ChooseDisplacedEntry(const v1::TrashedName& name, const v1::TrashEntry& added,
                         const MetadataTransaction& txn) {
  if (!RecordsDeletions(txn.state())) return 0;
  int last_removal = -1;
  int largest_removal = -1;
  EntryWeight largest;
  // Empty entries go first, then temporary files, and then the lowest index.
  std::vector<std::pair<int, int>> candidates;
  for (int i = 0; i < name.entries_size(); ++i) {
    if (IsReplacedByMove(name.entries(i)) != IsReplacedByMove(added)) continue;
    const EntryWeight weight = WeightOfEntry(name.entries(i), txn);
    const int rank = name.entries(i).deletion().kind() == v1::Deletion::TEMPORARY ? 1 : 2;
    candidates.emplace_back(weight == EntryWeight() ? 0 : rank, i);
    if (!IsRemoval(name.entries(i))) continue;
    if (!IsRemoval(added)) last_removal = i;
    if (weight >= largest) largest_removal = i;
    largest = std::max(largest, weight);
  }
  std::erase_if(candidates, [&](const auto& each) {
    return each.second == last_removal || each.second == largest_removal;
  });
  return std::ranges::min(candidates).second;
}

}  // namespace cairn
