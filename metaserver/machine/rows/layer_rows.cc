#include "metaserver/machine/rows/layer_rows.h"

#include <algorithm>
#include <utility>

#include "metaserver/machine/rows/seeded_bug.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

constexpr size_t kUserKindBytes = sizeof(uint32_t);

}  // namespace

std::string LayerUserKey(InodeId layer, const LayerUser& user) {
  return schema::LayerUserKey(layer, static_cast<uint32_t>(user.kind), user.id, user.serial);
}

std::pair<InodeId, LayerUser> ParseLayerUserKey(std::string_view key) {
  const InodeId layer = schema::KeyInode(key);
  key.remove_prefix(1 + sizeof(uint64_t));
  return {layer,
          {static_cast<LayerUser::Kind>(schema::KeyNumber(key) >> 32),
           InodeId(schema::KeyNumber(key.substr(kUserKindBytes))),
           schema::KeyNumber(key.substr(kUserKindBytes + sizeof(uint64_t)))}};
}

Result<std::optional<v1::LayerRecord>> FindLayer(const ReadView& view, InodeId layer) {
  return LoadRow<v1::LayerRecord>(view, schema::LayerKey(layer));
}

Result<v1::LayerRecord> LoadLayer(const ReadView& view, InodeId layer) {
  ASSIGN_OR_RETURN(std::optional<v1::LayerRecord> record, FindLayer(view, layer));
  if (!record) {
    return Fail(ErrorCode::kCorruption, "layer {} is in use, but its metadata row is missing",
                layer);
  }
  return *std::move(record);
}

// The scan ends at the last user, because beyond it may lie the tombstones of a million layers.
Result<std::vector<LayerUser>> FindLayerUsers(const ReadView& view, InodeId layer, size_t most) {
  std::vector<LayerUser> users;
  ASSIGN_OR_RETURN(const std::optional<v1::LayerRecord> record, FindLayer(view, layer));
  const uint64_t wanted = record ? std::min<uint64_t>(most, record->users()) : 0;
  if (wanted == 0) return users;
  const std::string prefix = schema::LayerUserPrefix(layer);
  RETURN_IF_ERROR(view.Scan(prefix, prefix, [&](std::string_view key, std::string_view) {
    if (IsWholeKey(key)) users.push_back(ParseLayerUserKey(key).second);
    return users.size() < wanted;
  }));
  return users;
}

void StoreLayer(InodeId layer, v1::LayerRecord& record, MetadataTransaction& txn) {
  record.set_version(record.version() + 1);
  txn.Put(schema::LayerKey(layer), record);
}

void MarkLayer(InodeId layer, MetadataTransaction& txn) {
  txn.PutBytes(schema::LayerMarkKey(layer), "");
}

void AwaitTokens(v1::LayerRecord& record, const MetadataTransaction& txn) {
  if (MetaBugIs(MetaBug::kStepsIgnoreTokens)) return;
  record.set_after_era(txn.state().books().era() + 1);
}

Status AddLayerUser(InodeId layer, const LayerUser& user, MetadataTransaction& txn) {
  if (layer == InodeId()) return OkStatus();
  std::string key = LayerUserKey(layer, user);
  ASSIGN_OR_RETURN(const std::optional<std::string> row, txn.Get(key));
  if (row) return OkStatus();
  ASSIGN_OR_RETURN(v1::LayerRecord record, LoadLayer(txn, layer));
  record.set_users(record.users() + 1);
  StoreLayer(layer, record, txn);
  txn.PutBytes(std::move(key), "");
  return OkStatus();
}

// No token is issued for the trash, so its purge needs no new era.
Status RemoveLayerUser(InodeId layer, const LayerUser& user, MetadataTransaction& txn) {
  if (layer == InodeId()) return OkStatus();
  std::string key = LayerUserKey(layer, user);
  ASSIGN_OR_RETURN(const std::optional<std::string> row, txn.Get(key));
  if (!row) return OkStatus();
  txn.Erase(std::move(key));
  ASSIGN_OR_RETURN(std::optional<v1::LayerRecord> record, FindLayer(txn, layer));
  if (!record) return OkStatus();
  record->set_users(record->users() - 1);
  if (user.kind != LayerUser::Kind::kTrash) AwaitTokens(*record, txn);
  StoreLayer(layer, *record, txn);
  if (record->users() <= 1 || MetaBugIs(MetaBug::kFoldsSharedLayer)) MarkLayer(layer, txn);
  return OkStatus();
}

void RaiseEra(bool with_sync, MetadataTransaction& txn) {
  v1::Books& books = *txn.mutable_state().mutable_books();
  books.set_era(books.era() + 1);
  if (with_sync) books.set_sync_era(books.era());
}

}  // namespace cairn
