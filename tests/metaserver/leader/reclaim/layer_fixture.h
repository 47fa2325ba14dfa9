// A cluster whose rows of layers a test writes by hand, and disks that note what they are asked.
#pragma once

#include <sys/stat.h>

#include <set>

#include "common/cluster_version.h"
#include "metaserver/leader/reclaim/layer_collector.h"
#include "metaserver/machine/rows/layer_rows.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "tests/metaserver/leader/disks/cluster_fixture.h"

namespace cairn {

class LayerFixture : public ClusterFixture, public ChunkRemover, public Eras {
 protected:
  using Kind = LayerUser::Kind;
  static constexpr uint32_t kChunkBytes = 1U << 20;

  void SetUp() override {
    Build(3, 3);
    v1::StateRecord state = state_.State();
    state.set_cluster_version(kMaxClusterVersion);
    state.mutable_books()->set_era(passed_era_);
    state_.Put(schema::StateKey(), state);
  }

  static v1::Layout TheLayout() {
    v1::Layout layout;
    layout.set_pool(1);
    layout.set_generation(1);
    layout.set_chunk_size(kChunkBytes);
    return layout;
  }
  v1::LayerRecord Layer(uint64_t id) { return LoadLayer(*state_.View(), InodeId(id)).value(); }
  bool HasLayer(uint64_t id) { return state_.Has(schema::LayerKey(InodeId(id))); }
  template <typename Change>
  void ChangeLayer(uint64_t id, const Change& change) {
    v1::LayerRecord layer = Layer(id);
    change(layer);
    state_.Put(schema::LayerKey(InodeId(id)), layer);
  }
  void AddUser(uint64_t layer, const LayerUser& user) {
    if (layer == 0) return;
    state_.PutBytes(LayerUserKey(InodeId(layer), user), "");
    ChangeLayer(layer, [](v1::LayerRecord& row) { row.set_users(row.users() + 1); });
  }
  // The layer is frozen and marked.
  void MakeLayer(uint64_t id, uint32_t chunks, uint64_t below = 0) {
    v1::LayerRecord layer;
    *layer.mutable_layout() = TheLayout();
    layer.set_generation(id);
    layer.add_runs()->set_count(chunks);
    *layer.mutable_required() = layer.runs();
    layer.set_below(below);
    state_.Put(schema::LayerKey(InodeId(id)), layer);
    state_.PutBytes(schema::LayerMarkKey(InodeId(id)), "");
    AddUser(below, {Kind::kLayer, InodeId(id)});
  }
  static v1::InodeRecord FileOver(uint64_t inode, uint32_t chunks, uint64_t base) {
    v1::InodeRecord record;
    record.mutable_attributes()->set_inode(inode);
    record.mutable_attributes()->set_mode(S_IFREG);
    record.mutable_attributes()->set_links(1);
    record.mutable_attributes()->set_size(uint64_t{chunks} * kChunkBytes);
    record.set_parent(kRootInode.value);
    record.set_name("file");
    *record.mutable_file()->mutable_layout() = TheLayout();
    record.mutable_file()->add_runs()->set_count(chunks);
    record.mutable_file()->mutable_layers()->set_base(base);
    return record;
  }
  void MakeFile(uint64_t inode, uint32_t chunks, uint64_t base, uint64_t top = 0) {
    v1::InodeRecord record = FileOver(inode, chunks, base);
    record.mutable_file()->mutable_layers()->set_top(top);
    state_.Put(schema::InodeKey(InodeId(inode)), record);
    AddUser(base, {Kind::kFile, InodeId(inode)});
    if (top == 0) return;
    v1::LayerRecord layer;
    layer.set_state(v1::LayerRecord::TOP);
    layer.set_inode(inode);
    state_.Put(schema::LayerKey(InodeId(top)), layer);
  }
  // A snapshot of the root.
  v1::SnapshotRow MakeSnapshot(uint64_t era) {
    v1::SnapshotRow snapshot;
    snapshot.set_directory(kRootInode.value);
    snapshot.set_era(era);
    snapshot.set_state(v1::SnapshotRow::READY);
    state_.Put(schema::SnapshotKey(kRootInode, era), snapshot);
    return snapshot;
  }
  // The snapshots of the root from `first_era` to `last_era` hold the file.
  void SaveFile(uint64_t inode, uint64_t base, uint64_t first_era, uint64_t last_era) {
    v1::SavedRow row;
    *row.mutable_inode() = FileOver(inode, Layer(base).runs(0).count(), base);
    v1::Cover& cover = *row.add_covers();
    cover.set_directory(kRootInode.value);
    cover.set_first_era(first_era);
    cover.set_end_era(last_era + 1);
    const std::string key = SavedRowKey(schema::InodeKey(InodeId(inode)), last_era + 1);
    state_.Put(key, row);
    state_.PutBytes(schema::SavedRowListPrefix(kRootInode, last_era) + key, "");
    AddUser(base, {Kind::kSnapshot, InodeId(inode), last_era + 1});
  }

  void Remove(const v1::ServerRecord&, const v1::RemoveChunksRequest& request, Deadline,
              std::function<void(Status)> done) override {
    for (const v1::ChunkAddress& chunk : request.chunks()) {
      (request.whole() ? removed_ : trimmed_)[chunk.inode()].insert(chunk.index());
    }
    done(disk_status_);
  }
  // Each chunk has ten blocks, and three of them are hidden.
  MergeCall Folds() {
    return [this](const auto&, const v1::FoldChunksRequest& request, Deadline, const auto& done) {
      if (!disk_status_.ok()) return done(Fail(disk_status_));
      v1::FoldChunksResponse response;
      for (const auto& fold : request.folds()) {
        if (!request.only_count()) folded_[fold.upper().id()].insert(fold.chunk().index());
        v1::FoldChunksResponse::Count& count = *response.add_counts();
        count.set_added_blocks(added_blocks_);
        count.set_hidden_blocks(3);
      }
      response.set_lower_blocks(10 * static_cast<uint64_t>(request.folds_size()));
      response.set_hidden_blocks(3 * static_cast<uint64_t>(request.folds_size()));
      done(response);
    };
  }
  uint64_t Reached(Stage) override { return passed_era_; }
  void Await(Stage, uint64_t era, Deadline, std::function<void(const Status&)> done) override {
    while_era_passes_();
    if (eras_pass_) passed_era_ = era;
    done(OkStatus());
  }
  bool LostPowerSince(uint64_t) override { return false; }

  using Chunks = std::map<uint64_t, std::set<uint32_t>>;
  Chunks removed_;
  Chunks trimmed_;
  Chunks folded_;              // They are listed under the upper layer.
  uint32_t added_blocks_ = 0;  // By the fold of each chunk.
  std::function<void()> while_era_passes_ = [] {};
  Status disk_status_;
  uint64_t passed_era_ = 10;
  bool eras_pass_ = true;
};

}  // namespace cairn
