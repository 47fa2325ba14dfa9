#include "metaserver/machine/cluster/recover_appends.h"

#include "metaserver/machine/cluster/operations.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "namespace/operations/drop_link.h"
#include "namespace/operations/extenders.h"
#include "namespace/operations/file_cuts.h"
#include "namespace/operations/sparse_chunks.h"
#include "namespace/run_set.h"
#include "namespace/times.h"

namespace cairn {
namespace {

// REQUIRES: the size is above 0.
uint64_t IndexOfLastChunk(uint64_t size_bytes, const v1::FileMap& map) {
  return (size_bytes - 1) / map.layout().chunk_size();
}

// Returns the commit that the session would have sent.
v1::CommitWriteRequest CommitOfRecord(const v1::AppendRecord& record, const v1::InodeRecord& file) {
  const uint64_t size = file.attributes().size();
  const uint32_t chunk_size = file.file().layout().chunk_size();
  const auto index = static_cast<uint32_t>(IndexOfLastChunk(size, file.file()));
  v1::CommitWriteRequest commit;
  commit.set_inode(file.attributes().inode());
  commit.set_end(record.size());
  commit.set_generation(file.file().generation());
  *commit.mutable_modify_time() = record.modify_time();
  v1::SparseChunk& present = *commit.add_present();
  present.set_index(index);
  present.set_blocks(CountedBlocks(file.file(), index, size) +
                     BlocksInside(index, record.size(), chunk_size) -
                     BlocksInside(index, size, chunk_size));
  return commit;
}

}  // namespace

std::optional<ChunkId> FindAppendChunk(const v1::InodeRecord& file) {
  const v1::FileMap& map = file.file();
  if (file.attributes().size() == 0 || map.runs().empty()) return std::nullopt;
  const uint64_t index = IndexOfLastChunk(file.attributes().size(), map);
  InodeId layer = TopLayerOf(InodeId(file.attributes().inode()), map);
  if (layer == InodeId()) layer = InodeId(map.layers().base());
  if (layer == InodeId() || !RunSet(map.runs()).Contains(index)) return std::nullopt;
  return ChunkId{layer, static_cast<uint32_t>(index)};
}

bool ExtendsFile(const v1::RecoverAppendsCommand& appends, const v1::InodeRecord& file) {
  const v1::AppendRecord& record = appends.record();
  const std::optional<ChunkId> chunk = FindAppendChunk(file);
  const bool is_current = record.generation() <= file.file().generation() &&
                          SmallestCutSince(file, record.generation()) >= record.size();
  return chunk && record.session() == appends.session() &&
         (is_current || MetaBugIs(MetaBug::kRecoversTruncatedAppend)) &&
         record.size() > file.attributes().size() &&
         IndexOfLastChunk(record.size(), file.file()) == chunk->index &&
         CheckTime(record.modify_time()).ok();
}

Result<bool> CommitAppendRecord(const v1::RecoverAppendsCommand& appends, const v1::Time& time,
                                MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const auto file, FindInodeRow(txn, InodeId(appends.inode())));
  if (!file || !ExtendsFile(appends, *file)) return false;
  v1::Command command;
  *command.mutable_time() = time;
  *command.mutable_commit_write() = CommitOfRecord(appends.record(), *file);
  RETURN_IF_ERROR(CommitWrite(command, txn));
  return true;
}

// Does what CloseSession has postponed for this file.
Result<v1::Outcome> RecoverAppends(const v1::Command& command, MetadataTransaction& txn) {
  const v1::RecoverAppendsCommand& appends = command.recover_appends();
  const InodeId id(appends.inode());
  const SessionId session(appends.session());
  ASSIGN_OR_RETURN(const bool is_awaited, AwaitsAppendRecovery(txn, id, session));
  if (!is_awaited) return v1::Outcome();
  ASSIGN_OR_RETURN(const bool has_grown, CommitAppendRecord(appends, command.time(), txn));
  RETURN_IF_ERROR(EndAppendRecovery(id, txn));
  ASSIGN_OR_RETURN(v1::InodeRecord file, LoadInode(txn, id));
  const Result<bool> cut = CutForTheGone(file, txn);
  if (!cut && cut.error().code() != ErrorCode::kBusy) return Fail(cut.error());
  // A replica that returns later must not make the shorter file look complete.
  if (appends.is_chunk_lost()) MarkIncomplete(file);
  if (cut.value_or(false) || appends.is_chunk_lost()) txn.StoreInode(file);
  if (has_grown) txn.NoteEvent(v1::CHANGE_ABANDONED, file);
  RETURN_IF_ERROR(ReleaseHolder(id, session, txn));
  v1::Outcome outcome;
  outcome.set_changed(has_grown);
  return outcome;
}

}  // namespace cairn
