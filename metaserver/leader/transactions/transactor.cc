#include "metaserver/leader/transactions/transactor.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "metaserver/machine/apply/command_table.h"
#include "metaserver/machine/apply/observers.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "metaserver/machine/transactions/request_check.h"
#include "metaserver/store/cached_view.h"

namespace cairn {
namespace {

constexpr int kMostTransactionTries = 8;
constexpr int kMostTransactionReads = 64;

std::vector<InodeId> InodesReadFor(const Footprint& footprint) {
  std::vector<InodeId> inodes;
  std::ranges::set_union(footprint.directories, footprint.files, std::back_inserter(inodes));
  return inodes;
}

Status NoLongerWanted() {
  return {ErrorCode::kDeadlineExceeded, "the transaction timed out waiting for other mounts"};
}

}  // namespace

void Transactor::Run(v1::TransactCommand transact, std::function<bool()> is_wanted, Done done) {
  const bool only_reads = IsReadOnly(transact.request());
  const Term term = parts_.state.ServingTerm();
  if (term == Term()) return done(Fail(NotLeaderError()));
  const auto pending =
      std::make_shared<Pending>(Pending{{}, term, std::move(is_wanted), std::move(done)});
  *pending->command.mutable_transact() = std::move(transact);
  only_reads ? Read(pending) : void(Prepare(pending));
}

Result<v1::Outcome> Transactor::Try(Pending& pending, Footprint& footprint) const {
  const std::unique_ptr<ReadView> view = parts_.state.View();
  const CachedView cached(*view);
  ASSIGN_OR_RETURN(MetadataTransaction txn, MetadataTransaction::Begin(cached));
  *pending.command.mutable_time() = parts_.state.Now();
  // A step may depend on how the observers react to an earlier one, as a job does. That is
  // rare, so only a try that follows a refusal pays for them.
  std::optional<CommandObservers> observers;
  if (pending.tries > 0) observers.emplace(txn, pending.command);
  return RunTransaction(pending.command, txn, footprint);
}

// The view that answers is taken after mounts have committed all that they had of what it reads
// (rule T2). Only a view tells what that is, so there are at least two.
void Transactor::Read(const PendingPtr& pending) {
  const auto again = [this, pending] { Read(pending); };
  for (; pending->tries < kMostTransactionReads; ++pending->tries) {
    Footprint footprint;
    const Result<v1::Outcome> outcome = Try(*pending, footprint);
    std::vector<InodeId> unsettled = InodesReadFor(footprint);
    std::erase_if(unsettled, [&](InodeId inode) { return pending->settled.contains(inode); });
    if (unsettled.empty()) return pending->done(MemberOf(outcome, &v1::Outcome::transacted));
    if (!pending->is_wanted()) return pending->done(Fail(NoLongerWanted()));
    if (parts_.leases.DeferIfDelegated(SessionId(), unsettled, again)) return;
    for (const InodeId inode : unsettled) {
      pending->settled.insert(inode);
      if (!parts_.leases.AnotherWrites(SessionId(), inode) ||
          MetaBugIs(MetaBug::kTagIgnoresWriter)) {
        continue;
      }
      return parts_.leases.AskWriter(SessionId(), inode, /*settle=*/true,
                                     [again](const v1::RecallAnswer&) { again(); });
    }
  }
  pending->done(Fail(ErrorCode::kBusy, "the files of the transaction keep changing"));
}

// Only the log says that a transaction has failed, because an earlier try of the same request may
// still be on its way, and succeed (rule T3).
InodeId Transactor::Prepare(const PendingPtr& pending) {
  if (!pending->is_wanted()) {
    pending->done(Fail(NoLongerWanted()));
    return {};
  }
  Footprint footprint;
  if (!HasReply(*parts_.state.View(), pending->command)) (void)Try(*pending, footprint);
  const auto again = [this, pending] { Prepare(pending); };
  if (parts_.leases.DeferIfDelegated(SessionId(), InodesReadFor(footprint), again)) return {};
  if (const InodeId taken = TakeTurn(pending, footprint.victims); taken != InodeId()) return taken;
  const InodeId first = footprint.victims.empty() ? InodeId() : *footprint.victims.begin();
  parts_.leases.BeginRemoval(SessionId(), {footprint.held.begin(), footprint.held.end()},
                             [this, pending, footprint](LeaseTable::Change change) {
                               Propose(pending, footprint, std::move(change));
                             });
  return first;
}

// Nobody new opens a victim from the look at its holders until its name is gone (rule C11).
void Transactor::Propose(const PendingPtr& pending, const Footprint& footprint,
                         LeaseTable::Change change) {
  const Term term = parts_.state.ServingTerm();
  if (term != pending->term || !pending->is_wanted()) {
    pending->done(Fail(term != pending->term ? NotLeaderError() : NoLongerWanted()));
    return EndTurn(footprint.victims);
  }
  v1::Command command = pending->command;
  command.set_only_in_term(term.value);
  v1::TransactCommand& transact = *command.mutable_transact();
  for (const InodeId inode : footprint.directories) transact.add_directories(inode.value);
  for (const InodeId inode : footprint.held) transact.add_held(inode.value);
  std::vector<InodeId> maybe_open;
  for (const InodeId inode : footprint.victims) {
    v1::TransactCommand::Victim& victim = *transact.add_victims();
    victim.set_inode(inode.value);
    for (SessionId holder : parts_.leases.PresumedHolders(inode)) victim.add_holders(holder.value);
    for (SessionId holder : parts_.sessions.BeginRemoval(inode)) victim.add_holders(holder.value);
    if (!victim.holders().empty()) maybe_open.push_back(inode);
  }
  const auto follow = [this, pending, victims = footprint.victims,
                       maybe_open](const Result<v1::Outcome>& outcome) {
    for (const InodeId inode : maybe_open) parts_.orphans.ReleaseStrangers(inode);
    for (const InodeId inode : victims) parts_.sessions.EndRemoval(inode);
    const bool is_busy = !outcome && outcome.error().code() == ErrorCode::kBusy;
    const bool tries_again = is_busy && ++pending->tries < kMostTransactionTries;
    if (!tries_again) pending->done(MemberOf(outcome, &v1::Outcome::transacted));
    EndTurn(victims);
    if (tries_again) Prepare(pending);
  };
  parts_.proposer.Propose(std::move(command), follow, std::move(change));
}

InodeId Transactor::TakeTurn(const PendingPtr& pending, const std::set<InodeId>& victims) {
  absl::MutexLock lock(&mu_);
  for (const InodeId victim : victims) {
    const auto line = lines_.find(victim);
    if (line == lines_.end()) continue;
    line->second.push_back(pending);
    return victim;
  }
  for (const InodeId victim : victims) lines_.try_emplace(victim);
  return {};
}

// Once one of those who wait has the next victim, the others line up behind it untried.
void Transactor::EndTurn(const std::set<InodeId>& victims) {
  std::deque<PendingPtr> waiting;
  {
    absl::MutexLock lock(&mu_);
    for (const InodeId victim : victims) {
      std::ranges::move(lines_.extract(victim).mapped(), std::back_inserter(waiting));
    }
  }
  while (!waiting.empty()) {
    const PendingPtr next = std::move(waiting.front());
    waiting.pop_front();
    const InodeId victim = Prepare(next);
    absl::MutexLock lock(&mu_);
    const auto line = lines_.find(victim);
    if (line == lines_.end()) continue;
    line->second.insert(line->second.begin(), waiting.begin(), waiting.end());
    return;
  }
}

}  // namespace cairn
