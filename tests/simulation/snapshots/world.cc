#include "tests/simulation/snapshots/world.h"

#include <sys/stat.h>

#include <utility>

#include "metaserver/machine/apply/apply.h"
#include "metaserver/machine/apply/observers.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/layers/move_steps.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "namespace/operations/queries.h"
#include "namespace/pools.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/snapshot_ids.h"
#include "tests/support/new_cluster.h"

namespace cairn::testing {

Result<std::optional<std::string>> SortedRowView::Get(std::string_view key) const {
  const auto row = rows_.find(key);
  return row == rows_.end() ? std::optional<std::string>() : row->second;
}

Status SortedRowView::Scan(std::string_view prefix, std::string_view from,
                           const PastView::Visit& visit) const {
  auto row = rows_.lower_bound(std::max(from, prefix));
  while (row != rows_.end() && row->first.starts_with(prefix) && visit(row->first, row->second)) {
    ++row;
  }
  return OkStatus();
}

std::vector<std::string> SortedRowView::KeysOf(std::string_view prefix) const {
  std::vector<std::string> keys;
  for (auto row = rows_.lower_bound(prefix);
       row != rows_.end() && row->first.starts_with(prefix);) {
    keys.push_back(row++->first);
  }
  return keys;
}

void SortedRowView::Write(const RowChanges& changes) {
  for (const auto& [key, value] : changes) {
    rows_.erase(key);
    if (value) rows_.emplace(key, *value);
  }
}

SnapshotWorld::SnapshotWorld(uint64_t seed) : random(seed, 0) {
  v1::Command command = FoundingOf({.chunk_size = kModelChunkSize});
  Require(Apply(command).code() == 0, "the cluster is not founded");
  command.mutable_open_session()->set_client_id("mount");
  command.mutable_open_session()->set_leases(true);
  Require(Apply(command).session() == kSession, "no session is opened");
  command.mutable_reserve_inodes()->set_count(1000);
  next_inode_ = Apply(command).first_inode();
  Change([](MetadataTransaction& txn) -> Status {
    ASSIGN_OR_RETURN(auto pool, LoadRow<v1::Pool>(txn, schema::PoolKey(kDefaultPool)));
    if (!pool) return Status(ErrorCode::kNotFound, "there is no pool");
    pool->set_group_count(1);
    txn.Put(schema::PoolKey(kDefaultPool), *pool);
    return OkStatus();
  });
}

v1::Outcome SnapshotWorld::Apply(v1::Command command) {
  command.mutable_time()->set_seconds(++seconds_);
  if (next_inode_ != 0) command.set_new_inode(next_inode_);
  MetadataTransaction txn = MetadataTransaction::Begin(rows).value();
  v1::Outcome outcome = ApplyCommand(command, txn);
  rows.Write(txn.Finish().value());
  if (rows.Get(schema::InodeKey(InodeId(next_inode_))).value()) ++next_inode_;
  Require(outcome.code() != static_cast<uint32_t>(ErrorCode::kCorruption),
          "rule S7: " + outcome.message());
  return outcome;
}

void SnapshotWorld::Change(const std::function<Status(MetadataTransaction&)>& change) {
  const v1::Command command;
  MetadataTransaction txn = MetadataTransaction::Begin(rows).value();
  {
    CommandObservers observers(txn, command);
    Status status = change(txn);
    txn.EndChange(command.time());
    if (status.ok()) status = observers.Finish();
    Require(status.ok(), "rule S7: " + status.message());
  }
  rows.Write(txn.Finish().value());
}

v1::Books SnapshotWorld::books() const {
  return LoadState(rows).value().books();
}

void SnapshotWorld::Heartbeat() {
  const v1::Books now = books();
  disks.era = now.era();
  disks.move_era = now.move_era();
}

v1::InodeRecord SnapshotWorld::Inode(InodeId inode) const {
  return LoadInode(view, inode).value_or(v1::InodeRecord());
}

v1::TokenClaims SnapshotWorld::TokenFor(const v1::InodeRecord& file) const {
  v1::TokenClaims claims;
  claims.set_inode(file.attributes().inode());
  claims.set_generation(file.file().generation());
  if (const v1::Books now = books(); now.move_era() != 0) claims.set_issued_era(now.era());
  if (!DescribeLayers(view, InodeId(claims.inode()), file.file(), claims).ok()) claims.set_top(0);
  return claims;
}

Node SnapshotWorld::NodeOf(InodeId inode, bool reads) {
  const v1::InodeRecord record = Inode(inode);
  const v1::Attributes& attributes = record.attributes();
  Node node{LiveInodeOf(inode), attributes.mode(), attributes.links(), attributes.size(), {}, {}};
  const std::string prefix = schema::XattrPrefix(inode);
  const auto add = [&](std::string_view, const v1::XattrRecord& xattr) {
    node.xattrs += xattr.name() + "=" + xattr.value();
    return true;
  };
  Require(ScanRows<v1::XattrRecord>(view, prefix, prefix, add).ok(), "attributes do not parse");
  if (!S_ISREG(node.mode)) return node;
  const std::optional<Blocks> blocks =
      reads ? disks.Read(TokenFor(record), EntryOf(record).file(), node.size) : contents[inode];
  Require(blocks.has_value(), "rule S3: a new token is refused");
  node.blocks = blocks.value_or(Blocks());
  return node;
}

// It lists in small pages and looks each name up again, as a mount does.
Tree SnapshotWorld::Walk(InodeId top, bool reads) {
  Tree tree{{".", NodeOf(top, reads)}};
  std::vector<std::pair<std::string, InodeId>> pending{{"", top}};
  while (!pending.empty() && tree.size() < 1000) {
    const auto [prefix, directory] = pending.back();
    pending.pop_back();
    v1::ReadDirectoryRequest request;
    request.set_inode(directory.value);
    request.set_limit(2);
    for (bool ends = false; !ends;) {
      const auto page = ListDirectory(view, request, /*may_read=*/true);
      ends = !page || page->end();
      if (!page) continue;
      for (const v1::DirectoryEntry& entry : page->entries()) {
        const auto found = LoadEntry(view, directory, entry.name());
        Require(found && found->inode() == entry.inode(), "rule S1: a listed name is not found");
        tree[prefix + entry.name()] = NodeOf(InodeId(entry.inode()), reads);
        if (S_ISDIR(entry.mode())) pending.emplace_back(prefix + entry.name() + "/", entry.inode());
        request.set_cookie(entry.cookie());
      }
    }
  }
  return tree;
}

void SnapshotWorld::Reap(InodeId inode, bool is_orphan) {
  const v1::FileMap file = Inode(inode).file();
  v1::Command command;
  if (is_orphan) {
    disks.Remove(TopLayerOf(inode, file), file.runs(), file.layout());
    command.mutable_remove_orphan()->set_inode(inode.value);
  } else {
    const auto trim = LoadRow<v1::TrimRecord>(rows, schema::TrimKey(inode)).value();
    if (!trim) return;
    disks.Trim(TopLayerOf(inode, file), trim->runs(), file.generation(), file.cuts(),
               file.layout());
    command.mutable_finish_trim()->set_inode(inode.value);
    command.mutable_finish_trim()->set_generation(trim->generation());
  }
  Apply(command);
}

// A fold may be broken off at any chunk, as by a change of leader.
bool SnapshotWorld::FoldChunks(const LayerPlan& plan, v1::LayerCommand::Step& step) {
  const InodeId id(step.id());
  const v1::LayerRecord& layer = plan.layer;
  for (auto index = static_cast<uint32_t>(plan.upper_layer.folded_chunks());
       index < EndOfRuns(plan.upper_layer.runs()); ++index) {
    disks.Fold(id, layer, plan.upper, plan.upper_layer, index);
    if (random.Chance(100)) return false;
    if (!random.Chance(300)) continue;
    step.set_kind(v1::LayerCommand::ADVANCE);
    step.set_cursor(index + 1);
    break;
  }
  if (!layer.cuts().empty()) {
    disks.Trim(id, layer.runs(), layer.generation(), layer.cuts(), layer.layout());
  }
  return true;
}

// Orders run in parallel, so chunks beyond the committed cursor may be stored too.
bool SnapshotWorld::MoveChunks(const LayerPlan& plan, v1::LayerCommand::Step& step) {
  Result<v1::MoveOrder> order = DescribeMove(rows, InodeId(step.id()), plan.layer);
  Require(order.has_value(), "rule E2: a move has lost a source");
  if (!order) return false;
  for (const v1::ChunkRun& run : RunsFrom(plan.layer.runs(), plan.layer.end_chunk())) {
    for (uint32_t index = run.first(); index < EndOfRun(run); ++index) {
      order->set_index(index);
      const std::optional<size_t> blocks = disks.Move(*order);
      if (random.Chance(300)) {
        *late_order_.mutable_move() = *order;
        late_order_.set_era(books().era());
      }
      if (step.kind() == v1::LayerCommand::ADVANCE_MOVE) return true;
      if (random.Chance(100)) return false;
      if (blocks) AddRun(*step.mutable_runs(), index, index + 1);
      step.set_size_bytes(step.size_bytes() + (blocks.value_or(0) * bytes_per_block));
      step.set_cursor(index + 1);
      if (random.Chance(300)) step.set_kind(v1::LayerCommand::ADVANCE_MOVE);
    }
  }
  return true;
}

// A deposed leader's order is carried out until its era ends. What only the trash has shown goes
// without an era, and nobody reads the layer that it was moving to.
void SnapshotWorld::RepeatLateOrder() {
  if (!late_order_.has_move() || late_order_.era() < disks.era) return;
  const auto highest = FindLayer(rows, InodeId(late_order_.move().sources(0).id())).value();
  if (highest && highest->users() > 0) disks.Move(late_order_.move());
}

void SnapshotWorld::StepLayer(InodeId layer) {
  const Result<LayerPlan> plan = PlanLayerStep(rows, layer);
  if (!plan) return Require(false, "rule S7: " + plan.error().message());
  v1::Command command;
  v1::LayerCommand::Step& step = *command.mutable_layer()->add_steps() = plan->step;
  if (plan->after_era > books().era()) {
    step.set_kind(v1::LayerCommand::RAISE_ERA);
  } else if (plan->after_era > disks.era) {
    return Heartbeat();
  }
  const v1::LayerRecord& record = plan->layer;
  if (step.kind() == v1::LayerCommand::REMOVE || step.kind() == v1::LayerCommand::EMPTY) {
    disks.Remove(layer, record.runs(), record.layout());
  } else if (step.kind() == v1::LayerCommand::RELEASE) {
    ChunkRuns folded = record.runs();
    CutRuns(folded, record.folded_chunks());
    disks.Remove(layer, folded, record.layout());
  } else if (step.kind() == v1::LayerCommand::END_FOLD) {
    if (!FoldChunks(*plan, step)) return;
  } else if (step.kind() == v1::LayerCommand::END_MOVE) {
    if (!MoveChunks(*plan, step)) return;
  } else if (step.kind() == v1::LayerCommand::FREEZE) {
    command.add_recalled(step.id());
  }
  if (random.Chance(100)) return;
  ++counts[v1::LayerCommand::Kind_Name(step.kind())];
  if (step.kind() == v1::LayerCommand::BEGIN_MOVE && record.has_code())
    ++counts["moves of coded layers"];
  if (plan->move.sources.size() > 1) ++counts["moves with several sources"];
  const v1::Outcome outcome = Apply(command);
  Require(outcome.code() == 0, "rule S6: a planned step fails: " + outcome.message());
}

// As the collector does, it waits until an era has passed that began after the removal.
void SnapshotWorld::StepRemoval(InodeId directory, uint64_t era) {
  const uint64_t after_era =
      eras_of_removals_.try_emplace({directory, era}, books().era() + 1).first->second;
  v1::Command command;
  if (after_era > books().era()) {
    command.mutable_layer()->add_steps()->set_kind(v1::LayerCommand::RAISE_ERA);
  } else if (after_era > disks.era) {
    return Heartbeat();
  } else {
    v1::SnapshotCommand::Step& step = *command.mutable_snapshot()->add_steps();
    step.set_kind(v1::SnapshotCommand::COLLECT);
    step.set_directory(directory.value);
    step.set_era(era);
  }
  Apply(command);
}

bool SnapshotWorld::Reclaim() {
  std::vector<std::string> work;
  for (const auto prefix : {schema::kOrphanPrefix, schema::kTrimPrefix, schema::kLayerMarkPrefix}) {
    for (std::string& key : rows.KeysOf(prefix)) work.push_back(std::move(key));
  }
  for (const v1::SnapshotRow& snapshot :
       FindUnsettledSnapshots(rows, 100).value_or(std::vector<v1::SnapshotRow>())) {
    if (snapshot.state() != v1::SnapshotRow::REMOVING) continue;
    work.push_back(schema::SnapshotKey(InodeId(snapshot.directory()), snapshot.era()));
  }
  if (work.empty()) return false;
  const std::string_view key = OneOf(work);
  const InodeId id(schema::KeyNumber(key.substr(1)));
  if (key.starts_with(schema::kLayerMarkPrefix)) {
    StepLayer(id);
  } else if (key.starts_with(schema::kSnapshotPrefix)) {
    StepRemoval(id, schema::KeyNumber(key.substr(1 + sizeof(uint64_t))));
  } else {
    Reap(id, key.starts_with(schema::kOrphanPrefix));
  }
  RepeatLateOrder();
  Require(disks.violation.empty(), disks.violation);
  return true;
}

void SnapshotWorld::Settle() {
  int steps = 0;
  while (Reclaim() && violation.empty()) {
    Require(++steps < 100'000, "rule S6: the collector does not come to rest");
  }
}

}  // namespace cairn::testing
