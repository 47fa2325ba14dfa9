#include "chunkserver/replication/chunk_collector.h"

#include <algorithm>

#include "chunkserver/replication/chunk_merge.h"
#include "chunkserver/replication/seeded_bug.h"
#include "chunkserver/replication/wire.h"
#include "common/logging.h"

namespace cairn {

Status ChunkCollector::Collect(MemberComparer::Scope scope) {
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
    LOG_WARN("other members were ahead of the new primary pg={} taken_chunks={} set_aside={}",
             group_.id, std::exchange(taken_chunks_, 0), std::exchange(aside_chunks_, 0));
  }
  return result;
}

Result<std::set<ChunkId>> ChunkCollector::FindDisputed(MemberComparer::Scope scope) {
  const std::vector<ChunkId> listed_suspects = context_.store.Suspects(group_.id);
  const std::set<ChunkId> suspects(listed_suspects.begin(), listed_suspects.end());
  std::set<ChunkId> disputed;
  std::vector<ChunkId> only_lacking;
  for (const Witness& witness : witnesses_) {
    for (const auto& [id, summary] : witness.member->listed()) {
      NoteVersion(InfoOf(summary).version);
      disputed.insert(id);
    }
  }
  RETURN_IF_ERROR(ForEachChunk(context_.store, group_.id, scope, [&](const ChunkInfo& own) {
    NoteVersion(own.version);
    if (IsDisputed(own, suspects.contains(own.id))) {
      disputed.insert(own.id);
      if (!suspects.contains(own.id) && IsOnlyLacking(own)) only_lacking.push_back(own.id);
    } else {
      disputed.erase(own.id);
    }
    return OkStatus();
  }));
  RETURN_IF_ERROR(DismissListed(only_lacking, disputed));
  return disputed;
}

bool ChunkCollector::IsOnlyLacking(const ChunkInfo& own) const {
  if (IsHalfCopy(own)) return false;
  return std::all_of(witnesses_.begin(), witnesses_.end(), [&](const Witness& witness) {
    const auto found = witness.member->listed().find(own.id);
    if (found == witness.member->listed().end()) return true;
    return !found->second.suspect() && AreTwins(own, InfoOf(found->second));
  });
}

// A witness that has lost its index lacks every chunk, and the group does not serve meanwhile.
Status ChunkCollector::DismissListed(std::span<const ChunkId> ids, std::set<ChunkId>& disputed) {
  constexpr size_t kChunksPerLookUp = 1000;
  for (size_t first = 0; first < ids.size(); first += kChunksPerLookUp) {
    const auto page = ids.subspan(first, std::min(kChunksPerLookUp, ids.size() - first));
    const Result<std::vector<v1::ChunkUse>> uses = context_.reports.LookUpChunks(page);
    if (!uses.has_value() && uses.error().code() == ErrorCode::kUnimplemented) break;
    RETURN_IF_ERROR(uses);
    for (size_t i = 0; i < page.size(); ++i) {
      if ((*uses)[i].file_exists() && (*uses)[i].listed()) disputed.erase(page[i]);
    }
  }
  return OkStatus();
}

// A server that has been active all along has every acknowledged write, so only a member that is
// ahead of it matters.
bool ChunkCollector::IsDisputed(const ChunkInfo& own, bool own_is_suspect) const {
  if (IsHalfCopy(own)) return restarted_ || !witnesses_.empty();
  return std::any_of(witnesses_.begin(), witnesses_.end(), [&](const Witness& witness) {
    const auto found = witness.member->listed().find(own.id);
    if (found == witness.member->listed().end()) return restarted_;
    const ChunkInfo theirs = InfoOf(found->second);
    return restarted_ ? own_is_suspect || !AreTwins(own, theirs) : !Covers(own, theirs);
  });
}

void ChunkCollector::NoteVersion(ChunkVersion version) {
  // No write gets such a counter. Half a copy has one.
  if (version.epoch != group_.epoch || version.counter > UINT64_MAX / 2) return;
  highest_counter_ = std::max(highest_counter_, version.counter);
}

Status ChunkCollector::CollectOne(ChunkId id) {
  HeldChunk held(context_.gates.Get(id), Deadline::After(kHoldWait));
  if (!held.ok()) return Status::Error(ErrorCode::kBusy, "chunk {} is being written", id);
  RETURN_IF_ERROR(context_.table.Stand(group_.id, group_.epoch));
  // Its file is being removed, which goes on while this disk has no room.
  if (held.gate().removed_generation != 0 && context_.LacksChunk(id)) return OkStatus();
  if (!restarted_) {  // A chunk that is sealed here was not listed here.
    ASSIGN_OR_RETURN(const std::optional<ChunkInfo> own, context_.store.Info(id));
    if (own.has_value() && !IsDisputed(*own, false)) return OkStatus();
  }
  ASSIGN_OR_RETURN(const std::vector<ChunkCopy> copies, LoadCopies(id));
  if (copies.empty() || (!restarted_ && OwnOf(copies) == &copies.front())) return OkStatus();
  const bool some_lack_it = copies.size() <= witnesses_.size();
  if (restarted_ && some_lack_it && !ReplicationBugIs(ReplicationBug::kRemovedComesBack)) {
    ASSIGN_OR_RETURN(const v1::ChunkUse use, FetchUse(copies));
    if (!BelongsToFile(use, VotesOf(copies))) return SetAside(copies);
  }
  return Merge(copies);
}

