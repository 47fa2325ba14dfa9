#include "metaserver/api/admin/cluster_service.h"

#include <utility>

#include "cairn/v1/cluster.pb.h"
#include "cairn/v1/methods.pb.h"
#include "metaserver/api/admin/handlers.h"

namespace cairn {
namespace {

// One more answer, which may be a whole page of the map, still fits into the frame.
constexpr size_t kFullReplyBytes = 2u << 20;

using NameMetaservers = std::function<void(v1::HeartbeatResponse&)>;

v1::HeartbeatsResponse AnswerAll(Membership& membership, const v1::HeartbeatsRequest& request,
                                 const NameMetaservers& name_metaservers) {
  v1::HeartbeatsResponse reply;
  size_t size_bytes = 0;
  bool has_named = false;
  for (const v1::HeartbeatRequest& heartbeat : request.heartbeats()) {
    if (size_bytes >= kFullReplyBytes) break;
    v1::HeartbeatsResponse::Answer& answer = *reply.add_answers();
    Result<v1::HeartbeatResponse> response = membership.Heartbeat(heartbeat);
    if (!response) continue;
    if (!std::exchange(has_named, true)) name_metaservers(*response);
    size_bytes += response->ByteSizeLong();
    *answer.mutable_response() = *std::move(response);
  }
  return reply;
}

void RegisterHeartbeats(Dispatcher& dispatcher, Membership& membership,
                        const NameMetaservers& name_metaservers) {
  dispatcher.Handle<v1::HeartbeatRequest, v1::HeartbeatResponse>(
      v1::CLUSTER_HEARTBEAT, [&membership, name_metaservers](const auto& call) {
        Result<v1::HeartbeatResponse> response = membership.Heartbeat(call.request());
        if (!response) return call.Fail(response.error());
        name_metaservers(*response);
        call.Reply(*response);
      });
  dispatcher.Handle<v1::HeartbeatsRequest, v1::HeartbeatsResponse>(
      v1::CLUSTER_HEARTBEATS, [&membership, name_metaservers](const auto& call) {
        call.Reply(AnswerAll(membership, call.request(), name_metaservers));
      });
}

}  // namespace

void RegisterClusterService(Dispatcher& dispatcher, Membership& membership,
                            GroupActivation& activation,
                            std::function<std::vector<v1::MetaserverMember>()> metaservers,
                            std::function<ServerId()> self) {
  dispatcher.Handle<v1::JoinRequest, v1::JoinResponse>(
      v1::CLUSTER_JOIN, [&membership](const auto& call) {
        membership.Join(call.request(), [call](const auto& result) { call.Finish(result); });
      });

  RegisterHeartbeats(dispatcher, membership,
                     [metaservers = std::move(metaservers),
                      self = std::move(self)](v1::HeartbeatResponse& response) {
                       for (v1::MetaserverMember& member : metaservers()) {
                         *response.add_metaservers() = std::move(member);
                       }
                       response.set_leader(self().value);
                     });

  dispatcher.Handle<v1::ReportMemberRequest, v1::ReportMemberResponse>(
      v1::CLUSTER_REPORT_MEMBER, [&membership](const auto& call) {
        ReplyWithStatus(call, membership.ReportMember(call.request()));
      });

  dispatcher.Handle<v1::MemberSyncedRequest, v1::MemberSyncedResponse>(
      v1::CLUSTER_MEMBER_SYNCED, [&membership](const auto& call) {
        membership.MemberSynced(call.request(),
                                [call](const auto& result) { call.Finish(result); });
      });

  dispatcher.Handle<v1::ActivateGroupsRequest, v1::ActivateGroupsResponse>(
      v1::CLUSTER_ACTIVATE_GROUPS, [&activation](const auto& call) {
        activation.Activate(call.request(), [call](const auto& result) { call.Finish(result); });
      });
}

}  // namespace cairn
