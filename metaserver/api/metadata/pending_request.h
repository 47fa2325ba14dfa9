// A request of the Metadata service that has been authorized and is not answered yet.
#pragma once

#include <memory>
#include <utility>

#include "metaserver/api/metadata/older_mounts.h"
#include "metaserver/leader/access/authorizer.h"
#include "rpc/dispatcher.h"

namespace cairn {

// Copies are the same request. Thread-safe.
template <typename Request, typename Response>
class PendingRequest {
 public:
  struct State {
    std::shared_ptr<ServerCall> call;
    Request request;
    Effect effect;
    Principal principal;
    SessionId session;
  };

  PendingRequest(Authorizer& authorizer, State state)
      : authorizer_(&authorizer), state_(std::make_shared<const State>(std::move(state))) {}

  const Request& request() const { return state_->request; }
  const Principal& principal() const { return state_->principal; }
  const PeerIdentity& peer() const { return state_->call->peer(); }
  // The principal may use this session. It is 0 if there is none, or if that of a query has ended.
  SessionId session() const { return state_->session; }
  bool IsAbandoned() const { return state_->call->IsAbandoned(); }
  bool IsOverdue() const { return state_->call->deadline().Passed(); }

  // This is the last stage: the principal gets only what it may see.
  void Reply(const Response& response) const {
    if constexpr (std::is_same_v<Response, v1::EntryResponse>) {
      if (IsInlineJournal(response.file()) && MisreadsInlineJournals(peer()))
        return Finish(HideInlineJournal(request(), response));
    }
    if constexpr (requires { authorizer_->Filter(principal(), RequestScope(), response); }) {
      if (principal().is_confined()) {
        const RequestScope scope = ScopeOf(request(), state_->effect);
        const auto filtered = authorizer_->Filter(principal(), scope, response);
        if (filtered) return state_->call->Reply(*filtered, {});
      }
    }
    state_->call->Reply(response, {});
  }
  void Fail(const Status& status) const { state_->call->Fail(status); }
  void Finish(const Result<Response>& result) const {
    result.has_value() ? Reply(*result) : Fail(result.error());
  }

 private:
  Authorizer* authorizer_;
  std::shared_ptr<const State> state_;
};

}  // namespace cairn
