#include "namespace/operations/extenders.h"

#include <algorithm>
#include <utility>

#include "namespace/operations/file_cuts.h"

namespace cairn {

namespace {

using Sessions = google::protobuf::RepeatedField<uint64_t>;

// True if it was there.
bool RemoveSession(Sessions& sessions, SessionId session) {
  const auto place = std::find(sessions.begin(), sessions.end(), session.value);
  if (place == sessions.end()) return false;
  sessions.erase(place);
  return true;
}

// At the end: a new leader takes the last one for the writer (SessionKeeper::RestoreLeases).
void AddSession(Sessions& sessions, SessionId session) {
  RemoveSession(sessions, session);
  sessions.Add(session.value);
}

void AddChunks(const v1::ChunkRun& chunks, ChunkRuns& runs) {
  AddRun(runs, chunks.first(), uint64_t{chunks.first()} + chunks.count());
  if (runs.size() > kMaxExtendRuns) {
    AddRun(runs, runs[kMaxExtendRuns - 1].first(), EndOfRuns(runs));
  }
}

Result<bool> AnyLives(const Sessions& sessions, const MetadataTransaction& txn) {
  for (const uint64_t session : sessions) {
    ASSIGN_OR_RETURN(const auto row, txn.Get(schema::SessionKey(SessionId(session))));
    if (row) return true;
  }
  return false;
}

}  // namespace

Status AddExtender(InodeId inode, SessionId session, const v1::ChunkRun& chunks,
                   MetadataTransaction& txn, bool shared) {
  const std::string key = schema::ExtendKey(inode);
  ASSIGN_OR_RETURN(auto row, LoadRow<v1::ExtendRecord>(txn, key));
  v1::ExtendRecord record = std::move(row).value_or(v1::ExtendRecord());
  AddSession(*record.mutable_sessions(), session);
  record.set_shared(shared);
  record.clear_recovering_session();  // It had no write lease, so it had committed everything.
  if (chunks.count() > 0) AddChunks(chunks, *record.mutable_runs());
  txn.Put(key, record);
  txn.NoteUse(FileUse::Kind::kBeganWriting, session, inode);
  return OkStatus();
}

Result<bool> RemoveExtender(SessionId session, v1::InodeRecord& inode, MetadataTransaction& txn,
                            bool keeps_open) {
  const std::string key = schema::ExtendKey(InodeId(inode.attributes().inode()));
  ASSIGN_OR_RETURN(auto row, LoadRow<v1::ExtendRecord>(txn, key));
  if (!row || !RemoveSession(*row->mutable_sessions(), session)) return false;
  txn.NoteUse(FileUse::Kind::kEndedWriting, session, InodeId(inode.attributes().inode()));
  ASSIGN_OR_RETURN(const bool others_write, AnyLives(row->sessions(), txn));
  if (!others_write && !keeps_open) txn.NoteEvent(v1::CHANGE_WRITTEN, inode);
  if (row->sessions().empty()) {
    txn.Erase(key);
    return false;
  }
  txn.Put(key, *row);
  const Result<bool> cut = CutForTheGone(inode, txn);
  // Whoever wants to make the file longer tries again.
  if (!cut && cut.error().code() == ErrorCode::kBusy) return false;
  return cut;
}

Result<bool> RemoveFailedExtender(SessionId session, uint64_t failed_end, v1::InodeRecord& inode,
                                  MetadataTransaction& txn) {
  const std::string key = schema::ExtendKey(InodeId(inode.attributes().inode()));
  ASSIGN_OR_RETURN(auto row, LoadRow<v1::ExtendRecord>(txn, key));
  if (!row) return false;
  Sessions& sessions = *row->mutable_sessions();
  AddSession(sessions, kGoneSession);
  std::rotate(sessions.begin(), sessions.end() - 1, sessions.end());  // The last one writes.
  txn.Put(key, *row);
  const bool is_short = inode.attributes().size() < failed_end;
  if (is_short) txn.NoteEvent(v1::CHANGE_ABANDONED, inode);
  return RemoveExtender(session, inode, txn, /*keeps_open=*/is_short);
}

Result<bool> CutForTheGone(v1::InodeRecord& inode, MetadataTransaction& txn) {
  const std::string key = schema::ExtendKey(InodeId(inode.attributes().inode()));
  ASSIGN_OR_RETURN(const auto row, LoadRow<v1::ExtendRecord>(txn, key));
  if (!row || row->recovering_session() != 0) return false;
  ASSIGN_OR_RETURN(const bool any_lives, AnyLives(row->sessions(), txn));
  if (any_lives) return false;
  RETURN_IF_ERROR(CutAtSize(inode, txn));
  txn.Erase(key);
  return true;
}

Status AllowDeferredAppends(InodeId inode, SessionId session, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(auto row, LoadRow<v1::ExtendRecord>(txn, schema::ExtendKey(inode)));
  if (!row) row.emplace();
  if (std::ranges::count(row->sessions(), session.value) == 0) row->add_sessions(session.value);
  row->set_defers_appends(true);
  txn.Put(schema::ExtendKey(inode), *row);
  return OkStatus();
}

// All sessions but the last have committed their writes for a recall.
Status BeginAppendRecovery(InodeId inode, SessionId session, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(auto row, LoadRow<v1::ExtendRecord>(txn, schema::ExtendKey(inode)));
  if (!row || !row->defers_appends() || *row->sessions().rbegin() != session.value)
    return OkStatus();
  row->set_recovering_session(session.value);
  txn.Put(schema::ExtendKey(inode), *row);
  return OkStatus();
}

Status EndAppendRecovery(InodeId inode, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(auto row, LoadRow<v1::ExtendRecord>(txn, schema::ExtendKey(inode)));
  if (!row) return OkStatus();
  row->clear_recovering_session();
  txn.Put(schema::ExtendKey(inode), *row);
  return OkStatus();
}

Result<SessionId> FindRecoveringSession(const ReadView& view, InodeId inode) {
  ASSIGN_OR_RETURN(const auto row, LoadRow<v1::ExtendRecord>(view, schema::ExtendKey(inode)));
  return SessionId(row ? row->recovering_session() : 0);
}

Result<bool> AwaitsAppendRecovery(const ReadView& view, InodeId inode, SessionId session) {
  ASSIGN_OR_RETURN(const SessionId recovering, FindRecoveringSession(view, inode));
  return session != SessionId() && recovering == session;
}

void MarkIncomplete(v1::InodeRecord& file) {
  file.mutable_attributes()->set_is_incomplete(true);
  if (file.attributes().links() == 0) file.set_has_lost_writes(true);
}

Result<ChunkRuns> ChunksOfExtenders(InodeId inode, const MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(auto row, LoadRow<v1::ExtendRecord>(txn, schema::ExtendKey(inode)));
  return row ? std::move(*row->mutable_runs()) : ChunkRuns();
}

}  // namespace cairn
