#include "chunkserver/replication/write/fold_path.h"

#include <algorithm>
#include <bit>
#include <deque>
#include <utility>

#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/read/absence_check.h"
#include "chunkserver/replication/write/own_call.h"
#include "chunkserver/store/diverged_pieces.h"

namespace cairn {
namespace {

constexpr Duration kFoldRoomWait = std::chrono::seconds(2);

using FoldOrder = v1::FoldChunksRequest::Fold;

v1::ChunkAddress UpperOf(const FoldOrder& fold) {
  return AddressIn(FrozenLayerOf(fold.upper()), fold.chunk());
}

// Returns the blocks of the upper chunk, in pieces that fit one write.
std::deque<BlockRange> PiecesOf(const LayerView& both) {
  constexpr uint32_t kPieceBlocks = kMaxTransferBytes / kBlockSize;
  std::deque<BlockRange> pieces;
  for (const LayerRun& run : both.RunsOf(BlocksOf(0, both.layers().back().file.chunk_size))) {
    if (run.layer == nullptr || run.layer == &both.layers().back()) continue;
    for (uint32_t first = run.blocks.first; first < run.blocks.end; first += kPieceBlocks) {
      pieces.push_back({first, std::min(first + kPieceBlocks, run.blocks.end)});
    }
  }
  return pieces;
}

uint32_t CountBlocks(const std::deque<BlockRange>& pieces) {
  uint32_t count = 0;
  for (const BlockRange& piece : pieces) count += piece.count();
  return count;
}

uint32_t CountStored(const LayerChunk& layer) {
  uint32_t count = 0;
  for (const uint64_t row : layer.presence->rows)
    count += static_cast<uint32_t>(std::popcount(row));
  return count;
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
  std::deque<BlockRange> pieces;
  bool lower_exists = false;
  bool must_trim = false;
};

void FoldPath::Fold(const FoldCall& call) {
  NextChunk(std::make_shared<Operation>(call));
}

Result<Assignment> FoldPath::CheckPrimary(const v1::ChunkAddress& chunk) const {
  ASSIGN_OR_RETURN(Assignment assignment,
                   parts_.table.CheckLeaseAndEpoch(PgId(chunk.group()), Epoch(chunk.epoch())));
  RETURN_IF_ERROR(CheckIsPrimary(assignment));
  if (assignment.row->activated && parts_.groups.Of(*assignment.row).IsServing()) return assignment;
  return Fail(ErrorCode::kBusy, "group {} is still comparing its copies", assignment.row->id);
}

void FoldPath::NextChunk(const OperationPtr& operation) {
  const FoldCall& call = operation->call;
  if (++operation->current == call.request().folds_size()) return call.Reply(operation->response);
  parts_.workers.background.Submit([this, operation] {
    const bool only_count = operation->call.request().only_count();
    Status status = CheckStillWanted(operation->call);
    if (status.ok()) status = only_count ? Count(*operation) : Plan(*operation);
    parts_.disk.StopIfFailed(status);
    if (!status.ok()) return operation->call.Fail(status);
    if (only_count) return NextChunk(operation);
    if (operation->fold().upper().id() == 0) return NextPiece(operation);
    // A power cut may tear what the fold writes, so the upper chunk must be sure to hide that.
    Sync(operation, UpperOf(operation->fold()), &FoldPath::NextPiece);
  });
}

// The lower chunk comes last.
Result<LayerView> FoldPath::LoadBoth(const FoldOrder& fold) {
  std::vector<FrozenLayer> layers;
  if (fold.upper().id() != 0) layers.push_back(FrozenLayerOf(fold.upper()));
  FileState lower = FileOf(fold.chunk());
  layers.push_back({InodeId(fold.chunk().inode()), lower.generation, std::move(lower.cuts)});
  LayerAccess access;
  access.top = InodeId();
  access.bases = std::make_shared<const std::vector<FrozenLayer>>(std::move(layers));
  return LayerView::Load(parts_.disk.store(), fold.chunk(), access);
}

Status FoldPath::Count(Operation& operation) {
  RETURN_IF_ERROR(CheckPrimary(operation.fold().chunk()));
  ASSIGN_OR_RETURN(const LayerView both, LoadBoth(operation.fold()));
  const uint32_t stored = CountStored(both.layers().back());
  const uint32_t shown = both.CountShown() - CountBlocks(PiecesOf(both));
  v1::FoldChunksResponse& sums = operation.response;
  sums.set_lower_blocks(sums.lower_blocks() + stored);
  sums.set_hidden_blocks(sums.hidden_blocks() + stored - shown);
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
  ASSIGN_OR_RETURN(const LayerView here, LoadBoth(fold));
  // The upper chunk is about to go, so it counts as absent only if all members lack it (rule S5).
  const std::vector<LayerChunk> absent = here.Absent();
  for (const LayerChunk& layer : absent) {
    ASSIGN_OR_RETURN(const bool may_be_new, MayBeUnwritten(parts_, row, layer.id));
    RETURN_IF_ERROR(
        repair_.RepairMissing(row.id, row.epoch, layer.id, layer.file.generation, may_be_new));
  }
  ASSIGN_OR_RETURN(const LayerView both, LoadBoth(fold));
  const LayerChunk& lower = both.layers().back();
  if (fold.must_exist() && !both.AnyExists()) {
    RETURN_IF_ERROR(repair_.RepairMissing(row.id, row.epoch, lower.id, lower.file.generation));
    return Status::Error(ErrorCode::kBusy, "chunk {} has just come back", lower.id);
  }
  operation.pieces = PiecesOf(both);
  operation.lower_exists = lower.presence->exists;
  // An upper chunk without blocks may be all that stands for a chunk which the file lists.
  const bool has_cuts = operation.lower_exists && !lower.file.cuts.empty();
  const bool must_begin = !operation.lower_exists && both.AnyExists();
  operation.must_trim = operation.pieces.empty() && (has_cuts || must_begin);
  const uint32_t stored = CountStored(lower);
  const uint32_t added = parts_.disk.space().copies_on_write()
                             ? CountBlocks(operation.pieces)
                             : both.CountShown() - std::min(stored, both.CountShown());
  return added == 0 ? OkStatus() : CheckRoom(row, uint64_t{added} * kBlockSize);
}

// A member that cannot finish an ordered write leaves the group (rule C7).
Status FoldPath::CheckRoom(const GroupRow& row, uint64_t size_bytes) {
  for (const ServerId server : row.Active(ServerId())) {
    uint64_t room_bytes = parts_.disk.space().fold_bytes();
    if (server != parts_.table.self()) {
      ASSIGN_OR_RETURN(const auto disk, parts_.peers.Call<v1::SyncChunksResponse>(
                                            server, v1::CHUNK_SYNC_REPLICA, v1::SyncChunksRequest(),
                                            Deadline::After(kFoldRoomWait)));
      room_bytes = disk.fold_bytes();
    }
    if (room_bytes < size_bytes) {
      return Status::Error(ErrorCode::kNoSpace, "the disk of server {} has no room for a fold",
                           server);
    }
  }
  return OkStatus();
}

void FoldPath::NextPiece(const OperationPtr& operation) {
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
  const BlockRange piece = operation->pieces.front();
  operation->pieces.pop_front();
  v1::ReadChunkRequest read;
  *read.mutable_chunk() = UpperOf(operation->fold());
  read.set_offset(piece.first * kBlockSize);
  read.set_length(piece.count() * kBlockSize);
  read.set_must_exist(true);
  const auto on_read = [this, operation, piece](const Result<v1::ReadChunkResponse>& answer,
                                                Payload bytes) {
    if (!answer.has_value()) return operation->call.Fail(answer.error());
    v1::WriteChunkRequest write;
    write.set_offset(piece.first * kBlockSize);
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
