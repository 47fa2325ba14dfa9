// Keeps the names of inodes, the sums, the change feed, the quotas, the lives of files, the queues,
// the snapshots, the trash and the layers in step with one command (rule M11).
#pragma once

#include "metaserver/machine/feed/feed_writer.h"
#include "metaserver/machine/quotas/quota_keeper.h"
#include "metaserver/machine/rows/directory_table.h"
#include "metaserver/machine/snapshots/row_history.h"
#include "metaserver/machine/trash/trash_keeper.h"
#include "metaserver/machine/usage/sums.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// It observes the transaction while it exists, and does nothing in a cluster without books.
// Thread-compatible.
class Bookkeeper final : private RowObserver {
 public:
  Bookkeeper(MetadataTransaction& txn, const v1::Command& command);
  ~Bookkeeper() override;
  Bookkeeper(const Bookkeeper&) = delete;
  Bookkeeper& operator=(const Bookkeeper&) = delete;

  // The operation has succeeded. The command must be rolled back if a quota or a frozen tree
  // refuses it.
  Status Finish(const v1::Time& time);
  const v1::QuotaNews& quota_news() const { return quotas_.news(); }

 private:
  void Follow(ChangeSet& changes);
  void BeforeInodeChanges(const v1::InodeRecord* stored, v1::InodeRecord* next,
                          const FormerXattrs& xattrs) override;
  void BeforeEntryGoes(InodeId directory, const std::string& key) override;
  void Keep(const Status& status);

  MetadataTransaction& txn_;
  const v1::Command& command_;
  Status frozen_;
  Status kept_;  // The command must not take effect if what it replaces could not be kept.
  RowHistory history_{txn_};
  TrashKeeper trash_{txn_, command_};
  DirectoryTable directories_{txn_};
  SumKeeper sums_{txn_, directories_};
  FeedWriter feed_{txn_, directories_};
  QuotaKeeper quotas_;
};

// These return kNotSupported before the upgrade is finalized, and then with the progress until the
// count has got far enough.
Status CheckHasSums(const v1::StateRecord& state);
Status CheckHasFeed(const v1::StateRecord& state);
// Tokens, queues, frozen trees and reads without leases come with transactions.
Status CheckHasTransactions(const v1::StateRecord& state);

}  // namespace cairn
