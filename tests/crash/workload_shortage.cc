// What a workload does about calls that a shortage fails.
#include <utility>

#include "common/shortage_watch.h"
#include "tests/crash/workload.h"

namespace cairn::crash {

void Workload::Confirm() {
  for (auto& [id, entry] : chunks_) entry.truth.Confirm();
}

bool Workload::IsRefusal(const Status& status) {
  if (machine_.episode() == nullptr) return false;
  const uint64_t failures = machine_.episode()->outcome().failures;
  return std::exchange(failures_met_, failures) < failures && IsShortage(status.code());
}

bool Workload::MayLook() const {
  const shortage::Episode* episode = machine_.episode();
  return episode == nullptr || episode->has_begun() || episode->has_passed();
}

// Only an unsealed chunk is dropped aside: this disk may lose both names of a file that was moved.
Status Workload::PutAside() {
  const ChunkId id = AnyChunk();
  const uint64_t choice = Below(3);
  Trace(fmt::format("put aside {}", choice), id);
  if (choice == 0) return Expect(machine_.store().CopyAside(id), "copy aside");
  const Result<std::optional<ChunkInfo>> info = machine_.store().Info(id);
  if (!info.has_value()) return Expect(info.error(), "info");
  ForeseeRemoval(id);
  if (choice == 1 && info->has_value() && !(*info)->sealed) {
    return Expect(machine_.store().DropAside(id), "drop aside");
  }
  const Result<bool> moved = machine_.store().SetAsideNow(id, chunks_[id].group);
  return Expect(internal::StatusOf(moved), "set aside");
}

Status Workload::CheckAfterRefusal() {
  const shortage::Spared spared(machine_.episode());
  refused_ = false;
  std::map<ChunkId, Placed> chunks;
  for (auto& [id, entry] : chunks_) {
    FoundChunk found = FindChunk(machine_.store(), id);
    const std::string why = entry.truth.GoOnFrom(found);
    if (!why.empty()) return Broken(id, "after a refusal: " + why);
    entry.suspects.clear();
    for (uint32_t block = 0; block < kSpanBlocks; ++block) {
      if (!found.suspect[block]) continue;
      entry.suspects.push_back(block);
      std::string raw = RawBlock(machine_, id, block);
      raw.resize(kBlockSize, '\0');
      entry.truth.Pass(block, std::make_shared<const std::string>(std::move(raw)));
    }
    chunks[id] = {entry.group, std::move(found)};
  }
  const std::string wrong = WhatIsWrong(machine_, chunks, /*started=*/false);
  return wrong.empty() ? OkStatus() : Status(ErrorCode::kInternal, "after a refusal: " + wrong);
}

Status Workload::CheckAfterPause(bool cache_lost) {
  const shortage::Spared spared(machine_.episode());
  refused_ = false;
  if (!cache_lost) {
    for (auto& [id, entry] : chunks_) entry.truth.KeepOnlyLastCall();
  }
  return CheckAfterPowerCut();
}

}  // namespace cairn::crash