// Half a copy counts as none, because its missing blocks would pass for holes (rule C10).
Result<std::vector<ChunkCopy>> ChunkCollector::LoadCopies(ChunkId id) {
  std::vector<ChunkCopy> copies;
  for (const Witness& witness : witnesses_) {
    ASSIGN_OR_RETURN(const v1::ListBlocksResponse listing, witness.member->ListBlocksThere(id));
    if (listing.absent()) continue;
    ASSIGN_OR_RETURN(ChunkCopy copy, CopyOfListing(witness.member->member(), listing));
    copy.blocks.info.id = id;
    copy.complete = witness.complete;
    if (!IsHalfCopy(copy.blocks.info)) copies.push_back(std::move(copy));
  }
  ASSIGN_OR_RETURN(std::optional<ChunkBlocks> own, context_.store.Blocks(id));
  if (own.has_value() && IsHalfCopy(own->info)) {
    RETURN_IF_ERROR(context_.store.DropAside(id));
  } else if (own.has_value()) {
    copies.push_back({.server = context_.table.self(), .blocks = *std::move(own)});
  }
  RankCopies(copies, context_.table.self());
  return copies;
}

Status ChunkCollector::Merge(const std::vector<ChunkCopy>& copies) {
  ChunkMerge merge(context_, repair_, group_, copies);
  if (patient_) merge.RefuseUnvouchedBlocks();
  const Result<bool> changed = merge.Run();
  if (changed.has_value()) {
    taken_chunks_ += *changed && OwnOf(copies) != &copies.front() ? 1 : 0;
    return OkStatus();
  }
  if (changed.error().code() == ErrorCode::kNoSpace) return DoWithoutRoom(copies, changed.error());
  if (changed.error().code() != ErrorCode::kCorruption) return changed.error();
  if (patient_) {
    return Status::Error(ErrorCode::kUnavailable, "chunk {} waits for another member: {}",
                         copies.front().blocks.info.id, changed.error().message());
  }
  // The other chunks of the group must not wait for this one. Its copies stay where they are.
  LOG_ERROR("chunk cannot be copied from the members that have it chunk={} reason={}",
            copies.front().blocks.info.id, changed.error());
  return OkStatus();
}

// What was never promised need not fit. Members that are ahead are then made equal to this one.
Status ChunkCollector::DoWithoutRoom(const std::vector<ChunkCopy>& copies, const Status& no_room) {
  if (ReplicationBugIs(ReplicationBug::kServesWithoutRoom)) return OkStatus();
  const bool is_safe = IsOwnStateSafe(copies);
  const bool is_here = OwnOf(copies) != nullptr;
  if (is_here && is_safe) return OkStatus();
  ASSIGN_OR_RETURN(const v1::ChunkUse use, FetchUse(copies));
  if (!use.file_exists() || (!is_here && is_safe && !use.listed())) return SetAside(copies);
  return Status::Error(ErrorCode::kNoSpace, "chunk {} does not fit: {}",
                       copies.front().blocks.info.id, no_room.message());
}

bool ChunkCollector::IsOwnStateSafe(const std::vector<ChunkCopy>& copies) const {
  if (!restarted_) return true;
  const ChunkCopy* own = OwnOf(copies);
  if (own == nullptr) return VotesOf(copies).lacking > 1;
  return own == &copies.front() || IsVouchedFor(*own, copies);
}

Result<v1::ChunkUse> ChunkCollector::FetchUse(const std::vector<ChunkCopy>& copies) {
  const ChunkId id = copies.front().blocks.info.id;
  Result<std::vector<v1::ChunkUse>> uses = context_.reports.LookUpChunks({&id, 1});
  if (uses.has_value()) return std::move(uses->front());
  if (uses.error().code() != ErrorCode::kUnimplemented) return Fail(uses.error());
  // A metaserver of release 0.2 cannot be asked, so the members' majority decides.
  const ChunkVotes votes = VotesOf(copies);
  v1::ChunkUse guess;
  guess.set_file_exists(true);
  guess.set_listed(votes.having >= votes.lacking && restarted_);
  return guess;
}

// A member that is not active sets its copy aside in its catch-up.
Status ChunkCollector::SetAside(const std::vector<ChunkCopy>& copies) {
  const ChunkId id = copies.front().blocks.info.id;
  for (const Witness& witness : witnesses_) {
    if (!group_.IsActive(witness.member->member())) continue;
    RETURN_IF_ERROR(witness.member->SetAsideThere(id));
  }
  if (OwnOf(copies) == nullptr) return OkStatus();
  const ChunkGatePtr gate = context_.gates.Get(id);
  gate->known_version.reset();
  gate->asked_store = false;
  gate->ForgetFinished();
  ++aside_chunks_;
  return context_.store.DropAside(id);
}

const ChunkCopy* ChunkCollector::OwnOf(const std::vector<ChunkCopy>& copies) const {
  const auto own = std::find_if(copies.begin(), copies.end(), [this](const ChunkCopy& copy) {
    return copy.server == context_.table.self();
  });
  return own == copies.end() ? nullptr : &*own;
}

// A member that has lost its page cache may lack a chunk that was acknowledged, so its lack is no
// vote.
ChunkVotes ChunkCollector::VotesOf(const std::vector<ChunkCopy>& copies) const {
  size_t lacking = OwnOf(copies) == nullptr ? 1 : 0;
  for (const Witness& witness : witnesses_) {
    const bool has_it = std::any_of(copies.begin(), copies.end(), [&](const ChunkCopy& copy) {
      return copy.server == witness.member->member();
    });
    if (witness.complete && !has_it) ++lacking;
  }
  return {
      .having = copies.size(), .lacking = lacking, .stamp = copies.front().blocks.info.generation};
}

}  // namespace cairn
