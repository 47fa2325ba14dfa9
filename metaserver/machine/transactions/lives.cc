#include "metaserver/machine/transactions/lives.h"

#include "metaserver/machine/locks/locked_file.h"
#include "metaserver/machine/rows/timers.h"

namespace cairn {
namespace {

v1::TimerKind TimerOfLife(const v1::LifeRecord& life) {
  return life.lock_index() != 0 ? v1::TIMER_EPHEMERAL : v1::TIMER_TIME_TO_LIVE;
}

}  // namespace

std::optional<v1::LifeRecord> FindLife(const ReadView& view, InodeId inode) {
  return LoadRow<v1::LifeRecord>(view, schema::LifeKey(inode)).value_or(std::nullopt);
}

bool IsEphemeral(const ReadView& view, InodeId inode) {
  const std::optional<v1::LifeRecord> life = FindLife(view, inode);
  return life && life->lock_index() != 0;
}

void SetLife(InodeId inode, const v1::LifeRecord& life, const v1::Time& now,
             MetadataTransaction& txn) {
  EraseLife(inode, txn);
  v1::Books& books = *txn.mutable_state().mutable_books();
  books.set_life_count(books.life_count() + 1);
  txn.Put(schema::LifeKey(inode), life);
  if (life.due_ms() == 0) return;
  SetTimer(TimerOfLife(life), life.due_ms(), inode, InodeId(life.directory()), now, txn);
}

void EraseLife(InodeId inode, MetadataTransaction& txn) {
  const std::optional<v1::LifeRecord> life = FindLife(txn, inode);
  if (!life) return;
  v1::Books& books = *txn.mutable_state().mutable_books();
  books.set_life_count(books.life_count() - 1);
  txn.Erase(schema::LifeKey(inode));
  EraseTimer(TimerOfLife(*life), life->due_ms(), inode, txn);
}

void FollowLives(const ChangeSet& changes, const v1::Time& now, MetadataTransaction& txn) {
  if (txn.state().books().life_count() == 0) return;
  for (const NameChange& name : changes.removed_names) {
    const std::optional<v1::LifeRecord> life = FindLife(txn, name.inode);
    if (life && life->directory() == name.directory.value && life->name() == name.name) {
      EraseLife(name.inode, txn);
    }
  }
  for (const InodeId inode : changes.locked) {
    std::optional<v1::LifeRecord> life = FindLife(txn, inode);
    if (!life || life->due_ms() != 0) continue;
    Result<LockedFile> locks = LockedFile::Load(inode, txn);
    if (!locks || FindFlock(locks->record(), life->lock_index()) != nullptr) continue;
    life->set_due_ms(MillisecondsAfter(now));
    SetLife(inode, *life, now, txn);
  }
}

}  // namespace cairn
