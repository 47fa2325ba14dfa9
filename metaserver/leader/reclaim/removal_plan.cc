#include "metaserver/leader/reclaim/removal_plan.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "metaserver/leader/reclaim/chunk_need.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "namespace/rows/scan_rows.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

constexpr uint64_t kChunksPerRemovalPage = 4000;
// A layer with more users, or with more layers above it, is taken to stay.
constexpr size_t kMostUsersWeighed = 1000;
constexpr int kMostLayersWeighed = 200;

class RemovalPlanner {
 public:
  RemovalPlanner(const ReadView& view, const v1::SnapshotRow& snapshot)
      : view_(view), snapshot_(snapshot) {}

  Status AddSavedRow(const std::string& key) {
    ASSIGN_OR_RETURN(const auto row, LoadRow<v1::SavedRow>(view_, key));
    if (!row || !row->has_inode() || IsDirectory(row->inode())) return OkStatus();
    ASSIGN_OR_RETURN(const bool goes, IsHeldByItAlone(*row));
    if (!goes) return OkStatus();
    ++page_.files;
    page_.inline_bytes += row->inode().file().inline_data().size();
    const uint64_t until = schema::KeyNumber(key.substr(key.size() - sizeof(uint64_t)));
    LayerUser user{LayerUser::Kind::kSnapshot, InodeId(row->inode().attributes().inode()), until};
    // Several rows may leave one layer, and the first of them accounts for it.
    for (InodeId id(row->inode().file().layers().base()); id != InodeId();) {
      ASSIGN_OR_RETURN(const Fate fate, FateOf(id, 0));
      if (fate.first_leaving != user) break;
      ASSIGN_OR_RETURN(const v1::LayerRecord layer, LoadLayer(view_, id));
      if (fate.staying.size() == 1) return AddFold(id, layer, fate.staying.front());
      if (!fate.staying.empty()) break;
      Add(MakeLayerFold(id, layer), layer, page_.removed);
      user = {LayerUser::Kind::kLayer, id};
      id = InodeId(layer.below());
    }
    return OkStatus();
  }

  bool IsFull() const { return chunks_ >= kChunksPerRemovalPage; }
  RemovalPage Take() { return std::move(page_); }

 private:
  // What becomes of the users of one layer.
  struct Fate {
    std::optional<LayerUser> first_leaving;
    std::vector<LayerUser> staying;  // Two are enough to know.
  };

  Result<bool> IsHeldByItAlone(const v1::SavedRow& row) const {
    bool is_held = false;
    bool has_other = false;
    for (const v1::Cover& cover : row.covers()) {
      const auto visit = [&](std::string_view, const v1::SnapshotRow& other) {
        if (other.era() >= cover.end_era()) return false;
        const bool is_it =
            other.directory() == snapshot_.directory() && other.era() == snapshot_.era();
        is_held |= is_it;
        has_other |= !is_it && other.state() != v1::SnapshotRow::REMOVING;
        return !has_other;
      };
      const InodeId directory(cover.directory());
      RETURN_IF_ERROR(ScanRows<v1::SnapshotRow>(view_, schema::SnapshotPrefix(directory),
                                                schema::SnapshotKey(directory, cover.first_era()),
                                                visit));
    }
    return is_held && !has_other;
  }

  // NOLINTNEXTLINE(misc-no-recursion): kMostLayersWeighed bounds it.
  Result<bool> Leaves(const LayerUser& user, int depth) {
    if (user.kind == LayerUser::Kind::kLayer && depth < kMostLayersWeighed) {
      ASSIGN_OR_RETURN(const Fate fate, FateOf(user.id, depth + 1));
      return fate.first_leaving && fate.staying.empty();
    }
    if (user.kind != LayerUser::Kind::kSnapshot) return false;
    const std::string key = SavedRowKey(schema::InodeKey(user.id), user.serial);
    ASSIGN_OR_RETURN(const auto row, LoadRow<v1::SavedRow>(view_, key));
    return row ? IsHeldByItAlone(*row) : false;
  }

