#include "tests/simulation/delegation/oracle.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/delegation/commands.h"
#include "metaserver/machine/apply/apply.h"
#include "metaserver/machine/apply/command_table.h"
#include "namespace/operations/delegable.h"
#include "namespace/rows/schema.h"
#include "tests/metaserver/machine/apply/walk.h"
#include "tests/metaserver/store/memory_store.h"

namespace cairn::delegation_simulation {

namespace {

RowChanges RowsOf(const ReadView& view, std::string_view prefix) {
  RowChanges rows;
  const Status status = view.Scan(prefix, prefix, [&](std::string_view key, std::string_view row) {
    rows.emplace(key, row);
    return true;
  });
  CAIRN_CHECK(status.ok());
  return rows;
}

bool ChangesTree(const v1::Command& command) {
  const CommandTargets targets = TargetsOf(command);
  return targets.inode != InodeId() || !targets.entries.empty();
}

// The model has no trash, whose marks on moved directories only the leader writes and reads.
RowChanges RowsWithoutTrashMarks(const ReadView& view, std::string_view prefix) {
  RowChanges rows = RowsOf(view, prefix);
  if (prefix != schema::kInodePrefix) return rows;
  for (auto& [key, row] : rows) {
    v1::InodeRecord record;
    CAIRN_CHECK(record.ParseFromString(row.value_or("")));
    record.clear_trash_hidden_from_exports();
    record.clear_trash_hidden_from_others();
    row = record.SerializeAsString();
  }
  return rows;
}

}  // namespace

void Oracle::Violate(const std::string& text) {
  if (violation_.empty()) violation_ = text;
}

void Oracle::FollowLog(const std::vector<LogEntry>& entries) {
  for (; followed_ < entries.size(); ++followed_) {
    v1::Command command;
    CAIRN_CHECK(command.ParseFromString(entries[followed_].command));
    OnEntry(command);
  }
}

void Oracle::OnEntry(const v1::Command& command) {
  const std::unique_ptr<ReadView> view = committed_->View();
  MetadataTransaction txn = MetadataTransaction::Begin(*view).value();
  const v1::Outcome outcome = ApplyCommand(command, txn);
  CAIRN_CHECK(committed_->Write(txn.Finish().value(), /*sync=*/false).ok());
  const auto code = static_cast<ErrorCode>(outcome.code());
  if (outcome.replayed() || code == ErrorCode::kStaleRequest ||
      code == ErrorCode::kUnknownSession) {
    return;
  }
  if (command.has_commit_changes()) {
    if (code != ErrorCode::kOk || outcome.differing_inode() != 0) {
      Violate("a batch has another outcome at the leader: " + outcome.message());
    }
    return OnBatch(command.commit_changes());
  }
  if (ChangesTree(command)) {
    const v1::RequestId* id = RequestIdOf(command);  // The leader releases orphans by itself.
    if (id != nullptr && !uncommitted_[SessionId(id->session())].empty()) {
      Violate("a direct change has overtaken queued ones: " + command.ShortDebugString());
    }
    if (id != nullptr && code == ErrorCode::kOk) OnSuccess(SessionId(id->session()));
    if (ApplyToReference(command) != code) {
      Violate("the leader has missed a mount's change: " + command.ShortDebugString());
    }
    return;
  }
  if (command.has_open_session()) {
    uncommitted_[SessionId(outcome.session())];
    client_ids_[SessionId(outcome.session())] = command.open_session().client_id();
    const RowChanges sessions = RowsOf(*committed_->View(), schema::kSessionPrefix);
    CAIRN_CHECK(reference_->Write(sessions, /*sync=*/false).ok());
    history_.push_back(reference_->View());
  }
  if (command.has_close_session()) {
    const SessionId session(outcome.session());
    lost_changes_ += uncommitted_[session].size();
    if (!uncommitted_[session].empty()) MountOf(session).unknown_losses.insert(session);
    uncommitted_.erase(session);
  }
  if (command.has_found_cluster() || command.has_close_session()) RebuildReference();
}

void Oracle::OnBatch(const v1::CommitChangesRequest& batch) {
  std::deque<v1::Command>& expected = uncommitted_[SessionId(batch.id().session())];
  for (const v1::QueuedChange& change : batch.changes()) {
    if (expected.empty() || expected.front().SerializeAsString() != change.command()) {
      return Violate("a mount's changes have not arrived in order and once");
    }
    expected.pop_front();
  }
}

ErrorCode Oracle::ApplyToReference(const v1::Command& command) {
  MetadataTransaction txn = MetadataTransaction::Begin(*history_.back()).value();
  txn.mutable_state().set_next_inode(UINT64_MAX);
  const Result<v1::Outcome> outcome = RunDelegable(command, txn);
  if (!outcome) return outcome.error().code();
  CAIRN_CHECK(reference_->Write(txn.TakeChanges(), /*sync=*/false).ok());
  history_.push_back(reference_->View());
  return ErrorCode::kOk;
}

void Oracle::RebuildReference() {
  reference_ = MakeMemoryStore();
  CAIRN_CHECK(reference_->Write(RowsOf(*committed_->View(), ""), /*sync=*/false).ok());
  const size_t first = history_.size();
  history_.push_back(reference_->View());
  for (const auto& [session, commands] : uncommitted_) {
    for (const v1::Command& command : commands) {
      if (ApplyToReference(command) != ErrorCode::kOk) Violate("a queued change cannot be made");
    }
  }
  // Nobody may see the steps in between.
  history_.erase(history_.begin() + static_cast<ptrdiff_t>(first), history_.end() - 1);
}

void Oracle::OnLocalChange(SessionId session, const v1::Command& command, ErrorCode code) {
  if (!uncommitted_.contains(session)) return Violate("a mount answers after its session's end");
  if (ApplyToReference(command) != code) {
    Violate("a mount has answered from outdated rows: " + command.ShortDebugString());
  }
  if (code != ErrorCode::kOk) return;
  OnSuccess(session);
  MountOf(session).has_unsynced_changes = true;
  ++local_changes_;
  uncommitted_[session].push_back(command);
}

void Oracle::OnFsync(SessionId session) {
  const auto found = uncommitted_.find(session);
  if (found != uncommitted_.end() && !found->second.empty()) Violate("fsync has left changes");
  OnSuccess(session);
  MountOf(session).has_unsynced_changes = false;
}

void Oracle::OnSuccess(SessionId session) {
  if (!MountOf(session).unknown_losses.empty()) Violate("a call has overtaken lost changes");
}

void Oracle::OnRefusal(SessionId session) {
  ++refusals_;
  if (!MountOf(session).has_unsynced_changes) Violate("a mount that has lost nothing refuses");
}

void Oracle::OnResume(SessionId session) {
  MountOf(session) = MountHistory();  // A halted mount has queued nothing under this session.
}

void Oracle::OnRead(SessionId session, size_t began, const Reading& reading,
                    const std::string& seen) {
  if (!uncommitted_.contains(session)) return;  // It may still show its own lost changes.
  for (size_t state = began; state < history_.size(); ++state) {
    if (reading(*history_[state]) == seen) return;
  }
  Violate(fmt::format("session {} saw [{}], and the truth is [{}]", session, seen,
                      reading(*history_.back())));
}

v1::Attributes Oracle::PickCommitted(uint64_t chance) const {
  const RowChanges inodes = RowsOf(*committed_->View(), schema::kInodePrefix);
  const auto back = static_cast<ptrdiff_t>(chance % std::min<size_t>(inodes.size(), 6));
  v1::InodeRecord record;
  CAIRN_CHECK(record.ParseFromString(std::next(inodes.rbegin(), back)->second.value()));
  return record.attributes();
}

void Oracle::CheckBooks() {
  const std::unique_ptr<ReadView> view = committed_->View();
  const std::string fault = testing::BooksWalk::FindFault(*view);
  if (!fault.empty()) Violate(fault);
  testing::PathTree rebuilt;
  if (!testing::ReplayFeed(*view, 0, rebuilt)) Violate("the feed has a wrong path");
  if (rebuilt != testing::BooksWalk::FindPaths(*view)) Violate("the feed gives another tree");
}

void Oracle::CheckEnd() {
  for (const std::string_view prefix : {"i", "d", "x"}) {
    if (RowsWithoutTrashMarks(*committed_->View(), prefix) !=
        RowsWithoutTrashMarks(*history_.back(), prefix)) {
      Violate("the leader's rows differ from what the mounts were told");
    }
  }
}

}  // namespace cairn::delegation_simulation
