#include "tests/simulation/chunks/layer_keeper.h"

#include <algorithm>
#include <utility>

#include "common/crc32c.h"
#include "tests/simulation/chunks/chunk_bug.h"

namespace cairn::simulation::chunks {
namespace {

constexpr Node kLayerKeeper = 999;
constexpr SessionId kSnapshotReader{99};
constexpr Time kLayerCallWait = 5s;
constexpr size_t kMostLayers = 6;

}  // namespace

LayerKeeper::LayerKeeper(ChunkWorld& world, Wires& wires, FileTruth& truth, MapKeeper& keeper,
                         const ChunkDamage& damage)
    : world_(world),
      wires_(wires),
      truth_(truth),
      keeper_(keeper),
      damage_(damage),
      random_(world.plan.seed, 0x1a7e),
      domain_(Time(5s), 0),
      port_(std::make_shared<Port>(world, domain_, kLayerKeeper)) {}

void LayerKeeper::StartFiber(std::function<void()> work) {
  ++fibers_;
  world_.fibers.Start(domain_, [this, work = std::move(work)] {
    work();
    --fibers_;
  });
}

void LayerKeeper::Start() {
  if (!world_.plan.has_layers()) return;
  keeper_.sessions().RaiseEra(/*with_sync=*/false);
  for (const auto step : {&LayerKeeper::Collect, &LayerKeeper::Probe}) {
    StartFiber([this, step] {
      while (!finishing_) (this->*step)();
    });
  }
}

v1::ChunkAddress LayerKeeper::AddressOf(const SimulatedLayer& layer, uint32_t index) const {
  v1::ChunkAddress address = truth_.AddressOf({FileOfLayer(layer.id), index});
  address.set_inode(layer.id.value);
  address.set_generation(layer.generation);
  address.mutable_cuts()->Assign(layer.cuts.begin(), layer.cuts.end());
  return address;
}

Result<RawReply> LayerKeeper::Ask(v1::Method method, const google::protobuf::MessageLite& request,
                                  v1::ChunkAddress& chunk, bool any_member, Payload payload) {
  const v1::PlacementGroup& group = keeper_.group(PgId(chunk.group()));
  const v1::Member* member =
      any_member ? &group.members(random_.Between(0, group.members_size() - 1)) : PrimaryOf(group);
  if (member == nullptr) return Fail(ErrorCode::kUnavailable, "nobody is active");
  chunk.set_epoch(group.epoch());
  return wires_.CallAndWait(port_, keeper_.Locate(ServerId(member->server())), method, request,
                            std::move(payload), Deadline::After(kLayerCallWait));
}

bool LayerKeeper::Await(const std::function<bool()>& condition, Time longest) {
  const Time begun = world_.now();
  while (!finishing_ && world_.now() - begun < longest) {
    if (condition()) return true;
    world_.fibers.Sleep(random_.Between(Time(5ms), Time(100ms)));
  }
  return false;
}

bool LayerKeeper::PassEra() {
  const uint64_t era = keeper_.sessions().RaiseEra(/*with_sync=*/false);
  return Await([&] { return keeper_.eras().passed >= era; });
}

void LayerKeeper::Collect() {
  world_.fibers.Sleep(random_.Around(world_.plan.snapshots));
  const std::vector<InodeId> live = truth_.Live();
  SimulatedFile& file = truth_.file(live[random_.Below(live.size())]);
  const bool is_cold = world_.plan.cold_after != Time(0) && world_.now() > world_.plan.cold_after;
  // The layers of a cold file are left alone until they are sealed, and bits may flip in them.
  if (is_cold && file.inode.value % 2 == 0 && world_.now() < 50s) return;
  if (random_.Chance(550) && file.layers.size() < kMostLayers) return TakeSnapshot(file);
  if (file.layers.empty()) return;
  const size_t depth = random_.Below(file.layers.size());
  file.layers[depth].snapshot = 0;
  if (depth > 0) {
    Fold(file, depth);
  } else if (random_.Chance(300)) {
    Thaw(file);
  }
}

// The pause stands for the recall. A write that was given up cannot be recalled, and ends with its
// era.
bool LayerKeeper::Freeze(SimulatedFile& file, bool keeps_paused) {
  file.is_paused = true;
  const bool is_quiet = Await([&] { return file.writes.empty(); }, 3s);
  if (is_quiet) truth_.Freeze(file.inode);
  file.is_paused = is_quiet && (std::exchange(file.has_stray_write, false) || keeps_paused);
  return is_quiet;
}

void LayerKeeper::TakeSnapshot(SimulatedFile& file) {
  if (file.top == InodeId()) return;
  v1::WriteChunkRequest write;
  *write.mutable_chunk() = truth_.AddressOf({file.inode, 0});
  write.mutable_chunk()->set_token(
      keeper_.sessions().Seal(kSnapshotReader, truth_.ClaimsOf(file.inode)));
  if (!Freeze(file, /*keeps_paused=*/false)) return;
  auto snapshot = std::make_unique<Snapshot>();
  *snapshot = {file.inode, file.generation, file.runs, truth_.SectorsOf(file.inode), {}, {}};
  const Time taken = world_.now();
  const uint64_t map_version = keeper_.map_version();
  const uint64_t era = keeper_.sessions().RaiseEra(/*with_sync=*/true);
  const bool has_passed = Await([&] { return keeper_.eras().passed >= era; });
  file.is_paused = false;
  if (has_passed) old_write_ = std::move(write);
  if (!Await([&] { return keeper_.eras().synced >= era; }, 20s)) return;
  if (keeper_.LostPowerSince(map_version) && !ChunkBugIs(ChunkBug::kPowerLossOverlooked)) return;
  for (uint32_t index = 0; index < static_cast<uint32_t>(world_.plan.chunks); ++index) {
    truth_.Synced({file.inode, index}, taken, {});
  }
  snapshots_.push_back(std::move(snapshot));
  file.layers.front().snapshot = snapshots_.size();
  world_.trace.Line([&] {
    return fmt::format("snapshot {} shows layer {}", snapshots_.size(), file.layers.front().id);
  });
}

bool LayerKeeper::Fold(SimulatedFile& file, size_t depth) {
  if (!PassEra()) return false;
  const auto fold_all = [&](const SimulatedLayer* upper) {
    for (uint32_t index = 0; index < static_cast<uint32_t>(world_.plan.chunks); ++index) {
      v1::FoldChunksRequest request;
      v1::FoldChunksRequest::Fold& fold = *request.add_folds();
      *fold.mutable_chunk() = AddressOf(file.layers[depth], index);
      if (upper != nullptr) *fold.mutable_upper() = upper->AsBase();
      fold.set_must_exist(upper != nullptr && upper->runs.contains(index) &&
                          depth + 1 == file.layers.size());
      request.set_era(keeper_.sessions().era());
      const auto folded = [&] {
        return Ask(v1::CHUNK_FOLD, request, *fold.mutable_chunk()).has_value();
      };
      if (!Await(folded)) return false;
      if (random_.Chance(500)) old_fold_ = request;
    }
    file.layers[depth].cuts.clear();
    return true;
  };
  if (!file.layers[depth].cuts.empty() && !(fold_all(nullptr) && PassEra())) return false;
  truth_.BeginFold(file.inode, depth);
  if (depth == 0) return fold_all(nullptr) && PassEra();
  const SimulatedLayer upper = file.layers[depth - 1];
  if (!fold_all(&upper)) return false;
  truth_.EndFold(file.inode, depth);
  ++folds_;
  return PassEra() && RemoveLayer(upper);
}

bool LayerKeeper::RemoveLayer(const SimulatedLayer& layer) {
  for (uint32_t index = 0; index < static_cast<uint32_t>(world_.plan.chunks); ++index) {
    v1::RemoveChunksRequest request;
    request.set_whole(true);
    v1::ChunkAddress& chunk = *request.add_chunks() = AddressOf(layer, index);
    const PgId group(chunk.group());
    const auto removed = [&] {
      const v1::PlacementGroup before = keeper_.group(group);
      chunk.set_epoch(before.epoch());
      const auto remove = [&](const v1::Member& member) {
        return member.state() != v1::MEMBER_ACTIVE ||
               wires_
                   .CallAndWait(port_, keeper_.Locate(ServerId(member.server())), v1::CHUNK_REMOVE,
                                request, {}, Deadline::After(kLayerCallWait))
                   .has_value();
      };
      return keeper_.IsQuiet(group) && std::ranges::all_of(before.members(), remove) &&
             keeper_.group(group).epoch() == before.epoch();
    };
    if (!Await(removed)) return false;
  }
  truth_.ForgetLayer(layer.id);
  return true;
}

// The file stays paused, because a write would give it a new top.
void LayerKeeper::Thaw(SimulatedFile& file) {
  const size_t before = file.layers.size();
  if (!Freeze(file, /*keeps_paused=*/true)) return;
  if ((file.layers.size() == before || Fold(file, 1)) && Fold(file, 0)) truth_.Thaw(file.inode);
  file.is_paused = false;
}

void LayerKeeper::Probe() {
  world_.fibers.Sleep(random_.Around(Time(60ms)));
  if (old_write_ && random_.Chance(100))
    WriteWithOldToken(*std::exchange(old_write_, std::nullopt));
  if (old_fold_ && random_.Chance(30)) {
    v1::FoldChunksRequest fold = *std::exchange(old_fold_, std::nullopt);
    (void)Ask(v1::CHUNK_FOLD, fold, *fold.mutable_folds(0)->mutable_chunk()).has_value();
  }
  if (snapshots_.empty()) return;
  const size_t age = random_.Below(std::min<size_t>(snapshots_.size(), 2 * kMostLayers));
  ReadSnapshot(snapshots_.size() - age,
               static_cast<uint32_t>(random_.Between(0, world_.plan.chunks - 1)),
               random_.Chance(500) ? 0 : 62, static_cast<uint32_t>(random_.Between(1, 7)));
}

// Nobody tells the truth of this write, so it is found wherever it shows.
void LayerKeeper::WriteWithOldToken(v1::WriteChunkRequest request) {
  std::vector<std::byte> bytes(kBlockSize);
  FillSectors(bytes, truth_.NewTag());
  request.mutable_chunk()->set_session(kSnapshotReader.value);
  request.set_sequence(truth_.NewTag());
  request.add_crcs(Crc32c(bytes));
  (void)Ask(v1::CHUNK_WRITE, request, *request.mutable_chunk(), false, Payload::CopyOf(bytes))
      .has_value();
}

void LayerKeeper::ReadSnapshot(size_t number, uint32_t index, uint32_t block, uint32_t blocks) {
  Snapshot& snapshot = *snapshots_[number - 1];
  const ChunkId id{snapshot.inode, index};
  v1::ReadChunkRequest request;
  request.set_offset(block * kBlockSize);
  request.set_length(blocks * kBlockSize);
  request.set_must_exist(snapshot.runs.contains(index));
  v1::ChunkAddress& chunk = *request.mutable_chunk() = truth_.AddressOf(id);
  chunk.clear_cuts();
  chunk.set_generation(snapshot.generation);
  chunk.set_session(kSnapshotReader.value);
  for (int tries = 0; tries < 2; ++tries) {
    chunk.set_token(snapshot.token);
    const Time asked = world_.now();
    const Result<RawReply> reply =
        Ask(v1::CHUNK_READ, request, chunk, !finishing_ && random_.Chance(300));
    if (reply.has_value()) {
      const std::string zeros(request.length(), '\0');
      return CheckSectors(snapshot, id, request.offset(),
                          reply->payload.empty() ? zeros : reply->payload.view());
    }
    const ErrorCode code = reply.error().code();
    if (code == ErrorCode::kIoError && !damage_.MayBeUnreadable(id, asked)) {
      world_.violations.Add("S6", fmt::format("snapshot {}: {}", number, reply.error()));
    }
    const std::optional<v1::TokenClaims> claims = truth_.ClaimsOfSnapshot(snapshot.inode, number);
    if (code != ErrorCode::kTokenRefused || !claims) return;
    snapshot.token = keeper_.sessions().Seal(kSnapshotReader, *claims);
  }
}

// A snapshot shows what the file could have shown when it was taken, and always the same.
void LayerKeeper::CheckSectors(Snapshot& snapshot, ChunkId id, uint32_t offset,
                               std::string_view bytes) {
  for (uint32_t at = 0; at < bytes.size(); at += kSectorBytes) {
    const uint32_t sector = (offset + at) / kSectorBytes;
    const std::optional<uint64_t> tag = TagOfSector(bytes.substr(at, kSectorBytes));
    std::optional<std::string> wrong = "bytes nobody wrote";
    if (!tag && truth_.MayHoldGarbage(id, sector)) continue;
    if (tag) {
      const auto [first, is_first] = snapshot.seen.try_emplace({id, sector}, *tag);
      wrong = is_first ? snapshot.sectors[id][sector].See(*tag, world_.now(), world_.now())
                       : std::nullopt;
      if (first->second != *tag) wrong = fmt::format("{:x} has become {:x}", first->second, *tag);
    }
    if (!wrong) continue;
    world_.violations.Add("S3",
                          fmt::format("a snapshot of chunk {}, sector {}: {}", id, sector, *wrong));
  }
}

void LayerKeeper::ReadEverything() {
  if (!world_.plan.has_layers()) return;
  StartFiber([this] {
    for (size_t number = 1; number <= snapshots_.size(); ++number) {
      for (uint32_t index = 0; index < static_cast<uint32_t>(world_.plan.chunks); ++index) {
        ReadSnapshot(number, index, 0, 8);
        ReadSnapshot(number, index, 62, 6);
      }
    }
  });
}

}  // namespace cairn::simulation::chunks
