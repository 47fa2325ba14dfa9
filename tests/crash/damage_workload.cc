#include "tests/crash/damage_workload.h"

#include <algorithm>
#include <cstring>
#include <span>
#include <utility>

#include "common/crc32c.h"

namespace cairn::crash {
namespace {

constexpr PgId kDamageGroup{3};

FileState UncutFile() {
  return {.chunk_size = kMinChunkSize, .generation = 0, .cuts = {}};
}

}  // namespace

Status DamageWorkload::Write(uint32_t chunk) {
  const auto block = static_cast<uint32_t>(random_() % kBlocks);
  std::string bytes(kBlockSize, '\0');
  for (size_t at = 0; at < bytes.size(); at += sizeof(uint64_t)) {
    const uint64_t bits = random_();
    std::memcpy(&bytes[at], &bits, sizeof(bits));
  }
  // One write in three is merged with the rest of its block.
  if (random_() % 3 == 0) bytes.resize(1 + random_() % kBlockSize);
  const uint32_t crc = Crc32c(bytes.data(), bytes.size());
  ChunkWrite write;
  write.id = IdOf(chunk);
  write.group = kDamageGroup;
  write.file = UncutFile();
  write.version = {Epoch(1), ++last_version_};
  write.offset = block * kBlockSize;
  write.data = std::as_bytes(std::span(bytes));
  write.crcs = {&crc, 1};
  RETURN_IF_ERROR(machine_.store().Write(write));
  State next = states_[chunk].back();
  next.version = last_version_;
  std::string merged = next.blocks[block] ? *next.blocks[block] : std::string(kBlockSize, '\0');
  next.blocks[block] = std::make_shared<const std::string>(merged.replace(0, bytes.size(), bytes));
  states_[chunk].push_back(std::move(next));
  return OkStatus();
}

Status DamageWorkload::Sync(uint32_t chunk) {
  const ChunkId id = IdOf(chunk);
  RETURN_IF_ERROR(machine_.store().Sync({&id, 1}));
  synced_before_ = synced_;
  synced_[chunk] = states_[chunk].size() - 1;
  return OkStatus();
}

Status DamageWorkload::SyncAll() {
  RETURN_IF_ERROR(machine_.store().SyncAll());
  synced_before_ = std::exchange(synced_, Now());
  return OkStatus();
}

Status DamageWorkload::SetOneAside() {
  constexpr uint32_t kLast = kChunks - 1;
  RETURN_IF_ERROR(Write(kLast));
  RETURN_IF_ERROR(machine_.store().SetAsideNow(IdOf(kLast), kDamageGroup));
  states_[kLast].emplace_back();
  return Sync(kLast);
}

Status DamageWorkload::Work(int steps) {
  for (int step = 0; step < steps; ++step) {
    const auto chunk = static_cast<uint32_t>(kHotChunk + 1 + random_() % (kChunks - 2));
    if (random_() % 12 == 0) {
      RETURN_IF_ERROR(machine_.store().Drop(IdOf(chunk)));
      states_[chunk].emplace_back();
    } else {
      RETURN_IF_ERROR(Write(chunk));
    }
    if (random_() % 3 != 0) RETURN_IF_ERROR(Sync(chunk));
  }
  return OkStatus();
}

DamageWorkload::Moment DamageWorkload::Now() const {
  Moment now;
  for (const std::vector<State>& states : states_) now.push_back(states.size() - 1);
  return now;
}

bool DamageWorkload::ChangedSinceSync(uint32_t chunk, uint32_t block) const {
  const auto bytes_in = [&](const State& state) {
    return state.blocks.contains(block) ? state.blocks.at(block) : nullptr;
  };
  const std::span<const State> since = std::span(states_[chunk]).subspan(synced_[chunk]);
  return std::any_of(since.begin(), since.end(),
                     [&](const State& state) { return bytes_in(state) != bytes_in(since[0]); });
}

Status DamageWorkload::LookAtBlock(uint32_t chunk, uint32_t block, bool is_suspect, Sight& sight) {
  const Result<ChunkRead> read =
      machine_.store().Read(IdOf(chunk), UncutFile(), block * kBlockSize, kBlockSize);
  if (!read.has_value() && read.error().code() == ErrorCode::kCorruption) {
    sight.has_damaged_block |= !is_suspect;
    sight.has_synced_suspect |= is_suspect && !ChangedSinceSync(chunk, block);
    return OkStatus();
  }
  RETURN_IF_ERROR(read);
  const State& state = states_[chunk][sight.state];
  const std::string zeros(kBlockSize, '\0');
  if (read->data.view() == (state.blocks.contains(block) ? *state.blocks.at(block) : zeros)) {
    return OkStatus();
  }
  return Status::Error(ErrorCode::kInternal, "block {} of chunk {} shows wrong bytes at version {}",
                       block, IdOf(chunk), state.version);
}

Result<DamageWorkload::Sight> DamageWorkload::Look(uint32_t chunk) {
  ASSIGN_OR_RETURN(const std::optional<ChunkBlocks> blocks, machine_.store().Blocks(IdOf(chunk)));
  const uint64_t version = blocks ? blocks->info.version.counter : 0;
  const std::vector<State>& states = states_[chunk];
  const auto found = std::find_if(states.rbegin(), states.rend(),
                                  [&](const State& state) { return state.version == version; });
  if (found == states.rend()) {
    return Fail(ErrorCode::kInternal, "chunk {} never had version {}", IdOf(chunk), version);
  }
  Sight sight{.state = static_cast<size_t>(states.rend() - found) - 1};
  for (uint32_t block = 0; blocks && block < kBlocks; ++block) {
    const bool is_suspect = block < blocks->suspect.size() && blocks->suspect[block];
    RETURN_IF_ERROR(LookAtBlock(chunk, block, is_suspect, sight));
  }
  return sight;
}

}  // namespace cairn::crash
