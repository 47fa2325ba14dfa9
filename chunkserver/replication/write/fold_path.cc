#include "chunkserver/replication/write/fold_path.h"

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/read/absence_check.h"
#include "chunkserver/replication/write/own_call.h"
#include "chunkserver/store/diverged_pieces.h"
#include "chunkserver/store/sparse_chunks.h"

namespace cairn {
namespace {

constexpr Duration kFoldRoomWait = std::chrono::seconds(2);
constexpr Duration kFoldLinkWait = std::chrono::seconds(10);
// Each hole costs a flush. A later prune frees the rest.
constexpr size_t kMaxPrunedRuns = 256;

v1::ChunkAddress UpperOf(const FoldOrder& fold) {
  return AddressIn(FrozenLayerOf(fold.upper()), fold.chunk());
}

v1::WriteChunkRequest HoleRequest(BlockRange blocks, bool hides_lower_layers) {
  v1::WriteChunkRequest hole;
  hole.set_fill(v1::WriteChunkRequest::FILL_HOLE);
  hole.set_offset(blocks.first * kBlockSize);
  hole.set_length(blocks.count() * kBlockSize);
  if (hides_lower_layers) hole.set_below(PackBits(std::vector<bool>(blocks.count(), true)));
  return hole;
}

}  // namespace

// One step runs at a time.
struct FoldPath::Operation {
  explicit Operation(FoldCall the_call) : call(std::move(the_call)) {}
  const FoldOrder& fold() const { return call.request().folds(current); }

