// What a request of the Metadata service asks for, in the terms in which rights are checked. Its
// fields are found by their names, so a new request needs nothing here. It is pure.
#pragma once

#include <fcntl.h>

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "cairn/v1/metadata.pb.h"
#include "common/ids.h"
#include "metaserver/machine/transactions/request_check.h"
#include "namespace/operations/access_time.h"
#include "namespace/operations/commands.h"
#include "permissions/access.h"

namespace cairn {

// What a call does. Each is registered with one of these.
enum class Effect {
  kQuery,         // It reads. A session only adds leases, and access to the files that it holds.
  kOpensSession,  // It has no session yet.
  kEndsSession,   // Its session may have ended with an earlier try.
  kSession,       // It changes only what its session holds.
  kWrite,
};

struct RequestScope {
  SessionId session;
  bool needs_session = false;
  std::optional<InodeId> inode;
  std::vector<InodeId> directories;
  bool writes = false;
  bool only_reports_reading = false;  // All that it writes is an access time.
  bool reads_past = false;            // `inode` may be gone, and the handler looks where it was.
  // The mount says that these rights to `inode` were checked when it was opened.
  uint32_t vouched_rights = 0;
  // It is set if the request publishes written bytes, and points into the request.
  std::optional<std::string_view> write_token;
};

template <typename Request>
SessionId SessionIn(const Request& request) {
  if constexpr (requires { request.session(); }) return SessionId(request.session());
  if constexpr (requires { request.id().session(); }) return SessionId(request.id().session());
  return SessionId();
}

// Attributes and the map are told to whoever reaches the inode.
inline bool NeedsCaller(const v1::PeekRequest& request) {
  return request.wants_contents() || request.holds() ||
         (request.more_case() != v1::PeekRequest::MORE_NOT_SET && !request.has_map());
}

// These add what the names of the fields do not tell.
inline void AddParticulars(const google::protobuf::Message&, RequestScope&) {}
inline void AddParticulars(const v1::OpenRequest& request, RequestScope& scope) {
  scope.writes = (request.flags() & (O_ACCMODE | O_TRUNC)) != O_RDONLY;
}
inline void AddParticulars(const v1::SetAttributesRequest& request, RequestScope& scope) {
  if (request.has_size()) scope.vouched_rights = kMayWrite;
  if (!request.mark_incomplete().token().empty())
    scope.write_token = request.mark_incomplete().token();
}
inline void AddParticulars(const v1::ReadDirectoryRequest&, RequestScope& scope) {
  scope.vouched_rights = kMayRead;
}
inline void AddParticulars(const v1::ExtendRequest& request, RequestScope& scope) {
  scope.write_token = request.token();
}
inline void AddParticulars(const v1::CommitWriteRequest& request, RequestScope& scope) {
  scope.only_reports_reading = TellsOnlyOfReading(request);
  if (!scope.only_reports_reading) scope.write_token = request.token();
}
inline void AddParticulars(const v1::CloneFileRequest& request, RequestScope& scope) {
  scope.write_token = request.token();
}
inline void AddParticulars(const v1::PeekRequest&, RequestScope& scope) {
  scope.reads_past = true;
}
inline void AddParticulars(const v1::TransactRequest& request, RequestScope& scope) {
  scope.writes = !IsReadOnly(request);
  scope.needs_session = scope.session != SessionId();
}

template <typename Request>
RequestScope ScopeOf(const Request& request, Effect effect) {
  RequestScope scope;
  scope.session = SessionIn(request);
  scope.needs_session = effect != Effect::kQuery && effect != Effect::kOpensSession;
  scope.writes = effect == Effect::kWrite;
  // The changes of the service Files come without a session.
  if constexpr (requires { request.path(); }) scope.needs_session = false;
  if constexpr (requires { request.inode(); }) scope.inode = InodeId(request.inode());
  for (const NamedEntry& entry : TargetsIn(request).entries) {
    scope.directories.push_back(entry.directory);
  }
  scope.reads_past = requires { request.after(); };
  AddParticulars(request, scope);
  return scope;
}

}  // namespace cairn
