// The rows one batch of commands reads and writes. It is a view itself: what a command wrote, the
// next one reads. Nothing reaches the store until the batch is written as a whole.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cairn/v1/records.pb.h"
#include "namespace/rows/change_set.h"
#include "namespace/rows/overlay.h"
#include "namespace/rows/read_view.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/state_hash.h"

namespace cairn {

// Hears of a change of an inode or a name before its row is written. It may write other rows.
class RowObserver {
 public:
  // These extended attributes had other values when the change began. Null stands for none.
  using FormerXattrs = std::map<std::string, std::optional<std::string>>;

  virtual ~RowObserver() = default;
  // `stored` is null for a new inode, and `next` for one that goes. It may alter `next`.
  virtual void BeforeInodeChanges(const v1::InodeRecord* stored, v1::InodeRecord* next,
                                  const FormerXattrs& xattrs) = 0;
  virtual void BeforeEntryGoes(InodeId directory, const std::string& key) = 0;
};

// Thread-compatible. Errors of the store itself are remembered (store_status): an answer computed
// without them would differ between members, so a batch that met one must not be applied.
class MetadataTransaction final : public ReadView {
 public:
  // `base` must outlive the transaction.
  static Result<MetadataTransaction> Begin(const ReadView& base);

  Result<std::optional<std::string>> Get(std::string_view key) const override;
  Status Scan(std::string_view prefix, std::string_view from,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override;

  // The counters of the whole state; written with the batch.
  const v1::StateRecord& state() const { return state_; }
  v1::StateRecord& mutable_state() { return state_; }

  // The entry of the log that is applied from here on; the last one is written with the batch.
  void SetEntry(Term term, LogIndex index) {
    state_.set_applied_term(term.value);
    state_.set_applied_index(index.value);
  }

  void Put(std::string key, const google::protobuf::MessageLite& row);
  // Saves the read of the former value. REQUIRES: Get() would find no such row.
  void PutNew(std::string key, const google::protobuf::MessageLite& row);
  void PutNumber(std::string key, uint64_t value);
  void PutBytes(std::string key, std::string row) { rows_.Put(std::move(key), std::move(row)); }
  void Erase(std::string key) { rows_.Erase(std::move(key)); }
  Status EraseAll(std::string_view prefix);

  // Only the following methods may write inodes and names, because they fill the ChangeSet.

  // A new inode: its version becomes 1 and the counters include it.
  void AddInode(v1::InodeRecord& inode);
  // A changed inode: its version grows by one. Its size is that of the stored row plus what
  // ChangeSize said.
  void StoreInode(v1::InodeRecord& inode);
  // Only st_atime changed. The version stays, for what anybody caches of the inode is still right.
  void StoreAccessTime(const v1::InodeRecord& inode);
  // Only the name or the parent that the row holds was filled in, so the version stays too.
  void StoreName(const v1::InodeRecord& inode) { StoreAccessTime(inode); }
  // Only `is_database` was set, which no mount reads.
  void StoreDatabaseMark(const v1::InodeRecord& inode) { StoreAccessTime(inode); }
  // Only where the bytes lie has changed, which no mount caches. The observer of rows hears of it.
  void StoreLayers(v1::InodeRecord& inode);
  // Sets the size of a regular file and keeps the sum of all sizes.
  void ChangeSize(v1::InodeRecord& inode, uint64_t size_bytes);
  // The row goes, and with it extended attributes and what waits to be trimmed; counters follow.
  void RemoveInode(const v1::InodeRecord& inode);

  void AddEntry(InodeId parent, std::string_view name, InodeId child, uint32_t mode);
  void RemoveEntry(InodeId parent, std::string_view name, InodeId child);
  // With a null `row`, the attribute goes. The inode must be stored in the same change.
  void ChangeXattr(std::string key, const v1::XattrRecord* row);
  void NoteUse(FileUse::Kind kind, SessionId session, InodeId inode) {
    change_.uses.push_back({kind, session, inode});
  }
  void NoteEvent(v1::ChangeKind kind, const v1::InodeRecord& inode);
  void NoteHidden() { change_.is_hidden = true; }
  void NoteRemoval(const v1::Caller& caller, const v1::InodeRecord& directory,
                   bool is_replaced = false) {
    const v1::Time& time = directory.attributes().modify_time();
    change_.removal = {caller.uid(), {time.seconds(), time.nanoseconds()}, caller.deletion()};
    if (is_replaced) change_.removal->deletion.set_kind(v1::Deletion::REPLACED);
  }
  void NoteLocks(InodeId inode) { change_.locked.push_back(inode); }
  void NoteTimer(v1::TimerKind kind, uint64_t due_ms) { change_.timers.push_back({kind, due_ms}); }
  void NoteReadyJob(InodeId queue) { change_.filled_queues.push_back(queue); }

  // Returns what the operation under way has done so far.
  const ChangeSet& change() const { return change_; }
  // An operation has succeeded, so its ChangeSet is complete. A batch of a mount has many.
  const ChangeSet& EndChange(const v1::Time& time);
  // The observer gets each ChangeSet when it ends, while the rows are as that change has left them.
  void ObserveChanges(std::function<void(ChangeSet&)> observer) { observer_ = std::move(observer); }
  void ObserveRows(RowObserver* observer) { row_observer_ = observer; }
  // Returns those that have ended since Mark(), in order.
  std::vector<ChangeSet> TakeChangeSets() { return std::exchange(ended_changes_, {}); }

  // A command begins; RollBack() takes back everything since, counters and ChangeSets included.
  void Mark();
  void RollBack();

  // Rows to be written, the state row with the new state hash among them. The transaction is spent.
  Result<RowChanges> Finish();
  // Returns the changed rows without the state row, for a mount. The transaction is spent.
  RowChanges TakeChanges() { return rows_.TakeChanges(); }
  const Status& store_status() const { return store_status_; }

 private:
  MetadataTransaction(const ReadView& base, v1::StateRecord state)
      : base_(&base), rows_(base), state_(state), marked_state_(std::move(state)) {}
  // Tells the observer of rows, and returns how the inode was.
  std::optional<InodeSummary> BeginInodeChange(InodeId inode, v1::InodeRecord* next);
  void PutInode(v1::InodeRecord& inode, const std::optional<InodeSummary>& before);

  const ReadView* base_;
  Overlay rows_;
  NewKeys new_keys_;
  v1::StateRecord state_;
  v1::StateRecord marked_state_;
  ChangeSet change_;  // It is that of the operation under way.
  std::vector<ChangeSet> ended_changes_;
  std::function<void(ChangeSet&)> observer_;
  RowObserver* row_observer_ = nullptr;
  RowObserver::FormerXattrs former_xattrs_;  // They are those of the operation under way.
  mutable Status store_status_;
};

}  // namespace cairn
