#include "metaserver/machine/jobs/endangered_databases.h"

#include <algorithm>
#include <string>

#include "common/database_files.h"
#include "common/printable.h"
#include "metaserver/machine/jobs/job_target.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/rows/tree_job_rows.h"
#include "metaserver/machine/snapshots/past_view.h"
#include "metaserver/machine/trash/open_databases.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"
#include "namespace/snapshot_ids.h"

namespace cairn {
namespace {

InodeId ChildOrNone(const ReadView& view, InodeId directory, std::string_view name) {
  return InodeId(LoadEntry(view, directory, name).value_or(v1::DentryRecord()).inode());
}

bool HasJournalInSnapshot(const ReadView& view, InodeId source) {
  const PastView past(view);
  const auto file = LoadRegularFile(past, source);
  if (!file) return false;
  return std::ranges::any_of(kHotJournalSuffixes, [&](std::string_view suffix) {
    const std::string name = file->name() + std::string(suffix);
    const auto journal = LoadRegularFile(past, ChildOrNone(past, InodeId(file->parent()), name));
    return journal && journal->attributes().size() > 0;
  });
}

// The name covers a copy that its connection has not locked yet.
bool IsSqliteDatabase(const ReadView& view, InodeId id) {
  const auto file = LoadRegularFile(view, id);
  return file && (file->is_database() ||
                  (IsNamedLikeSqlite(file->name()) && HasWholePages(file->attributes().size())));
}

bool BelongsToServer(const ReadView& view, InodeId id) {
  const auto file = LoadRegularFile(view, id);
  if (!file || !HasWholePages(file->attributes().size())) return false;
  const auto parent = LoadDirectory(view, InodeId(file->parent())).value_or(v1::InodeRecord());
  const auto above = LoadDirectory(view, InodeId(parent.parent())).value_or(v1::InodeRecord());
  return IsServerFile(above.name(), parent.name(), file->name());
}

// The target may be a part of a data directory. Its configuration files are safe to replace.
void AddEnclosingPostgres(const ReadView& view, const v1::TreeJobOrder& order,
                          std::vector<InodeId>& databases) {
  const auto file = LoadRegularFile(PastView(view), InodeId(order.inode()));
  if (file && (order.name().ends_with(".conf") || !HasWholePages(file->attributes().size())))
    return;
  for (AncestorWalk at(view, InodeId(order.directory())); at && at.LoadDirectory(); at.Up()) {
    const InodeId version = ChildOrNone(view, at.id(), kPostgresVersionFile);
    if (LoadRegularFile(view, version)) databases.push_back(version);
  }
}

// Adds the open files without a name whose versions in the snapshot are about to come back.
Status AddRemovedDatabases(const ReadView& view, InodeId source, std::vector<InodeId>& databases) {
  std::vector<InodeId> open;
  const auto add = [&](std::string_view key, const v1::OrphanRecord& orphan) {
    if (!orphan.holders().empty()) open.emplace_back(schema::KeyNumber(key.substr(1)));
  };
  RETURN_IF_ERROR(VisitRows<v1::OrphanRecord>(view, schema::kOrphanPrefix, add));
  const PastView past(view);
  for (const InodeId id : open) {
    const auto comes_back = [&](uint64_t inode) {
      const InodeId then = InodeInSlot(SlotOf(source), InodeId(inode));
      return LiesInTree(past, then, source).value_or(false) &&
             (IsOpenDatabase(view, id) || BelongsToServer(past, then));
    };
    ASSIGN_OR_RETURN(const v1::InodeRecord file, LoadInode(view, id));
    if (comes_back(id.value) || std::ranges::any_of(file.former_inodes(), comes_back))
      databases.push_back(id);
  }
  return OkStatus();
}

// Such databases create their logs by path at any time, so those would appear among restored files.
Result<std::vector<InodeId>> FindLockedDatabases(const ReadView& view, InodeId target) {
  const auto is_of_database = [](const v1::LockEntry& lock) {
    const bool is_whole = lock.exclusive() && lock.first() == 0 && lock.last() >= INT64_MAX;
    return !lock.flock() && (is_whole || IsSqliteLock(lock.first(), lock.last()));
  };
  std::vector<InodeId> locked;
  const auto add = [&](std::string_view key, const v1::LockRecord& locks) {
    if (std::ranges::any_of(locks.held(), is_of_database))
      locked.emplace_back(schema::KeyNumber(key.substr(1)));
  };
  RETURN_IF_ERROR(VisitRows<v1::LockRecord>(view, schema::kLockPrefix, add));
  std::erase_if(locked, [&](InodeId id) {
    const auto file = LoadRegularFile(view, id);
    const bool is_database =
        file && file->attributes().links() > 0 &&
        (file->is_database() || IsLockedByRunningDatabase(file->name(), file->attributes().size()));
    return !is_database || (id != target && !LiesInTree(view, id, target).value_or(false));
  });
  return locked;
}

// Returns those that can be found without a walk of the tree.
Result<std::vector<InodeId>> FindDatabasesOfOrder(const ReadView& view,
                                                  const v1::TreeJobOrder& order) {
  std::vector<InodeId> databases;
  if (order.kind() != v1::TreeJobOrder::SNAPSHOT_RESTORE || order.without_entries())
    return databases;
  const InodeId source(order.inode());
  if (order.is_in_place()) {
    const InodeId target = LiveTargetOf(view, order);
    ASSIGN_OR_RETURN(databases, FindLockedDatabases(view, target));
    if (IsSqliteDatabase(view, target) || BelongsToServer(view, target) ||
        HasJournalInSnapshot(view, source)) {
      databases = {target};
    }
  }
  if (order.is_in_place() || order.relinks()) AddEnclosingPostgres(view, order, databases);
  if (order.relinks()) RETURN_IF_ERROR(AddRemovedDatabases(view, source, databases));
  return databases;
}

}  // namespace

void NoteEndangeredDatabase(const SourceEntry& entry, InodeId live_directory,
                            const v1::TreeJobRecord& job, MetadataTransaction& txn) {
  if (!IsRegularFile(entry.inode)) return;
  const auto note = [&](InodeId live) {
    txn.PutNumber(schema::LinkedCopyKey(job.id(), live), live.value);
  };
  const uint64_t size_bytes = entry.inode.attributes().size();
  if (HasWholePages(size_bytes)) {
    const InodeId live = ChildOrNone(txn, live_directory, entry.name);
    if (IsSqliteDatabase(txn, live) || BelongsToServer(txn, live)) note(live);
  }
  if (entry.name == kPostgresVersionFile) {
    const InodeId live = ChildOrNone(txn, live_directory, entry.name);
    if (LoadRegularFile(txn, live)) note(live);
  }
  for (const std::string_view suffix : kHotJournalSuffixes) {
    if (size_bytes == 0 || !entry.name.ends_with(suffix)) continue;
    const InodeId live = ChildOrNone(txn, live_directory, DatabaseOfJournal(entry.name));
    if (LoadRegularFile(txn, live)) note(live);
  }
}

Result<std::vector<InodeId>> FindEndangeredDatabases(const ReadView& view,
                                                     const v1::TreeJobCommand& step) {
  if (step.kind() == v1::TreeJobCommand::START) return FindDatabasesOfOrder(view, step.order());
  std::vector<InodeId> databases;
  if (step.kind() != v1::TreeJobCommand::PUBLISH) return databases;
  ASSIGN_OR_RETURN(const v1::TreeJobRecord job, LoadTreeJob(view, step.id()));
  if (job.replacement().phase() == v1::Replacement::DISCARDING) return databases;
  if (!job.has_replacement()) {
    ASSIGN_OR_RETURN(databases, FindDatabasesOfOrder(view, job.order()));
  }
  if (!step.is_in_place()) return databases;
  const std::string prefix = schema::LinkedCopyPrefix(job.id());
  RETURN_IF_ERROR(view.Scan(prefix, prefix, [&](std::string_view key, std::string_view) {
    const InodeId inode(schema::KeyNumber(key.substr(prefix.size())));
    if (!IsInSnapshot(inode)) databases.push_back(inode);
    return !IsInSnapshot(inode);
  }));
  // A later step may have lost the hold of the first, and so looks at those that have yet to move.
  const InodeId aside(job.replacement().aside());
  std::erase_if(databases, [&](InodeId file) {
    return aside != InodeId() && LiesInTree(view, file, aside).value_or(true);
  });
  return databases;
}

Status CheckNoPostgresRuns(const ReadView& view, const std::vector<InodeId>& databases) {
  for (const InodeId id : databases) {
    const auto file = LoadRegularFile(view, id);
    if (!file || file->name() != kPostgresVersionFile) continue;
    const InodeId parent(file->parent());
    const auto pid_file = LoadRegularFile(view, ChildOrNone(view, parent, kPostgresPidFile));
    if (!pid_file) continue;
    ASSIGN_OR_RETURN(const v1::InodeRecord directory, LoadDirectory(view, parent));
    // A server runs only as the owner of its directory.
    if (pid_file->attributes().uid() != directory.attributes().uid()) continue;
    return Status::Error(ErrorCode::kTextBusy,
                         "{}/{} exists, and a running PostgreSQL server would corrupt the restored "
                         "files: stop it, remove that file if no server runs, or use --to PATH",
                         Printable(directory.name()), kPostgresPidFile);
  }
  return OkStatus();
}

}  // namespace cairn
