#include "chunkserver/replication/integrity/divergence_path.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/peers/chunk_sender.h"
#include "chunkserver/store/content_mark.h"
#include "chunkserver/store/diverged_pieces.h"
#include "common/crc32c.h"
#include "common/logging.h"
#include "common/sha256.h"

namespace cairn {
namespace {

constexpr Duration kSaveWait = std::chrono::seconds(2);

// Returns the blocks of the range that are valid in both copies and differ.
Result<v1::DivergedPiece> FetchDifferingBlocks(BlockRepair& repair, const GroupRow& group,
                                               const ChunkCopy& own, const ChunkCopy& other,
                                               BlockRange range) {
  const ChunkId id = own.blocks.info.id;
  ASSIGN_OR_RETURN(const BlockHashes here, repair.FetchHashes(group, id, own.server, range));
  ASSIGN_OR_RETURN(const BlockHashes there, repair.FetchHashes(group, id, other.server, range));
  v1::DivergedPiece piece = MakeDivergedPiece(group.id, own.blocks.info, range.first);
  for (uint32_t i = 0; i < range.count(); ++i) {
    if (!own.Has(range.first + i) || !other.Has(range.first + i)) continue;
    if (here[i].empty() || there[i].empty() || here[i] == there[i]) continue;
    v1::DivergedPiece::Block& block = *piece.add_blocks();
    block.set_number(range.first + i);
    block.add_variants(here[i]);
    block.add_variants(there[i]);
  }
  return piece;
}

// A member of release 0.3 cannot save, and a full disk must not keep its group from serving.
Status IgnoreIfUnableToSave(const GroupRow& group, Status saved) {
  const bool is_unable = saved.code() == ErrorCode::kUnimplemented ||
                         (saved.code() == ErrorCode::kNoSpace && !group.activated);
  if (!is_unable) return saved;
  LOG_ERROR("cannot save a diverged version pg={} reason={}", group.id, saved);
  return OkStatus();
}

}  // namespace

v1::DivergedPiece MakeDivergedPiece(PgId group, const ChunkInfo& chunk, uint32_t block) {
  v1::DivergedPiece piece;
  piece.set_inode(chunk.id.inode.value);
  piece.set_index(chunk.id.index);
  piece.set_group(group.value);
  piece.set_chunk_size(chunk.chunk_size);
  piece.set_number(block / kBlocksPerDivergedPiece);
  return piece;
}

void DivergencePath::Handle(const DivergenceCall& call) {
  // APPLY waits for other members, and a primary waits for SAVE.
  const bool calls_peers = call.request().action() == v1::DivergenceRequest::APPLY;
  ThreadPool& pool = calls_peers ? parts_.workers.urgent : parts_.workers.disk;
  pool.Submit(call.deadline(), [this, call] {
    const Result<v1::DivergenceResponse> response = Serve(call);
    parts_.disk.StopIfFailed(response);
    call.Finish(response);
  });
}

Result<v1::DivergenceResponse> DivergencePath::Serve(const DivergenceCall& call) {
  const v1::DivergenceRequest& request = call.request();
  const ChunkId id = IdOf(request.piece());
  DivergedPieces& saved = parts_.disk.store().diverged();
  v1::DivergenceResponse response;
  if (request.action() == v1::DivergenceRequest::LOAD) {
    ASSIGN_OR_RETURN(auto piece, saved.Load(id, request.piece().number()));
    if (piece) *response.mutable_piece() = *std::move(piece);
    return response;
  }
  const HeldChunk held(parts_.disk.GateOf(id), Deadline::After(kHoldWait));
  if (!held.ok()) return Fail(ErrorCode::kBusy, "chunk {} is being written", id);
  RETURN_IF_ERROR(CheckStillWanted(call));
  if (request.action() == v1::DivergenceRequest::APPLY) return Apply(request.piece());
  if (request.action() == v1::DivergenceRequest::ARCHIVE) {
    RETURN_IF_ERROR(saved.Archive(id));
  } else {
    ASSIGN_OR_RETURN(
        const Assignment assignment,
        parts_.table.CheckLeaseAndEpoch(PgId(request.piece().group()), Epoch(request.epoch())));
    RETURN_IF_ERROR(CheckSentByPrimary(assignment, ServerId(call.peer().hello.server())));
    RETURN_IF_ERROR(Save(request.piece()));
  }
  parts_.table.WantRefresh();
  return response;
}

Status DivergencePath::ArchiveRemoved() {
  std::vector<ChunkId> ids;
  for (const auto& [id, group] : parts_.disk.store().diverged().List()) ids.push_back(id);
  const auto is_removed = [](const v1::ChunkUse& use) { return !use.file_exists(); };
  ASSIGN_OR_RETURN(const auto removed, parts_.reports.SelectChunks(ids, is_removed));
  for (const ChunkId id : removed) {
    const HeldChunk held(parts_.disk.GateOf(id), Deadline::After(kHoldWait));
    if (held.ok()) RETURN_IF_ERROR(parts_.disk.store().diverged().Archive(id));
  }
  return OkStatus();
}

Result<ChunkBlocks> DivergencePath::LoadBlockList(ChunkId id) {
  ASSIGN_OR_RETURN(std::optional<ChunkBlocks> own, parts_.disk.store().Blocks(id));
  if (!own) return Fail(ErrorCode::kNotFound, "chunk {} no longer exists", id);
  return *std::move(own);
}

Result<v1::DivergedPiece> DivergencePath::LoadOwnVersion(const v1::DivergedPiece& piece) {
  ASSIGN_OR_RETURN(const ChunkBlocks own, LoadBlockList(IdOf(piece)));
  v1::DivergedPiece loaded = piece;
  loaded.clear_blocks();
  for (v1::DivergedPiece::Block block : piece.blocks()) {
    block.clear_data();
    if (block.number() < own.present.size() && own.present[block.number()]) {
      const auto read = parts_.disk.store().FetchBlocks(own.info.id, block.number(), 1);
      if (!read && read.error().code() == ErrorCode::kCorruption) continue;
      RETURN_IF_ERROR(read);
      block.set_data(static_cast<const void*>(read->data.bytes().data()), kBlockSize);
    }
    *loaded.add_blocks() = std::move(block);
  }
  return loaded;
}

Status DivergencePath::Save(const v1::DivergedPiece& piece) {
  ASSIGN_OR_RETURN(v1::DivergedPiece own, LoadOwnVersion(piece));
  return parts_.disk.store().diverged().Save(std::move(own));
}

Result<v1::DivergenceResponse> DivergencePath::CallMember(const GroupRow& group, ServerId member,
                                                          v1::DivergenceRequest::Action action,
                                                          const v1::DivergedPiece& piece) {
  v1::DivergenceRequest request;
  request.set_action(action);
  request.set_epoch(group.epoch.value);
  *request.mutable_piece() = piece;
  for (auto& block : *request.mutable_piece()->mutable_blocks()) block.clear_data();
  auto response = parts_.peers.Call<v1::DivergenceResponse>(member, v1::CHUNK_DIVERGENCE, request,
                                                            Deadline::WithoutProgress(kSaveWait));
  if (response) return response;
  // The failure of another disk must not stop this one.
  const ErrorCode code = response.error().code();
  return Fail(code == ErrorCode::kDiskFailed ? ErrorCode::kUnavailable : code,
              "disk {} cannot save its version of chunk {}: {}", member, IdOf(piece),
              response.error().message());
}

Status DivergencePath::SaveOn(const GroupRow& group, ServerId member,
                              const v1::DivergedPiece& piece) {
  if (member == parts_.table.self()) return Save(piece);
  return internal::StatusOf(CallMember(group, member, v1::DivergenceRequest::SAVE, piece));
}

Status DivergencePath::SaveEverywhere(const GroupRow& group, const v1::DivergedPiece& piece) {
  Status result = Save(piece);
  for (const ServerId member : group.Active(parts_.table.self())) {
    if (Status saved = SaveOn(group, member, piece); !saved.ok()) result = std::move(saved);
  }
  return result;
}

Status DivergencePath::SaveIfDiverged(BlockRepair& repair, const GroupRow& group,
                                      const ChunkBlocks& own, const ChunkCopy& other) {
  if (!HaveDiverged(own.info, other.blocks.info)) return OkStatus();
  const ChunkCopy here{.server = parts_.table.self(), .blocks = own};
  const auto count = static_cast<uint32_t>(std::min(own.crcs.size(), other.blocks.crcs.size()));
  for (uint32_t first = 0; first < count; first += kBlocksPerDivergedPiece) {
    const BlockRange range{first, std::min(count, first + kBlocksPerDivergedPiece)};
    ASSIGN_OR_RETURN(const auto piece, FetchDifferingBlocks(repair, group, here, other, range));
    if (piece.blocks().empty()) continue;
    LOG_ERROR("replicas differ, see 'cairn scrub diverged' chunk={} pg={} first_block={} blocks={}",
              own.info.id, group.id, piece.blocks(0).number(), piece.blocks_size());
    RETURN_IF_ERROR(IgnoreIfUnableToSave(group, Save(piece)));
    if (group.primary() != here.server) continue;
    RETURN_IF_ERROR(IgnoreIfUnableToSave(group, SaveOn(group, other.server, piece)));
  }
  return OkStatus();
}

Status DivergencePath::PreserveOn(const GroupRow& group, ServerId member,
                                  const v1::DivergedPiece& piece) {
  if (member == parts_.table.self()) {
    DivergedPieces& saved = parts_.disk.store().diverged();
    const bool was_reported = saved.Contains(IdOf(piece));
    RETURN_IF_ERROR(Save(piece));
    return was_reported ? OkStatus() : saved.Archive(IdOf(piece));
  }
  v1::DivergedPiece chunk;
  chunk.set_inode(piece.inode());
  chunk.set_index(piece.index());
  ASSIGN_OR_RETURN(const auto report,
                   CallMember(group, member, v1::DivergenceRequest::LOAD, chunk));
  RETURN_IF_ERROR(SaveOn(group, member, piece));
  if (report.has_piece()) return OkStatus();
  return internal::StatusOf(CallMember(group, member, v1::DivergenceRequest::ARCHIVE, chunk));
}

Result<v1::DivergenceResponse> DivergencePath::Apply(const v1::DivergedPiece& chosen) {
  const GroupRowPtr row = parts_.table.Current(PgId(chosen.group())).row;
  if (row == nullptr || !row->activated || !parts_.groups.Of(*row).IsServing()) {
    return Fail(ErrorCode::kBusy, "placement group {} is changing its primary", chosen.group());
  }
  ASSIGN_OR_RETURN(const v1::DivergedPiece own, LoadOwnVersion(chosen));
  if (own.blocks_size() != chosen.blocks_size()) {
    return Fail(ErrorCode::kIoError, "chunk {} has corrupt blocks; run a scrub first", IdOf(own));
  }
  v1::DivergedPiece wanted = chosen;
  wanted.clear_blocks();
  for (int i = 0; i < own.blocks_size(); ++i) {
    const auto& variants = chosen.blocks(i).variants();
    if (std::count(variants.begin(), variants.end(), Sha256(own.blocks(i).data())) == 0) continue;
    *wanted.add_blocks() = chosen.blocks(i);
  }
  if (!wanted.blocks().empty()) {
    // A member may have been full, offline or of release 0.3 when the difference was found.
    for (const GroupMember& member : row->members) {
      if (member.active) RETURN_IF_ERROR(PreserveOn(*row, member.server, wanted));
    }
    RETURN_IF_ERROR(InstallEverywhere(row, wanted));
  }
  v1::DivergenceResponse response;
  response.set_rewritten_blocks(static_cast<uint32_t>(own.blocks_size() - wanted.blocks_size()));
  return response;
}

Status DivergencePath::InstallHere(PgId group, const v1::DivergedPiece& piece) {
  const ChunkId id = IdOf(piece);
  ASSIGN_OR_RETURN(ChunkBlocks own, LoadBlockList(id));
  // The version stays, so only the mark makes a member that is offline compare the chunk.
  SetContentMark(own.info,
                 Sha256(std::to_string(own.info.last_sequence) + piece.SerializeAsString()));
  RETURN_IF_ERROR(parts_.disk.store().CopyAside(id));
  parts_.disk.GateOf(id)->NoteChanged();
  for (const auto& block : piece.blocks()) {
    BlockInstall install;
    install.info = own.info;
    install.group = group;
    install.chunk_size = own.info.chunk_size;
    install.first_block = block.number();
    install.data = std::as_bytes(std::span(block.data()));
    install.ordered = true;
    const uint32_t crc = Crc32c(install.data);
    if (install.data.empty()) {
      install.absent_blocks = {block.number()};
    } else {
      install.crcs = {&crc, 1};
    }
    RETURN_IF_ERROR(parts_.disk.store().InstallBlocks(install));
  }
  return parts_.disk.store().Sync({&id, 1});
}

Status DivergencePath::InstallEverywhere(const GroupRowPtr& group, const v1::DivergedPiece& piece) {
  const ChunkId id = IdOf(piece);
  ASSIGN_OR_RETURN(const EpochOperation operation,
                   parts_.groups.BeginOperation(group->id, group->epoch));
  RETURN_IF_ERROR(CheckIsPrimary(operation.assignment));
  operation.group.CompareAgain(id);
  RETURN_IF_ERROR(InstallHere(group->id, piece));
  ASSIGN_OR_RETURN(ChunkBlocks own, LoadBlockList(id));
  const std::vector<bool> none(own.info.chunk_size / kBlockSize);
  BlockDifference difference{none, none, none};
  for (const auto& block : piece.blocks()) {
    (block.data().empty() ? difference.absent : difference.copy)[block.number()] = true;
  }
  for (const ServerId server : group->Active(parts_.table.self())) {
    RemoteMember member(parts_.peers, group, server);
    ASSIGN_OR_RETURN(const auto theirs, member.FetchBlockList(id));
    // Stamps may differ after a cut that has changed no block.
    if (theirs.summary().digest() == own.info.digest)
      own.info.generation = theirs.summary().generation();
    ChunkSender sender(parts_.disk, member, ChunkSender::Mode::kMend);
    RETURN_IF_ERROR(sender.SendDifferences(own, theirs, difference));
  }
  LOG_WARN("diverged blocks replaced on all replicas chunk={} pg={} blocks={}", id, group->id,
           piece.blocks_size());
  return OkStatus();
}

}  // namespace cairn
