#include "metaserver/api/metadata/batch_check.h"

#include <sys/stat.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "common/hash.h"
#include "metaserver/machine/apply/apply.h"
#include "metaserver/machine/rows/reach.h"
#include "metaserver/machine/rows/replies.h"
#include "metaserver/store/cached_view.h"
#include "namespace/operations/access_time.h"
#include "namespace/operations/new_entry.h"
#include "namespace/operations/operations.h"
#include "namespace/operations/unnamed.h"
#include "namespace/rows/rows.h"
#include "namespace/times.h"
#include "permissions/confinement.h"

namespace cairn {

// The check of one batch. It reads the commands first, and then runs them without keeping their
// rows, because only that shows which inodes their names stand for.
class BatchCheck::Run {
 public:
  Run(const BatchCheck& check, const ReadView& view, const Principal& principal, SessionId session)
      : check_(check), view_(view), principal_(principal), session_(session) {}

  Result<CheckedBatch> Check(const v1::Command& batch) && {
    ASSIGN_OR_RETURN(MetadataTransaction txn, MetadataTransaction::Begin(view_));
    // A batch that has run before is only answered, and one that is stale is refused.
    ASSIGN_OR_RETURN(const auto reply, FindReply(batch.commit_changes().id(), txn));
    if (reply) return std::move(checked_);
    for (const v1::QueuedChange& change : batch.commit_changes().changes()) {
      RETURN_IF_ERROR(CheckCommand(change));
    }
    txn.mutable_state().clear_books();  // They refuse nothing, so the trial can do without.
    const v1::Outcome outcome = ApplyCommand(batch, txn);
    RETURN_IF_ERROR(txn.store_status());
    if (outcome.code() != 0) {
      return Fail(Status(static_cast<ErrorCode>(outcome.code()), outcome.message()));
    }
    for (const ChangeSet& changes : txn.TakeChangeSets()) RETURN_IF_ERROR(CheckChanges(changes));
    RETURN_IF_ERROR(CheckLayouts(txn));
    RETURN_IF_ERROR(CoverUses(batch.commit_changes()));
    ASSIGN_OR_RETURN(checked_.is_in_reach, AreDirectoriesInReach(txn));
    return std::move(checked_);
  }

 private:
  static Status Broken(std::string_view rule) {
    return Status::Error(ErrorCode::kInternal, "a change from a restricted mount {}", rule);
  }

  Status CheckCommand(const v1::QueuedChange& change) {
    if (change.command().empty()) return OkStatus();
    if (!command_.ParseFromString(change.command())) return Broken("cannot be parsed");
    if (!CheckTime(command_.time()).ok()) return Broken("has no valid time");
    bool is_own = true;
    const auto check = [&](const auto& request) {
      if constexpr (requires { request.caller(); }) {
        is_own = SpeaksFor(principal_.confinement(), request.caller());
      }
      const SessionId named = SessionIn(request);
      is_own = is_own && (named == SessionId() || named == session_);
    };
    if (command_.has_lock()) check(command_.lock());
    VisitMountOperation(command_, [&](const Operation&, const auto& request) { check(request); });
    const auto is_other = [&](uint64_t holder) { return holder != session_.value; };
    if (!is_own || std::ranges::any_of(command_.holders(), is_other)) {
      return Broken("names another user or session");
    }
    // No mount queues these, and the end of its session would not undo them.
    if (MakesUnnamed(command_.create()) ||
        (command_.has_lock() && (command_.lock().wait() || !HasOwnId(command_.lock())))) {
      return Broken("is reserved for the leader");
    }
    if (command_.has_commit_write() && !command_.commit_write().clear_set_id() &&
        !TellsOnlyOfReading(command_.commit_write()) && !KeepsSetId(principal_.confinement())) {
      return Broken("keeps the set-id bits of a file that it has written");
    }
    // A direct change of the session may give the name to another inode before the batch runs.
    const InodeId victim(command_.expected_victim());
    if (victim != InodeId()) RETURN_IF_ERROR(CheckCovered(victim));
    const CommandTargets targets = TargetsOf(command_);
    for (const NamedEntry& entry : targets.entries) RETURN_IF_ERROR(CheckCovered(entry.directory));
    if (targets.inode != InodeId()) RETURN_IF_ERROR(CheckCovered(targets.inode));
    if (!MakesInode(command_)) return OkStatus();
    // The id itself is checked when the batch is applied, against the ranges of the session.
    if (command_.layout_seed() != MixBits(command_.new_inode())) {
      return Broken("specifies its own data placement");
    }
    const bool is_file = command_.has_create() || S_ISREG(command_.make_node().mode());
    checked_.inodes.emplace(InodeId(command_.new_inode()), is_file);
    if (command_.has_layout_generation()) chosen_layouts_.emplace_back(command_.new_inode());
    return OkStatus();
  }

  bool HasOwnId(const v1::LockRequest& lock) const { return lock.id().session() == session_.value; }

