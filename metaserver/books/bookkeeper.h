// Keeps the names of inodes, the sums, the change feed, the quotas, the lives of files and the
// queues in step with one command (rule M11).
#pragma once

#include "metaserver/books/directory_table.h"
#include "metaserver/books/feed_writer.h"
#include "metaserver/books/sums.h"
#include "metaserver/quotas/quota_keeper.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// It observes the transaction while it exists, and does nothing in a cluster without books.
// Thread-compatible.
class Bookkeeper {
 public:
  Bookkeeper(MetadataTransaction& txn, const v1::Command& command);
  ~Bookkeeper() { txn_.ObserveChanges(nullptr); }
  Bookkeeper(const Bookkeeper&) = delete;
  Bookkeeper& operator=(const Bookkeeper&) = delete;

  // The operation has succeeded. The command must be rolled back if a quota or a frozen tree
  // refuses it.
  Status Finish(const v1::Time& time);
  const v1::QuotaNews& quota_news() const { return quotas_.news(); }

 private:
  void Follow(ChangeSet& changes);

  MetadataTransaction& txn_;
  const v1::Command& command_;
  Status frozen_;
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
