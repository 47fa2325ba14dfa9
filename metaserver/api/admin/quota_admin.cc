#include "metaserver/api/admin/quota_admin.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/cluster_version.h"
#include "common/logging.h"
#include "metaserver/machine/quotas/quota_status.h"
#include "metaserver/machine/usage/readiness.h"
#include "namespace/rows/find_inode.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

using SetQuotaCall = Call<v1::SetQuotaRequest, v1::SetQuotaResponse>;

constexpr uint32_t kMostQuotasListed = 1000;

Result<QuotaId> QuotaNamedBy(const ReadView& view, const v1::QuotaSubject& subject) {
  const bool of_users = subject.kind() == v1::QuotaSubject::DEFAULT_USER;
  if (of_users || subject.kind() == v1::QuotaSubject::DEFAULT_GROUP) {
    ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
    if (state.cluster_version() < kDefaultQuotasClusterVersion) {
      return Fail(ErrorCode::kNotSupported,
                  "default quotas need cluster version 4: run 'cairn upgrade finalize'");
    }
    return QuotaId::DefaultOf(of_users ? QuotaId::Kind::kUser : QuotaId::Kind::kGroup);
  }
  if (subject.kind() == v1::QuotaSubject::DIRECTORY) {
    ASSIGN_OR_RETURN(const InodeId inode, FindInode(view, InodeId(subject.id()), subject.path()));
    const QuotaId quota = QuotaId::OfDirectory(inode);
    if (quota.kind() == QuotaId::Kind::kDirectory) return quota;
  } else if (v1::QuotaSubject::Kind_IsValid(subject.kind()) && subject.id() <= UINT32_MAX) {
    return QuotaId::Of(static_cast<QuotaId::Kind>(subject.kind()), subject.id());
  }
  return Fail(ErrorCode::kInvalidArgument, "invalid directory, user or group id {}", subject.id());
}

Result<v1::QuotaStatus> DescribeWithPath(const ReadView& view, QuotaId quota, const v1::Time& now) {
  ASSIGN_OR_RETURN(const std::optional<Standing> standing, LoadStanding(view, quota));
  v1::QuotaStatus status;
  *status.mutable_subject() = SubjectOf(quota);
  if (standing) status = DescribeQuota(*standing, now);
  AddSubjectPath(view, *status.mutable_subject());
  return status;
}

Result<v1::SetQuotaResponse> DescribeChange(const ReadView& view, QuotaId quota,
                                            const v1::Time& now) {
  v1::SetQuotaResponse response;
  ASSIGN_OR_RETURN(*response.mutable_quota(), DescribeWithPath(view, quota, now));
  if (quota.kind() != QuotaId::Kind::kDirectory) return response;
  ASSIGN_OR_RETURN(const auto above, FindQuotasAbove(view, InodeId(quota.id())));
  for (const QuotaAbove& each : above) {
    if (each.levels_up == 0) continue;
    ASSIGN_OR_RETURN(*response.add_above(), DescribeWithPath(view, each.quota, now));
  }
  return response;
}

void ProposeQuota(const AdminContext& parts, const SetQuotaCall& call) {
  const Result<QuotaId> quota = QuotaNamedBy(*parts.state->View(), call.request().subject());
  if (!quota) return call.Fail(quota.error());
  v1::Command command;
  command.mutable_set_quota()->set_quota(quota->value);
  *command.mutable_set_quota()->mutable_change() = call.request().change();
  parts.proposer->Propose(std::move(command), [parts, call, quota = *quota](const auto& outcome) {
    if (!outcome) return call.Fail(outcome.error());
    LOG_INFO("quota changed of=\"{}\" change=\"{}\"", QuotaName(quota),
             call.request().change().ShortDebugString());
    call.Finish(DescribeChange(*parts.state->View(), quota, parts.state->Now()));
  });
}

// The directory may exist only in the queue of a mount.
void SetQuotaOf(const AdminContext& parts, const SetQuotaCall& call) {
  const v1::QuotaSubject& subject = call.request().subject();
  const bool is_known =
      subject.kind() != v1::QuotaSubject::DIRECTORY ||
      FindInode(*parts.state->View(), InodeId(subject.id()), subject.path())
          .and_then([&](InodeId id) { return LoadInode(*parts.state->View(), id); })
          .has_value();
  if (is_known) return ProposeQuota(parts, call);
  parts.leases->RecallAllDelegations([parts, call] { ProposeQuota(parts, call); });
}

Result<v1::ListQuotasResponse> ListQuotas(const AdminContext& parts,
                                          const v1::ListQuotasRequest& request) {
  const std::unique_ptr<ReadView> view = parts.state->View();
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*view));
  if (state.books().quotas().count() == 0) RETURN_IF_ERROR(CheckHasSums(state));
  v1::ListQuotasResponse response;
  response.set_unaware_mounts(static_cast<uint32_t>(parts.notices->CountUnaware()));
  const size_t limit = std::min(request.limit(), kMostQuotasListed);
  ASSIGN_OR_RETURN(auto quotas, ListQuotaIds(*view, {request.first()}, limit + 1));
  if (quotas.size() > limit) {
    response.set_next(quotas.back().value);
    quotas.pop_back();
  }
  const v1::Time now = parts.state->Now();
  for (const QuotaId quota : quotas) {
    ASSIGN_OR_RETURN(*response.add_quotas(), DescribeWithPath(*view, quota, now));
  }
  return response;
}

}  // namespace

void RegisterQuotaAdmin(Dispatcher& dispatcher, const AdminContext& parts) {
  AddHandler(dispatcher, v1::ADMIN_SET_QUOTA, parts, SetQuotaOf);
  AddHandler(dispatcher, v1::ADMIN_LIST_QUOTAS, parts, ListQuotas);
}

}  // namespace cairn
