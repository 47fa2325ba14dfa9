// Keeps the names of inodes, the sums and the change feed in step with one command (rule M11).
#pragma once

#include "metaserver/books/directory_table.h"
#include "metaserver/books/feed_writer.h"
#include "metaserver/books/sums.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// It observes the transaction while it exists, and does nothing in a cluster without books.
// Thread-compatible.
class Bookkeeper {
 public:
  explicit Bookkeeper(MetadataTransaction& txn);
  ~Bookkeeper() { txn_.ObserveChanges(nullptr); }
  Bookkeeper(const Bookkeeper&) = delete;
  Bookkeeper& operator=(const Bookkeeper&) = delete;

  // The command has succeeded.
  void Finish(const v1::Time& time);

 private:
  void Follow(ChangeSet& changes);

  MetadataTransaction& txn_;
  DirectoryTable directories_{txn_};
  SumKeeper sums_{txn_, directories_};
  FeedWriter feed_{txn_, directories_};
};

// These return kNotSupported before the upgrade is finalized, and then with the progress until the
// count has got far enough.
Status CheckHasSums(const v1::StateRecord& state);
Status CheckHasFeed(const v1::StateRecord& state);

}  // namespace cairn
