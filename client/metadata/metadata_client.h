// Calls the Metadata service. A query is safe to repeat. A change carries (session, sequence), so
// that it runs once however often it is sent (rule M3).
#pragma once

#include <type_traits>
#include <utility>

#include "cairn/v1/metadata.pb.h"
#include "client/cache/metadata_cache.h"
#include "client/metadata/leader_channel.h"
#include "client/metadata/session.h"

namespace cairn::client {

// Every call ends within the timeout. Thread-safe.
class MetadataClient {
 public:
  // The client stores the leases that replies grant in `leases`, unless that is null.
  MetadataClient(LeaderChannel* leader, Session* session, Duration timeout,
                 MetadataCache* leases = nullptr)
      : leader_(leader), session_(session), timeout_(timeout), leases_(leases) {}

  template <typename Response, typename Request>
  Result<Response> Query(v1::Method method, const Request& request) {
    return Query<Response>(method, request, Deadline::After(timeout_));
  }
  template <typename Response, typename Request>
  Result<Response> Query(v1::Method method, const Request& request, Deadline deadline) {
    const uint64_t asked = Asked();
    ASSIGN_OR_RETURN(RawReply reply, Ask(method, request, deadline));
    ASSIGN_OR_RETURN(Response response, reply.Parse<Response>());
    Learn(asked, response);
    return response;
  }

  // Runs a change under the session `bound`, and returns kIoError if that session is lost. If
  // `bound` is 0, it uses the current session, and retries under a new one if the session is lost
  // before the change can have run.
  template <typename Response, typename Request>
  Result<Response> Change(v1::Method method, Request request, SessionId bound = SessionId{}) {
    const uint64_t asked = Asked();
    ASSIGN_OR_RETURN(RawReply reply, Run(method, request, *request.mutable_id(), bound));
    ASSIGN_OR_RETURN(Response response, reply.Parse<Response>());
    LearnOwnChange(asked, method, response);
    return response;
  }
  // Works like Change(), and leaves in `request` the id under which it was last sent.
  template <typename Response, typename Request>
  Result<Response> ChangeKeepingId(v1::Method method, Request& request, SessionId bound) {
    ASSIGN_OR_RETURN(RawReply reply, Run(method, request, *request.mutable_id(), bound));
    return reply.Parse<Response>();
  }
  // Works like Change(), and also returns the session under which the change ran.
  template <typename Response, typename Request>
  Result<std::pair<Response, SessionId>> ChangeInAnySession(v1::Method method, Request request) {
    const uint64_t asked = Asked();
    ASSIGN_OR_RETURN(RawReply reply, Run(method, request, *request.mutable_id(), SessionId{}));
    ASSIGN_OR_RETURN(Response response, reply.Parse<Response>());
    LearnOwnChange(asked, method, response);
    return std::pair(std::move(response), SessionId(request.id().session()));
  }

  // Fetches the attributes and the map of a file that is open under `session`.
  Result<v1::EntryResponse> FetchOpenFile(InodeId inode, SessionId session, Deadline deadline);

  // Returns a client with another timeout. That client stores no leases.
  MetadataClient WithTimeout(Duration timeout) const { return {leader_, session_, timeout}; }
  Session& session() { return *session_; }
  MetadataCache* leases() { return leases_; }  // It is null if this mount takes no leases.
  Duration timeout() const { return timeout_; }

 private:
  uint64_t Asked() const { return leases_ == nullptr ? 0 : leases_->Ticket(); }
  template <typename Response>
  static constexpr bool kBringsLeases =
      std::is_same_v<Response, v1::EntryResponse> || std::is_same_v<Response, v1::RemovedResponse>;
  template <typename Response>
  void Learn(uint64_t asked, const Response& response) {
    if constexpr (kBringsLeases<Response>) {
      if (leases_ != nullptr) leases_->Learn(asked, response);
    }
  }
  template <typename Response>
  void LearnOwnChange(uint64_t asked, v1::Method method, const Response& response) {
    if constexpr (std::is_same_v<Response, v1::EntryResponse>) SawTimeOf(response);
    if constexpr (kBringsLeases<Response>) {
      if (leases_ != nullptr) leases_->LearnOwnChange(asked, method, response);
    }
  }
  // Advances the file clock, so that later writes get a later time than this change.
  void SawTimeOf(const v1::EntryResponse& changed);
  Result<RawReply> Ask(v1::Method method, const google::protobuf::MessageLite& request,
                       Deadline deadline);
  // REQUIRES: `id` is a field of `request`.
  Result<RawReply> Run(v1::Method method, const google::protobuf::MessageLite& request,
                       v1::RequestId& id, SessionId bound);
  Result<SessionId> SessionFor(SessionId bound, Deadline deadline);

  LeaderChannel* const leader_;
  Session* const session_;
  const Duration timeout_;
  MetadataCache* const leases_;
};

}  // namespace cairn::client
