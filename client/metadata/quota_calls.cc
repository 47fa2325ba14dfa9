#include "client/metadata/quota_calls.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "common/backoff.h"
#include "common/call_trace.h"

namespace cairn::client {
namespace {

constexpr Duration kReturnTime = std::chrono::seconds(3);
// A change needs at most three. More show that the quotas keep changing, and the leader decides.
constexpr int kMostPreparations = 6;

Result<QuotaIds> FetchQuotas(MetadataClient& metadata, const QuotaNeed& need, Deadline deadline) {
  Allowances& allowances = metadata.session().allowances();
  if (std::optional<QuotaIds> known = allowances.QuotasOf(need)) return *std::move(known);
  v1::FindQuotasRequest request;
  request.set_session(need.session.value);
  request.set_inode(need.inode.value);
  request.add_owners(QuotaId::OfUser(need.uid).value);
  request.add_owners(QuotaId::OfGroup(need.gid).value);
  const uint64_t ticket = allowances.Ticket();
  // A directory above may have been moved by a change that is still queued.
  RETURN_IF_ERROR(metadata.delegation().Flush(deadline));
  ASSIGN_OR_RETURN(const auto reply, metadata.Query<v1::FindQuotasResponse>(
                                         v1::METADATA_FIND_QUOTAS, request, deadline));
  allowances.Hear(need.session, reply.quotas());
  allowances.Learn(ticket, request, reply);
  QuotaIds quotas;
  for (const uint64_t quota : reply.directories()) quotas.push_back({quota});
  for (const uint64_t quota : reply.owners()) quotas.push_back({quota});
  return quotas;
}

}  // namespace

Result<Charge> SpendAllowance(MetadataClient& metadata, const QuotaNeed& need, Deadline deadline) {
  Session& session = metadata.session();
  Allowances& allowances = session.allowances();
  ASSIGN_OR_RETURN(QuotaIds quotas, FetchQuotas(metadata, need, deadline));
  Status cause(ErrorCode::kBusy, "its quota allowances were recalled repeatedly");
  // A removed file counts for its owner until the leader has heard that it is closed.
  bool may_free_space = session.HasPendingCloses();
  for (Backoff backoff; !deadline.Passed();) {
    RETURN_IF_ERROR(session.CheckAlive(need.session, need.inode));
    if (std::optional<Charge> charge = allowances.TrySpend(need, quotas)) return *std::move(charge);
    const ScopedWait waiting(WaitCause::kQuota);
    const uint64_t ticket = allowances.Ticket();
    const v1::TakeAllowancesRequest request = allowances.RequestFor(need, quotas);
    RETURN_IF_ERROR(metadata.delegation().Flush(deadline));
    const BootTime sent = SystemClock().Now();
    const auto reply =
        metadata.QueryOnce<v1::AllowancesResponse>(v1::METADATA_TAKE_ALLOWANCES, request, deadline);
    if (reply) {
      std::optional<Charge> charge =
          allowances.OnGrant(ticket, sent, request, *reply, need, quotas);
      if (charge) return *std::move(charge);
      continue;
    }
    cause = reply.error();
    if (cause.code() == ErrorCode::kUnknownSession) session.Lost(need.session);
    if (cause.code() == ErrorCode::kQuotaExceeded && std::exchange(may_free_space, false)) {
      session.FlushCloses(deadline);
      continue;
    }
    if (cause.code() != ErrorCode::kBusy) return Fail(std::move(cause));
    if (!backoff.Sleep(deadline)) break;
  }
  return Fail(ErrorCode::kQuotaExceeded, "inode {}: {}", need.inode, cause.message());
}

Result<bool> FetchHaveSameQuotas(MetadataClient& metadata, InodeId a, InodeId b,
                                 Deadline deadline) {
  Session& session = metadata.session();
  if (const std::optional<bool> same = session.allowances().HaveSameQuotas(a, b)) return *same;
  const auto fetch = [&](InodeId directory) {
    return FetchQuotas(metadata, {session.Current(), directory, directory, 0, 0, {}}, deadline);
  };
  ASSIGN_OR_RETURN(const QuotaIds of_a, fetch(a));
  ASSIGN_OR_RETURN(const QuotaIds of_b, fetch(b));
  return of_a == of_b;
}

void ReturnAllowances(MetadataClient& metadata) {
  Allowances& allowances = metadata.session().allowances();
  const v1::ReturnAllowancesRequest request = allowances.TakeReturns();
  const Deadline deadline = Deadline::After(kReturnTime);
  if (request.allowances().empty() || !metadata.delegation().Flush(deadline).ok()) return;
  const auto reply =
      metadata.QueryOnce<v1::AllowancesResponse>(v1::METADATA_RETURN_ALLOWANCES, request, deadline);
  if (reply) allowances.OnReturned(SessionId(request.session()), *reply);
}

// ---- QuotaGate ----

Admission QuotaGate::Admit(SessionId session, const ChangeSet& changes) {
  for (const InodeChange& change : changes.inodes) {
    if (!change.after) continue;
    const Admission admission =
        change.before ? AdmitChanged(session, change, changes) : AdmitNew(session, change);
    if (admission != Admission::kHere) return admission;
  }
  return Admission::kHere;
}

Admission QuotaGate::Lack(const QuotaNeed& need) {
  lacking_ = need;
  return preparations_ < kMostPreparations ? Admission::kLater : Admission::kAtLeader;
}

Admission QuotaGate::AdmitNew(SessionId session, const InodeChange& change) {
  Allowances& allowances = metadata_.session().allowances();
  const InodeSummary& made = *change.after;
  const QuotaNeed need{session, made.parent, made.parent, made.uid, made.gid, {.inodes = 1}};
  const bool is_prepared = lacking_.session == session && lacking_.directory == made.parent &&
                           lacking_.uid == made.uid && lacking_.gid == made.gid;
  if (!charge_ || !is_prepared) charge_ = allowances.TrySpend(need);
  if (!charge_) return Lack(need);
  if (S_ISDIR(made.mode)) allowances.NoteNewDirectory(change.inode, made.parent);
  return Admission::kHere;
}

// Only the leader can judge what comes under another quota.
Admission QuotaGate::AdmitChanged(SessionId session, const InodeChange& change,
                                  const ChangeSet& changes) {
  const Allowances& allowances = metadata_.session().allowances();
  const InodeSummary& before = *change.before;
  const InodeSummary& after = *change.after;
  const auto look_up = [&](InodeId directory) {
    return Lack({session, directory, directory, after.uid, after.gid, {}});
  };
  for (const auto& [was, is] :
       {std::pair(QuotaId::OfUser(before.uid), QuotaId::OfUser(after.uid)),
        std::pair(QuotaId::OfGroup(before.gid), QuotaId::OfGroup(after.gid))}) {
    const std::optional<bool> has_quota = was == is ? false : allowances.HasQuota(is);
    if (!has_quota) return Lack({session, change.inode, InodeId(), after.uid, after.gid, {}});
    if (*has_quota) return Admission::kAtLeader;
  }
  const auto added = std::ranges::find(changes.added_names, change.inode, &NameChange::inode);
  if (added == changes.added_names.end()) return Admission::kHere;
  const auto removed = std::ranges::find(changes.removed_names, change.inode, &NameChange::inode);
  const InodeId from = removed == changes.removed_names.end() ? before.parent : removed->directory;
  const std::optional<bool> same = allowances.HaveSameQuotas(from, added->directory);
  if (same) return *same ? Admission::kHere : Admission::kAtLeader;
  return look_up(preparations_ % 2 == 0 ? added->directory : from);
}

Status QuotaGate::Prepare(Deadline deadline) {
  ++preparations_;
  charge_.reset();
  Result<Charge> charge = SpendAllowance(metadata_, lacking_, deadline);
  if (charge) {
    if (!lacking_.room.empty()) charge_ = *std::move(charge);
    return OkStatus();
  }
  const ErrorCode code = charge.error().code();
  if (code == ErrorCode::kQuotaExceeded || IsTransient(code)) return charge.error();
  preparations_ = kMostPreparations;
  return OkStatus();
}

}  // namespace cairn::client
