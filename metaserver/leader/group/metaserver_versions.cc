// The part of MetaserverGroup that keeps older programs out of the group (decision 0015).
#include <utility>

#include "common/cluster_version.h"
#include "metaserver/leader/group/metaserver_address.h"
#include "metaserver/leader/group/metaserver_group.h"

namespace cairn {
namespace {

constexpr Duration kVersionCallTime = std::chrono::seconds(2);

template <typename Response>
Result<Response> CallMember(ChannelPool& channels, const std::string& address, v1::Method method,
                            const google::protobuf::Message& request) {
  ASSIGN_OR_RETURN(const v1::MetaserverAddress parsed, ParseMetaserver(address));
  const Address target = ChooseAddress(parsed.frames());
  Result<Response> answer =
      channels.Get(target)->Call<Response>(method, request, Deadline::After(kVersionCallTime));
  if (answer) return answer;
  return Fail(ErrorCode::kBusy, "cannot get the version of the metaserver at {}: {}",
              target.ToString(), answer.error().message());
}

}  // namespace

Status MetaserverGroup::CheckSupports(const v1::ListMetaserversResponse& member, uint32_t version) {
  const uint32_t supported = ClusterVersionFrom(member.max_cluster_version());
  if (supported >= version) return OkStatus();
  return Status::Error(
      ErrorCode::kNotSupported,
      "{} runs an older release: it supports cluster version {}, not {}; upgrade it",
      member.server() == 0 ? "the new metaserver" : fmt::format("metaserver {}", member.server()),
      supported, version);
}

Status MetaserverGroup::Prepare(const v1::PrepareUpgradeRequest& request) {
  const DataIdentity identity = parts_.directory->identity();
  if (identity.cluster_id.empty() || identity.cluster_id != request.cluster_id() ||
      identity.server.value != request.server()) {
    return Status::Error(ErrorCode::kWrongCluster, "this is not metaserver {} of cluster {}",
                         request.server(), request.cluster_id());
  }
  return parts_.directory->RaiseFormat(request.cluster_version());
}

Status MetaserverGroup::PrepareMember(ServerId id, const std::string& address, uint32_t version) {
  if (version == kFirstClusterVersion) return OkStatus();
  v1::PrepareUpgradeRequest request;
  request.set_cluster_id(parts_.directory->identity().cluster_id);
  request.set_server(id.value);
  request.set_cluster_version(version);
  RETURN_IF_ERROR(CallMember<v1::PrepareUpgradeResponse>(*parts_.channels, address,
                                                         v1::ADMIN_PREPARE_UPGRADE, request));
  return OkStatus();
}

// Members are added on the same thread, so none can come in between. One that comes afterwards is
// prepared for the format of this directory.
Status MetaserverGroup::PrepareAllNow(uint32_t version) {
  const RaftNodeStatus status = parts_.node->Describe();
  if (status.core.changing)
    return Status(ErrorCode::kBusy, "a metaserver membership change is in progress");
  const raft::Membership& members = status.core.membership;
  std::vector<ServerId> others = members.All();
  std::erase(others, status.self);
  // All are asked before any is changed, so that a refusal leaves the way back open.
  for (const ServerId id : others) {
    ASSIGN_OR_RETURN(const auto member,
                     CallMember<v1::ListMetaserversResponse>(
                         *parts_.channels, *members.AddressOf(id), v1::ADMIN_LIST_METASERVERS,
                         v1::ListMetaserversRequest()));
    RETURN_IF_ERROR(CheckSupports(member, version));
  }
  for (const ServerId id : others) {
    RETURN_IF_ERROR(PrepareMember(id, *members.AddressOf(id), version));
  }
  return parts_.directory->RaiseFormat(version);
}

void MetaserverGroup::PrepareAll(uint32_t version, Prepared done) {
  const Term term = parts_.state->ServingTerm();
  if (term == Term()) return done(Fail(NotLeaderError()));
  caller_.Submit([this, version, term, done = std::move(done)] {
    const Status status = PrepareAllNow(version);
    status.ok() ? done(term) : done(Fail(status));
  });
}

}  // namespace cairn
