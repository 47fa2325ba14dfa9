#include "metaserver/api/admin/service_gate.h"

#include <memory>
#include <utility>

#include "cairn/v1/methods.pb.h"
#include "metaserver/api/admin/leader_call.h"
#include "rpc/method_table.h"
#include "rpc/peer_trust.h"

namespace cairn {
namespace {

// These name files by path or read them all, so they must see what mounts have queued (rule L12).
bool ReadsFiles(int method) {
  return method == v1::ADMIN_WHERE || method == v1::ADMIN_SET_LAYOUT ||
         method == v1::ADMIN_SET_EXPORT || method == v1::ADMIN_CHECK_CHUNKS ||
         method == v1::ADMIN_LIST_EXPORTS || method == v1::ADMIN_SAVE_SNAPSHOT ||
         method == v1::ADMIN_SUM_TREE || method == v1::ADMIN_SEARCH_FILES ||
         method == v1::ADMIN_REMOVE_EXPORT;
}

// These take long in a large cluster, and must not hold a thread on which heartbeats arrive.
bool ReadsAllGroups(int method) {
  return method == v1::ADMIN_GET_STATUS || method == v1::ADMIN_GET_HEALTH ||
         method == v1::ADMIN_GET_REPAIR || method == v1::ADMIN_LIST_DIVERGED;
}

void Serve(const Dispatcher& all, ReplicatedState& state, LeaseTable* leases, MetadataGuard* guard,
           int method, std::shared_ptr<ServerCall> call) {
  const MethodTraits traits = TraitsOf(static_cast<v1::Method>(method));
  if (!traits.Allows(MethodTraits::kLocalUsers) && !IsTrusted(call->peer())) {
    return call->Fail(Status::Error(ErrorCode::kPermission,
                                    "user {} is not permitted to administer the cluster",
                                    call->peer().uid));
  }
  if (traits.served_by == MethodTraits::ServedBy::kLeader) {
    call = MakeLeaderCall(std::move(call), state);
    if (call == nullptr) return;
    if (!state.IsBorn()) {
      return call->Fail(Status(ErrorCode::kUnavailable,
                               "the cluster is not initialized: run 'cairn cluster init', or "
                               "'cairn meta add' to join an existing one"));
    }
    if (guard != nullptr && traits.Allows(MethodTraits::kClients)) {
      if (const Status serves = guard->CheckServesMounts(); !serves.ok()) return call->Fail(serves);
    }
  }
  if (leases != nullptr && ReadsFiles(method)) {
    return leases->RecallAllDelegations(
        [&all, method, call] { all.Dispatch(static_cast<v1::Method>(method), call); });
  }
  all.Dispatch(static_cast<v1::Method>(method), std::move(call));
}

}  // namespace

Dispatcher MakeServiceGate(const Dispatcher& all, ReplicatedState& state, LeaseTable* leases,
                           MetadataGuard* guard, ThreadPool* reporters) {
  Dispatcher gate;
  const google::protobuf::EnumDescriptor* methods = v1::Method_descriptor();
  for (int i = 0; i < methods->value_count(); ++i) {
    const int number = methods->value(i)->number();
    const auto serve = [&all, &state, leases, guard, number](std::shared_ptr<ServerCall> call) {
      Serve(all, state, leases, guard, number, std::move(call));
    };
    if (reporters == nullptr || !ReadsAllGroups(number)) {
      gate.HandleRaw(static_cast<v1::Method>(number), serve);
      continue;
    }
    gate.HandleRaw(static_cast<v1::Method>(number),
                   [serve, reporters](const std::shared_ptr<ServerCall>& call) {
                     reporters->Submit(call->deadline(), [serve, call] { serve(call); });
                   });
  }
  return gate;
}

}  // namespace cairn
