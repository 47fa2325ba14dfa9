// The rows of one metaserver over model disks, and full copies of what each file should hold.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cairn/v1/command.pb.h"
#include "metaserver/machine/layers/layer_steps.h"
#include "metaserver/machine/snapshots/past_view.h"
#include "namespace/rows/transaction.h"
#include "tests/simulation/random.h"
#include "tests/simulation/snapshots/model_disks.h"

namespace cairn::testing {

// What a path shows.
struct Node {
  InodeId inode;  // It is the live number.
  uint32_t mode = 0;
  uint32_t links = 0;
  uint64_t size = 0;
  Blocks blocks;
  std::string xattrs;

  friend bool operator==(const Node&, const Node&) = default;
};
using Tree = std::map<std::string, Node>;  // The top is ".".

class SortedRowView final : public ReadView {
 public:
  Result<std::optional<std::string>> Get(std::string_view key) const override;
  Status Scan(std::string_view prefix, std::string_view from,
              const PastView::Visit& visit) const override;
  std::vector<std::string> KeysOf(std::string_view prefix) const;
  void Write(const RowChanges& changes);

 private:
  std::map<std::string, std::string, std::less<>> rows_;
};

class SnapshotWorld {
 public:
  static constexpr uint64_t kSession = 1;

  explicit SnapshotWorld(uint64_t seed);

  // It fills in the time and a new inode id.
  v1::Outcome Apply(v1::Command command);
  // Runs a change that has no command here, under the observers.
  void Change(const std::function<Status(MetadataTransaction&)>& change);
  v1::Books books() const;
  // The disks hear of the present era.
  void Heartbeat();
  v1::InodeRecord Inode(InodeId inode) const;
  v1::TokenClaims TokenFor(const v1::InodeRecord& file) const;

  // The first takes the bytes from the full copies, and the second reads them from the disks.
  Tree Expected(InodeId top) { return Walk(top, /*reads=*/false); }
  Tree Read(InodeId top) { return Walk(top, /*reads=*/true); }

  // Does a part of the leader's work: a trim, a removal, or a step with a snapshot or a layer.
  // Returns false if there is none.
  bool Reclaim();
  // Reclaims until nothing is left to do. No timer fires.
  void Settle();
  // It may only wait for an era, or break the step off.
  void StepLayer(InodeId layer);

  void Require(bool holds, const std::string& what) {
    if (!holds && violation.empty()) violation = what;
  }
  template <typename T>
  const T& OneOf(const std::vector<T>& choices) {
    return choices[random.Below(choices.size())];
  }

  simulation::Random random;
  SortedRowView rows;
  PastView view{rows};
  ModelDisks disks;
  std::map<InodeId, Blocks> contents;
  std::map<std::string, uint64_t> counts;
  std::string violation;
  uint64_t bytes_per_block = kBlockSize;  // What a move reports for one block of the model.

 private:
  Tree Walk(InodeId top, bool reads);
  Node NodeOf(InodeId inode, bool reads);
  void Reap(InodeId inode, bool is_orphan);
  // These two return false if they are broken off. They may turn the step into one with a cursor.
  bool FoldChunks(const LayerPlan& plan, v1::LayerCommand::Step& step);
  bool MoveChunks(const LayerPlan& plan, v1::LayerCommand::Step& step);
  void RepeatLateOrder();
  void StepRemoval(InodeId directory, uint64_t era);

  int64_t seconds_ = 0;
  uint64_t next_inode_ = 0;
  std::map<std::pair<InodeId, uint64_t>, uint64_t> eras_of_removals_;
  v1::FoldChunksRequest late_order_;
};

}  // namespace cairn::testing
