#include "tests/simulation/chunks/damaged_member.h"

#include <algorithm>
#include <array>

#include "common/crc32c.h"

namespace cairn::simulation::chunks {
namespace {

constexpr uint64_t kDamagedMemberStream = 0xda3a;
constexpr ServerId kReplacementServer{1000};
constexpr size_t kMostChunksOfGroup = 10'000;
constexpr Time kFullFor = 8s;

std::vector<ChunkBlocks> ChunksOn(ChunkMachine& machine, const MapKeeper& keeper) {
  std::vector<ChunkBlocks> chunks;
  if (!machine.running() || machine.disk().failed()) return chunks;
  ChunkStore& store = machine.process()->store();
  for (const auto& [group, row] : keeper.groups()) {
    if (FindMember(row, machine.server()) == nullptr) continue;
    const auto infos = store.List(group, std::nullopt, kMostChunksOfGroup).value();
    for (const ChunkInfo& info : infos) chunks.push_back(store.Blocks(info.id).value().value());
  }
  return chunks;
}

std::vector<uint32_t> PresentBlocksOf(const ChunkBlocks& chunk) {
  std::vector<uint32_t> blocks;
  for (uint32_t block = 0; block < chunk.present.size(); ++block) {
    if (chunk.present[block]) blocks.push_back(block);
  }
  return blocks;
}

}  // namespace

DamagedMember::DamagedMember(ChunkWorld& world, FileTruth& truth, MapKeeper& keeper,
                             ChunkRules::Machines& machines, ChunkRules& rules, ChunkDamage& damage)
    : world_(world),
      truth_(truth),
      keeper_(keeper),
      machines_(machines),
      rules_(rules),
      damage_(damage),
      case_(world.plan.damage.value()),
      random_(world.plan.seed, kDamagedMemberStream) {}

// The image of a chunk that gets sealed is older only if it is taken while the chunk is written.
void DamagedMember::Start() {
  const bool early = (case_.sealed && case_.is_of_one_file()) || random_.Chance(400);
  const Time latest = early ? std::max<Time>(world_.plan.cold_after, 2s) : world_.plan.length;
  world_.scheduler.After(random_.Between(Time(500ms), latest), [this] { TakeImages(); });
}

void DamagedMember::TakeImages() {
  for (const auto& machine : machines_) {
    if (!machine->running() || machine->disk().failed()) continue;
    Image& image = images_[machine->disk().uuid()];
    image.disk = machine->disk().TakeImage();
    for (const auto& [group, row] : keeper_.groups()) {
      ChunkStore& store = machine->process()->store();
      const auto infos = store.List(group, std::nullopt, kMostChunksOfGroup).value();
      for (const ChunkInfo& info : infos) image.versions[info.id] = info.version;
    }
  }
}

bool DamagedMember::IsClusterSound() const {
  const auto is_up = [](const auto& machine) {
    return machine->running() && !machine->disk().failed();
  };
  const auto has_three = [this](const auto& entry) {
    const v1::PlacementGroup& group = entry.second;
    return IsActivated(group) && group.activated_size() >= 3 && keeper_.IsQuiet(entry.first);
  };
  return rules_.IsWhole() && damage_.AllMended() &&
         std::all_of(machines_.begin(), machines_.end(), is_up) &&
         std::all_of(keeper_.groups().begin(), keeper_.groups().end(), has_three);
}

void DamagedMember::Strike() {
  ChooseVictim();
  const bool needs_image = !case_.is_of_one_file() || case_.kind == DamageKind::kOlderFile;
  if (needs_image && image_ == nullptr) return;
  // No power cut takes the members back to before the following check.
  for (const auto& machine : machines_) machine->disk().rows().WriteBack();
  if (!case_.is_of_one_file() && ImageHasDiscardedWrite()) return;
  world_.scheduler.After(random_.Between(Time(0), Time(2s)), [this] {
    if (!IsClusterSound()) return;
    if (case_.is_of_one_file()) {
      chunk_ = ChooseChunk();
      if (!chunk_.has_value()) return;
    }
    Stop();
    DamageWhenStopped();
  });
}

void DamagedMember::ChooseVictim() {
  std::vector<ChunkMachine*> members;
  for (const auto& machine : machines_) {
    if (FindMember(keeper_.group(PgId(1)), machine->server()) != nullptr) {
      members.push_back(machine.get());
    }
  }
  std::sort(members.begin(), members.end(),
            [](const auto* a, const auto* b) { return a->server() < b->server(); });
  victim_ = members.at(static_cast<size_t>(case_.member));
  const auto image = images_.find(victim_->disk().uuid());
  image_ = image == images_.end() ? nullptr : &image->second;
}

// Such a write was never promised, and the group went on without it. The image brings it back,
// which decision 0026 accepts.
bool DamagedMember::ImageHasDiscardedWrite() const {
  return std::any_of(machines_.begin(), machines_.end(), [this](const auto& machine) {
    const std::vector<ChunkBlocks> chunks = ChunksOn(*machine, keeper_);
    return std::any_of(chunks.begin(), chunks.end(), [this](const ChunkBlocks& chunk) {
      const auto then = image_->versions.find(chunk.info.id);
      return then != image_->versions.end() && then->second > chunk.info.version;
    });
  });
}

std::optional<ChunkBlocks> DamagedMember::ChooseChunk() {
  std::vector<ChunkBlocks> chunks = ChunksOn(*victim_, keeper_);
  std::erase_if(chunks, [this](const ChunkBlocks& chunk) {
    const ChunkInfo& info = chunk.info;
    if (info.sealed != case_.sealed || info.present_blocks == 0) return true;
    if (!truth_.file(info.id.inode).runs.contains(info.id.index)) return true;
    if (case_.kind != DamageKind::kOlderFile) return truth_.file(info.id.inode).removed;
    const auto then = image_->versions.find(info.id);
    return then == image_->versions.end() || then->second == info.version;
  });
  if (chunks.empty()) return std::nullopt;
  return chunks[random_.Below(chunks.size())];
}

void DamagedMember::Stop() {
  if (case_.moment == DamageMoment::kPowerCut) return CutAllPower();
  for (const auto& machine : machines_) {
    if (case_.moment == DamageMoment::kCleanStop) machine->StopCleanly();
    const bool is_swapped = machine.get() == victim_ && !case_.is_of_one_file();
    if (case_.moment == DamageMoment::kKill || is_swapped) machine->Kill(true);
  }
}

void DamagedMember::CutAllPower() {
  for (const auto& machine : machines_) machine->LosePower(random_);
  rules_.PowerLost();
  if (chunk_.has_value()) truth_.AllowDamageWhereTorn(chunk_->info.id);
}

void DamagedMember::DamageWhenStopped() {
  if (!std::all_of(machines_.begin(), machines_.end(), [](const auto& m) { return m->Reap(); })) {
    world_.scheduler.After(10ms, [this] { DamageWhenStopped(); });
    return;
  }
  Damage();
  for (const auto& machine : machines_) StartSoon(*machine);
  if (!case_.power_cut_again || case_.kind == DamageKind::kReadError) return;
  world_.scheduler.After(random_.Between(Time(100ms), Time(4s)), [this] {
    CutAllPower();
    for (const auto& machine : machines_) StartSoon(*machine);
  });
}

void DamagedMember::Damage() {
  has_struck_ = true;
  world_.trace.Add(9, victim_->node(), case_.kind);
  world_.trace.Line([&] {
    return fmt::format("server {} is damaged: {}, chunk {}", victim_->server(), ToString(case_),
                       chunk_.has_value() ? chunk_->info.id : ChunkId());
  });
  ChunkDisk& disk = victim_->disk();
  damage_.NoteDamaged(disk);
  if (case_.is_of_one_file()) return DamageFile();
  disk.rows().Restore(image_->disk.rows);
  if (case_.kind == DamageKind::kOlderIndex) return;
  disk.RestoreFiles(image_->disk);
  if (case_.kind == DamageKind::kOlderDisk) return;
  disk.SetFull(true);
  world_.scheduler.After(kFullFor, [&disk] { disk.SetFull(false); });
}

void DamagedMember::DamageFile() {
  ChunkDisk& disk = victim_->disk();
  const std::string path = ChunkDisk::PathOf(chunk_->info.id);
  const std::vector<uint32_t> blocks = PresentBlocksOf(*chunk_);
  const auto inside = [this](uint32_t block) {
    return (uint64_t{block} * kBlockSize) + random_.Below(kBlockSize);
  };
  std::string bytes = disk.Contents(path);
  switch (case_.kind) {
    case DamageKind::kFirstBitFlips:
      disk.FlipBit(path, uint64_t{blocks.front()} * kBlockSize);
      break;
    case DamageKind::kMiddleBitFlips:
      disk.FlipBit(path, inside(blocks[blocks.size() / 2]));
      break;
    case DamageKind::kLastBitFlips:
      disk.FlipBit(path, bytes.empty() ? 0 : bytes.size() - 1);
      break;
    case DamageKind::kZeros:
      disk.Replace(path, std::string(bytes.size(), '\0'));
      break;
    case DamageKind::kCutShort:
      disk.Replace(path, bytes.substr(0, inside(blocks[random_.Below(blocks.size())])));
      break;
    case DamageKind::kMissing:
      disk.Remove(path);
      // A process that has the file open misses it only at its next start.
      world_.scheduler.After(5s, [this] {
        if (case_.moment != DamageMoment::kRunning) return;
        victim_->Kill(true);
        StartSoon(*victim_);
      });
      break;
    case DamageKind::kOlderFile: {
      const auto older = image_->disk.files.find(path);
      disk.Replace(path, older == image_->disk.files.end() ? std::string() : older->second);
      break;
    }
    default:
      disk.FailReads(path);
      ReplaceIfFailed();
  }
}

void DamagedMember::StartSoon(ChunkMachine& machine) {
  world_.scheduler.After(random_.Between(Time(1ms), Time(2s)), [this, &machine] {
    if (!machine.Reap()) return StartSoon(machine);
    machine.Start();
  });
}

// The operator gives the disk up when its lease has ended, as health advises.
void DamagedMember::ReplaceIfFailed() {
  world_.scheduler.After(1s, [this] {
    if (victim_->server() == kReplacementServer) return;
    const ServerId old = victim_->server();
    const bool is_gone = keeper_.View(old).presence == ServerView::Presence::kGone;
    if (!victim_->disk().failed() || !is_gone) return ReplaceIfFailed();
    victim_->ReplaceDisk(kReplacementServer);
    keeper_.AddServer(victim_->Record());
    keeper_.GiveUp(old, kReplacementServer);
    StartSoon(*victim_);
  });
}

bool DamagedMember::AreAllBlocksGood() const {
  for (const auto& machine : machines_) {
    if (machine->disk().failed()) return false;
    for (const ChunkBlocks& chunk : ChunksOn(*machine, keeper_)) {
      const std::string path = ChunkDisk::PathOf(chunk.info.id);
      for (const uint32_t block : PresentBlocksOf(chunk)) {
        std::array<std::byte, kBlockSize> bytes{};
        machine->disk().Peek(path, uint64_t{block} * kBlockSize, bytes);
        if (machine->disk().FailsReads(path) || Crc32c(bytes) != chunk.crcs[block]) return false;
      }
    }
  }
  return true;
}

}  // namespace cairn::simulation::chunks
