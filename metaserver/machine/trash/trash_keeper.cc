#include "metaserver/machine/trash/trash_keeper.h"

#include <algorithm>
#include <utility>

#include "metaserver/machine/queues/jobs.h"
#include "metaserver/machine/rows/timers.h"
#include "metaserver/machine/snapshots/kept_settings.h"
#include "metaserver/machine/transactions/lives.h"
#include "metaserver/machine/trash/moved_trash.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

constexpr size_t kMaxProgramNameBytes = 16;  // As in Linux.

// What a restore has replaced is kept at least this long, even with the trash off.
constexpr uint32_t kReplacedTreeSeconds = 7 * kDefaultTrashSeconds;

// Copies field by field, because the message comes from a mount.
void RecordDeletion(const v1::Deletion& deletion, v1::TrashEntry& entry) {
  if (deletion.id() == 0) return;
  v1::Deletion& recorded = *entry.mutable_deletion();
  recorded.set_id(deletion.id());
  recorded.set_program(deletion.program().substr(0, kMaxProgramNameBytes));
  recorded.set_kind(deletion.kind());
  recorded.set_is_move(deletion.is_move());
}

}  // namespace

void TrashKeeper::BeforeInodeChanges(const v1::InodeRecord* stored, v1::InodeRecord* next) {
  // A directory that goes is still kept by the retention above it, so its own may end first.
  FollowRetention(stored, next);
  const bool may_keep = IsTrashInUse(trash()) || command_.tree_job().is_in_place();
  if (stored == nullptr || (!may_keep && trash().sums().entries() == 0)) return;
  if (!IsDirectory(*stored)) return FollowFile(*stored, next);
  if (next == nullptr) return FollowDirectory(*stored);
  // A job moves only new trees, and old ones beside their former place.
  if (next->parent() != stored->parent() && trash().sums().entries() > 0 &&
      !command_.has_tree_job() && txn_.state().cluster_version() >= kSharedHostsClusterVersion) {
    HideTrashOfMoved(txn_, InodeId(stored->parent()), trash().last_entry(), *next);
  }
}

void TrashKeeper::FollowRetention(const v1::InodeRecord* stored, const v1::InodeRecord* next) {
  const bool had_rule = stored != nullptr && stored->has_trash_seconds();
  const bool has_rule = next != nullptr && next->has_trash_seconds();
  if (had_rule != has_rule) {
    TrashBooksOf(txn_).set_rule_count(has_rule ? trash().rule_count() + 1
                                               : trash().rule_count() - 1);
  }
  const bool moves = stored != nullptr && next != nullptr && stored->parent() != next->parent();
  if (moves && IsDirectory(*stored)) retentions_.clear();
}

// A directory with entries inside gets one whatever its retention is, so the tree keeps its shape.
void TrashKeeper::FollowDirectory(const v1::InodeRecord& stored) {
  const InodeId inode(stored.attributes().inode());
  const NameChange* name = FindRemovedName(inode);
  if (name == nullptr) return AbandonTrashOf(inode, txn_);
  const std::optional<v1::TrashedDirectory> inside = FindTrashedDirectory(txn_, inode);
  const uint32_t seconds = SecondsToKeep(*name);
  if (seconds == 0 && !inside) return NoteUnkept(stored, *name);

  v1::TrashedInode kept;
  KeepInodeInTrash(stored, nullptr, kept, txn_);
  if (!kept.has_inode()) return AbandonTrashOf(inode, txn_);
  v1::TrashEntry entry = NewEntry(stored, seconds);
  if (inside) entry.set_due_ms(std::max(entry.due_ms(), inside->last_due_ms()));
  const auto* burst = inside ? FindBurst(*inside, entry) : nullptr;
  if (burst != nullptr) {
    entry.set_began_ms(std::min(burst->began_ms(), entry.removed_ms()));
    entry.set_names_inside(burst->names());
    *kept.mutable_inode()->mutable_attributes()->mutable_modify_time() = burst->modify_time();
  }
  if (txn_.state().cluster_version() >= kInPlaceRestoreClusterVersion) {
    KeepDirectorySettings(txn_, inode, txn_.state().books(), kept);
  }
  kept.set_entries(1);
  txn_.Put(schema::TrashedInodeKey(inode), kept);
  AddEntry(std::move(entry), *name, std::nullopt);
}