  const FoldCall call;
  v1::FoldChunksResponse response;
  int current = -1;
  // The rest is about the current chunk.
  std::map<uint64_t, v1::ChunkAddress> uppers;  // By layer. They are still to be synced.
  std::deque<FoldPiece> pieces;
  bool lower_exists = false;
  bool must_trim = false;
};

void FoldPath::Fold(const FoldCall& call) {
  if (call.request().has_move()) return moves_.Move(call);
  NextChunk(std::make_shared<Operation>(call));
}

Result<Assignment> FoldPath::CheckPrimary(const v1::ChunkAddress& chunk) const {
  ASSIGN_OR_RETURN(Assignment assignment,
                   parts_.table.CheckLeaseAndEpoch(PgId(chunk.group()), Epoch(chunk.epoch())));
  RETURN_IF_ERROR(CheckIsPrimary(assignment));
  if (assignment.row->activated && parts_.groups.Of(*assignment.row).IsServing()) return assignment;
  return Fail(ErrorCode::kBusy, "placement group {} is still comparing its replicas",
              assignment.row->id);
}

void FoldPath::NextChunk(const OperationPtr& operation) {
  const FoldCall& call = operation->call;
  if (++operation->current == call.request().folds_size()) return call.Reply(operation->response);
  parts_.workers.background.Submit([this, operation] {
    const v1::FoldChunksRequest& request = operation->call.request();
    Status status = CheckStillWanted(operation->call);
    if (status.ok() && request.only_count()) {
      status = Count(*operation);
    } else if (status.ok()) {
      status = request.prune() ? PlanPrune(*operation) : Plan(*operation);
    }
    parts_.disk.StopIfFailed(status);
    if (!status.ok()) return operation->call.Fail(status);
    const bool is_done = request.only_count() || (request.prune() && operation->pieces.empty());
    is_done ? NextChunk(operation) : NextPiece(operation);
  });
}

Status FoldPath::Count(Operation& operation) {
  const FoldOrder& fold = operation.fold();
  if (fold.has_layout()) {
    return moves_.Count(fold, operation.call.request().prune(), operation.response);
  }
  ASSIGN_OR_RETURN(const Assignment assignment, CheckPrimary(fold.chunk()));
  v1::FoldChunksResponse& sums = operation.response;
  v1::FoldChunksResponse::Count& count = *sums.add_counts();
  ASSIGN_OR_RETURN(const auto lower, OccupiedBlocks::Load(parts_.disk.store(), IdOf(fold.chunk())));
  if (operation.call.request().prune()) {
    ASSIGN_OR_RETURN(const auto hidden, PlanPrunePieces(parts_.disk.store(), fold));
    for (const FoldPiece& piece : hidden) {
      count.set_hidden_blocks(count.hidden_blocks() + lower.CountIn(piece.blocks));
    }
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const LayerView both, LoadFoldedChunks(parts_.disk.store(), fold));
  const std::deque<FoldPiece> pieces = PlanFoldPieces(both, fold);
  const BlockRange all = BlocksOf(0, fold.chunk().chunk_size());
  const uint32_t stored = lower.CountIn(all);
  uint32_t shown = 0;
  for (const LayerRun& run : both.RunsOf(all)) {
    if (run.layer == &both.layers().back()) shown += lower.CountIn(run.blocks);
  }
  sums.set_lower_blocks(sums.lower_blocks() + stored);
  sums.set_hidden_blocks(sums.hidden_blocks() + stored - shown);
  count.set_added_blocks(CountAddedBlocks(both, pieces, parts_.disk.space().copies_on_write()));
  count.set_can_link(CanLink(both) && assignment.row->Syncing().empty());
  return OkStatus();
}

// A block counts as hidden only if what hides it is durable on every member (rule S10).
Status FoldPath::PlanPrune(Operation& operation) {
  const FoldOrder& fold = operation.fold();
  RETURN_IF_ERROR(CheckPrimary(fold.chunk()));
  ASSIGN_OR_RETURN(operation.pieces, PlanPrunePieces(parts_.disk.store(), fold));
  operation.pieces.resize(std::min(operation.pieces.size(), kMaxPrunedRuns));
  operation.lower_exists = true;
  operation.uppers.clear();
  for (const v1::FoldChunksRequest::Viewer& viewer : fold.viewers()) {
    for (const v1::BaseLayer& layer : viewer.layers()) {
      v1::ChunkAddress upper = AddressIn(FrozenLayerOf(layer), fold.chunk());
      const ChunkGatePtr gate = parts_.disk.GateOf(IdOf(upper));
      std::erase_if(operation.pieces, [&](auto& piece) { return !gate->IsClear(piece.blocks); });
      operation.uppers[layer.id()] = std::move(upper);
    }
  }
  return OkStatus();
}

Status FoldPath::Plan(Operation& operation) {
  const FoldOrder& fold = operation.fold();
  ASSIGN_OR_RETURN(const Assignment assignment, CheckPrimary(fold.chunk()));
  RETURN_IF_ERROR(parts_.eras.CheckEra(operation.call.request().era()));
  const GroupRow& row = *assignment.row;
  // The fold would keep this disk's version of the upper chunk, which may be the stale one.
  if (const ChunkId upper = IdOf(UpperOf(fold)); parts_.disk.store().diverged().Contains(upper)) {
    return Status::Error(ErrorCode::kIoError, "the replicas of chunk {} differ", upper);
  }
  ASSIGN_OR_RETURN(const LayerView here, LoadFoldedChunks(parts_.disk.store(), fold));
  // The upper chunk is about to go, so it counts as absent only if all members lack it (rule S5).
  const std::vector<LayerChunk> absent = here.Absent();
  for (const LayerChunk& layer : absent) {
    ASSIGN_OR_RETURN(const bool may_be_new, MayBeUnwritten(parts_, row, layer.id));
    RETURN_IF_ERROR(
        repair_.RepairMissing(row.id, row.epoch, layer.id, layer.file.generation, may_be_new));
  }
  ASSIGN_OR_RETURN(const LayerView both, LoadFoldedChunks(parts_.disk.store(), fold));
  const LayerChunk& lower = both.layers().back();
  if (fold.must_exist() && !both.AnyExists()) {
    RETURN_IF_ERROR(repair_.RepairMissing(row.id, row.epoch, lower.id, lower.file.generation));
    return Status::Error(ErrorCode::kBusy, "chunk {} has just been restored", lower.id);
  }
  if (fold.link()) return Link(row, fold, both);
  operation.pieces = PlanFoldPieces(both, fold);
  operation.lower_exists = lower.presence->exists;
  // An upper chunk without blocks may be all that stands for a chunk which the file lists.
  const bool has_cuts = operation.lower_exists && !lower.file.cuts.empty();
  const bool must_begin = !operation.lower_exists && both.AnyExists();
  operation.must_trim = operation.pieces.empty() && (has_cuts || must_begin);
  if (fold.upper().id() != 0) operation.uppers[fold.upper().id()] = UpperOf(fold);
  const uint32_t added =
      CountAddedBlocks(both, operation.pieces, parts_.disk.space().copies_on_write());
  return added == 0 ? OkStatus() : Borrow(row, IdOf(UpperOf(fold)), uint64_t{added} * kBlockSize);
}

// A link is no ordered write, so a backfill would miss it. If it reaches only some members, the
// upper chunk still hides the difference, and the next attempt links or overwrites all of it.
Status FoldPath::Link(const GroupRow& row, const FoldOrder& fold, const LayerView& both) {
  const ChunkId upper = IdOf(UpperOf(fold));
  ASSIGN_OR_RETURN(std::optional<ChunkInfo> wanted, parts_.disk.store().Info(upper));
  if (!wanted || !CanLink(both) || !row.Syncing().empty()) {
    return Status::Error(ErrorCode::kNotSupported, "chunk {} has to be copied", upper);
  }
  wanted->id = IdOf(fold.chunk());
  wanted->generation = fold.chunk().generation();
  v1::InstallBlocksRequest request;
  request.set_group(row.id.value);
  request.set_epoch(row.epoch.value);
  request.set_link_from(upper.inode.value);
  *request.mutable_summary() = SummaryOf(*wanted);
  request.mutable_summary()->set_present_blocks(wanted->present_blocks);
  for (const ServerId server : row.Active(parts_.table.self())) {
    RETURN_IF_ERROR(parts_.peers.Call<v1::InstallBlocksResponse>(
        server, v1::CHUNK_INSTALL_BLOCKS, request, Deadline::After(kFoldLinkWait)));
  }
  const HeldChunk held(parts_.disk.GateOf(wanted->id), Deadline::After(kHoldWait));
  if (!held.ok()) return Status::Error(ErrorCode::kBusy, "chunk {} is being written", wanted->id);
  ASSIGN_OR_RETURN(const EpochOperation in_epoch, parts_.groups.BeginOperation(row.id, row.epoch));
  held.gate().NoteChanged();
  return parts_.disk.store().Link(upper, *wanted);
}

// A member that cannot finish an ordered write leaves the group (rule C7).
Status FoldPath::Borrow(const GroupRow& row, ChunkId upper, uint64_t size_bytes) {
  v1::SyncChunksRequest loan;
  loan.set_borrowed_bytes(size_bytes);
  loan.mutable_borrowed_for()->set_inode(upper.inode.value);
  loan.mutable_borrowed_for()->set_index(upper.index);
  parts_.disk.space().Lend(upper, size_bytes);
  for (const ServerId server : row.Active(ServerId())) {
    uint64_t room_bytes = parts_.disk.space().fold_bytes();
    if (server != parts_.table.self()) {
      ASSIGN_OR_RETURN(const auto disk,
                       parts_.peers.Call<v1::SyncChunksResponse>(
                           server, v1::CHUNK_SYNC_REPLICA, loan, Deadline::After(kFoldRoomWait)));
      room_bytes = disk.fold_bytes();
    }
    if (room_bytes < size_bytes) {
      return Status::Error(ErrorCode::kNoSpace,
                           "the disk of server {} has no space to merge layers", server);
    }
  }
  return OkStatus();
}

void FoldPath::NextPiece(const OperationPtr& operation) {
  // A power cut may tear what is written here, so the upper chunks must be sure to hide that.
  if (!operation->uppers.empty()) {
    auto upper = operation->uppers.extract(operation->uppers.begin());
    return Sync(operation, std::move(upper.mapped()), &FoldPath::NextPiece);
  }
  if (std::exchange(operation->must_trim, false)) {
    // This write changes no block. Like any other, it makes the chunk, or the cuts that it missed.
    v1::WriteChunkRequest trim;
    trim.set_fill(v1::WriteChunkRequest::FILL_ALLOCATE);
    trim.set_length(kBlockSize);
    trim.set_below(PackBits({true}));
    return Write(operation, std::move(trim), {});
  }
  if (operation->pieces.empty()) {
    if (ReplicationBugIs(ReplicationBug::kFoldNotSynced)) return NextChunk(operation);
    return Sync(operation, operation->fold().chunk(), &FoldPath::NextChunk);
  }
  const FoldPiece piece = operation->pieces.front();
  operation->pieces.pop_front();
  if (piece.kind == FoldPiece::Kind::kHole) {
    return Write(operation, HoleRequest(piece.blocks, /*hides_lower_layers=*/false), {});
  }
  v1::ReadChunkRequest read;
  *read.mutable_chunk() = UpperOf(operation->fold());
  read.set_offset(piece.blocks.first * kBlockSize);
  read.set_length(piece.blocks.count() * kBlockSize);
  read.set_must_exist(true);
  const auto on_read = [this, operation, piece](const Result<v1::ReadChunkResponse>& answer,
                                                Payload bytes) {
    if (!answer.has_value()) return operation->call.Fail(answer.error());
    if (piece.kind == FoldPiece::Kind::kHoleIfZeros && IsAllZeros(bytes.bytes())) {
      return Write(operation, HoleRequest(piece.blocks, !operation->fold().is_lowest()), {});
    }
    v1::WriteChunkRequest write;
    write.set_offset(piece.blocks.first * kBlockSize);
    *write.mutable_crcs() = answer->crcs();
    Write(operation, std::move(write), std::move(bytes));
  };
  reads_.Read(MakeOwnCall<v1::ReadChunkResponse>(operation->call, std::move(read), {}, on_read));
}

// Each write takes its own ticket, so a new era waits for one piece and not for the whole fold.
void FoldPath::Write(const OperationPtr& operation, v1::WriteChunkRequest request, Payload bytes) {
  const uint64_t era = operation->call.request().era();
  const Result<EraTicket> ticket = parts_.eras.AdmitWrite(era);
  if (!ticket.has_value()) return operation->call.Fail(ticket.error());
  *request.mutable_chunk() = operation->fold().chunk();
  request.mutable_chunk()->clear_session();
  request.set_must_exist(std::exchange(operation->lower_exists, true));
  const auto on_written = [this, operation, held = *ticket](
                              const Result<v1::WriteChunkResponse>& answer, const Payload&) {
    answer.has_value() ? NextPiece(operation) : operation->call.Fail(answer.error());
  };
  writes_.WriteForFold(MakeOwnCall<v1::WriteChunkResponse>(operation->call, std::move(request),
                                                           std::move(bytes), on_written),
                       era);
}

void FoldPath::Sync(const OperationPtr& operation, v1::ChunkAddress chunk,
                    void (FoldPath::*next)(const OperationPtr&)) {
  v1::SyncChunksRequest sync;
  sync.add_oldest_write_epochs(chunk.epoch());
  *sync.add_chunks() = std::move(chunk);
  const auto on_synced = [this, operation, next](const Result<v1::SyncChunksResponse>& answer,
                                                 const Payload&) {
    if (answer.has_value()) return (this->*next)(operation);
    // The code of a sync that has met a loss of power would pass for a lost block.
    const bool lost_power = answer.error().code() == ErrorCode::kIoError;
    operation->call.Fail(lost_power ? Status(ErrorCode::kStaleEpoch, answer.error().message())
                                    : answer.error());
  };
  syncs_.Sync(MakeOwnCall<v1::SyncChunksResponse>(operation->call, std::move(sync), {}, on_synced));
}

}  // namespace cairn
