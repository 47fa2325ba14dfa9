// What the handlers of administrative calls share. Their signatures determine the message types.
#pragma once

#include <utility>

#include "metaserver/runtime/outcome.h"
#include "metaserver/runtime/replicated_state.h"
#include "rpc/dispatcher.h"

namespace cairn {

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
