#include "chunkserver/replication/recovery/chunk_collector.h"

#include <algorithm>
#include <utility>

#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/integrity/chunk_merge.h"
#include "common/logging.h"

namespace cairn {
namespace {

std::vector<Disputes::Testimony> TestimoniesOf(const std::vector<Witness>& witnesses) {
  std::vector<Disputes::Testimony> testimonies;
  testimonies.reserve(witnesses.size());
  for (const Witness& witness : witnesses) {
    testimonies.push_back({witness.member->server(), witness.complete, &witness.member->listing()});
  }
  return testimonies;
}

}  // namespace

ChunkCollector::ChunkCollector(const ReplicationParts& parts, BlockRepair& repair,
                               const GroupRow& group, std::vector<Witness> witnesses,
                               bool restarted, bool patient)
    : parts_(parts),
      repair_(repair),
      group_(group),
      witnesses_(std::move(witnesses)),
      disputes_(parts.table.self(), restarted, TestimoniesOf(witnesses_)),
      restarted_(restarted),
      patient_(patient) {}

Status ChunkCollector::Collect(ListScope scope) {
  if (witnesses_.empty() && !restarted_) return OkStatus();
  ASSIGN_OR_RETURN(const std::set<ChunkId> disputed, FindDisputed(scope));
  Status result;
  for (const ChunkId id : disputed) {
    Status collected = CollectOne(id);
    if (collected.ok()) continue;
    result = std::move(collected);
    if (result.code() != ErrorCode::kNoSpace) break;
  }
  if (taken_chunks_ + aside_chunks_ > 0) {
    LOG_WARN("other replicas were ahead of the new primary pg={} taken_chunks={} set_aside={}",
             group_.id, std::exchange(taken_chunks_, 0), std::exchange(aside_chunks_, 0));
  }
  return result;
}

Result<std::set<ChunkId>> ChunkCollector::FindDisputed(ListScope scope) {
  const std::vector<ChunkId> listed_suspects = parts_.disk.store().Suspects(group_.id);
  const std::set<ChunkId> suspects(listed_suspects.begin(), listed_suspects.end());
  std::set<ChunkId> disputed;
  std::vector<ChunkId> only_lacking;
  for (const Witness& witness : witnesses_) {
    for (const auto& [id, summary] : witness.member->listing()) {
      NoteVersion(InfoOf(summary).version);
      disputed.insert(id);
    }
  }
  RETURN_IF_ERROR(parts_.disk.ForEachChunk(group_.id, scope, [&](const ChunkInfo& own) {
    NoteVersion(own.version);
    if (disputes_.IsDisputed(own, suspects.contains(own.id))) {
      disputed.insert(own.id);
      if (!suspects.contains(own.id) && disputes_.IsOnlyLacking(own))
        only_lacking.push_back(own.id);
    } else {
      disputed.erase(own.id);
    }
    return OkStatus();
  }));
  // A witness that has lost its index lacks every chunk, and the group does not serve meanwhile. So
  // the chunks that their inodes list are dismissed in bulk.
  const auto is_listed = [](const v1::ChunkUse& use) { return use.file_exists() && use.listed(); };
  ASSIGN_OR_RETURN(const std::set<ChunkId> listed,
                   parts_.reports.SelectChunks(only_lacking, is_listed));
  for (const ChunkId id : listed) disputed.erase(id);
  return disputed;
}

void ChunkCollector::NoteVersion(ChunkVersion version) {
  // No write gets such a counter. Half a copy has one.
  if (version.epoch != group_.epoch || version.counter > UINT64_MAX / 2) return;
  highest_counter_ = std::max(highest_counter_, version.counter);
}

Status ChunkCollector::CollectOne(ChunkId id) {
  HeldChunk held(parts_.disk.GateOf(id), Deadline::After(kHoldWait));
  if (!held.ok()) return Status::Error(ErrorCode::kBusy, "chunk {} is being written", id);
  RETURN_IF_ERROR(parts_.table.CheckLeaseAndEpoch(group_.id, group_.epoch));
  // Its file is being removed, which goes on while this disk has no room.
  if (held.gate().removed_generation && parts_.disk.LacksChunk(id)) return OkStatus();
  if (!restarted_) {  // A chunk that is sealed here was not listed here.
    ASSIGN_OR_RETURN(const std::optional<ChunkInfo> own, parts_.disk.store().Info(id));
    if (own.has_value() && !disputes_.IsDisputed(*own, false)) return OkStatus();
  }
  ASSIGN_OR_RETURN(const std::vector<ChunkCopy> copies, LoadCopies(id));
  if (copies.empty() || (!restarted_ && disputes_.OwnOf(copies) == &copies.front()))
    return OkStatus();
  const bool some_lack_it = copies.size() <= witnesses_.size();
  if (restarted_ && some_lack_it && !ReplicationBugIs(ReplicationBug::kRemovedComesBack)) {
    ASSIGN_OR_RETURN(const v1::ChunkUse use, FetchUse(copies));
    if (!BelongsToFile(use, disputes_.VotesOf(copies))) return SetAside(copies);
  }
  return Merge(copies);
}

// Half a copy counts as none, because its missing blocks would pass for holes (rule C10).
Result<std::vector<ChunkCopy>> ChunkCollector::LoadCopies(ChunkId id) {
  std::vector<ChunkCopy> copies;
  for (const Witness& witness : witnesses_) {
    ASSIGN_OR_RETURN(const v1::ListBlocksResponse listing, witness.member->FetchBlockList(id));
    if (listing.absent()) continue;
    ASSIGN_OR_RETURN(ChunkCopy copy, CopyOfListing(witness.member->server(), listing));
    copy.blocks.info.id = id;
    copy.complete = witness.complete;
    if (!IsHalfCopy(copy.blocks.info)) copies.push_back(std::move(copy));
  }
  ASSIGN_OR_RETURN(std::optional<ChunkBlocks> own, parts_.disk.store().Blocks(id));
  if (own.has_value() && IsHalfCopy(own->info)) {
    RETURN_IF_ERROR(parts_.disk.store().DropAside(id));
  } else if (own.has_value()) {
    copies.push_back({.server = parts_.table.self(), .blocks = *std::move(own)});
  }
  RankCopies(copies, parts_.table.self());
  return copies;
}

Status ChunkCollector::Merge(const std::vector<ChunkCopy>& copies) {
  ChunkMerge merge(parts_, repair_, group_, copies);
  if (patient_) merge.RefuseUnvouchedBlocks();
  const Result<bool> changed = merge.Run();
  if (changed.has_value()) {
    taken_chunks_ += *changed && disputes_.OwnOf(copies) != &copies.front() ? 1 : 0;
    return OkStatus();
  }
  if (changed.error().code() == ErrorCode::kNoSpace) return DoWithoutRoom(copies, changed.error());
  if (changed.error().code() != ErrorCode::kCorruption) return changed.error();
  if (patient_) {
    return Status::Error(ErrorCode::kUnavailable, "chunk {} is waiting for another replica: {}",
                         copies.front().blocks.info.id, changed.error().message());
  }
  // The other chunks of the group must not wait for this one. Its copies stay where they are.
  LOG_ERROR("cannot copy a chunk from any of its replicas chunk={} reason={}",
            copies.front().blocks.info.id, changed.error());
  return OkStatus();
}

// What was never promised need not fit. Members that are ahead are then made equal to this one.
Status ChunkCollector::DoWithoutRoom(const std::vector<ChunkCopy>& copies, const Status& no_room) {
  if (ReplicationBugIs(ReplicationBug::kServesWithoutRoom)) return OkStatus();
  const bool is_safe = disputes_.IsOwnStateSafe(copies);
  const bool is_here = disputes_.OwnOf(copies) != nullptr;
  if (is_here && is_safe) return OkStatus();
  ASSIGN_OR_RETURN(const v1::ChunkUse use, FetchUse(copies));
  if (!use.file_exists() || (!is_here && is_safe && !use.listed())) return SetAside(copies);
  return Status::Error(ErrorCode::kNoSpace, "not enough space for chunk {}: {}",
                       copies.front().blocks.info.id, no_room.message());
}

Result<v1::ChunkUse> ChunkCollector::FetchUse(const std::vector<ChunkCopy>& copies) {
  const ChunkId id = copies.front().blocks.info.id;
  Result<std::vector<v1::ChunkUse>> uses = parts_.reports.LookUpChunks({&id, 1});
  if (uses.has_value()) return std::move(uses->front());
  if (uses.error().code() != ErrorCode::kUnimplemented) return Fail(uses.error());
  // A metaserver of release 0.2 cannot be asked, so the members' majority decides.
  const ChunkVotes votes = disputes_.VotesOf(copies);
  v1::ChunkUse guess;
  guess.set_file_exists(true);
  guess.set_listed(votes.having >= votes.lacking && restarted_);
  return guess;
}

// A member that is not active sets its copy aside in its backfill.
Status ChunkCollector::SetAside(const std::vector<ChunkCopy>& copies) {
  const ChunkId id = copies.front().blocks.info.id;
  for (const Witness& witness : witnesses_) {
    if (!group_.IsActive(witness.member->server())) continue;
    RETURN_IF_ERROR(witness.member->SetAside(id));
  }
  if (disputes_.OwnOf(copies) == nullptr) return OkStatus();
  parts_.disk.GateOf(id)->NoteReplaced();
  ++aside_chunks_;
  return parts_.disk.store().DropAside(id);
}

}  // namespace cairn
