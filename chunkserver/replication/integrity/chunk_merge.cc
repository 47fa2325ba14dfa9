#include "chunkserver/replication/integrity/chunk_merge.h"

#include <algorithm>
#include <array>

#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/integrity/divergence_path.h"
#include "chunkserver/store/content_mark.h"
#include "common/crc32c.h"
#include "common/logging.h"

namespace cairn {
namespace {

constexpr uint32_t kBlocksPerRun = kMaxTransferBytes / kBlockSize;
constexpr uint32_t kBlocksFetchedAhead = 64;
constexpr size_t kTornSectorBytes = 512;  // A power cut leaves each of these old or new.

bool FoundNoCopy(const Status& status) {
  return status.code() == ErrorCode::kCorruption;
}

// The other copy is not simply a later state of this one, and wins only by its rank.
bool IsOutvoted(const ChunkInfo& own, const ChunkInfo& newest) {
  return Covers(own, newest) ? own.digest != newest.digest : !Covers(newest, own);
}

}  // namespace

ChunkMerge::ChunkMerge(const ReplicationParts& parts, BlockRepair& repair, const GroupRow& group,
                       const std::vector<ChunkCopy>& copies)
    : parts_(parts), repair_(repair), group_(group), copies_(copies) {
  const bool trusts_all = ReplicationBugIs(ReplicationBug::kAnyCopyHeals);
  for (const ChunkCopy& copy : copies_) {
    if (copy.server == parts_.table.self()) own_ = &copy;
    if (&copy == &newest() || trusts_all || IsVouchedFor(copy, copies_)) donors_.push_back(&copy);
  }
  install_.info = newest().blocks.info;
  install_.group = group.id;
  install_.chunk_size = install_.info.chunk_size;
  install_.ordered = true;
}

Result<bool> ChunkMerge::Run() {
  if (own_ != nullptr) RETURN_IF_ERROR(FindDoubted(*own_));
  if (&Reference() != own_) RETURN_IF_ERROR(FindDoubted(Reference()));
  span_ = Span();
  data_.resize(size_t{span_.count()} * kBlockSize);
  crcs_.assign(span_.count(), Crc32c(std::array<std::byte, kBlockSize>{}));
  for (uint32_t block = span_.first; block < span_.end;) {
    ASSIGN_OR_RETURN(block, TakeRun(block));
  }
  // Blocks that only this server has need no bytes, so they do not widen the span.
  for (uint32_t block = 0; own_ != nullptr && block < own_->blocks.present.size(); ++block) {
    if (own_->Has(block) && !newest().Has(block)) install_.absent_blocks.push_back(block);
  }
  std::vector<uint32_t>& absent = install_.absent_blocks;
  std::sort(absent.begin(), absent.end());
  absent.erase(std::unique(absent.begin(), absent.end()), absent.end());
  if (!ChangesAnything()) return false;
  if (own_ != nullptr) {
    RETURN_IF_ERROR(DivergencePath(parts_).SaveIfDiverged(repair_, group_, own_->blocks, newest()));
  }
  RETURN_IF_ERROR(Install());
  return true;
}

// A member that has lost its page cache may have the row of a write without its bytes (rule C15).
const ChunkCopy& ChunkMerge::Reference() const {
  for (const ChunkCopy* donor : donors_) {
    if (donor->complete || !donor->may_have_crashed) return *donor;
  }
  return own_ != nullptr ? *own_ : newest();
}

Status ChunkMerge::FindDoubted(const ChunkCopy& copy) {
  if (HaveSameHistory(copy.blocks.info, newest().blocks.info)) return OkStatus();
  std::vector<bool> same_crc = newest().blocks.present;
  for (uint32_t block = 0; block < same_crc.size(); ++block) {
    same_crc[block] = same_crc[block] && copy.Matches(block, newest().blocks.crcs[block]);
  }
  const ChunkId id = install_.info.id;
  for (const BlockRange span : SpansOf(same_crc, kBlocksPerHashRequest)) {
    ASSIGN_OR_RETURN(const auto wanted, repair_.FetchHashes(group_, id, newest().server, span));
    ASSIGN_OR_RETURN(const auto found, repair_.FetchHashes(group_, id, copy.server, span));
    for (uint32_t i = 0; i < span.count(); ++i) {
      if (same_crc[span.first + i] && found[i] != wanted[i]) doubted_.insert(span.first + i);
    }
  }
  return OkStatus();
}

// A block that only this server has is read, for no member could repair it later.
bool ChunkMerge::IsSettled(uint32_t block) const {
  if (!newest().Has(block)) return true;
  if (doubted_.contains(block)) return false;
  const uint32_t crc = newest().blocks.crcs[block];
  if (own_ == nullptr || !own_->Matches(block, crc)) return false;
  return std::any_of(copies_.begin(), copies_.end(), [&](const ChunkCopy& copy) {
    return &copy != own_ && copy.Matches(block, crc);
  });
}

BlockRange ChunkMerge::Span() const {
  BlockRange span{0, static_cast<uint32_t>(newest().blocks.crcs.size())};
  while (span.first < span.end && IsSettled(span.first)) ++span.first;
  while (span.first < span.end && IsSettled(span.end - 1)) --span.end;
  return span.count() == 0 ? BlockRange{0, 0} : span;
}

std::span<std::byte> ChunkMerge::BytesAt(BlockRange blocks) {
  return std::span(data_).subspan(size_t{blocks.first - span_.first} * kBlockSize,
                                  size_t{blocks.count()} * kBlockSize);
}

Result<uint32_t> ChunkMerge::TakeRun(uint32_t first) {
  const auto provider = [this](uint32_t block) -> const ChunkCopy* {
    if (!newest().Has(block) || doubted_.contains(block)) return nullptr;
    if (own_ != nullptr && own_->Matches(block, newest().blocks.crcs[block])) return own_;
    return newest().IsSuspect(block) ? nullptr : &newest();
  };
  const ChunkCopy* from = provider(first);
  uint32_t end = first + 1;
  if (from != nullptr) {
    while (end < span_.end && end - first < kBlocksPerRun && provider(end) == from) ++end;
    const Status fetched = Fetch(*from, {first, end});
    if (fetched.ok()) return end;
    if (!FoundNoCopy(fetched)) return Fail(fetched);
  }
  for (uint32_t block = first; block < end; ++block) RETURN_IF_ERROR(TakeBlock(block));
  return end;
}

Status ChunkMerge::TakeBlock(uint32_t block) {
  if (doubted_.contains(block) && Reference().Matches(block, newest().blocks.crcs[block])) {
    if (Status taken = TakeAsListed(Reference(), block); !FoundNoCopy(taken)) return taken;
  }
  const ChunkCopy* least_torn = nullptr;
  for (const ChunkCopy* donor : donors_) {
    if (Status taken = TakeAsListed(*donor, block); !FoundNoCopy(taken)) return taken;
    if (!donor->complete || !donor->IsSuspect(block)) continue;
    // A file that is damaged as a whole has more suspect blocks than one that a power cut tore.
    if (least_torn == nullptr || donor->suspect_count() < least_torn->suspect_count()) {
      least_torn = donor;
    }
  }
  if (least_torn != nullptr) {
    if (Status taken = TakeSuspect(*least_torn, block); !FoundNoCopy(taken)) return taken;
  }
  const bool is_vouched = std::find(donors_.begin(), donors_.end(), own_) != donors_.end();
  if (own_ == nullptr || (!is_vouched && !takes_unvouched_)) {
    return Status::Error(ErrorCode::kCorruption, "no replica has an intact copy of block {}",
                         block);
  }
  if (!is_vouched) ++unvouched_blocks_;
  return own_->IsSuspect(block) ? TakeSuspect(*own_, block) : TakeAsListed(*own_, block);
}

Status ChunkMerge::TakeAsListed(const ChunkCopy& donor, uint32_t block) {
  if (!donor.Has(block)) {
    install_.absent_blocks.push_back(block);
    NoteOlderBlock(donor);
    return OkStatus();
  }
  std::vector<const ChunkCopy*> sources = {&donor};
  for (const ChunkCopy& copy : copies_) {
    if (&copy != &donor) sources.push_back(&copy);
  }
  for (const ChunkCopy* copy : sources) {
    if (!copy->Matches(block, donor.blocks.crcs[block])) continue;
    Status fetched = TakeInPlaceOf(donor, *copy, block);
    if (fetched.ok()) NoteOlderBlock(donor);
    if (!FoundNoCopy(fetched)) return fetched;
    own_block_is_bad_ = own_block_is_bad_ || copy == own_;
  }
  return Status::Error(ErrorCode::kCorruption, "no replica has an intact copy of block {}", block);
}

Status ChunkMerge::TakeInPlaceOf(const ChunkCopy& donor, const ChunkCopy& copy, uint32_t block) {
  RETURN_IF_ERROR(Fetch(copy, {block, block + 1}));
  if (HaveSameHistory(copy.blocks.info, donor.blocks.info)) return OkStatus();
  const bool has_promised_writes =
      IsVouchedFor(copy, copies_) && (copy.complete || !copy.may_have_crashed);
  if (!has_promised_writes) {
    RETURN_IF_ERROR(repair_.CheckCandidate(group_, install_.info.id, block, donor.server,
                                           BytesAt({block, block + 1})));
  }
  AdvanceContentMark(install_.info);
  return OkStatus();
}

Status ChunkMerge::TakeSuspect(const ChunkCopy& donor, uint32_t block) {
  const std::span<std::byte> bytes = BytesAt({block, block + 1});
  ASSIGN_OR_RETURN(const std::span<const std::byte> torn, FetchUnverified(donor, block));
  std::copy(torn.begin(), torn.end(), bytes.begin());
  RETURN_IF_ERROR(OutvoteSectors(donor, block));
  crcs_[block - span_.first] = Crc32c(bytes);
  NoteOlderBlock(donor);
  AdvanceContentMark(install_.info);
  ++install_.adopted_blocks;
  return OkStatus();
}

// The donor's file may be damaged as well as torn. Of two copies that agree, one is sound, and two
// sound ones agree on every sector that no unsynced write has touched.
Status ChunkMerge::OutvoteSectors(const ChunkCopy& donor, uint32_t block) {
  std::vector<const ChunkCopy*> voters;
  for (const ChunkCopy& copy : copies_) {
    if (&copy != &donor && copy.complete && copy.Has(block)) voters.push_back(&copy);
  }
  if (voters.size() < 2) return OkStatus();
  std::array<std::span<const std::byte>, 2> votes;
  for (size_t i = 0; i < votes.size(); ++i) {
    const auto fetched = FetchUnverified(*voters[i], block);
    if (!fetched.has_value()) return FoundNoCopy(fetched.error()) ? OkStatus() : fetched.error();
    votes.at(i) = *fetched;
  }
  const bool first_is_later =
      voters[0]->blocks.info.generation >= voters[1]->blocks.info.generation;
  for (size_t at = 0; at < kBlockSize; at += kTornSectorBytes) {
    const auto sector = votes[0].subspan(at, kTornSectorBytes);
    if (!std::equal(sector.begin(), sector.end(), votes[1].subspan(at).begin())) continue;
    std::copy(sector.begin(), sector.end(), BytesAt({block, block + 1}).subspan(at).begin());
    NoteOlderBlock(*voters[first_is_later ? 0 : 1]);
  }
  return OkStatus();
}

Result<std::span<const std::byte>> ChunkMerge::FetchUnverified(const ChunkCopy& from,
                                                               uint32_t block) {
  Unverified& held = unverified_[from.server];
  if (!held.blocks.Overlaps({block, block + 1})) {
    const BlockRange ahead{block, std::min(block + kBlocksFetchedAhead, span_.end)};
    held.blocks = {};
    held.bytes.resize(size_t{ahead.count()} * kBlockSize);
    RETURN_IF_ERROR(
        repair_.FetchUnverified(group_, install_.info.id, from.server, block, held.bytes));
    held.blocks = ahead;
  }
  return std::span<const std::byte>(held.bytes)
      .subspan(size_t{block - held.blocks.first} * kBlockSize, kBlockSize);
}

Status ChunkMerge::Fetch(const ChunkCopy& from, BlockRange blocks) {
  const auto crcs = std::span(from.blocks.crcs).subspan(blocks.first, blocks.count());
  RETURN_IF_ERROR(
      repair_.Fetch(group_, install_.info.id, from.server, blocks.first, crcs, BytesAt(blocks)));
  std::copy(crcs.begin(), crcs.end(), crcs_.begin() + (blocks.first - span_.first));
  return OkStatus();
}

// The block may also hold bytes from behind a cut, which the older stamp keeps hidden (rule C9).
void ChunkMerge::NoteOlderBlock(const ChunkCopy& donor) {
  if (&donor == &newest()) return;
  install_.info.generation = std::min(install_.info.generation, donor.blocks.info.generation);
  AdvanceContentMark(install_.info);
}

bool ChunkMerge::ChangesAnything() const {
  if (own_ == nullptr || own_block_is_bad_ || !doubted_.empty()) return true;
  const ChunkInfo& own = own_->blocks.info;
  if (own.version != install_.info.version || own.generation != install_.info.generation) {
    return true;
  }
  const std::vector<uint32_t>& absent = install_.absent_blocks;
  const auto is_here = [this](uint32_t block) { return own_->Has(block); };
  if (std::any_of(absent.begin(), absent.end(), is_here)) return true;
  for (uint32_t block = span_.first; block < span_.end; ++block) {
    if (std::binary_search(absent.begin(), absent.end(), block)) continue;
    if (!own_->Matches(block, crcs_[block - span_.first])) return true;
  }
  return false;
}

// Half of the result must not pass for the chunk, so all of it is installed at once.
Status ChunkMerge::Install() {
  const ChunkId id = install_.info.id;
  install_.first_block = span_.first;
  install_.data = data_;
  install_.crcs = crcs_;
  const ChunkGatePtr gate = parts_.disk.GateOf(id);
  gate->NoteChanged();
  // Copies with a common history have finished the same writes. Any other block may undo one.
  const bool only_newer = own_ != nullptr && install_.info.last_session != SessionId() &&
                          Covers(install_.info, own_->blocks.info);
  if (!only_newer) gate->ForgetFinished();
  if (own_ != nullptr &&
      (!doubted_.empty() || IsOutvoted(own_->blocks.info, newest().blocks.info))) {
    RETURN_IF_ERROR(parts_.disk.store().CopyAside(id));
  }
  Status installed = parts_.disk.store().InstallBlocks(install_);
  parts_.disk.StopIfFailed(installed);
  if (!installed.ok()) return installed;
  parts_.disk.damage().Remove(id);
  if (unvouched_blocks_ > 0) {
    LOG_WARN(
        "no replica has the newest blocks intact; keeping older versions chunk={} pg={} blocks={}",
        id, group_.id, unvouched_blocks_);
  }
  if (install_.adopted_blocks > 0) {
    LOG_WARN(
        "accepted unverified blocks that match no replica after an unclean shutdown chunk={} pg={}",
        id, group_.id);
  }
  return installed;
}

}  // namespace cairn