// The name and the inode may go in different commands. In between, the inode is awaited.
void TrashKeeper::FollowFile(const v1::InodeRecord& stored, v1::InodeRecord* next) {
  if (stored.is_released()) return;
  const InodeId inode(stored.attributes().inode());
  const bool ends = next == nullptr || next->is_released();
  const bool loses_name = ends || next->attributes().links() < stored.attributes().links();
  const NameChange* name = loses_name ? FindRemovedName(inode) : nullptr;
  const uint32_t seconds = name == nullptr ? 0 : SecondsToKeep(*name);
  if (name != nullptr && seconds == 0) NoteUnkept(stored, *name);
  if (!ends && seconds == 0) return;
  std::optional<v1::TrashedInode> awaited;
  if (trash().awaited() > 0) awaited = FindTrashedInode(txn_, inode);
  if (!awaited && seconds == 0) return;

  v1::TrashedInode kept = awaited.value_or(v1::TrashedInode());
  if (ends) KeepInodeInTrash(stored, next, kept, txn_);
  if (ends && !awaited && !kept.has_inode()) return;
  if (awaited && kept.has_inode()) {
    TrashBooksOf(txn_).set_awaited(trash().awaited() - 1);
    // A restore that is under way may have left the file out, and must not take it for restored.
    const uint64_t era = txn_.state().books().era();
    if (RecordsDeletions(txn_.state())) {
      kept.set_closed_era(era);
    } else if (stored.has_file()) {
      kept.mutable_inode()->mutable_file()->set_write_era(era);
    }
  } else if (!awaited && !ends) {
    TrashBooksOf(txn_).set_awaited(trash().awaited() + 1);
  }
  if (seconds == 0) return txn_.Put(schema::TrashedInodeKey(inode), kept);

  v1::TrashEntry entry = NewEntry(stored, seconds);
  entry.set_is_large(IsRegularFile(stored) && (!ends || !stored.file().runs().empty()));
  if (ends && !awaited && !entry.is_large()) {
    return AddEntry(std::move(entry), *name, std::move(kept));
  }
  kept.set_entries(kept.entries() + 1);
  txn_.Put(schema::TrashedInodeKey(inode), kept);
  AddEntry(std::move(entry), *name, std::nullopt);
}

const NameChange* TrashKeeper::FindRemovedName(InodeId inode) const {
  const ChangeSet& change = txn_.change();
  if (!change.removal || change.is_hidden || change.removed_names.empty()) return nullptr;
  return change.removed_names.front().inode == inode ? &change.removed_names.front() : nullptr;
}

uint32_t TrashKeeper::SecondsToKeep(const NameChange& name) {
  if (trash().is_suspended()) return 0;
  const auto [known, is_new] = retentions_.try_emplace(name.directory);
  if (is_new) known->second = FindRetention(txn_, trash(), name.directory);
  if (command_.tree_job().is_in_place()) return std::max(known->second, kReplacedTreeSeconds);
  return known->second == 0 || GoesByItself(name) ? 0 : known->second;
}

// The rows of lives and of jobs are still there, because those books follow later.
bool TrashKeeper::GoesByItself(const NameChange& name) const {
  if (command_.transact().is_expiry()) return true;
  const v1::Books& books = txn_.state().books();
  if (books.life_count() > 0) {
    const std::optional<v1::LifeRecord> life = FindLife(txn_, name.inode);
    if (life && life->lock_index() != 0) return true;
  }
  // A worker finishes a job in a transaction. Any other removal may be an accident.
  if (books.queue_count() == 0 || (RecordsDeletions(txn_.state()) && !command_.has_transact()))
    return false;
  const std::optional<v1::JobRecord> job = FindJob(txn_, name.inode);
  return job && (job->state() == v1::JobRecord::TAKEN || job->state() == v1::JobRecord::LOCKED);
}

void TrashKeeper::NoteUnkept(const v1::InodeRecord& stored, const NameChange& name) {
  if (!RecordsDeletions(txn_.state()) || GoesByItself(name)) return;
  RecordUnkeptRemoval(name.directory, name.name, NewEntry(stored, 0), txn_);
}

// The time is the leader's, also for a change that a mount has queued.
v1::TrashEntry TrashKeeper::NewEntry(const v1::InodeRecord& stored, uint32_t seconds) {
  const v1::Attributes& attributes = stored.attributes();
  v1::TrashEntry entry;
  entry.set_due_ms(SetTrashClock(command_.time(), txn_) + uint64_t{seconds} * 1000);
  entry.set_removed_ms(MillisecondsAfter(command_.time()));
  entry.set_began_ms(entry.removed_ms());
  if (const std::optional<NameRemoval>& removal = txn_.change().removal) {
    entry.set_remover(removal->uid);
    if (RecordsDeletions(txn_.state())) RecordDeletion(removal->deletion, entry);
  }
  entry.set_is_protected(command_.tree_job().is_in_place());
  entry.set_inode(attributes.inode());
  entry.set_mode(attributes.mode());
  entry.set_uid(attributes.uid());
  entry.set_size(IsDirectory(stored) ? 0 : attributes.size());
  return entry;
}

void TrashKeeper::AddEntry(v1::TrashEntry entry, const NameChange& name,
                           std::optional<v1::TrashedInode> kept) {
  v1::QueuedTrash queued;
  queued.set_directory(name.directory.value);
  queued.set_name(name.name);
  if (kept) *queued.mutable_kept() = *std::move(kept);
  const std::optional<NameRemoval>& removal = txn_.change().removal;
  AddTrashEntry(std::move(entry), queued, removal ? removal->directory_modified : WallTime(),
                directories_[name.directory], txn_);
}

}  // namespace cairn
