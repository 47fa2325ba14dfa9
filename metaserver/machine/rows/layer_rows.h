// The rows of layers, and who uses each (decision 0049). Pure.
// A layer has the number of the inode that it began with, or one from the same counter.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cairn/v1/snapshot_records.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

struct LayerUser {
  // The numbers are stored.
  enum class Kind : uint32_t { kNone = 0, kLayer = 1, kFile = 2, kSnapshot = 3, kTrash = 4 };
  Kind kind = Kind::kFile;
  InodeId id;           // It is the layer above, or else the file.
  uint64_t serial = 0;  // It tells the kept rows of one file apart. A saved row has its `until`.
  bool operator==(const LayerUser&) const = default;
};

// Such a layer only stands for the one below.
inline bool IsSpentLayer(const v1::LayerRecord& layer) {
  return layer.state() == v1::LayerRecord::FOLDED || layer.state() == v1::LayerRecord::EMPTY;
}

std::string LayerUserKey(InodeId layer, const LayerUser& user);
// REQUIRES: the key is whole.
std::pair<InodeId, LayerUser> ParseLayerUserKey(std::string_view key);

Result<std::optional<v1::LayerRecord>> FindLayer(const ReadView& view, InodeId layer);
// Returns kCorruption if there is none.
Result<v1::LayerRecord> LoadLayer(const ReadView& view, InodeId layer);
Result<std::vector<LayerUser>> FindLayerUsers(const ReadView& view, InodeId layer, size_t most);

// Raises the row's version.
void StoreLayer(InodeId layer, v1::LayerRecord& record, MetadataTransaction& txn);
void MarkLayer(InodeId layer, MetadataTransaction& txn);
// The next step with the layer has to wait until the tokens that exist now have ended.
void AwaitTokens(v1::LayerRecord& record, const MetadataTransaction& txn);
// These two do nothing for layer 0.
Status AddLayerUser(InodeId layer, const LayerUser& user, MetadataTransaction& txn);
Status RemoveLayerUser(InodeId layer, const LayerUser& user, MetadataTransaction& txn);

// Ends the tokens of this era, once the disks have heard of it.
void RaiseEra(bool with_sync, MetadataTransaction& txn);

}  // namespace cairn
