#include "metaserver/machine/trash/trash_steps.h"

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "metaserver/machine/rows/add_event.h"
#include "metaserver/machine/trash/deletion_gaps.h"
#include "metaserver/machine/trash/trash_entries.h"
#include "metaserver/machine/usage/readiness.h"
#include "permissions/access.h"

namespace cairn {
namespace {

// What is due last gives way last, so a long retention is at the cost of all other users.
constexpr uint32_t kMostTrashSecondsOfUser = 7 * kDefaultTrashSeconds;

// One purge. It takes the rows of both queues in the order in which they are due.
class TrashPurge {
 public:
  TrashPurge(const v1::TrashCommand::Purge& order, uint64_t clock_ms, MetadataTransaction& txn)
      : order_(order), clock_ms_(clock_ms), txn_(txn), before_(TrashBooksOf(txn).sums()) {}

  Status Run() {
    RETURN_IF_ERROR(Collect(/*is_large=*/true));
    RETURN_IF_ERROR(Collect(/*is_large=*/false));
    std::ranges::sort(rows_, {}, [](const Row& row) { return std::tuple(row.due_ms, row.id); });
    for (Row& row : rows_) {
      ASSIGN_OR_RETURN(const bool has_gone, left_ > 0 && IsWanted(row) ? Remove(row) : false);
      if (has_gone) continue;
      v1::TrashBooks::Queue& queue = TrashQueueOf(row.is_large, txn_);
      queue.set_first_due_ms(std::min(queue.first_due_ms(), row.due_ms));
    }
    return OkStatus();
  }

 private:
  struct Row {
    bool is_large = false;
    uint64_t due_ms = 0;
    uint64_t id = 0;
    v1::QueuedTrash queued;
  };

  const v1::TrashSums& sums() const { return txn_.state().books().trash().sums(); }
  bool MustErase(const Row& row) const {
    return row.due_ms <= clock_ms_ || before_.entries() - sums().entries() < order_.entries();
  }
  bool IsWanted(const Row& row) const {
    return MustErase(row) ||
           (row.is_large && before_.disk_bytes() - sums().disk_bytes() < order_.disk_bytes());
  }

  // It also takes the first row that will stay, which tells when the queue is due again. The scan
  // begins behind the tombstones of earlier purges, and ends with the queue's last row.
  Status Collect(bool is_large) {
    v1::TrashBooks::Queue& queue = TrashQueueOf(is_large, txn_);
    if (queue.rows() == 0) return OkStatus();
    const std::string prefix = schema::TrashQueuePrefix(is_large);
    const std::string from = schema::TrashQueueKey(is_large, queue.first_due_ms(), 0);
    queue.set_first_due_ms(UINT64_MAX);
    uint64_t left = std::min<uint64_t>(queue.rows(), kTrashEntriesPerPurge + 1);
    return txn_.Scan(prefix, from, [&](std::string_view key, std::string_view value) {
      Row& row = rows_.emplace_back();
      row.is_large = is_large;
      row.due_ms = schema::KeyNumber(key.substr(prefix.size()));
      row.id = schema::KeyNumber(key.substr(prefix.size() + sizeof(uint64_t)));
      if (!ParseRow(key, value, row.queued).ok()) row.queued.Clear();
      row.queued.clear_kept();
      return --left > 0 && IsWanted(row);
    });
  }

  // Returns false if the row stays for another purge.
  Result<bool> Remove(Row& row) {
    const InodeId directory(row.queued.directory());
    std::string key = schema::TrashQueueKey(row.is_large, row.due_ms, row.id);
    if (row.queued.is_remainder()) {
      ASSIGN_OR_RETURN(const bool is_empty, RemoveInside(directory, *row.queued.mutable_name()));
      if (!is_empty) {
        txn_.Put(std::move(key), row.queued);
        return false;
      }
    } else if (!row.queued.held_deletion().empty()) {
      ReleaseDeletion(row.queued.held_deletion(), DeletionReference::kPlaceholder, txn_);
    } else if (RecordsDeletions(txn_.state()) && !MustErase(row)) {
      PurgeFileOfEntry(directory, row.queued.name(), row.id, txn_);
    } else {
      EraseTrashEntry(directory, row.queued.name(), row.id, EntryFate::kDiscarded, txn_);
    }
    left_ -= std::min<size_t>(left_, 1);
    EraseQueuedTrash(row.is_large, std::move(key), txn_);
    return true;
  }

  Result<bool> RemoveInside(InodeId directory, std::string& from) {
    const size_t most = left_;
    ASSIGN_OR_RETURN(const auto names, FindTrashedNames(txn_, directory, from, most));
    for (const NameInTrash& name : names) {
      if (left_ == 0) return false;
      for (const v1::TrashEntry& entry : name.row.entries()) {
        EraseTrashEntry(directory, name.name, entry.id(), EntryFate::kDiscarded, txn_);
      }
      left_ -= std::clamp<size_t>(static_cast<size_t>(name.row.entries_size()), 1, left_);
      from = AfterTrashedName(name.name);
    }
    return names.size() < most;
  }

