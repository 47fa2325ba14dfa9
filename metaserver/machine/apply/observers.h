// Runs the features that react to the changes of a command, in the command's own batch (rule M11).
// observers.cc has their ordered list.
#pragma once

#include "metaserver/machine/feed/feed_writer.h"
#include "metaserver/machine/quotas/quota_keeper.h"
#include "metaserver/machine/rows/directory_table.h"
#include "metaserver/machine/snapshots/row_history.h"
#include "metaserver/machine/trash/trash_keeper.h"
#include "metaserver/machine/usage/sums.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// What the observers keep for the duration of one command.
struct ObserverState {
  MetadataTransaction& txn;
  const v1::Command& command;
  const Operation operation;
  RowHistory history{txn};
  TrashKeeper trash{txn, command};
  DirectoryTable directories{txn};
  SumKeeper sums{txn, directories};
  FeedWriter feed{txn, directories};
  QuotaKeeper quotas{txn, command, operation.quota};
  Amounts added_usage{};
  Status refusal{};  // Takes precedence over `error`.
  Status error{};    // The first one.
};

// Observes the transaction for its own lifetime. Does nothing in a cluster without accounting.
// Thread-compatible.
class CommandObservers final : private RowObserver {
 public:
  CommandObservers(MetadataTransaction& txn, const v1::Command& command);
  ~CommandObservers() override;
  CommandObservers(const CommandObservers&) = delete;
  CommandObservers& operator=(const CommandObservers&) = delete;

  // Call after the operation has succeeded. On an error the command must be rolled back: a quota
  // or a frozen tree refuses it, or what it replaces could not be preserved.
  Status Finish();
  const v1::QuotaNews& quota_news() const { return state_.quotas.news(); }

 private:
  void BeforeInodeChanges(const v1::InodeRecord* stored, v1::InodeRecord* next,
                          const FormerXattrs& xattrs) override;
  void BeforeEntryGoes(InodeId directory, const std::string& key) override;

  ObserverState state_;
};

}  // namespace cairn
