// Saves and restores the session and its parts for a handover (decision 0072).
#include <chrono>
#include <ranges>
#include <tuple>
#include <utility>

#include "cairn/v1/crash_state.pb.h"
#include "client/metadata/delegation.h"
#include "client/metadata/session.h"
#include "client/metadata/transactions.h"
#include "common/cluster_version.h"
#include "common/hash.h"
#include "namespace/mount_rules.h"
#include "rpc/handover_fields.h"

namespace cairn::client {

// ---- The session ----

Status Session::Save(v1::SavedSession& saved) {
  if (HasPendingCloses() || opens_.unreported() > 0) {
    return {ErrorCode::kBusy, "opens and closes are still being reported to the leader"};
  }
  RETURN_IF_ERROR(delegation_->CheckReturned());
  Describe(saved);
  names_.Save(*saved.mutable_names());
  const absl::MutexLock lock(&mu_);
  return opening_ ? Status(ErrorCode::kBusy, "the session is being opened") : OkStatus();
}

void Session::Describe(v1::SavedSession& saved) {
  delegation_->Save(saved);
  leader_->Save(saved);
  opens_.Save(saved);
  allowances_.Save(*saved.mutable_allowances());
  losses_.Save(*saved.mutable_losses());
  saved.set_cluster_version(cluster_version_);
  // Background work may take some more numbers before the process is replaced.
  constexpr uint64_t kSpareNumbers = 1000;
  saved.set_next_request(numbers_.SkipTo(0) + kSpareNumbers);
  const absl::MutexLock lock(&mu_);
  saved.set_client_id(client_id_);
  saved.set_id(current_.value);
  saved.set_cluster_id(cluster_id_);
  saved.set_heard(SaveTime(heard_));
  if (export_rule_) *saved.mutable_export_rule() = *export_rule_;
}

void Session::Restore(const v1::SavedSession& saved) {
  const SessionId session(saved.id());
  leader_->Restore(saved);
  opens_.Restore(saved);
  allowances_.Restore(session, saved.allowances());
  names_.Restore(saved.names());
  losses_.Restore(saved.losses());
  numbers_.SkipTo(saved.next_request());
  cluster_version_ = saved.cluster_version();
  {
    const absl::MutexLock lock(&mu_);
    current_ = session;
    cluster_id_ = saved.cluster_id();
    heard_ = RestoreTime(saved.heard());
    if (saved.has_export_rule()) export_rule_ = saved.export_rule();
  }
  delegation_->Restore(saved);
}

// The reply sets the clock that stamps writes, and says whether the disks are nearly full.
void Session::Continue() {
  UpdateActivity();
  Renew();
  thread_ = std::thread([this] { RunRenewalLoop(); });
}

Status Session::Reclaim(SessionId session, Deadline deadline) {
  if (Current() == session) RETURN_IF_ERROR(OpenAgain(deadline, session));
  if (Current() == session) return OkStatus();
  return {ErrorCode::kUnknownSession, "the leader has ended it"};
}

void Session::Abandon(SessionId session) {
  {
    const absl::MutexLock lock(&mu_);
    // Reclaim() may have opened the next session, and a new leader finds that by its client id.
    if (current_ == session || current_ == SessionId()) client_id_ = RandomHex(16);
    check_soon_ = true;
  }
  Lost(session);
}

void Session::Fence(SessionId session, const std::set<InodeId>& intact_files, bool awaits_leader) {
  constexpr Duration kCloseTime = std::chrono::seconds(5);
  // An older leader would not fence it. The session then ends like that of any silent mount.
  if (session == SessionId() || cluster_version_ < kSharedHostsClusterVersion) return;
  v1::CloseSessionRequest request;
  request.set_session(session.value);
  request.set_has_crashed(true);
  SaveInodes(intact_files | std::views::take(kMaxCrashFiles), request.mutable_intact_files());
  for (const LossLog::PendingMark& pending : losses_.ListPendingMarks()) {
    if (std::cmp_equal(request.lost_files_size(), kMaxCrashFiles)) break;
    if (!pending.mark.has_crashed()) continue;
    v1::LostFile& lost = *request.add_lost_files();
    lost.set_inode(pending.file.value);
    lost.set_generation(pending.mark.generation());
  }
  {
    const absl::MutexLock lock(&mu_);
    fence_ = std::move(request);
  }
  if (awaits_leader) std::ignore = SendFence(Deadline::After(kCloseTime));
}

Status Session::SendFence(Deadline deadline) {
  absl::ReleasableMutexLock copying(&mu_);
  if (!fence_) return OkStatus();
  const v1::CloseSessionRequest request = *fence_;
  copying.Release();
  const auto closed =
      leader_->Fetch<v1::CloseSessionResponse>(v1::METADATA_CLOSE_SESSION, request, deadline);
  if (!closed && IsTransient(closed.error().code())) return closed.error();
  const absl::MutexLock lock(&mu_);
  fence_.reset();
  return OkStatus();
}

// ---- Its parts ----

void LeaderChannel::Save(v1::SavedSession& saved) {
  const absl::MutexLock lock(&mu_);
  *saved.mutable_metaservers() = leader_answer_;
  saved.set_leader(current_->address().ToString());
}

void LeaderChannel::Restore(const v1::SavedSession& saved) {
  const Result<Address> leader = ParseAddress(saved.leader(), /*default_port=*/0);
  const absl::MutexLock lock(&mu_);
  leader_answer_ = saved.metaservers();
  if (!leader_answer_.members().empty()) members_.SetMembers(leader_answer_.members());
  if (leader && members_.Knows(*leader)) current_ = channels_->Get(*leader);
}

Status Delegation::CheckReturned() {
  const absl::MutexLock lock(&mu_);
  FollowSession();
  if (!state_.is_active() && state_.IsSettled()) return OkStatus();
  return {ErrorCode::kBusy, "queued changes are not committed yet"};
}

void Delegation::Save(v1::SavedSession& saved) {
  const absl::MutexLock lock(&mu_);
  saved.set_queues_no_changes(state_.is_disabled());
  SaveInodes(lost_inodes_, saved.mutable_unreported_lost_changes());
}

void Delegation::Restore(const v1::SavedSession& saved) {
  const absl::MutexLock lock(&mu_);
  FollowSession();
  if (saved.queues_no_changes()) state_.Disable();
  RestoreInodes(saved.unreported_lost_changes(), lost_inodes_);
}

void OpenRegistry::Save(v1::SavedSession& saved) const {
  const absl::MutexLock lock(&mu_);
  SaveInodes(extended_, saved.mutable_ending_intents());
  SaveInodes(tainted_, saved.mutable_tainted_intents());
}

void OpenRegistry::Restore(const v1::SavedSession& saved) {
  Reset(SessionId(saved.id()));
  const absl::MutexLock lock(&mu_);
  RestoreInodes(saved.ending_intents(), extended_);
  RestoreInodes(saved.tainted_intents(), tainted_);
}

void Allowances::Save(v1::SavedAllowances& saved) const {
  const absl::MutexLock lock(&mu_);
  saved.mutable_summary()->set_epoch(epoch_);
  saved.mutable_summary()->set_count(any_ ? 1 : 0);
  for (const auto& [quota, account] : accounts_) {
    (*saved.mutable_granted())[quota.value] = account.granted.ToAmount();
  }
}

void Allowances::Restore(SessionId session, const v1::SavedAllowances& saved) {
  BeginSession(session);
  Hear(session, saved.summary());
  const absl::MutexLock lock(&mu_);
  for (const auto& [quota, granted] : saved.granted()) {
    Account& account = accounts_[QuotaId{quota}];
    account.granted = Room::From(granted);
    account.GiveUpRest();
  }
}

void KnownNames::Save(v1::SavedNames& saved) const {
  const absl::MutexLock lock(&mu_);
  // Of the inodes that have had one name, the present owner comes last.
  for (const bool is_current : {false, true}) {
    for (const auto& [inode, place] : places_) {
      if ((Find(place.parent, place.name) == inode) != is_current) continue;
      v1::SavedNames::Name& name = *saved.add_names();
      name.set_inode(inode.value);
      name.set_parent(place.parent.value);
      name.set_name(place.name);
      name.set_kind(static_cast<uint32_t>(place.kind));
    }
  }
  SaveInodes(queues_, saved.mutable_queues());
}

void KnownNames::SaveAncestry(InodeId inode, v1::SavedNames& saved) const {
  const absl::MutexLock lock(&mu_);
  for (auto known = places_.find(inode); known != places_.end();) {
    const Place& place = known->second;
    v1::SavedNames::Name& name = *saved.add_names();
    name.set_inode(known->first.value);
    name.set_parent(place.parent.value);
    name.set_name(place.name);
    name.set_kind(static_cast<uint32_t>(place.kind));
    if (queues_.contains(place.parent)) saved.add_queues(place.parent.value);
    known = places_.find(place.parent);
  }
}

void KnownNames::Restore(const v1::SavedNames& saved) {
  const absl::MutexLock lock(&mu_);
  for (const v1::SavedNames::Name& name : saved.names()) {
    Move(InodeId(name.inode()), InodeId(name.parent()), name.name(),
         static_cast<Kind>(name.kind()));
  }
  sweep_at_ = std::max(sweep_at_, places_.size() + 1);
  RestoreInodes(saved.queues(), queues_);
}

void LossLog::Save(v1::SavedLosses& saved) const {
  const auto save_all = [](const std::map<uint64_t, Loss>& losses, auto* list) {
    for (const auto& [number, loss] : losses) {
      v1::SavedLosses::Loss& each = *list->Add();
      each.set_number(number);
      SaveInodes(loss.ancestry, each.mutable_ancestry());
      each.set_path(loss.path);
      *each.mutable_error() = SaveStatus(loss.error);
      each.set_is_marked(loss.is_marked);
      each.mutable_users()->Add(loss.users.begin(), loss.users.end());
    }
  };
  const absl::MutexLock lock(&mu_);
  save_all(losses_, saved.mutable_losses());
  save_all(removed_losses_, saved.mutable_removed_losses());
  for (const auto& [inode, number] : numbers_) (*saved.mutable_numbers())[inode.value] = number;
  SaveInodes(untold_, saved.mutable_untold());
  SaveInodes(removed_files_, saved.mutable_removed_files());
  for (const auto& [file, pending] : pending_marks_) {
    v1::SavedLosses::Mark& mark = *saved.add_pending_marks();
    mark.set_file(file.value);
    mark.set_loss(pending.loss);
    *mark.mutable_mark() = pending.mark;
  }
  for (const auto& [listener, heard] : heard_) {
    v1::SavedLosses::Listener& each = *saved.add_listeners();
    each.set_who(listener.first);
    each.set_inode(listener.second.value);
    each.set_heard(heard);
  }
  saved.set_newest(newest_);
  saved.set_newest_of_changes(newest_of_changes_);
  *saved.mutable_next_report() = next_report_;
  if (unanswered_) *saved.mutable_unanswered() = *unanswered_;
  saved.set_reported_through(reported_through_);
}

void LossLog::Restore(const v1::SavedLosses& saved) {
  const auto restore_all = [](const auto& list, std::map<uint64_t, Loss>& losses) {
    for (const v1::SavedLosses::Loss& each : list) {
      Loss& loss = losses[each.number()];
      RestoreInodes(each.ancestry(), loss.ancestry);
      loss.path = each.path();
      loss.error = RestoreStatus(each.error());
      loss.is_marked = each.is_marked();
      loss.users.assign(each.users().begin(), each.users().end());
    }
  };
  const absl::MutexLock lock(&mu_);
  restore_all(saved.losses(), losses_);
  restore_all(saved.removed_losses(), removed_losses_);
  for (const auto& [inode, number] : saved.numbers()) numbers_[InodeId(inode)] = number;
  RestoreInodes(saved.untold(), untold_);
  RestoreInodes(saved.removed_files(), removed_files_);
  for (const v1::SavedLosses::Mark& mark : saved.pending_marks()) {
    pending_marks_[InodeId(mark.file())] = {InodeId(mark.file()), mark.loss(), mark.mark()};
  }
  for (const v1::SavedLosses::Listener& each : saved.listeners()) {
    heard_[{each.who(), InodeId(each.inode())}] = each.heard();
  }
  newest_ = saved.newest();
  newest_of_changes_ = saved.newest_of_changes();
  next_report_ = saved.next_report();
  if (saved.has_unanswered()) unanswered_ = saved.unanswered();
  reported_through_ = saved.reported_through();
}

Status Transactions::Save(v1::SavedLocks& saved) {
  const absl::MutexLock lock(&mu_);
  if (ending_ > 0) return {ErrorCode::kBusy, "the locks of a transaction are being released"};
  for (const auto& [owner, holdings] : owners_) {
    *saved.add_transaction_owners() = Describe(owner, holdings);
  }
  return OkStatus();
}

v1::SavedLocks::TransactionOwner Transactions::Describe(uint64_t owner, const Holdings& holdings) {
  v1::SavedLocks::TransactionOwner saved;
  saved.set_owner(owner);
  saved.set_session(holdings.session.value);
  saved.set_last_job(holdings.last_job.value);
  saved.set_is_unsure(holdings.is_unsure);
  return saved;
}

void Transactions::Record(uint64_t owner, const Holdings* holdings) {
  constexpr int kField = v1::CrashState::kTransactionOwnersFieldNumber;
  if (records_ == nullptr) return;
  holdings == nullptr ? records_->Erase(kField, owner)
                      : records_->Put(kField, owner, Describe(owner, *holdings));
}

void Transactions::Restore(const v1::SavedLocks& saved) {
  const absl::MutexLock lock(&mu_);
  for (const v1::SavedLocks::TransactionOwner& each : saved.transaction_owners()) {
    owners_[each.owner()] = {.session = SessionId(each.session()),
                             .last_job = InodeId(each.last_job()),
                             .is_unsure = each.is_unsure()};
    Record(each.owner(), &owners_[each.owner()]);
  }
}

}  // namespace cairn::client