  const v1::TrashCommand::Purge& order_;
  const uint64_t clock_ms_;
  MetadataTransaction& txn_;
  const v1::TrashSums before_;
  std::vector<Row> rows_;
  size_t left_ = kTrashEntriesPerPurge;
};

Status PurgeTrash(const v1::Command& command, MetadataTransaction& txn) {
  const v1::TrashCommand::Purge& purge = command.trash().purge();
  if (purge.has_suspend()) TrashBooksOf(txn).set_is_suspended(purge.suspend());
  if (purge.has_live_peak()) *TrashBooksOf(txn).mutable_live_peak() = purge.live_peak();
  if (!purge.event().empty()) {
    AddEvent(MakeEvent("warning", "TRASH_GIVES_WAY", "cluster", purge.event()), command.time(),
             txn);
  }
  for (const v1::TrashCommand::Erase::Entry& victim : purge.victims()) {
    PurgeFileOfEntry(InodeId(victim.directory()), victim.name(), victim.id(), txn);
  }
  return TrashPurge(purge, SetTrashClock(command.time(), txn), txn).Run();
}

void RecountTrash(const v1::TrashCommand::Recount& recount, MetadataTransaction& txn) {
  for (const v1::TrashCommand::Recount::File& file : recount.files()) {
    std::optional<v1::TrashedInode> kept = FindTrashedInode(txn, InodeId(file.inode()));
    if (!kept || !kept->has_inode()) continue;
    v1::TrashSums& sums = *TrashBooksOf(txn).mutable_sums();
    sums.set_disk_bytes(sums.disk_bytes() - kept->disk_bytes() + file.disk_bytes());
    kept->set_disk_bytes(file.disk_bytes());
    txn.Put(schema::TrashedInodeKey(InodeId(file.inode())), *kept);
  }
}

Status SetRetention(const v1::TrashCommand::Set& set, MetadataTransaction& txn) {
  RETURN_IF_ERROR(CheckHasTrash(txn.state()));
  RETURN_IF_ERROR(CheckRetention(set.seconds()));
  const InodeId inode(set.directory());
  ASSIGN_OR_RETURN(v1::InodeRecord directory, LoadDirectory(txn, inode));
  if (!IsOwner(directory.attributes(), set.caller())) {
    return {ErrorCode::kPermission, "only root and the directory's owner may set its retention"};
  }
  if (inode == kRootInode) {
    if (!set.has_seconds()) {
      return {ErrorCode::kInvalidArgument, "the root directory has no parent to inherit from"};
    }
    TrashBooksOf(txn).set_root_seconds(set.seconds());
    return OkStatus();
  }
  const uint32_t above =
      FindRetention(txn, txn.state().books().trash(), InodeId(directory.parent()));
  if (!IsRoot(set.caller()) && set.seconds() > std::max(above, kMostTrashSecondsOfUser)) {
    return {
        ErrorCode::kPermission,
        "only root can set a retention that exceeds both 7 days and that of the parent directory"};
  }
  set.has_seconds() ? directory.set_trash_seconds(set.seconds()) : directory.clear_trash_seconds();
  txn.StoreInode(directory);
  return OkStatus();
}

}  // namespace

Result<v1::Outcome> RunTrashCommand(const v1::Command& command, MetadataTransaction& txn) {
  v1::Outcome outcome;
  const v1::TrashCommand& step = command.trash();
  if (step.has_set()) {
    RETURN_IF_ERROR(SetRetention(step.set(), txn));
    return outcome;
  }
  if (!txn.state().books().has_trash()) return outcome;
  RecountTrash(step.recount(), txn);
  const v1::TrashSums before = TrashBooksOf(txn).sums();
  if (step.has_purge()) RETURN_IF_ERROR(PurgeTrash(command, txn));
  for (const v1::TrashCommand::Erase::Entry& entry : step.erase().entries()) {
    EraseTrashLeaf(InodeId(entry.directory()), entry.name(), entry.id(), EntryFate::kDiscarded,
                   txn);
  }
  const v1::TrashSums& after = TrashBooksOf(txn).sums();
  v1::TrashSums& purged = *outcome.mutable_purged();
  purged.set_entries(before.entries() - after.entries());
  purged.set_bytes(before.bytes() - after.bytes());
  purged.set_disk_bytes(before.disk_bytes() - after.disk_bytes());
  return outcome;
}

// A later count of the sums leaves the names of inodes known, and the trash needs only those.
Status CheckHasTrash(const v1::StateRecord& state) {
  return state.books().has_trash() ? OkStatus() : CheckHasSums(state);
}

Status CheckRetention(uint32_t seconds) {
  if (seconds <= kMostTrashSeconds) return OkStatus();
  return {ErrorCode::kInvalidArgument, "the trash retention cannot exceed 3650 days"};
}

}  // namespace cairn
