#include "metaserver/service/export_request.h"

#include <fcntl.h>

#include <type_traits>

#include "cairn/v1/metadata.pb.h"
#include "metaserver/service/export_scope.h"
#include "namespace/operations/access_time.h"
#include "permissions/access.h"

namespace cairn {
namespace {

enum class RequestKind {
  kQuery,    // reads, with or without a session
  kSession,  // changes only what its session holds
  kWrite,
};

void AddParticulars(const google::protobuf::Message&, ExportRequest&) {}

void AddParticulars(const v1::OpenRequest& request, ExportRequest& parsed) {
  parsed.writes = (request.flags() & (O_ACCMODE | O_TRUNC)) != O_RDONLY;
}

void AddParticulars(const v1::SetAttributesRequest& request, ExportRequest& parsed) {
  if (request.has_size()) parsed.vouched_rights = kMayWrite;
}

void AddParticulars(const v1::ReadDirectoryRequest&, ExportRequest& parsed) {
  parsed.vouched_rights = kMayRead;
}

void AddParticulars(const v1::ExtendRequest& request, ExportRequest& parsed) {
  parsed.write_token = request.token();
}

void AddParticulars(const v1::CommitWriteRequest& request, ExportRequest& parsed) {
  if (!TellsOnlyOfReading(request)) parsed.write_token = request.token();
}

struct ExportRequestParser {
  template <typename Request>
  Result<ExportRequest> As(RequestKind kind) const {
    Request request;
    if (!request.ParseFromArray(body.data(), static_cast<int>(body.size()))) {
      return Fail(ErrorCode::kInvalidArgument, "the request does not parse as {}",
                  request.GetTypeName());
    }
    ExportRequest parsed;
    parsed.needs_session = kind != RequestKind::kQuery;
    parsed.writes = kind == RequestKind::kWrite;
    if constexpr (requires { request.session(); }) {
      if (drop_session && !parsed.needs_session) request.clear_session();
      parsed.session = SessionId(request.session());
    }
    if constexpr (requires { request.id(); }) parsed.session = SessionId(request.id().session());
    if constexpr (requires { request.inode(); }) parsed.inode = InodeId(request.inode());
    if constexpr (requires { request.parent(); }) parsed.directories.emplace_back(request.parent());
    if constexpr (requires { request.new_parent(); }) {
      parsed.directories.emplace_back(request.new_parent());
    }
    if constexpr (requires { request.caller(); }) SquashCaller(rule, *request.mutable_caller());
    AddParticulars(request, parsed);
    if constexpr (std::is_same_v<Request, v1::CommitWriteRequest>) {
      // Only root keeps the set-id bits of a file that it writes.
      if (parsed.write_token && rule.squash() != v1::SQUASH_NONE) request.set_clear_set_id(true);
    }
    parsed.body = request.SerializeAsString();
    return parsed;
  }

  std::string_view body;
  const v1::Export& rule;
  bool drop_session;
};

}  // namespace

Result<ExportRequest> ParseExportRequest(v1::Method method, std::string_view body,
                                         const v1::Export& rule, bool drop_session) {
  const ExportRequestParser parser{body, rule, drop_session};
  switch (method) {
    case v1::METADATA_LOOKUP:
      return parser.As<v1::LookupRequest>(RequestKind::kQuery);
    case v1::METADATA_GET_ATTRIBUTES:
      return parser.As<v1::GetAttributesRequest>(RequestKind::kQuery);
    case v1::METADATA_CHECK_ACCESS:
      return parser.As<v1::CheckAccessRequest>(RequestKind::kQuery);
    case v1::METADATA_READ_DIRECTORY:
      return parser.As<v1::ReadDirectoryRequest>(RequestKind::kQuery);
    case v1::METADATA_READ_SYMLINK:
      return parser.As<v1::ReadSymlinkRequest>(RequestKind::kQuery);
    case v1::METADATA_GET_XATTR:
      return parser.As<v1::GetXattrRequest>(RequestKind::kQuery);
    case v1::METADATA_LIST_XATTRS:
      return parser.As<v1::ListXattrsRequest>(RequestKind::kQuery);
    case v1::METADATA_STATFS:
      return parser.As<v1::StatFsRequest>(RequestKind::kQuery);
    case v1::METADATA_FETCH_MAP:
      return parser.As<v1::FetchMapRequest>(RequestKind::kQuery);
    case v1::METADATA_RENEW_SESSION:
      return parser.As<v1::RenewSessionRequest>(RequestKind::kSession);
    case v1::METADATA_CLOSE_SESSION:
      return parser.As<v1::CloseSessionRequest>(RequestKind::kSession);
    case v1::METADATA_LISTEN:
      return parser.As<v1::ListenRequest>(RequestKind::kSession);
    case v1::METADATA_RENEW_TOKENS:
      return parser.As<v1::RenewTokensRequest>(RequestKind::kSession);
    case v1::METADATA_OPEN:
      return parser.As<v1::OpenRequest>(RequestKind::kSession);
    case v1::METADATA_CLOSE:
      return parser.As<v1::CloseRequest>(RequestKind::kSession);
    case v1::METADATA_LOCK:
      return parser.As<v1::LockRequest>(RequestKind::kSession);
    case v1::METADATA_TEST_LOCK:
      return parser.As<v1::TestLockRequest>(RequestKind::kSession);
    case v1::METADATA_CANCEL_LOCK:
      return parser.As<v1::CancelLockRequest>(RequestKind::kSession);
    case v1::METADATA_SET_ATTRIBUTES:
      return parser.As<v1::SetAttributesRequest>(RequestKind::kWrite);
    case v1::METADATA_SET_XATTR:
      return parser.As<v1::SetXattrRequest>(RequestKind::kWrite);
    case v1::METADATA_CREATE:
      return parser.As<v1::CreateRequest>(RequestKind::kWrite);
    case v1::METADATA_MAKE_NODE:
      return parser.As<v1::MakeNodeRequest>(RequestKind::kWrite);
    case v1::METADATA_MAKE_DIRECTORY:
      return parser.As<v1::MakeDirectoryRequest>(RequestKind::kWrite);
    case v1::METADATA_MAKE_SYMLINK:
      return parser.As<v1::MakeSymlinkRequest>(RequestKind::kWrite);
    case v1::METADATA_LINK:
      return parser.As<v1::LinkRequest>(RequestKind::kWrite);
    case v1::METADATA_UNLINK:
      return parser.As<v1::UnlinkRequest>(RequestKind::kWrite);
    case v1::METADATA_REMOVE_DIRECTORY:
      return parser.As<v1::RemoveDirectoryRequest>(RequestKind::kWrite);
    case v1::METADATA_RENAME:
      return parser.As<v1::RenameRequest>(RequestKind::kWrite);
    case v1::METADATA_COMMIT_WRITE:
      return parser.As<v1::CommitWriteRequest>(RequestKind::kWrite);
    case v1::METADATA_EXTEND:
      return parser.As<v1::ExtendRequest>(RequestKind::kWrite);
    case v1::METADATA_COMMIT_ACCESS_TIMES:
      return parser.As<v1::CommitAccessTimesRequest>(RequestKind::kWrite);
    default:
      return Fail(ErrorCode::kAccessDenied, "{} is not available through an export",
                  v1::Method_Name(method));
  }
}

}  // namespace cairn
