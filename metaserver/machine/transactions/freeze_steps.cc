// The steps that freeze a tree, begin its thaw, and end it.
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "common/cluster_version.h"
#include "common/printable.h"
#include "common/units.h"
#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "metaserver/machine/rows/timers.h"
#include "metaserver/machine/transactions/freeze_scope.h"
#include "metaserver/machine/transactions/steps.h"
#include "namespace/rows/scan_rows.h"
#include "permissions/access.h"

namespace cairn {
namespace {

// One try recalls at most so many of the inodes that are in the way.
constexpr size_t kMostUsersOfTree = 1000;

// Adds the inode to `found` if it lies in the tree, and has it recalled.
Status HoldIfInTree(TransactionRun& run, InodeId top, InodeId inode,
                    std::vector<v1::InodeRecord>& found) {
  if (found.size() == kMostUsersOfTree) return OkStatus();
  ASSIGN_OR_RETURN(auto record, FindInodeRow(run.txn(), inode));
  if (!record) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<InodeId> tops, FindFrozenTops(run.txn(), *record));
  if (std::ranges::count(tops, top) == 0) return OkStatus();
  run.Hold(inode);
  found.push_back(*std::move(record));
  return OkStatus();
}

struct UsedInodes {
  std::vector<InodeId> delegated;
  std::vector<InodeId> written;
  std::vector<InodeId> fenced;  // A session that is shut out keeps its lease until that is known.
};

// These rows are few, whatever the size of the tree.
Result<UsedInodes> FindUsedInodes(const MetadataTransaction& txn) {
  UsedInodes used;
  const auto add_delegated = [&](std::string_view key, std::string_view) {
    used.delegated.push_back(schema::ParseDelegationKey(key).second);
  };
  const auto is_alive = [&](uint64_t session) {
    return txn.Get(schema::SessionKey(SessionId(session))).value_or(std::nullopt).has_value();
  };
  const auto add_written = [&](std::string_view key, const v1::ExtendRecord& writers) {
    if (writers.recovering_session() != 0 || std::ranges::any_of(writers.sessions(), is_alive)) {
      used.written.emplace_back(schema::KeyNumber(key.substr(1)));
    }
  };
  const auto add_fenced = [&](std::string_view, const v1::Fence& fence) {
    for (const uint64_t inode : fence.written()) used.fenced.emplace_back(inode);
  };
  RETURN_IF_ERROR(VisitRawRows(txn, schema::kDelegationPrefix, add_delegated));
  RETURN_IF_ERROR(VisitRows<v1::ExtendRecord>(txn, schema::kExtendPrefix, add_written));
  RETURN_IF_ERROR(VisitRows<v1::Fence>(txn, schema::kFencePrefix, add_fenced));
  return used;
}

bool MayListDownTo(TransactionRun& run, InodeId top, InodeId directory) {
  for (uint32_t rights = kMayRead; directory != InodeId(); rights = kMayExecute) {
    const Result<v1::InodeRecord> at = LoadDirectory(run.txn(), directory);
    if (!at || !CheckAccess(at->attributes(), run.caller(), rights).ok()) return false;
    if (directory == top || directory == kRootInode) return true;
    directory = InodeId(at->parent());
  }
  return false;
}

// REQUIRES: the top is marked.
Status CheckTreeIsAtRest(TransactionRun& run, InodeId top) {
  ASSIGN_OR_RETURN(const UsedInodes used, FindUsedInodes(run.txn()));
  std::vector<v1::InodeRecord> delegated;
  std::vector<v1::InodeRecord> written;
  for (const InodeId inode : used.delegated) {
    RETURN_IF_ERROR(HoldIfInTree(run, top, inode, delegated));
  }
  for (const InodeId inode : used.written) RETURN_IF_ERROR(HoldIfInTree(run, top, inode, written));
  for (const InodeId inode : used.fenced) {
    std::vector<v1::InodeRecord> fenced;
    RETURN_IF_ERROR(HoldIfInTree(run, top, inode, fenced));
  }
  if (!delegated.empty()) return {ErrorCode::kBusy, "a mount keeps changing the tree"};
  if (written.empty() || MetaBugIs(MetaBug::kFreezesWriters)) return OkStatus();
  const v1::InodeRecord& file = written.front();
  const bool is_shown = run.txn().state().cluster_version() < kSharedHostsClusterVersion ||
                        MayListDownTo(run, top, InodeId(file.parent()));
  return Status::Error(ErrorCode::kTextBusy, "{} in the tree is being written{}",
                       is_shown ? "the file " + Printable(file.name())
                                : fmt::format("a file of user {}", file.attributes().uid()),
                       written.size() > 1 ? " (among others)" : "");
}

Result<v1::FreezeRecord> LoadOwnFreeze(TransactionRun& run, const v1::InodeRecord& top) {
  const InodeId id(top.attributes().inode());
  ASSIGN_OR_RETURN(auto freeze, LoadRow<v1::FreezeRecord>(run.txn(), schema::FreezeKey(id)));
  if (!freeze) {
    const bool is_inside = !CheckNotFrozen(run.txn(), top).ok();
    return Fail(ErrorCode::kInvalidArgument, "{}",
                is_inside
                    ? "the directory is part of a frozen tree: thaw the top of that tree instead"
                    : "the directory is not frozen");
  }
  if (IsRoot(run.caller()) || run.caller().uid() == freeze->uid()) return *std::move(freeze);
  return Fail(ErrorCode::kPermission, "the directory was frozen by user {}: ask that user or root",
              freeze->uid());
}

// Mounts may still have promises of the earlier notice, so that can only grow.
Status FreezeAgain(TransactionRun& run, const v1::Step& step, const v1::InodeRecord& top) {
  ASSIGN_OR_RETURN(v1::FreezeRecord freeze, LoadOwnFreeze(run, top));
  if (step.seconds() < freeze.notice_seconds()) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "the directory is already frozen with a thaw delay of {}: thaw it before "
                         "setting a shorter delay",
                         DurationInWords(freeze.notice_seconds()));
  }
  const InodeId id(top.attributes().inode());
  EraseTimer(v1::TIMER_THAW, freeze.thaw_id(), id, run.txn());
  freeze.clear_thaw_id();
  freeze.set_notice_seconds(step.seconds());
  run.txn().Put(schema::FreezeKey(id), freeze);
  return OkStatus();
}