  Status CheckChanges(const ChangeSet& changes) {
    for (const InodeChange& change : changes.inodes) {
      RETURN_IF_ERROR(CheckCovered(change.inode));
      if (!change.after || change.after->links == 0) continue;
      directories_.insert(S_ISDIR(change.after->mode) ? change.inode : change.after->parent);
    }
    return OkStatus();
  }

  // The reaper could not remove a file of a generation that its pool has not reached.
  Status CheckLayouts(const MetadataTransaction& txn) const {
    v1::Pool pool;
    for (const InodeId inode : chosen_layouts_) {
      ASSIGN_OR_RETURN(const auto file, FindInodeRow(txn, inode));
      if (!file || file->file().layout().generation() == 0) continue;
      const v1::Layout& layout = file->file().layout();
      if (pool.id() != layout.pool()) {
        ASSIGN_OR_RETURN(auto row, LoadRow<v1::Pool>(txn, schema::PoolKey(PoolId(layout.pool()))));
        pool = std::move(row).value_or(v1::Pool());
      }
      if (layout.generation() > pool.generation()) {
        return Broken("specifies its own data placement");
      }
    }
    return OkStatus();
  }

  // A use of any other inode is passed over. A mount may close a file that is long gone.
  Status CoverUses(const v1::CommitChangesRequest& request) {
    for (const v1::QueuedChange& change : request.changes()) {
      for (const v1::InodeUse& use : change.uses()) RETURN_IF_ERROR(Cover(InodeId(use.inode())));
    }
    return OkStatus();
  }

  Status CheckCovered(InodeId inode) {
    ASSIGN_OR_RETURN(const bool is_covered, Cover(inode));
    return is_covered ? OkStatus()
                      : Broken(fmt::format("modifies inode {} without a delegation", inode));
  }

  Result<bool> Cover(InodeId inode) {
    if (checked_.inodes.contains(inode)) return true;
    ASSIGN_OR_RETURN(const auto record, FindInodeRow(view_, inode));
    if (!record) return false;
    ASSIGN_OR_RETURN(const bool is_covered, IsCovered(inode, *record));
    if (is_covered) checked_.inodes.emplace(inode, IsRegularFile(*record));
    return is_covered;
  }

  // A new leader takes all files of a delegated directory for delegated, whoever owns them.
  Result<bool> IsCovered(InodeId inode, const v1::InodeRecord& record) const {
    if (IsDirectory(record)) return HasDelegationRow(inode.value);
    ASSIGN_OR_RETURN(const bool controls, check_.authorizer_.Controls(view_, principal_, record));
    if (!controls) return false;
    if (check_.leases_.IsDelegatedTo(session_, inode)) return true;
    // It does not know a removed file that is still open, nor those of a very large directory.
    if (record.attributes().links() == 0) {
      if (!HasDelegation()) return false;
      return IsHolder(view_, inode, session_);
    }
    if (!check_.leases_.HasUnlistedFiles(session_)) return false;
    return HasDelegationRow(record.parent());
  }

  // After an error of the store the batch is not refused for this.
  bool HasDelegation() const {
    return HasRows(view_, schema::DelegationPrefix(session_)).value_or(true);
  }

  Result<bool> HasDelegationRow(uint64_t directory) const {
    ASSIGN_OR_RETURN(const auto row,
                     view_.Get(schema::DelegationKey(session_, InodeId(directory))));
    return row.has_value();
  }

  Result<bool> AreDirectoriesInReach(const MetadataTransaction& txn) const {
    for (const InodeId directory : directories_) {
      ASSIGN_OR_RETURN(const auto record, FindInodeRow(txn, directory));
      if (!record) continue;
      ASSIGN_OR_RETURN(const bool reaches, check_.authorizer_.Reaches(txn, principal_, *record));
      if (!reaches) return false;
    }
    return true;
  }

  const BatchCheck& check_;
  const ReadView& view_;
  const Principal& principal_;
  const SessionId session_;
  v1::Command command_;  // It is kept for its memory.
  CheckedBatch checked_;
  std::vector<InodeId> chosen_layouts_;
  absl::flat_hash_set<InodeId> directories_;
};

Result<CheckedBatch> BatchCheck::Begin(const Principal& principal, const v1::Command& command) {
  const SessionId session(command.commit_changes().id().session());
  {
    absl::MutexLock lock(&mu_);
    if (!under_way_.insert(session).second) {
      return Fail(ErrorCode::kUnavailable, "session {} has another batch in progress", session);
    }
  }
  const std::unique_ptr<ReadView> view = state_.View();
  const CachedView cached(*view);
  Result<CheckedBatch> checked = Run(*this, cached, principal, session).Check(command);
  if (!checked) End(session);
  return checked;
}

void BatchCheck::End(SessionId session) {
  absl::MutexLock lock(&mu_);
  under_way_.erase(session);
}

}  // namespace cairn