  // NOLINTNEXTLINE(misc-no-recursion)
  Result<Fate> FateOf(InodeId layer, int depth) {
    if (const auto known = fates_.find(layer); known != fates_.end()) return known->second;
    ASSIGN_OR_RETURN(const auto users, FindLayerUsers(view_, layer, kMostUsersWeighed + 1));
    Fate fate;
    for (const LayerUser& user : users) {
      if (users.size() > kMostUsersWeighed || fate.staying.size() == 2) break;
      if (user.kind == LayerUser::Kind::kTrash) continue;  // What only it holds counts as free.
      ASSIGN_OR_RETURN(const bool leaves, Leaves(user, depth));
      if (!leaves) fate.staying.push_back(user);
      if (leaves && !fate.first_leaving) fate.first_leaving = user;
    }
    fates_[layer] = fate;
    return fate;
  }

  Status AddFold(InodeId id, const v1::LayerRecord& layer, const LayerUser& user) {
    LayerFold fold = MakeLayerFold(id, layer);
    v1::BaseLayer& upper = *fold.fold.mutable_upper();
    std::optional<uint64_t> length;
    if (user.kind == LayerUser::Kind::kLayer) {
      ASSIGN_OR_RETURN(const v1::LayerRecord above, LoadLayer(view_, user.id));
      upper.set_id(user.id.value);
      upper.set_generation(above.generation());
      *upper.mutable_cuts() = above.cuts();
      *upper.mutable_place() = PlaceOf(above.layout());
      length = ShownLengthBelow(above);
    } else if (user.kind == LayerUser::Kind::kFile) {
      ASSIGN_OR_RETURN(const v1::InodeRecord file, LoadInode(view_, user.id));
      upper.set_id(TopLayerOf(user.id, file.file()).value);
      upper.set_generation(file.file().generation());
      *upper.mutable_cuts() = file.file().cuts();
      *upper.mutable_place() = PlaceOf(file.file().layout());
      length = ShownLengthBelow(file.file());
    } else {
      return OkStatus();
    }
    fold.NotePlace(upper);
    if (length) {
      v1::ChunkAddress& chunk = *fold.fold.mutable_chunk();
      chunk.set_generation(chunk.generation() + 1);
      auto& cuts = *chunk.mutable_cuts();
      while (!cuts.empty() && cuts.rbegin()->length() >= *length) cuts.RemoveLast();
      v1::Cut& cut = *cuts.Add();
      cut.set_generation(chunk.generation());
      cut.set_length(*length);
    }
    if (length || upper.id() != 0) Add(std::move(fold), layer, page_.folded);
    return OkStatus();
  }

  void Add(LayerFold fold, const v1::LayerRecord& layer, std::vector<LayerFold>& folds) {
    fold.runs = layer.has_end_chunk() ? layer.held() : layer.runs();
    chunks_ += CountChunks(fold.runs);
    folds.push_back(std::move(fold));
  }

  const ReadView& view_;
  const v1::SnapshotRow& snapshot_;
  std::map<InodeId, Fate> fates_;
  RemovalPage page_;
  uint64_t chunks_ = 0;
};

}  // namespace

Result<RemovalPage> PlanSnapshotRemoval(const ReadView& view, const v1::SnapshotRow& snapshot,
                                        std::string_view cursor, size_t most_rows) {
  // Names take no room on the disks, so only the saved inodes are read.
  const std::string list =
      schema::SavedRowListPrefix(InodeId(snapshot.directory()), snapshot.era());
  const std::string inodes = SavedRowPrefix(schema::InodeKey(InodeId())).substr(0, 2);
  if (!cursor.empty() && !cursor.starts_with(inodes)) {
    return Fail(ErrorCode::kInvalidArgument, "invalid dry-run cursor");
  }
  std::vector<std::string> keys;
  const std::string from = list + (cursor.empty() ? inodes : std::string(cursor));
  RETURN_IF_ERROR(view.Scan(list + inodes, from, [&](std::string_view key, std::string_view) {
    keys.emplace_back(key.substr(list.size()));
    return keys.size() <= most_rows;
  }));
  RemovalPlanner planner(view, snapshot);
  size_t done = 0;
  for (; done < std::min(keys.size(), most_rows) && !planner.IsFull(); ++done) {
    RETURN_IF_ERROR(planner.AddSavedRow(keys[done]));
  }
  RemovalPage page = planner.Take();
  if (done < keys.size()) page.cursor = keys[done];
  return page;
}

}  // namespace cairn
