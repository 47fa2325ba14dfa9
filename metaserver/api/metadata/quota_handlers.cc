// The requests by which a mount learns which quotas apply, and takes and returns allowances of them
// (decision 0046).
#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/machine/apply/apply.h"
#include "metaserver/machine/quotas/standing.h"
#include "namespace/rows/rows.h"
#include "permissions/access.h"

namespace cairn {
namespace {

Result<v1::FindQuotasResponse> FindQuotas(const ReadView& view,
                                          const v1::FindQuotasRequest& request) {
  if (request.owners_size() > 2) {
    return Fail(ErrorCode::kTooLarge, "the request lists more than two owners");
  }
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  ASSIGN_OR_RETURN(const v1::InodeRecord inode, LoadInode(view, InodeId(request.inode())));
  ASSIGN_OR_RETURN(const std::vector<QuotaAbove> above, FindQuotasAbove(view, PlaceOf(inode)));
  v1::FindQuotasResponse response;
  *response.mutable_quotas() = state.books().quotas();
  response.set_directory(PlaceOf(inode).value);
  for (const QuotaAbove& each : above) response.add_directories(each.quota.value);
  for (const uint64_t owner : request.owners()) {
    ASSIGN_OR_RETURN(const std::optional<Standing> standing, LoadStanding(view, {owner}));
    if (standing) response.add_owners(owner);
  }
  return response;
}

void HandleFindQuotas(const HandlerParts& parts,
                      const PendingRequest<v1::FindQuotasRequest, v1::FindQuotasResponse>& call) {
  call.Finish(FindQuotas(*parts.state.View(), call.request()));
}

// An allowance keeps others waiting, so a confined mount gets one only of what it could fill.
bool CouldFill(const Principal& principal, const v1::InodeRecord& inode,
               const std::vector<QuotaAbove>& above, QuotaId quota) {
  const v1::Attributes& attributes = inode.attributes();
  const auto id = static_cast<uint32_t>(quota.id());
  if (quota == QuotaId::OfUser(id)) {
    return IsDirectory(inode) ? principal.ActsAs(id) : id == attributes.uid();
  }
  if (quota == QuotaId::OfGroup(id)) {
    const bool is_member = !principal.is_local_user() || InGroup(principal.user(), id);
    return id == attributes.gid() || (IsDirectory(inode) && is_member);
  }
  return std::ranges::find(above, quota, &QuotaAbove::quota) != above.end();
}

Status KeepWhatItCouldFill(const HandlerParts& parts, const Principal& principal, InodeId id,
                           v1::ChangeAllowancesCommand& change) {
  const std::unique_ptr<ReadView> view = parts.state.View();
  ASSIGN_OR_RETURN(const v1::InodeRecord inode, LoadInode(*view, id));
  // A file stays writable through its descriptor, whatever its mode has become.
  const SessionId session(change.session());
  if (!principal.ActsAs(inode.attributes().uid()) &&
      !principal.May(inode.attributes(), kMayWrite) &&
      parts.leases.ModeOf(session, id) != v1::LEASE_WRITE && !parts.leases.Shares(session, id)) {
    return Status::Error(ErrorCode::kWouldBlock, "the session has no write lease on inode {}", id);
  }
  ASSIGN_OR_RETURN(const std::vector<QuotaAbove> above, FindQuotasAbove(*view, PlaceOf(inode)));
  auto& asked = *change.mutable_allowances();
  const auto is_foreign = [&](const v1::Allowance& each) {
    return !CouldFill(principal, inode, above, {each.quota()});
  };
  asked.erase(std::remove_if(asked.begin(), asked.end(), is_foreign), asked.end());
  return OkStatus();
}

// A grace that has not begun cannot end sooner than its length from now.
void SetLife(const Standing& standing, const v1::Time& now, v1::Allowance& allowance) {
  const v1::QuotaLimits& limits = standing.record.limits();
  uint64_t life_ms = UINT32_MAX;
  for (const RoomPart part : kRoomParts) {
    if (Room::From(limits.soft()).*part == 0) continue;
    const uint64_t left = standing.GraceLeftMs(part, now).value_or(limits.grace_seconds() * 1000);
    if (left == 0) continue;  // Nothing of this part was granted.
    life_ms = std::min(life_ms, left);
    allowance.set_life_ms(static_cast<uint32_t>(life_ms));
  }
}

Result<v1::AllowancesResponse> DescribeAllowances(const ReadView& view, const v1::Time& now,
                                                  const v1::ChangeAllowancesCommand& change) {
  v1::AllowancesResponse response;
  for (const v1::Allowance& asked : change.allowances()) {
    const QuotaId quota{asked.quota()};
    ASSIGN_OR_RETURN(const std::optional<Standing> standing, LoadStanding(view, quota));
    if (!standing) continue;
    const std::string key = schema::AllowanceKey(SessionId(change.session()), quota);
    ASSIGN_OR_RETURN(const auto row, LoadRow<v1::AllowanceRecord>(view, key));
    v1::Allowance& allowance = *response.add_allowances();
    allowance.set_quota(quota.value);
    *allowance.mutable_granted() = row ? row->granted() : asked.released();
    *allowance.mutable_released() = row ? row->released() : asked.released();
    SetLife(*standing, now, allowance);
  }
  return response;
}

// Every write that meets a full quota asks, so a refusal takes no entry in the log.
Status TryOut(const HandlerParts& parts, v1::Command command) {
  const std::unique_ptr<ReadView> view = parts.state.View();
  ASSIGN_OR_RETURN(MetadataTransaction txn, MetadataTransaction::Begin(*view));
  *command.mutable_time() = parts.state.Now();
  const v1::Outcome outcome = ApplyCommand(command, txn);
  parts.quotas.Follow(SessionId(), outcome);
  return {static_cast<ErrorCode>(outcome.code()), outcome.message()};
}

Status RestrictAllowances(const HandlerParts& parts, const Principal& principal,
                          const v1::TakeAllowancesRequest& request, v1::Command& command) {
  v1::ChangeAllowancesCommand& change = *command.mutable_change_allowances();
  if (principal.is_confined()) {
    RETURN_IF_ERROR(KeepWhatItCouldFill(parts, principal, InodeId(request.inode()), change));
  }
  change.set_only_needed(std::ranges::any_of(change.allowances(), [&](const v1::Allowance& each) {
    return parts.quotas.IsContended({each.quota()});
  }));
  return TryOut(parts, command);
}

// The reply must not tell of quotas that the session has nothing of.
Status RestrictAllowances(const HandlerParts& parts, const Principal&,
                          const v1::ReturnAllowancesRequest& request, v1::Command& command) {
  const std::unique_ptr<ReadView> view = parts.state.View();
  auto& returned = *command.mutable_change_allowances()->mutable_allowances();
  const auto is_not_held = [&](const v1::Allowance& each) {
    const std::string key = schema::AllowanceKey(SessionId(request.session()), {each.quota()});
    return !view->Get(key).value_or(std::nullopt);
  };
  returned.erase(std::remove_if(returned.begin(), returned.end(), is_not_held), returned.end());
  for (v1::Allowance& each : returned) each.clear_granted();
  return OkStatus();
}

template <typename Request>
void HandleAllowances(const HandlerParts& parts,
                      const PendingRequest<Request, v1::AllowancesResponse>& call) {
  const Request& request = call.request();
  if (request.allowances_size() > kMaxAllowancesPerRequest) {
    return call.Fail(Status::Error(ErrorCode::kTooLarge,
                                   "too many quota reservations in one request: {} (limit {})",
                                   request.allowances_size(), kMaxAllowancesPerRequest));
  }
  v1::Command command;
  v1::ChangeAllowancesCommand& change = *command.mutable_change_allowances();
  change.set_session(call.session().value);
  *change.mutable_allowances() = request.allowances();
  const Status allowed = RestrictAllowances(parts, call.principal(), request, command);
  if (!allowed.ok()) return call.Fail(allowed);
  if (change.allowances().empty()) return call.Reply({});
  auto reply = [&parts, call, change](const Result<v1::Outcome>& outcome) {
    if (!outcome) return call.Fail(outcome.error());
    call.Finish(DescribeAllowances(*parts.state.View(), parts.state.Now(), change));
  };
  parts.proposer.Propose(std::move(command), std::move(reply));
}

}  // namespace

void RegisterQuotaHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::METADATA_FIND_QUOTAS, Effect::kQuery, HandleFindQuotas);
  pipeline.Serve(v1::METADATA_TAKE_ALLOWANCES, Effect::kWrite,
                 &HandleAllowances<v1::TakeAllowancesRequest>);
  pipeline.Serve(v1::METADATA_RETURN_ALLOWANCES, Effect::kSession,
                 &HandleAllowances<v1::ReturnAllowancesRequest>);
}

}  // namespace cairn
