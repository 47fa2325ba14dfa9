#include "metaserver/machine/apply/bookkeeper.h"

#include <algorithm>
#include <string_view>

#include "common/cluster_version.h"
#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/queues/jobs.h"
#include "metaserver/machine/rows/name_rows.h"
#include "metaserver/machine/transactions/lives.h"
#include "metaserver/machine/usage/incomplete_links.h"

namespace cairn {
namespace {

// The count passes about `passes` rows for each inode before it is far enough.
Status NotKeptYet(const v1::StateRecord& state, std::string_view what, uint64_t passes) {
  if (state.cluster_version() < kBooksClusterVersion) {
    return Status::Error(ErrorCode::kNotSupported,
                         "{} cluster version {}: upgrade all servers, then run 'cairn upgrade "
                         "finalize'",
                         what, kBooksClusterVersion);
  }
  const uint64_t rows = std::max<uint64_t>(passes * state.inode_count(), 1);
  return Status::Error(ErrorCode::kNotSupported,
                       "{} the initial scan, which is {} % done; try again when it has finished",
                       what, std::min<uint64_t>(100 * state.books().counted_rows() / rows, 99));
}

}  // namespace

Bookkeeper::Bookkeeper(MetadataTransaction& txn, const v1::Command& command)
    : txn_(txn), command_(command), quotas_(txn, command) {
  txn.ObserveChanges([this](ChangeSet& changes) { Follow(changes); });
  if (txn.state().has_books()) txn.ObserveRows(this);
}

Bookkeeper::~Bookkeeper() {
  txn_.ObserveChanges(nullptr);
  txn_.ObserveRows(nullptr);
}

void Bookkeeper::Keep(const Status& status) {
  if (kept_.ok()) kept_ = status;
}

void Bookkeeper::BeforeInodeChanges(const v1::InodeRecord* stored, v1::InodeRecord* next,
                                    const FormerXattrs& xattrs) {
  Keep(history_.BeforeInodeChanges(stored, next, xattrs));
  trash_.BeforeInodeChanges(stored, next);
  Keep(FollowLayers(stored, next, txn_));
}

void Bookkeeper::BeforeEntryGoes(InodeId directory, const std::string& key) {
  Keep(history_.BeforeEntryGoes(directory, key));
}

void Bookkeeper::Follow(ChangeSet& changes) {
  if (!txn_.state().has_books()) return;
  for (const NameChange& name : changes.removed_names) directories_.Forget(name.inode);
  for (const InodeEvent& event : changes.events) directories_.Forget(event.inode);
  FollowNames(changes, txn_);
  for (const InodeChange& change : changes.inodes) sums_.Follow(change);
  if (txn_.state().books().has_names() && !changes.is_hidden) feed_.Follow(changes);
  FollowIncompleteLinks(changes, txn_);
  quotas_.Follow(changes);
  FollowLives(changes, command_.time(), txn_);
  FollowJobs(changes, command_.time(), txn_);
  if (frozen_.ok()) frozen_ = CheckNothingFrozenChanges(command_, changes, txn_);
}

Status Bookkeeper::Finish(const v1::Time& time) {
  RETURN_IF_ERROR(frozen_);
  RETURN_IF_ERROR(kept_);
  RETURN_IF_ERROR(quotas_.Finish(sums_.Finish()));
  feed_.Finish(time);
  return OkStatus();
}

Status CheckHasSums(const v1::StateRecord& state) {
  if (state.has_books() && state.books().next_key().empty()) return OkStatus();
  return NotKeptYet(state, "usage totals need", /*passes=*/2);
}

Status CheckHasFeed(const v1::StateRecord& state) {
  if (state.books().has_names()) return OkStatus();
  return NotKeptYet(state, "the change feed needs", /*passes=*/1);
}

Status CheckHasTransactions(const v1::StateRecord& state) {
  if (state.books().has_names()) return OkStatus();
  return NotKeptYet(state, "this needs", /*passes=*/1);
}

}  // namespace cairn
