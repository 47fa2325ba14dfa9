// What the handlers of administrative calls share. Their signatures determine the message types.
#pragma once

#include <functional>
#include <utility>

#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/leader/proposals/proposer.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/outcome.h"
#include "metaserver/runtime/replicated_state.h"
#include "rpc/dispatcher.h"

namespace cairn {

class ChannelPool;
class MetaserverGroup;

// Everything must outlive the dispatcher's use. What the registered handlers do not use may be
// null.
struct AdminContext {
  ReplicatedState* state = nullptr;
  MapCache* maps = nullptr;
  ServerRegistry* registry = nullptr;
  const Clock* clock = nullptr;
  Proposer* proposer = nullptr;
  LeaseTable* leases = nullptr;
  const Notices* notices = nullptr;
  // Notifies the sessions whose lock requests the outcome has decided.
  std::function<void(const v1::Outcome&)> tell = nullptr;
  // Ends a session and fences it, which also voids its tokens.
  std::function<void(SessionId, std::function<void(const Status&)>)> shut_out = nullptr;
  MetaserverGroup* group = nullptr;
  ChannelPool* channels = nullptr;
};

// Registers a handler that answers the call, now or later.
template <typename Parts, typename Request, typename Response>
void AddHandler(Dispatcher& dispatcher, v1::Method method, const Parts& parts,
                void (*handler)(const Parts&, const Call<Request, Response>&)) {
  dispatcher.Handle<Request, Response>(method, [=](const auto& call) { handler(parts, call); });
}

// Registers a handler that returns its response.
template <typename Parts, typename Request, typename Response>
void AddHandler(Dispatcher& dispatcher, v1::Method method, const Parts& parts,
                Result<Response> (*handler)(const Parts&, const Request&)) {
  dispatcher.Handle<Request, Response>(
      method, [=](const auto& call) { call.Finish(handler(parts, call.request())); });
}

// Answers a call whose response is empty.
void ReplyWithStatus(const auto& call, const Status& status) {
  status.ok() ? call.Reply({}) : call.Fail(status);
}

// Fails the call if the command fails. Otherwise `then` gets the outcome, and must answer.
void ProposeFor(const auto& call, ReplicatedState& state, v1::Command command, const auto& then) {
  state.Propose(std::move(command), [call, then](const Result<v1::Outcome>& outcome) {
    const Status status = StatusOfOutcome(outcome);
    status.ok() ? then(*outcome) : call.Fail(status);
  });
}

}  // namespace cairn
