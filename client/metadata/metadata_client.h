// Calls the Metadata service. A query is safe to repeat. A change carries (session, sequence), so
// that it runs once however often it is sent (rule M3). A delegation answers what it can first.
#pragma once

#include <functional>
#include <optional>
#include <type_traits>
#include <utility>

#include "cairn/v1/metadata.pb.h"
#include "client/cache/metadata_cache.h"
#include "client/delegation/commands.h"
#include "client/metadata/delegation.h"
#include "client/metadata/leader_channel.h"
#include "client/metadata/session.h"

namespace cairn::client {

// Every call ends within the timeout. Thread-safe.
class MetadataClient {
 public:
  // The client stores the leases that replies grant in `leases`.
  MetadataClient(LeaderChannel* leader, Session* session, Duration timeout, MetadataCache* leases)
      : leader_(leader), session_(session), timeout_(timeout), leases_(leases) {}

  template <typename Response, typename Request>
  Result<Response> Query(v1::Method method, const Request& request) {
    return Query<Response>(method, request, Deadline::After(timeout_));
  }
  template <typename Response, typename Request>
  Result<Response> Query(v1::Method method, const Request& request, Deadline deadline) {
    const uint64_t asked = leases_->Ticket();
    Result<Response> response = Answer<Response>(method, request, deadline);
    if (response.has_value()) Learn(asked, *response);
    return response;
  }

  // Leaves kBusy to the caller, and waits for no queued change.
  template <typename Response, typename Request>
  Result<Response> QueryOnce(v1::Method method, const Request& request, Deadline deadline) {
    ASSIGN_OR_RETURN(const RawReply reply, leader_->Call(method, request, deadline).reply);
    return reply.Parse<Response>();
  }

  // Runs a change under the session `bound`, and returns kIoError if that session is lost. If
  // `bound` is 0, it uses the current session, and retries under a new one if the session is lost
  // before the change can have run.
  template <typename Response, typename Request>
  Result<Response> Change(v1::Method method, Request request, SessionId bound = SessionId{}) {
    return ChangeAndLearn<Response>(method, request, bound);
  }

  // Works like Change(), but only the leader answers. It leaves in `request` the id under which it
  // was last sent. REQUIRES: the request changes no inode.
  template <typename Response, typename Request>
  Result<Response> ChangeKeepingId(v1::Method method, Request& request, SessionId bound) {
    const Deadline deadline = Deadline::After(timeout_);
    RETURN_IF_ERROR(AwaitChangesOf(InodeNamedBy(request), deadline));
    ASSIGN_OR_RETURN(RawReply reply, Run(method, request, *request.mutable_id(), bound, deadline));
    return reply.Parse<Response>();
  }

  // Works like Change() for a lock. If the leader was asked, `request` has the id of the last try.
  Result<v1::LockResponse> Lock(v1::LockRequest& request, SessionId bound);

  // Works like Change() for a batch of commits. The reply has an entry for each.
  Result<v1::CommitWritesResponse> CommitWrites(v1::CommitWritesRequest request, SessionId bound);

  // Works like Change(), and also returns the session under which the change ran.
  template <typename Response, typename Request>
  Result<std::pair<Response, SessionId>> ChangeInAnySession(v1::Method method, Request request) {
    ASSIGN_OR_RETURN(Response response, ChangeAndLearn<Response>(method, request, SessionId{}));
    return std::pair(std::move(response), SessionId(request.id().session()));
  }

  // Fetches the attributes and the map of a file that is open under `session`.
  Result<v1::EntryResponse> FetchOpenFile(InodeId inode, SessionId session, Deadline deadline);

  // Returns a client with another timeout.
  MetadataClient WithTimeout(Duration timeout) const {
    return {leader_, session_, timeout, leases_};
  }
  // Runs `check`, and returns a client for the change that it admits. That client runs the check
  // again if the change is to go under another session, for a loss may forbid it (rules L13, L14).
  Result<MetadataClient> Admit(std::function<Status()> check) const;
  // Returns the session that was current then. REQUIRES: Admit() has made this client.
  SessionId admitted_under() const { return admitted_under_.value_or(SessionId()); }
  Session& session() { return *session_; }
  MetadataCache& leases() { return *leases_; }
  Delegation& delegation() { return session_->delegation(); }
  Duration timeout() const { return timeout_; }

