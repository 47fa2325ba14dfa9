#include "chunkserver/replication/integrity/block_repair.h"

#include <algorithm>
#include <array>

#include "chunkserver/replication/core/block_range.h"
#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/trimmed_write.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/store/content_mark.h"
#include "common/crc32c.h"
#include "common/logging.h"

namespace cairn {
namespace {

// How long other members are waited for before a block is adopted that one of them may have: they
// may be starting too, after all servers were killed at once.
constexpr Duration kHealPatience = std::chrono::seconds(3);

constexpr Duration kPeerWait = std::chrono::seconds(2);
constexpr uint32_t kBlocksPerFetch = kMaxTransferBytes / kBlockSize;

v1::ListBlocksRequest ListRequest(const GroupRow& group, ChunkId id) {
  v1::ListBlocksRequest request;
  request.set_group(group.id.value);
  request.set_epoch(group.epoch.value);
  request.set_inode(id.inode.value);
  request.set_index(id.index);
  return request;
}

v1::FetchBlocksRequest FetchRequest(const GroupRow& group, ChunkId id, uint32_t first,
                                    uint32_t count) {
  v1::FetchBlocksRequest request;
  request.set_group(group.id.value);
  request.set_epoch(group.epoch.value);
  request.set_inode(id.inode.value);
  request.set_index(id.index);
  request.set_first_block(first);
  request.set_block_count(count);
  return request;
}

Status CopyIfMatching(ServerId from, std::span<const std::byte> bytes,
                      std::span<const uint32_t> crcs, std::span<std::byte> out) {
  if (bytes.size() != out.size() || !CrcsMatch(0, bytes, crcs)) {
    return Status::Error(ErrorCode::kUnavailable,
                         "the blocks from server {} do not match its listing", from);
  }
  std::copy(bytes.begin(), bytes.end(), out.begin());
  return OkStatus();
}

}  // namespace

Result<ChunkRead> FetchFromStore(ChunkStore& store, const v1::FetchBlocksRequest& request) {
  const ChunkId id{InodeId(request.inode()), request.index()};
  if (request.even_if_suspect()) {
    return store.FetchUnverified(id, request.first_block(), request.block_count());
  }
  return store.FetchBlocks(id, request.first_block(), request.block_count());
}

Result<v1::ListBlocksResponse> BlockRepair::FetchBlockList(const GroupRow& group, ChunkId id,
                                                           ServerId from) {
  return parts_.peers.Call<v1::ListBlocksResponse>(
      from, v1::CHUNK_LIST_BLOCKS, ListRequest(group, id), Deadline::WithoutProgress(kPeerWait));
}

BlockRepair::Copies BlockRepair::FindCopies(const GroupRow& group, ChunkId id, bool active_only,
                                            std::set<ServerId>& hung) {
  Copies copies;
  for (const GroupMember& member : group.members) {
    if (member.server == parts_.table.self() || (active_only && !member.active)) continue;
    Status status(ErrorCode::kDeadlineExceeded, "the replica did not respond to a recent request");
    if (!hung.contains(member.server)) {
      auto answer = FetchBlockList(group, id, member.server);
      status = internal::StatusOf(answer);
      if (status.ok()) copies.found.push_back({member.server, std::move(*answer)});
    }
    if (status.ok()) continue;
    copies.silent = true;
    copies.active_silent = copies.active_silent || member.active;
    if (status.code() == ErrorCode::kDeadlineExceeded) hung.insert(member.server);
  }
  return copies;
}

Result<ChunkRead> BlockRepair::AskForBlocks(ServerId from, const v1::FetchBlocksRequest& request) {
  Result<ChunkRead> read = ChunkRead();
  if (from == parts_.table.self()) {
    read = FetchFromStore(parts_.disk.store(), request);
    parts_.disk.StopIfFailed(read);
  } else if (auto reply =
                 parts_.peers.CallRaw(from, v1::CHUNK_FETCH_BLOCKS, request, {},
                                      Deadline::WithoutProgress(kPeerWait), Traffic::kBulk)) {
    ASSIGN_OR_RETURN(const auto response, reply->Parse<v1::FetchBlocksResponse>());
    read->crcs = ToVector(response.crcs());
    read->data = std::move(reply->payload);
    read->version = {Epoch(response.version_epoch()), response.version_counter()};
  } else {
    read = Fail(reply.error());
  }
  if (read.has_value()) return read;
  const ErrorCode code = read.error().code();
  const bool has_none = code == ErrorCode::kCorruption || code == ErrorCode::kChunkMissing;
  return Fail(
      Status(has_none ? ErrorCode::kCorruption : ErrorCode::kUnavailable, read.error().message()));
}

Status BlockRepair::Fetch(const GroupRow& group, ChunkId id, ServerId from, uint32_t first,
                          std::span<const uint32_t> crcs, std::span<std::byte> out) {
  const auto count = static_cast<uint32_t>(crcs.size());
  ASSIGN_OR_RETURN(const ChunkRead read, AskForBlocks(from, FetchRequest(group, id, first, count)));
  // A write in flight may have changed the bytes since they were listed, and kept their CRCs.
  if (group.primary() != parts_.table.self()) parts_.groups.Of(group).NoteBorrowed(read.version);
  return CopyIfMatching(from, read.data.bytes(), crcs, out);
}

Status BlockRepair::FetchUnverified(const GroupRow& group, ChunkId id, ServerId from,
                                    uint32_t first, std::span<std::byte> out) {
  const auto count = static_cast<uint32_t>(out.size() / kBlockSize);
  v1::FetchBlocksRequest request = FetchRequest(group, id, first, count);
  request.set_even_if_suspect(true);
  ASSIGN_OR_RETURN(const ChunkRead read, AskForBlocks(from, request));
  return CopyIfMatching(from, read.data.bytes(), read.crcs, out);
}

Result<ChunkRead> BlockRepair::FetchFromPrimary(const GroupRow& group, ChunkId id,
                                                BlockRange range) {
  const v1::FetchBlocksRequest request = FetchRequest(group, id, range.first, range.count());
  ASSIGN_OR_RETURN(ChunkRead read, AskForBlocks(*group.primary(), request));
  const bool is_whole = read.data.size() == size_t{range.count()} * kBlockSize;
  if (is_whole && CrcsMatch(0, read.data.bytes(), read.crcs)) return read;
  return Fail(ErrorCode::kUnavailable, "blocks of chunk {} were corrupt on arrival", id);
}

Result<BlockHashes> BlockRepair::FetchHashes(const GroupRow& group, ChunkId id, ServerId from,
                                             BlockRange range) {
  if (from == parts_.table.self()) return LoadHashes(parts_.disk, id, range);
  return ParseHashReply(
      parts_.peers.CallRaw(from, v1::CHUNK_FETCH_BLOCKS, MakeHashRequest(group, id, range), {},
                           Deadline::WithoutProgress(kPeerWait), Traffic::kBulk),
      range);
}

Result<bool> BlockRepair::CheckCandidate(const GroupRow& group, ChunkId id, uint32_t block,
                                         ServerId holder, std::span<const std::byte> candidate) {
  std::array<std::byte, kBlockSize> remains{};
  const Status fetched = FetchUnverified(group, id, holder, block, remains);
  if (fetched.code() != ErrorCode::kCorruption) RETURN_IF_ERROR(fetched);
  const Resemblance resemblance = CompareWithRemains(candidate, remains);
  if (resemblance == Resemblance::kSame) return true;
  if (resemblance == Resemblance::kSuspicious) {
    return Fail(ErrorCode::kCorruption, "the other copy of block {} may be outdated", block);
  }
  LOG_WARN("block restored from an older copy, verified only by its CRC chunk={} block={}", id,
           block);
  return false;
}

Status BlockRepair::FetchInto(const GroupRow& group, ChunkId id, const BlockSource& copy,
                              uint32_t first, std::span<std::byte> out) {
  const auto listed = copy.blocks.crcs().begin() + static_cast<int>(first);
  const std::vector<uint32_t> crcs(listed, listed + static_cast<int>(out.size() / kBlockSize));
  return Fetch(group, id, copy.server, first, crcs, out);
}

Status BlockRepair::CopyBlock(const GroupRow& group, ChunkBlocks& own, uint32_t block,
                              const BlockSource& copy, bool may_be_outdated) {
  std::array<std::byte, kBlockSize> bytes;
  RETURN_IF_ERROR(FetchInto(group, own.info.id, copy, block, bytes));
  const uint32_t crc = copy.blocks.crcs(static_cast<int>(block));
  const ChunkInfo theirs = InfoOf(copy.blocks.summary());
  bool is_unchanged = crc == own.crcs[block] && theirs.version == own.info.version;
  if (may_be_outdated) {
    ASSIGN_OR_RETURN(is_unchanged,
                     CheckCandidate(group, own.info.id, block, parts_.table.self(), bytes));
  }
  if (!is_unchanged) {
    // The block may be that of a write in flight, which no read must see yet (rule C8).
    parts_.groups.Of(group).NoteBorrowed(theirs.version);
    AdvanceContentMark(own.info);
    ChunkGate& gate = *parts_.disk.GateOf(own.info.id);
    gate.asked_store = false;
    gate.ForgetFinished();
  }
  BlockInstall install;
  install.info = own.info;
  install.group = group.id;
  install.chunk_size = own.info.chunk_size;
  install.first_block = block;
  install.data = bytes;
  install.crcs = {&crc, 1};
  install.adopted_blocks = may_be_outdated && !is_unchanged && !own.suspect[block] ? 1 : 0;
  Status installed = parts_.disk.store().InstallBlocks(install);
  parts_.disk.StopIfFailed(installed);
  if (installed.ok()) return installed;
  return Status(ErrorCode::kUnavailable, installed.message());
}

Status BlockRepair::CopyBlockFromAny(const GroupRow& group, ChunkBlocks& own, uint32_t block,
                                     const Copies& copies,
                                     decltype(&MayReplaceDamaged) may_replace) {
  Status result(ErrorCode::kCorruption, "no replica has a copy");
  for (const bool may_be_outdated : {false, true}) {
    for (const BlockSource& copy : copies.found) {
      if (may_replace(group, own, block, copy) == may_be_outdated) continue;
      if (may_be_outdated && !HasExpectedCrc(own, block, copy)) continue;
      const Status copied = CopyBlock(group, own, block, copy, may_be_outdated);
      if (copied.ok()) return copied;
      if (copied.code() != ErrorCode::kCorruption) result = copied;
    }
    // A current copy may still turn up.
    if (result.code() != ErrorCode::kCorruption || copies.active_silent) break;
  }
  return result;
}

Status BlockRepair::RepairBlock(const GroupRow& group, ChunkBlocks& own, uint32_t block,
                                std::optional<Copies>& copies) {
  const ChunkId id = own.info.id;
  const Status here = internal::StatusOf(parts_.disk.store().FetchBlocks(id, block, 1));
  parts_.disk.StopIfFailed(here);
  if (here.ok() || ReplicationBugIs(ReplicationBug::kDamageKept)) return OkStatus();
  if (here.code() != ErrorCode::kCorruption) return Status(ErrorCode::kUnavailable, here.message());
  std::set<ServerId> hung;
  if (!copies.has_value()) copies = FindCopies(group, id, false, hung);
  Status mended = CopyBlockFromAny(group, own, block, *copies, MayReplaceDamaged);
  if (mended.ok()) {
    LOG_WARN("corrupt block repaired from a replica chunk={} block={} pg={}", id, block, group.id);
  }
  const bool may_be_mended = copies->active_silent || parts_.disk.AwaitsOtherMember(group, id);
  if (mended.code() == ErrorCode::kCorruption && may_be_mended) {
    return Status::Error(ErrorCode::kUnavailable,
                         "block {} of chunk {} is corrupt and a replica is unresponsive", block,
                         id);
  }
  return mended;
}

Status BlockRepair::RepairRange(PgId group_id, Epoch epoch, ChunkId id, BlockRange range) {
  if (const GroupRowPtr row = parts_.table.Current(group_id).row; row && row->holds_parts) {
    const bool is_intact =
        parts_.disk.store().FetchBlocks(id, range.first, range.count()).has_value();
    return is_intact ? OkStatus() : part_repair_.Repair(*row, id);
  }
  HeldChunk held(parts_.disk.GateOf(id), Deadline::After(kHoldWait));
  if (!held.ok()) return Status::Error(ErrorCode::kUnavailable, "chunk {} is being written", id);
  ASSIGN_OR_RETURN(const Assignment assignment, parts_.table.CheckLeaseAndEpoch(group_id, epoch));
  ASSIGN_OR_RETURN(std::optional<ChunkBlocks> own, parts_.disk.store().Blocks(id));
  if (!own.has_value()) return OkStatus();
  std::optional<Copies> copies;
  const auto end = std::min(range.end, static_cast<uint32_t>(own->crcs.size()));
  for (uint32_t block = range.first; block < end; ++block) {
    if (!own->present[block]) continue;
    Status mended = RepairBlock(*assignment.row, *own, block, copies);
    if (mended.ok()) continue;
    if (mended.code() != ErrorCode::kCorruption) return mended;
    parts_.disk.damage().RemoveBlocks(id, range.first, block);
    parts_.disk.damage().AddBlock(id, group_id, block);
    LOG_ERROR("corrupt block has no healthy replica chunk={} block={} pg={}", id, block, group_id);
    return Status::Error(ErrorCode::kIoError, "no healthy replica of block {} of chunk {}", block,
                         id);
  }
  parts_.disk.damage().RemoveBlocks(id, range.first, range.end);
  return OkStatus();
}

Status BlockRepair::CopyWhole(const GroupRow& group, const BlockSource& copy,
                              const std::optional<FileState>& trim) {
  auto total = static_cast<uint32_t>(copy.blocks.crcs_size());
  BlockInstall install;
  install.info = InfoOf(copy.blocks.summary());
  install.group = group.id;
  install.chunk_size = install.info.chunk_size;
  install.ordered = true;
  if (total > kMaxChunkSize / kBlockSize) {
    return Status::Error(ErrorCode::kUnavailable, "server {} listed too many blocks ({})",
                         copy.server, total);
  }
  const std::vector<bool> present = UnpackBits(copy.blocks.present(), total);
  const uint64_t kept_bytes =
      trim ? EndAfterTrim(*trim, install.info.id, install.info.generation) : kMaxChunkSize;
  if (kept_bytes == 0) return OkStatus();
  const auto first_cut = static_cast<int>(std::min<uint64_t>(kept_bytes / kBlockSize, total));
  const bool is_cut = std::find(present.begin() + first_cut, present.end(), true) != present.end();
  if (is_cut) total = BlocksOf(0, kept_bytes).end;
  std::vector<std::byte> data(size_t{total} * kBlockSize);
  std::vector<uint32_t> crcs = ToVector(copy.blocks.crcs());
  crcs.resize(total);
  const uint32_t zero_crc = Crc32c(std::array<std::byte, kBlockSize>{});
  for (uint32_t first = 0; first < total;) {
    uint32_t end = first;
    while (end < total && present[end] && end - first < kBlocksPerFetch) ++end;
    if (end == first) {
      install.absent_blocks.push_back(first);
      crcs[first++] = zero_crc;
      continue;
    }
    const size_t length = size_t{end - first} * kBlockSize;
    RETURN_IF_ERROR(FetchInto(group, install.info.id, copy, first,
                              std::span(data).subspan(size_t{first} * kBlockSize, length)));
    first = end;
  }
  if (is_cut) {
    std::ranges::fill(std::span(data).subspan(kept_bytes), std::byte{0});
    crcs.back() = Crc32c(std::span(data).last(kBlockSize));
    install.info.generation = trim->generation;
  }
  // At once: half a copy must not pass for the chunk, to a reader or after a crash.
  install.data = data;
  install.crcs = crcs;
  const Status installed = parts_.disk.store().InstallBlocks(install);
  parts_.disk.StopIfFailed(installed);
  return installed.code() == ErrorCode::kDiskFailed
             ? Status(ErrorCode::kUnavailable, installed.message())
             : installed;
}

Status BlockRepair::CopyMissing(const GroupRow& group, ChunkId id, ServerId from,
                                const std::optional<FileState>& trim) {
  auto blocks = FetchBlockList(group, id, from);
  RETURN_IF_ERROR(blocks);
  if (blocks->absent()) return OkStatus();
  RETURN_IF_ERROR(CopyWhole(group, {from, std::move(*blocks)}, trim));
  LOG_WARN("missing chunk copied from a replica chunk={} pg={} server={}", id, group.id, from);
  parts_.disk.damage().Remove(id);
  return OkStatus();
}

Status BlockRepair::RecoverMissing(const GroupRow& group, ChunkId id, ServerId from) {
  return CopyMissing(group, id, from,
                     group.activated ? parts_.disk.GateOf(id)->trim : std::nullopt);
}

Status BlockRepair::RepairMissing(PgId group_id, Epoch epoch, ChunkId id, uint64_t generation,
                                  bool may_be_new) {
  HeldChunk held(parts_.disk.GateOf(id), Deadline::After(kHoldWait));
  if (!held.ok()) return Status::Error(ErrorCode::kUnavailable, "chunk {} is being written", id);
  ASSIGN_OR_RETURN(const Assignment assignment, parts_.table.CheckLeaseAndEpoch(group_id, epoch));
  ASSIGN_OR_RETURN(const std::optional<ChunkInfo> info, parts_.disk.store().Info(id));
  if (info.has_value()) return OkStatus();
  // The other members may not have heard of the removal yet (rule C9).
  if (held.gate().WasRemovedFor(generation)) {
    return Status::Error(ErrorCode::kStaleGeneration, "chunk {} was removed after generation {}",
                         id, generation);
  }
  std::set<ServerId> hung;
  const Copies copies = FindCopies(*assignment.row, id, true, hung);
  bool may_exist = copies.active_silent;
  // A trim that is done here may still be on its way to the others, and will not come again.
  const std::optional<FileState>& trim = held.gate().trim;
  for (const BlockSource& copy : copies.found) {
    if (copy.blocks.absent()) continue;
    if (trim && EndAfterTrim(*trim, id, copy.blocks.summary().generation()) == 0) continue;
    may_be_new = false;
    const Status copied = CopyWhole(*assignment.row, copy, trim);
    if (copied.ok()) {
      LOG_WARN("missing chunk repaired from a replica chunk={} pg={}", id, group_id);
      parts_.disk.damage().Remove(id);
      // A backfill may have found no chunk here.
      parts_.groups.Of(*assignment.row).CompareAgain(id);
      return copied;
    }
    may_exist = may_exist || copied.code() != ErrorCode::kCorruption;
  }
  if (may_exist) {
    return Status::Error(ErrorCode::kUnavailable,
                         "chunk {} is missing on this disk and could not be copied from a replica",
                         id);
  }
  if (may_be_new) return OkStatus();
  parts_.disk.damage().AddChunk(id, group_id);
  LOG_ERROR("chunk has no healthy replica on any active disk chunk={} pg={}", id, group_id);
  return Status::Error(ErrorCode::kIoError, "chunk {} is missing from a written range of the file",
                       id);
}

Status BlockRepair::HealSuspects(const GroupRow& group, const WitnessPatience& patience) {
  PeeringHistory& history = parts_.groups.Of(group).peering_history();
  std::set<ServerId> hung;
  for (const ChunkId id : parts_.disk.store().Suspects(group.id)) {
    const Duration waited = history.TimeWaited(group.epoch, clock_.Now());
    RETURN_IF_ERROR(HealChunk(group, id, waited, patience, hung));
  }
  return OkStatus();
}

Status BlockRepair::HealTornChunk(const GroupRow& group, ChunkId id) {
  std::set<ServerId> hung;
  return HealChunk(group, id, Duration::zero(), WitnessPatience(), hung);
}

Status BlockRepair::HealChunk(const GroupRow& group, ChunkId id, Duration waited,
                              const WitnessPatience& patience, std::set<ServerId>& hung) {
  if (group.holds_parts) {
    const Status repaired = part_repair_.Repair(group, id);
    return repaired.code() == ErrorCode::kIoError ? OkStatus() : repaired;  // It has been reported.
  }
  HeldChunk held(parts_.disk.GateOf(id), Deadline::After(kHoldWait));
  if (!held.ok()) return Status::Error(ErrorCode::kUnavailable, "chunk {} is being written", id);
  ASSIGN_OR_RETURN(std::optional<ChunkBlocks> own, parts_.disk.store().Blocks(id));
  if (!own.has_value()) return OkStatus();
  const Copies copies = FindCopies(group, id, false, hung);
  bool left = false;
  for (uint32_t block = 0; block < own->suspect.size(); ++block) {
    if (!own->suspect[block]) continue;
    const Status healed = CopyBlockFromAny(group, *own, block, copies, MayReplaceSuspect);
    if (!healed.ok() && healed.code() != ErrorCode::kCorruption) return healed;
    left = left || !healed.ok();
  }
  if (!left) return OkStatus();
  if (copies.silent && waited < kHealPatience) {
    return Status::Error(ErrorCode::kUnavailable,
                         "chunk {} is unverified, and a replica that may have it is unreachable",
                         id);
  }
  // A replacement knows nothing of the block, but the group cannot do without one for ever.
  const auto is_absent = [](const BlockSource& copy) { return copy.blocks.absent(); };
  const bool holds_up_copy = !copies.found.empty() && waited >= patience.holder;
  if (copies.silent && std::ranges::all_of(copies.found, is_absent) && !holds_up_copy) {
    LOG_WARN("unverified blocks are unavailable until another replica responds chunk={} pg={}", id,
             group.id);
    return OkStatus();
  }
  LOG_WARN(
      "accepted unverified blocks that match no replica after an unclean shutdown chunk={} pg={}",
      id, group.id);
  const Status adopted = parts_.disk.store().Adopt(id);
  parts_.disk.StopIfFailed(adopted);
  return adopted;
}

}  // namespace cairn
