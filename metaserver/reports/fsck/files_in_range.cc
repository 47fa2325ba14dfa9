#include "metaserver/reports/fsck/files_in_range.h"

#include <optional>
#include <utility>

#include "metaserver/machine/rows/layer_rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"
#include "namespace/snapshot_ids.h"

namespace cairn {
namespace {

// Gives `take` each row of one kind in the range. It returns how many runs the row has.
template <typename Row, typename Take>
Status ScanNumberedRows(const ReadView& view, const std::string& first_key, ChunkRange& range,
                        const FileLimits& limits, const Take& take) {
  size_t rows = 0;
  size_t runs = 0;
  InodeId last;
  Status status;
  const auto visit = [&](std::string_view key, const Row& row) {
    // Whether there is such a number is for the key to say, whatever is in the row.
    const InodeId number = schema::KeyInode(key);
    if (number > range.upto.inode) return false;
    if (rows++ >= limits.rows || runs >= limits.runs) {
      range.upto = {last, UINT32_MAX};
      return false;
    }
    last = number;
    const Result<int> taken = take(number, row);
    runs += static_cast<size_t>(taken.value_or(0));
    status = internal::StatusOf(taken);
    return status.ok();
  };
  RETURN_IF_ERROR(ScanRows<Row>(view, first_key.substr(0, 1), first_key, visit));
  return status;
}

}  // namespace

Result<std::map<InodeId, FileChunks>> LoadFiles(const ReadView& view, ChunkRange& range,
                                                const FileLimits& limits) {
  std::map<InodeId, FileChunks> files;
  InodeId first = range.after.inode;
  if (range.after.index == UINT32_MAX) {
    if (first.value == UINT64_MAX) return files;
    ++first.value;
  }
  const auto add = [&](InodeId number, const v1::InodeRecord* inode,
                       const v1::LayerRecord* layer) -> Result<int> {
    if (files.contains(number)) return 0;
    ASSIGN_OR_RETURN(std::optional<FileChunks> file, FindChunksOf(view, number, inode, layer));
    if (!file) return 0;
    const int runs = file->runs.size() + file->shared_runs.size();
    files.emplace(number, *std::move(file));
    return runs;
  };
  // The layers come first, because their rows rule.
  RETURN_IF_ERROR(ScanNumberedRows<v1::LayerRecord>(
      view, schema::LayerKey(first), range, limits,
      [&](InodeId number, const v1::LayerRecord& layer) { return add(number, nullptr, &layer); }));
  RETURN_IF_ERROR(ScanNumberedRows<v1::InodeRecord>(
      view, schema::InodeKey(first), range, limits,
      [&](InodeId number, const v1::InodeRecord& inode) { return add(number, &inode, nullptr); }));
  files.erase(files.upper_bound(range.upto.inode), files.end());
  return files;
}

Result<std::map<InodeId, FileChunks>> LoadFiles(const ReadView& view,
                                                const std::set<InodeId>& inodes) {
  std::map<InodeId, FileChunks> files;
  for (const InodeId number : inodes) {
    ASSIGN_OR_RETURN(const auto layer, FindLayer(view, number));
    std::optional<v1::InodeRecord> inode;
    if (!layer && !IsInSnapshot(number)) {
      ASSIGN_OR_RETURN(inode, FindInodeRow(view, number));
    }
    ASSIGN_OR_RETURN(
        std::optional<FileChunks> file,
        FindChunksOf(view, number, inode ? &*inode : nullptr, layer ? &*layer : nullptr));
    if (file) files.emplace(number, *std::move(file));
  }
  return files;
}

}  // namespace cairn
