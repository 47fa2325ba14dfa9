#include "tests/simulation/snapshots/model_moves.h"

#include <algorithm>
#include <string>
#include <utility>

#include "metaserver/machine/layers/file_layers.h"
#include "namespace/pools.h"
#include "rpc/pool_layout.h"

namespace cairn::testing {

void ModelMoves::Operate(InodeId directory, InodeId file) {
  const uint64_t choice = world_.random.Below(100);
  if (choice < 12) return SetAnyLayout(directory);
  if (choice < 14) return EndAnyGeneration();
  if (choice < 36) return PlaceAnyLayer();
  if (choice < 70 || file == kRootInode) return FireAnyTimer(/*recalls=*/true);
  if (choice < 78) return MergeAnyLayers(file);
  if (choice < 89) return ApplyLayout(directory, file);
  PlaceFile(file, PlacementOf(directory));
}

void ModelMoves::SetAnyLayout(InodeId directory) {
  v1::SetLayoutCommand set;
  set.set_copies(world_.random.Between(1, 3));
  v1::ErasureCode& code = *set.mutable_later()->mutable_code();
  if (world_.random.Chance(600)) {
    code.set_data_parts(4);
    code.set_parity_parts(2);
  }
  set.mutable_later()->set_disk_class(world_.random.Chance(200) ? "hdd" : "");
  SetLayout(directory, std::move(set));
}

void ModelMoves::SetLayout(InodeId directory, v1::SetLayoutCommand set) {
  v1::Command command;
  set.set_inode(directory.value);
  *command.mutable_set_layout() = std::move(set);
  const v1::Outcome outcome = world_.Apply(command);
  world_.Require(outcome.code() == 0, "a layout is refused: " + outcome.message());
  const uint32_t later = world_.Inode(directory).layout_policy().later_pool();
  if (LoadPool(later).has_code()) world_.disks.coded_pools.insert(later);
}

v1::Pool ModelMoves::LoadPool(uint32_t id) const {
  return LoadRow<v1::Pool>(world_.rows, schema::PoolKey(PoolId(id))).value().value_or(v1::Pool());
}

uint32_t ModelMoves::AnyPool() {
  return 1 +
         static_cast<uint32_t>(world_.random.Below(world_.rows.KeysOf(schema::kPoolPrefix).size()));
}

void ModelMoves::EndAnyGeneration() {
  v1::Pool pool = LoadPool(AnyPool());
  pool.set_group_count(1);
  EndGeneration(pool);
  world_.Change([&](MetadataTransaction& txn) {
    txn.Put(schema::PoolKey(PoolId(pool.id())), pool);
    return OkStatus();
  });
}

v1::FilePlacement ModelMoves::PlacementOf(InodeId directory) const {
  const v1::LayoutPolicy policy = world_.Inode(directory).layout_policy();
  return MakePlacement(policy, LoadPool(PoolOf(policy).value).generation());
}

ErrorCode ModelMoves::Run(const v1::LayerCommand::Step& step, bool recalls) {
  v1::Command command;
  *command.mutable_layer()->add_steps() = step;
  if (recalls) command.add_recalled(step.id());
  const auto code = static_cast<ErrorCode>(world_.Apply(command).code());
  if (code == ErrorCode::kOk) ++world_.counts[v1::LayerCommand::Kind_Name(step.kind())];
  return code;
}

ErrorCode ModelMoves::PlaceFile(InodeId file, const v1::FilePlacement& placement) {
  v1::LayerCommand::Step step;
  step.set_kind(v1::LayerCommand::PLACE_FILE);
  step.set_id(file.value);
  *step.mutable_placement() = placement;
  return Run(step);
}

ErrorCode ModelMoves::PlaceLayer(InodeId layer, const v1::PoolPlace& place) {
  v1::LayerCommand::Step step;
  step.set_kind(v1::LayerCommand::PLACE_LAYER);
  step.set_id(layer.value);
  *step.mutable_place() = place;
  return Run(step);
}

ErrorCode ModelMoves::MergeLayers(InodeId highest, InodeId lowest, const v1::PoolPlace& place) {
  v1::LayerCommand::Step step;
  step.set_kind(v1::LayerCommand::MERGE_LAYERS);
  step.set_id(highest.value);
  step.set_lowest_layer(lowest.value);
  *step.mutable_place() = place;
  return Run(step);
}

// It is often refused, which must change nothing.
void ModelMoves::MergeAnyLayers(InodeId file) {
  v1::LayerCommand::Step freeze;
  freeze.set_kind(v1::LayerCommand::FREEZE);
  freeze.set_id(file.value);
  Run(freeze, /*recalls=*/true);
  const std::vector<InodeId> layers = ListLayers(file);
  if (layers.size() < 2) return;
  const InodeId highest = world_.random.Chance(700) ? layers.front() : world_.OneOf(layers);
  MergeLayers(highest, world_.OneOf(layers), DestinationOf(world_.Inode(file)));
}

void ModelMoves::ApplyLayout(InodeId directory, InodeId file) {
  world_.Require(PlaceFile(file, PlacementOf(directory)) == ErrorCode::kOk, "a file is not placed");
  const v1::PoolPlace place = DestinationOf(world_.Inode(file));
  for (const InodeId layer : ListLayers(file)) PlaceLayer(layer, place);
}

// It prefers a layer that is moving.
void ModelMoves::PlaceAnyLayer() {
  std::vector<InodeId> layers;
  std::vector<InodeId> moving;
  for (const std::string& key : world_.rows.KeysOf(schema::kLayerPrefix)) {
    const InodeId id = layers.emplace_back(schema::KeyInode(key));
    if (LoadLayer(world_.rows, id).value().state() == v1::LayerRecord::MOVING) moving.push_back(id);
  }
  if (layers.empty()) return;
  const InodeId id = world_.OneOf(!moving.empty() && world_.random.Chance(500) ? moving : layers);
  const v1::Pool pool = LoadPool(AnyPool());
  v1::PoolPlace place;
  if (world_.random.Chance(900)) place.set_pool(pool.id());
  if (!pool.has_code() && world_.random.Chance(700)) place.set_generation(pool.generation());
  PlaceLayer(id, place);
  if (std::ranges::count(moving, id) > 0 && LoadLayer(world_.rows, id).value().moves_to() != 0) {
    ++world_.counts["redirected moves"];
  }
}

std::vector<MoveTimer> ModelMoves::ListTimers() const {
  std::vector<MoveTimer> timers;
  for (const std::string& key : world_.rows.KeysOf(schema::kMoveTimerPrefix)) {
    timers.push_back(ParseMoveTimerKey(key));
  }
  return timers;
}

ErrorCode ModelMoves::Fire(v1::LayerCommand::Kind kind, const MoveTimer& timer, bool recalls) {
  v1::LayerCommand::Step step;
  step.set_kind(timer.is_layer ? v1::LayerCommand::LAYER_DUE : kind);
  step.set_id(timer.id.value);
  step.set_cursor(timer.due_ms);
  return Run(step, recalls);
}

void ModelMoves::FireAnyTimer(bool recalls) {
  const std::vector<MoveTimer> timers = ListTimers();
  if (timers.empty()) return;
  const MoveTimer& timer = world_.OneOf(timers);
  const uint64_t recorded =
      timer.is_layer ? FindLayer(world_.rows, timer.id).value().value_or(v1::LayerRecord()).due_ms()
                     : world_.Inode(timer.id).move_due_ms();
  world_.Require(recorded == timer.due_ms, "a timer belongs to no row");
  const bool postpones = timer.due_ms != kMoveAtOnce && world_.random.Chance(250);
  const ErrorCode code = Fire(
      postpones ? v1::LayerCommand::POSTPONE_FILE : v1::LayerCommand::FILE_DUE, timer, recalls);
  world_.Require(code == ErrorCode::kOk || !recalls, "a timer does not fire");
}

void ModelMoves::Settle() {
  world_.Settle();
  for (int timers = 0; !ListTimers().empty() && world_.violation.empty(); ++timers) {
    world_.Require(timers < 1000, "the timers do not come to rest");
    FireAnyTimer(/*recalls=*/true);
    world_.Settle();
  }
}

std::vector<InodeId> ModelMoves::ListLayers(InodeId file) const {
  std::vector<InodeId> layers;
  for (InodeId id(world_.Inode(file).file().layers().base()); id != InodeId();) {
    layers.push_back(id);
    id = InodeId(LoadLayer(world_.rows, id).value().below());
  }
  return layers;
}

bool ModelMoves::IsShared(InodeId file) const {
  return std::ranges::any_of(ListLayers(file), [&](InodeId layer) {
    return LoadLayer(world_.rows, layer).value().users() > 1;
  });
}

bool ModelMoves::LiesInDestination(InodeId file) const {
  const v1::InodeRecord record = world_.Inode(file);
  const bool has_top = TopLayerOf(file, record.file()) != InodeId();
  if (has_top && !IsSamePlace(record.file().layout(), WritePlaceOf(record.file()))) return false;
  return std::ranges::all_of(
      ListLayerSpans(world_.rows, file, record.file()).value(), [&](const LayerSpan& span) {
        return span.runs.empty() || LiesIn(span.layout, DestinationOf(record));
      });
}

std::string ModelMoves::Describe(InodeId file) const {
  std::string text = world_.Inode(file).ShortDebugString();
  for (const InodeId layer : ListLayers(file)) {
    text += "; below it " + LoadLayer(world_.rows, layer).value().ShortDebugString();
  }
  return text;
}

}  // namespace cairn::testing