 private:
  template <typename Request>
  static InodeId InodeNamedBy(const Request& request) {
    if constexpr (requires { request.inode(); }) return InodeId(request.inode());
    if constexpr (requires { request.parent(); }) return InodeId(request.parent());
    return InodeId();
  }
  // Returns a mark for Delegation::IsOutdated.
  Result<uint64_t> AwaitChangesOf(InodeId inode, Deadline deadline);
  bool IsOutdated(uint64_t mark, const v1::EntryResponse& entry);
  bool IsOutdated(uint64_t mark, const v1::ReadDirectoryResponse& listing);
  static bool IsOutdated(uint64_t, const google::protobuf::MessageLite&) { return false; }

  // Answers from the delegation, or from a leader that has the queued changes that matter.
  template <typename Response, typename Request>
  Result<Response> Answer(v1::Method method, const Request& request, Deadline deadline) {
    if constexpr (requires { delegation().Answer(request); }) {
      if (auto answer = delegation().Answer(request)) return *std::move(answer);
    }
    ASSIGN_OR_RETURN(const uint64_t mark, AwaitChangesOf(InodeNamedBy(request), deadline));
    ASSIGN_OR_RETURN(RawReply reply, Ask(method, request, deadline));
    ASSIGN_OR_RETURN(Response response, reply.Parse<Response>());
    if (!IsOutdated(mark, response)) return response;
    // Only the reply has shown which inodes the names stand for.
    RETURN_IF_ERROR(delegation().Flush(deadline));
    ASSIGN_OR_RETURN(RawReply again, Ask(method, request, deadline));
    return again.Parse<Response>();
  }

  template <typename Response, typename Request>
  Result<Response> ChangeAndLearn(v1::Method method, Request& request, SessionId bound) {
    if constexpr (!kBringsLeases<Response>) {
      return ChangeKeepingId<Response>(method, request, bound);
    } else {
      const uint64_t asked = leases_->Ticket();
      const Deadline deadline = Deadline::After(timeout_);
      v1::Command command;
      PutInto(command, request);
      ASSIGN_OR_RETURN(Delegation::Route route, FindRoute(std::move(command), bound, deadline));
      Response response;
      if (route.reply) {
        RETURN_IF_ERROR(route.reply->status);
        request.mutable_id()->set_session(route.session.value);
        TakeResponse(*route.reply, response);
      } else {
        v1::RequestId& id = *request.mutable_id();
        ASSIGN_OR_RETURN(RawReply reply, Run(method, request, id, bound, deadline));
        ASSIGN_OR_RETURN(response, reply.Parse<Response>());
      }
      LearnOwnChange(asked, method, response);
      return response;
    }
  }
  Result<Delegation::Route> FindRoute(v1::Command command, SessionId bound, Deadline deadline);
  Result<Delegation::Route> FindRouteUnderQuotas(const v1::Command& command, SessionId bound,
                                                 Deadline deadline);
  static void TakeResponse(LocalReply& from, v1::EntryResponse& to) { to.Swap(&from.entry); }
  static void TakeResponse(LocalReply& from, v1::RemovedResponse& to) { to.Swap(&from.removed); }

  template <typename Response>
  static constexpr bool kBringsLeases =
      std::is_same_v<Response, v1::EntryResponse> || std::is_same_v<Response, v1::RemovedResponse>;
  template <typename Response>
  void Learn(uint64_t asked, const Response& response) {
    if constexpr (kBringsLeases<Response>) leases_->Learn(asked, response);
  }
  template <typename Response>
  void LearnOwnChange(uint64_t asked, v1::Method method, const Response& response) {
    if constexpr (std::is_same_v<Response, v1::EntryResponse>) SawTimeOf(response);
    if constexpr (kBringsLeases<Response>) leases_->LearnOwnChange(asked, method, response);
  }
  // Advances the file clock, so that later writes get a later time than this change.
  void SawTimeOf(const v1::EntryResponse& changed);
  Result<RawReply> Ask(v1::Method method, const google::protobuf::MessageLite& request,
                       Deadline deadline);
  // REQUIRES: `id` is a field of `request`.
  Result<RawReply> Run(v1::Method method, const google::protobuf::MessageLite& request,
                       v1::RequestId& id, SessionId bound, Deadline deadline);
  Result<SessionId> SessionFor(SessionId bound, Deadline deadline);

  LeaderChannel* const leader_;
  Session* const session_;
  const Duration timeout_;
  MetadataCache* const leases_;
  std::optional<SessionId> admitted_under_;
  std::function<Status()> admission_check_;
};

}  // namespace cairn::client
