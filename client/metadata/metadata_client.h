// Calls of the Metadata service. Questions may be asked twice; a change carries (session,
// sequence), so that it runs once however often it is sent (rule M3).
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
  // Leases that come with answers go into `leases`, if there is one.
  MetadataClient(LeaderChannel* link, Session* session, Duration timeout,
                 MetadataCache* leases = nullptr)
      : leader_(link), session_(session), timeout_(timeout), leases_(leases) {}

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

  // `bound`: the session the change belongs to; when it is gone the answer is kIoError. 0:
  // whichever is current, and a new one when it turns out to be lost before the change can have
  // run.
  template <typename Response, typename Request>
  Result<Response> Change(v1::Method method, Request request, SessionId bound = SessionId{}) {
    const uint64_t asked = Asked();
    ASSIGN_OR_RETURN(RawReply reply, Run(method, request, *request.mutable_id(), bound));
    ASSIGN_OR_RETURN(Response response, reply.Parse<Response>());
    LearnOwnChange(asked, method, response);
    return response;
  }
  // As Change; `request` keeps the id under which it was sent last.
  template <typename Response, typename Request>
  Result<Response> ChangeKeepingId(v1::Method method, Request& request, SessionId bound) {
    ASSIGN_OR_RETURN(RawReply reply, Run(method, request, *request.mutable_id(), bound));
    return reply.Parse<Response>();
  }
  // As Change; says under which session it was run.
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

  // The same for somebody with more, or less, time.
  MetadataClient WithTimeout(Duration timeout) const { return {leader_, session_, timeout}; }
  Session& session() { return *session_; }
  MetadataCache* leases() { return leases_; }  // null: this mount takes none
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
  // What is written from now on is younger than this change.
  void SawTimeOf(const v1::EntryResponse& changed);
  Result<RawReply> Ask(v1::Method method, const google::protobuf::MessageLite& request,
                       Deadline deadline);
  // `id` lies inside `request`.
  Result<RawReply> Run(v1::Method method, const google::protobuf::MessageLite& request,
                       v1::RequestId& id, SessionId bound);
  Result<SessionId> SessionFor(SessionId bound, Deadline deadline);

  LeaderChannel* const leader_;
  Session* const session_;
  const Duration timeout_;
  MetadataCache* const leases_;
};

}  // namespace cairn::client
