#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/cluster_version.h"
#include "common/database_files.h"
#include "common/printable.h"
#include "metaserver/machine/cluster/operations.h"
#include "metaserver/machine/locks/locked_file.h"
#include "metaserver/machine/quotas/quota_keeper.h"
#include "metaserver/machine/rows/add_event.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "namespace/operations/drop_link.h"
#include "namespace/operations/extenders.h"
#include "namespace/operations/file_cuts.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {

namespace {

Status ReleaseOrphans(SessionId session, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const auto orphans, LoadKeys(txn, schema::kOrphanPrefix, schema::KeyInode));
  for (InodeId orphan : orphans) RETURN_IF_ERROR(ReleaseHolder(orphan, session, txn));
  return OkStatus();
}

// The files it was writing.
Result<std::vector<InodeId>> WrittenBy(SessionId session, const MetadataTransaction& txn) {
  std::vector<InodeId> written;
  RETURN_IF_ERROR(VisitRows<v1::ExtendRecord>(
      txn, schema::kExtendPrefix, [&](std::string_view key, const v1::ExtendRecord& record) {
        const auto& sessions = record.sessions();
        if (std::find(sessions.begin(), sessions.end(), session.value) != sessions.end()) {
          written.emplace_back(schema::KeyNumber(key.substr(1)));
        }
      }));
  return written;
}

// A job holds a flock, and its retry must not take the files that it was writing for complete
// (decision 0062). Files with older contents are logs or databases, and queues deal with their own
// jobs.
Status MarkUnfinishedOutputs(SessionId session, std::vector<InodeId> written,
                             MetadataTransaction& txn) {
  if (written.empty() || txn.state().cluster_version() < kSharedHostsClusterVersion)
    return OkStatus();
  std::optional<int64_t> locked_since;
  const auto note = [&](std::string_view key, const v1::LockRecord& locks) {
    for (const v1::LockEntry& lock : locks.held()) {
      if (lock.session() != session.value) continue;
      std::erase(written, InodeId(schema::KeyNumber(key.substr(1))));
      if (lock.flock())
        locked_since = std::min(locked_since.value_or(INT64_MAX), lock.since().seconds());
    }
    return true;
  };
  RETURN_IF_ERROR(ScanRows<v1::LockRecord>(txn, schema::kLockPrefix, schema::kLockPrefix, note));
  if (!locked_since) return OkStatus();
  for (const InodeId id : written) {
    ASSIGN_OR_RETURN(auto inode, LoadRow<v1::InodeRecord>(txn, schema::InodeKey(id)));
    ASSIGN_OR_RETURN(const auto job, txn.Get(schema::JobKey(id)));
    if (!inode || job || inode->is_database() || !DatabaseOfJournal(inode->name()).empty())
      continue;
    v1::Attributes& file = *inode->mutable_attributes();
    const v1::Time& begun = file.size() == 0 ? file.change_time() : file.birth_time();
    const int64_t newest = std::max(begun.seconds(), inode->emptied_time().seconds());
    if (file.links() == 0 || newest < *locked_since) continue;
    file.set_is_incomplete(true);
    txn.StoreInode(*inode);
  }
  return OkStatus();
}

// A session that is confined may mark only the files that it is known to write. Its successor marks
// the others a little later.
Status MarkLostFiles(const v1::SessionRecord& session, const v1::CloseSessionCommand& close,
                     const std::vector<InodeId>& written, MetadataTransaction& txn) {
  const bool is_confined = session.has_user() || session.export_serial() != 0;
  const std::set<InodeId> known(written.begin(), written.end());
  for (const v1::LostFile& lost : close.lost_files()) {
    const InodeId id(lost.inode());
    if (is_confined && !known.contains(id)) continue;
    ASSIGN_OR_RETURN(auto inode, LoadRow<v1::InodeRecord>(txn, schema::InodeKey(id)));
    if (!inode || !IsRegularFile(*inode) || inode->attributes().is_incomplete() ||
        WasEmptiedSince(*inode, lost.generation())) {
      continue;
    }
    MarkIncomplete(*inode);
    txn.StoreInode(*inode);
  }
  return OkStatus();
}

// The session's row is gone, and whatever it wrote past a size and did not commit goes (rule L5).
// A file that cannot be cut yet is cut by whoever makes it longer.
Status CutItsFiles(SessionId session, const std::vector<InodeId>& written,
                   MetadataTransaction& txn) {
  for (const InodeId id : written) {
    ASSIGN_OR_RETURN(auto inode, FindInodeRow(txn, id));
    if (!inode) {  // a session must end whatever is left behind
      txn.Erase(schema::ExtendKey(id));
      continue;
    }
    if (!MetaBugIs(MetaBug::kCutsSyncedAppends))
      RETURN_IF_ERROR(BeginAppendRecovery(id, session, txn));
    const Result<bool> cut = CutForTheGone(*inode, txn);
    if (!cut && cut.error().code() != ErrorCode::kBusy) return cut.error();
    // It may have overwritten bytes, so the file gets another tag (rule T2).
    const bool has_tags = txn.state().has_books() && !MetaBugIs(MetaBug::kAbandonedKeepsTag);
    if (cut.value_or(false) || has_tags) txn.StoreInode(*inode);
    txn.NoteEvent(v1::CHANGE_ABANDONED, *inode);
  }
  return OkStatus();
}

