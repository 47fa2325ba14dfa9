#include "metaserver/machine/apply/observers.h"

#include <utility>

#include "metaserver/machine/apply/command_table.h"
#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/queues/jobs.h"
#include "metaserver/machine/rows/name_rows.h"
#include "metaserver/machine/transactions/lives.h"
#include "metaserver/machine/usage/incomplete_links.h"

namespace cairn {
namespace {

// The hooks of one feature, in the order in which a command reaches them.
struct Observer {
  // Before a row is written; see RowObserver.
  void (*before_inode)(ObserverState&, const v1::InodeRecord* stored, v1::InodeRecord* next,
                       const RowObserver::FormerXattrs&) = nullptr;
  void (*before_unlink)(ObserverState&, InodeId directory, const std::string& key) = nullptr;
  // After each operation. A mount's batch or a transaction has many.
  void (*after_change)(ObserverState&, ChangeSet&) = nullptr;
  // After the last operation, unless an observer has failed. It may still fail the command.
  void (*finish)(ObserverState&) = nullptr;
  // When the command can no longer fail.
  void (*commit)(ObserverState&) = nullptr;
};

void NoteError(ObserverState& state, Status status) {
  if (state.error.ok()) state.error = std::move(status);
}

// The order determines the replicated rows, so changing it needs a new cluster version.
// clang-format off
constexpr Observer kObservers[] = {
    // Snapshots come first: they save a row before anything else alters it (rule S1).
    {.before_inode = [](auto& s, auto* stored, auto* next, auto& xattrs) {
       NoteError(s, s.history.BeforeInodeChanges(stored, next, xattrs));
     },
     .before_unlink = [](auto& s, InodeId directory, auto& key) {
       NoteError(s, s.history.BeforeEntryGoes(directory, key));
     }},
    // The trash never fails a command (rule S8).
    {.before_inode = [](auto& s, auto* stored, auto* next, auto&) {
       s.trash.BeforeInodeChanges(stored, next);
     }},
    // Layers follow those two, because either may freeze the file's top layer and change its base.
    {.before_inode = [](auto& s, auto* stored, auto* next, auto&) {
       NoteError(s, FollowLayers(stored, next, s.txn));
     }},
    // The directory cache drops stale entries before the usage totals and the feed read it.
    {.after_change = [](auto& s, auto& changes) { s.directories.Invalidate(changes); }},
    // The name index may correct a file's parent in `changes`, which the observers below rely on.
    {.after_change = [](auto& s, auto& changes) { FollowNames(changes, s.txn); }},
    {.after_change = [](auto& s, auto& changes) {
       for (const InodeChange& change : changes.inodes) s.sums.Follow(change);
     },
     .finish = [](auto& s) { s.added_usage = s.sums.Finish(); }},
    {.after_change = [](auto& s, auto& changes) {
       if (s.txn.state().books().has_names() && !changes.is_hidden) s.feed.Follow(changes);
     },
     .commit = [](auto& s) { s.feed.Finish(s.command.time()); }},
    {.after_change = [](auto& s, auto& changes) { FollowIncompleteLinks(changes, s.txn); }},
    // Quotas follow the usage totals, because they check the updated ones.
    {.after_change = [](auto& s, auto& changes) { s.quotas.Follow(changes); },
     .finish = [](auto& s) { NoteError(s, s.quotas.Finish(s.added_usage)); }},
    {.after_change = [](auto& s, auto& changes) { FollowLives(changes, s.command.time(), s.txn); }},
    // Queues and frozen trees look up hard links in the updated name index.
    {.after_change = [](auto& s, auto& changes) { FollowJobs(changes, s.command.time(), s.txn); }},
    {.after_change = [](auto& s, auto& changes) {
       if (s.operation.freeze == FreezeRule::kNoFreeze || !s.refusal.ok()) return;
       s.refusal = CheckNothingFrozenChanges(s.command, changes, s.txn);
     }},
};
// clang-format on

void NotifyObservers(auto hook, auto&... arguments) {
  for (const Observer& observer : kObservers) {
    if (observer.*hook != nullptr) (observer.*hook)(arguments...);
  }
}

}  // namespace

CommandObservers::CommandObservers(MetadataTransaction& txn, const v1::Command& command)
    : state_{txn, command, TraitsOf(command).operation} {
  txn.ObserveChanges([this](ChangeSet& changes) {
    if (state_.txn.state().has_books()) NotifyObservers(&Observer::after_change, state_, changes);
  });
  if (txn.state().has_books()) txn.ObserveRows(this);
}

CommandObservers::~CommandObservers() {
  state_.txn.ObserveChanges(nullptr);
  state_.txn.ObserveRows(nullptr);
}

void CommandObservers::BeforeInodeChanges(const v1::InodeRecord* stored, v1::InodeRecord* next,
                                          const FormerXattrs& xattrs) {
  NotifyObservers(&Observer::before_inode, state_, stored, next, xattrs);
}

void CommandObservers::BeforeEntryGoes(InodeId directory, const std::string& key) {
  NotifyObservers(&Observer::before_unlink, state_, directory, key);
}

Status CommandObservers::Finish() {
  RETURN_IF_ERROR(state_.refusal);
  if (state_.error.ok()) NotifyObservers(&Observer::finish, state_);
  if (state_.error.ok()) NotifyObservers(&Observer::commit, state_);
  return state_.error;
}

}  // namespace cairn