void MarkTop(TransactionRun& run, bool is_frozen, v1::InodeRecord& top) {
  top.mutable_attributes()->set_frozen_top(is_frozen ? top.attributes().inode() : 0);
  run.txn().StoreInode(top);
  run.txn().NoteEvent(v1::CHANGE_CHANGED, top);
  v1::Books& books = *run.txn().mutable_state().mutable_books();
  books.set_frozen_count(is_frozen ? books.frozen_count() + 1 : books.frozen_count() - 1);
  run.EndChange();
}

// It is that of the entry of the log, and rises across a restore as the tokens of locks do.
uint64_t NewFreezeSerial(const MetadataTransaction& txn) {
  return txn.state().books().token_floor() + txn.state().applied_index();
}

}  // namespace

Status RunFreeze(TransactionRun& run, const v1::Step& step, v1::StepResult& result) {
  ASSIGN_OR_RETURN(v1::InodeRecord top, run.FindDirectory(step.path()));
  const InodeId id(top.attributes().inode());
  result.set_inode(id.value);
  if (top.attributes().frozen_top() != 0) return FreezeAgain(run, step, top);
  if (!IsOwner(top.attributes(), run.caller())) {
    return {ErrorCode::kPermission, "only the owner of the directory can freeze it"};
  }
  RETURN_IF_ERROR(CheckNotFrozen(run.txn(), top));
  if (!IsRoot(run.caller()) && run.txn().state().cluster_version() >= kSharedHostsClusterVersion)
    RETURN_IF_ERROR(RecheckForeignLinks(run.txn(), id, run.caller()));
  v1::FreezeRecord freeze;
  freeze.set_serial(NewFreezeSerial(run.txn()));
  freeze.set_notice_seconds(step.seconds());
  freeze.set_uid(run.caller().uid());
  run.txn().Put(schema::FreezeKey(id), freeze);
  MarkTop(run, /*is_frozen=*/true, top);
  return CheckTreeIsAtRest(run, id);
}

Status RunThaw(TransactionRun& run, const v1::Step& step, v1::StepResult& result) {
  ASSIGN_OR_RETURN(const v1::InodeRecord top, run.FindDirectory(step.path()));
  ASSIGN_OR_RETURN(v1::FreezeRecord freeze, LoadOwnFreeze(run, top));
  const InodeId id(top.attributes().inode());
  result.set_inode(id.value);
  // Root takes the freeze over, so that its user cannot cancel the thaw.
  if (IsRoot(run.caller()) && freeze.uid() != 0 &&
      run.txn().state().cluster_version() >= kSharedHostsClusterVersion) {
    freeze.set_uid(0);
    run.txn().Put(schema::FreezeKey(id), freeze);
  }
  if (freeze.thaw_id() != 0) return OkStatus();
  freeze.set_thaw_id(NewFreezeSerial(run.txn()));
  run.txn().Put(schema::FreezeKey(id), freeze);
  SetTimer(v1::TIMER_THAW, freeze.thaw_id(), id, id, run.command().time(), run.txn());
  return OkStatus();
}

Status EndThaw(TransactionRun& run, const v1::Step& step, v1::StepResult&) {
  MetadataTransaction& txn = run.txn();
  const InodeId id(step.inode());
  EraseTimer(v1::TIMER_THAW, step.due_ms(), id, txn);
  ASSIGN_OR_RETURN(const auto freeze, LoadRow<v1::FreezeRecord>(txn, schema::FreezeKey(id)));
  if (!freeze || freeze->thaw_id() != step.due_ms()) return OkStatus();
  txn.Erase(schema::FreezeKey(id));
  ASSIGN_OR_RETURN(v1::InodeRecord top, LoadDirectory(txn, id));
  MarkTop(run, /*is_frozen=*/false, top);
  return OkStatus();
}

}  // namespace cairn