// Returns the end of the path, after "...", if all of it is too long or unknown.
std::string PathOfWrittenFile(const ReadView& view, InodeId file) {
  constexpr size_t kMaxEventPathBytes = 255;
  std::string path;
  AncestorWalk at(view, file);
  for (; at && at.id() != kRootInode; at.Up()) {
    const std::optional<v1::InodeRecord> row = at.FindInode().value_or(std::nullopt);
    if (!row || row->name().empty()) break;
    const std::string name = "/" + Printable(row->name(), kMaxEventPathBytes - 1);
    if (path.size() + name.size() > kMaxEventPathBytes) break;
    path.insert(0, name);
  }
  if (path.empty()) return fmt::format("<inode {}>", file);
  return at.id() == kRootInode ? path : "..." + path;
}

// The leader knows of no writes to these, but a mapping may have had dirty pages.
std::vector<InodeId> OtherWritableFiles(const ReadView& view, const v1::CloseSessionCommand& close,
                                        const std::vector<InodeId>& written) {
  std::set<InodeId> others(close.writable_files().begin(), close.writable_files().end());
  for (const InodeId file : written) others.erase(file);
  std::erase_if(others, [&view](InodeId file) {
    const auto row = LoadRow<v1::InodeRecord>(view, schema::InodeKey(file));
    return !row || !*row || (*row)->attributes().links() == 0;
  });
  return {others.begin(), others.end()};
}

// A mount that has recovered from a crash knows which files have lost nothing.
std::vector<InodeId> WithoutIntact(std::vector<InodeId> files,
                                   const v1::CloseSessionCommand& close) {
  const std::set<uint64_t> intact(close.intact_files().begin(), close.intact_files().end());
  std::erase_if(files, [&intact](InodeId file) { return intact.contains(file.value); });
  return files;
}

// A thousand events must fit into one reply. The change feed lists all written files, as abandoned.
void NameWrittenFiles(const ReadView& view, std::vector<InodeId> written,
                      const std::vector<InodeId>& writable, v1::EventRecord& event) {
  constexpr int kMaxEventPaths = 16;
  constexpr size_t kMaxBytesOfEventPaths = 2048;
  const auto count = [](size_t files, std::string_view kind) {
    return fmt::format("{}{} {}", files, kind, files == 1 ? "file" : "files");
  };
  if (!written.empty()) *event.mutable_text() += "; it was writing " + count(written.size(), "");
  if (!writable.empty()) {
    *event.mutable_text() += fmt::format("; it had at least {} open for writing",
                                         count(writable.size(), written.empty() ? "" : " more"));
  }
  written.insert(written.end(), writable.begin(), writable.end());
  size_t bytes = 0;
  for (const InodeId file : written) {
    std::string path = PathOfWrittenFile(view, file);
    bytes += path.size();
    if (event.paths_size() == kMaxEventPaths || bytes > kMaxBytesOfEventPaths) break;
    event.add_paths(std::move(path));
  }
}

v1::EventRecord ShutOutEvent(const v1::SessionRecord& session, const MetadataTransaction& txn) {
  const std::string text =
      fmt::format(fmt::runtime(EventWording(
                      txn, "session {}: what it held passes on, what it did not flush is lost",
                                "session {} was evicted: its locks and leases are released, and "
                                "its unflushed writes are lost")),
                  session.id());
  return MakeEvent("warning", "SESSION_SHUT_OUT", session.host() + ":" + session.mount_point(),
                   text);
}

// In the same command as all that the session held: nothing of it can pass on before the fence is
// known to exist (rules L1, C11).
void ShutOut(const v1::SessionRecord& session, const std::vector<InodeId>& written,
             const v1::Command& command, MetadataTransaction& txn) {
  const v1::Time& time = command.time();
  v1::Fence fence;
  fence.set_sequence(txn.state().next_fence() + 1);
  fence.set_session(session.id());
  *fence.mutable_time() = time;
  for (const InodeId inode : written) fence.add_written(inode.value);
  txn.Put(schema::FenceKey(fence.sequence()), fence);
  txn.mutable_state().set_next_fence(fence.sequence());
  v1::EventRecord event = ShutOutEvent(session, txn);
  if (txn.state().cluster_version() >= kSharedHostsClusterVersion) {
    const v1::CloseSessionCommand& close = command.close_session();
    NameWrittenFiles(txn, WithoutIntact(written, close),
                     WithoutIntact(OtherWritableFiles(txn, close, written), close), event);
  }
  AddEvent(event, time, txn);
}

}  // namespace

Result<v1::Outcome> CloseSession(const v1::Command& command, MetadataTransaction& txn) {
  const SessionId id(command.close_session().session());
  v1::Outcome outcome;
  outcome.set_session(id.value);
  ASSIGN_OR_RETURN(auto session, LoadRow<v1::SessionRecord>(txn, schema::SessionKey(id)));
  if (!session) return outcome;  // closed before
  txn.Erase(schema::SessionKey(id));
  txn.Erase(schema::ClientKey(session->client_id()));
  ASSIGN_OR_RETURN(const std::vector<InodeId> written, WrittenBy(id, txn));
  if (command.close_session().fence()) ShutOut(*session, written, command, txn);
  RETURN_IF_ERROR(txn.EraseAll(schema::ReplyPrefix(id)));
  RETURN_IF_ERROR(txn.EraseAll(schema::DelegationPrefix(id)));
  RETURN_IF_ERROR(EraseAllowances(id, txn));
  RETURN_IF_ERROR(MarkLostFiles(*session, command.close_session(), written, txn));
  RETURN_IF_ERROR(CutItsFiles(id, written, txn));
  RETURN_IF_ERROR(MarkUnfinishedOutputs(id, WithoutIntact(written, command.close_session()), txn));
  RETURN_IF_ERROR(ReleaseOrphans(id, txn));
  RETURN_IF_ERROR(EndLocks(id, command.close_session().fence(), command, outcome, txn));
  return outcome;
}

}  // namespace cairn
