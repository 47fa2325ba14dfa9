#include "metaserver/service/export_gate.h"

#include <sys/stat.h>

#include <utility>

#include "metaserver/operations/required_version.h"
#include "metaserver/service/export_request.h"
#include "metaserver/service/metadata_service.h"
#include "namespace/operations/access_time.h"
#include "namespace/rows/rows.h"
#include "permissions/access.h"
#include "rpc/chunk_token.h"

namespace cairn {
namespace {

Status SessionOfOtherExport(SessionId session) {
  return Status::Error(ErrorCode::kUnknownSession, "session {} does not belong to this export",
                       session);
}

// Parses the request. It keeps its session only if that was opened under `rule`.
Result<ExportRequest> ParseWithOwnSession(const ReadView& view, const v1::Export& rule,
                                          v1::Method method, std::string_view body) {
  ASSIGN_OR_RETURN(ExportRequest request,
                   ParseExportRequest(method, body, rule, /*drop_session=*/false));
  if (request.session == SessionId() && !request.needs_session) return request;
  ASSIGN_OR_RETURN(const auto row,
                   LoadRow<v1::SessionRecord>(view, schema::SessionKey(request.session)));
  if (row && row->export_serial() == rule.serial()) return request;
  if (request.needs_session) return Fail(SessionOfOtherExport(request.session));
  return ParseExportRequest(method, body, rule, /*drop_session=*/true);
}

// A mount that has lost its export is told that its session is gone, so that it drops its caches.
// It hears the reason when it opens the next one.
Status RefusalWithoutExport(v1::Method method, std::string_view body, const Status& reason) {
  if (reason.code() != ErrorCode::kAccessDenied) return reason;
  const auto request = ParseExportRequest(method, body, v1::Export(), /*drop_session=*/false);
  return request && request->needs_session ? SessionOfOtherExport(request->session) : reason;
}

bool SomeCallerMayOpen(const v1::Export& rule, const v1::Attributes& attributes) {
  return SomeCallerMay(rule, attributes, kMayRead) || SomeCallerMay(rule, attributes, kMayWrite) ||
         SomeCallerMay(rule, attributes, kMayExecute);
}

}  // namespace

class ExportGate::ConfinedCall final : public ServerCall {
 public:
  ConfinedCall(ExportGate& gate, std::shared_ptr<ServerCall> call, v1::Export rule,
               ExportRequest request)
      : gate_(gate), call_(std::move(call)), rule_(std::move(rule)), request_(std::move(request)) {}

  Status Check(const ReadView& view) const;
  // One inode that has left the export must not cost a batch the access times of the others.
  void DropAccessesOutside(const ReadView& view);

  std::string_view body() const override { return request_.body; }
  const Payload& payload() const override { return call_->payload(); }
  const PeerIdentity& peer() const override { return call_->peer(); }
  Deadline deadline() const override { return call_->deadline(); }
  bool IsAbandoned() const override { return call_->IsAbandoned(); }
  void Reply(const google::protobuf::MessageLite& response, Payload bytes) override;
  void Fail(const Status& status) override { call_->Fail(status); }

 private:
  bool Holds(InodeId inode) const {
    return gate_.sessions_.IsReclaimed(request_.session) &&
           gate_.sessions_.MayHold(request_.session, inode);
  }
  Status CheckWriteToken(InodeId inode, const std::string& token) const;
  Status CheckInside(const ReadView& view, const v1::InodeRecord& inode) const;
  void NoteLink(const ReadView& view, const v1::Attributes& found, InodeId directory) const;

  ExportGate& gate_;
  const std::shared_ptr<ServerCall> call_;
  const v1::Export rule_;
  ExportRequest request_;
};

// An inode that does not exist is refused here and not left to the handler: it could be made
// outside the export before the handler's command is applied.
Status ExportGate::ConfinedCall::Check(const ReadView& view) const {
  if (request_.writes && rule_.read_only()) {
    return Status::Error(ErrorCode::kReadOnly, "the export of \"{}\" is read-only", rule_.name());
  }
  for (const InodeId directory : request_.directories) {
    ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadDirectory(view, directory));
    RETURN_IF_ERROR(CheckInside(view, record));
  }
  if (!request_.inode) return OkStatus();
  if (request_.write_token) return CheckWriteToken(*request_.inode, *request_.write_token);
  ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadInode(view, *request_.inode));
  const bool exceeds_report =
      request_.writes && gate_.sessions_.IsOnlyReported(request_.session, *request_.inode);
  if (!Holds(*request_.inode) || exceeds_report) RETURN_IF_ERROR(CheckInside(view, record));
  const uint32_t rights = request_.vouched_rights;
  if (rights == 0 || SomeCallerMay(rule_, record.attributes(), rights)) return OkStatus();
  return Status::Error(ErrorCode::kAccessDenied, "inode {} is closed to the users of \"{}\"",
                       *request_.inode, rule_.name());
}

void ExportGate::ConfinedCall::DropAccessesOutside(const ReadView& view) {
  v1::CommitAccessTimesRequest all;
  CAIRN_CHECK(all.ParseFromString(request_.body));    // ParseExportRequest has written it.
  if (all.accesses_size() > kMaxAccessTimes) return;  // The handler refuses it.
  v1::CommitAccessTimesRequest inside;
  *inside.mutable_id() = all.id();
  for (const v1::CommitAccessTimesRequest::Access& access : all.accesses()) {
    const InodeId inode(access.inode());
    const Result<v1::InodeRecord> record = LoadInode(view, inode);
    if (record && (Holds(inode) || CheckInside(view, *record).ok())) {
      *inside.add_accesses() = access;
    }
  }
  request_.body = inside.SerializeAsString();
}

// The token proves that this session has opened the file for writing, which the export allowed.
Status ExportGate::ConfinedCall::CheckWriteToken(InodeId inode, const std::string& token) const {
  const std::optional<v1::TokenClaims> claims = gate_.tokens_.ClaimsOf(token, request_.session);
  if (claims && claims->inode() == inode.value && (claims->rights() & kTokenWrite) != 0) {
    return OkStatus();
  }
  return Status::Error(ErrorCode::kAccessDenied, "session {} has not opened inode {} for writing",
                       request_.session, inode);
}

Status ExportGate::ConfinedCall::CheckInside(const ReadView& view,
                                             const v1::InodeRecord& inode) const {
  ASSIGN_OR_RETURN(const bool inside, IsInExport(view, rule_, gate_.links_, inode));
  if (inside) return OkStatus();
  const SessionId session = request_.session;
  if (session != SessionId() && !gate_.sessions_.IsReclaimed(session)) {
    return Status::Error(ErrorCode::kUnavailable, "session {} has not said what it has open",
                         session);
  }
  const uint64_t id = inode.attributes().inode();
  if (inode.attributes().links() == 0 || !LinkCache::ListsAllParents(inode)) {
    return Status::Error(ErrorCode::kStaleHandle, "inode {} must be looked up again", id);
  }
  return Status::Error(ErrorCode::kAccessDenied,
                       "inode {} cannot be reached in {}, the export of \"{}\"", id, rule_.path(),
                       rule_.name());
}

void ExportGate::ConfinedCall::NoteLink(const ReadView& view, const v1::Attributes& found,
                                        InodeId directory) const {
  if (found.inode() == 0 || S_ISDIR(found.mode())) return;
  const InodeId inode(found.inode());
  const Result<v1::InodeRecord> record = LoadInode(view, inode);
  if (record && !LinkCache::ListsAllParents(*record)) gate_.links_.Add(rule_, inode, directory);
}

void ExportGate::ConfinedCall::Reply(const google::protobuf::MessageLite& response, Payload bytes) {
  const auto* listing = dynamic_cast<const v1::ReadDirectoryResponse*>(&response);
  if (listing != nullptr && request_.inode) {
    const std::unique_ptr<ReadView> view = gate_.state_.View();
    const Result<v1::InodeRecord> directory = LoadInode(*view, *request_.inode);
    if (!directory || !SomeCallerMay(rule_, directory->attributes(), kMayExecute)) {
      // stat(2) would not tell the attributes either.
      v1::ReadDirectoryResponse names = *listing;
      for (v1::DirectoryEntry& item : *names.mutable_entries()) item.clear_entry();
      return call_->Reply(names, std::move(bytes));
    }
    for (const v1::DirectoryEntry& item : listing->entries()) {
      NoteLink(*view, item.entry().attributes(), *request_.inode);
    }
  }
  const auto* entry = dynamic_cast<const v1::EntryResponse*>(&response);
  if (entry == nullptr) return call_->Reply(response, std::move(bytes));
  if (!request_.directories.empty()) {
    NoteLink(*gate_.state_.View(), entry->attributes(), request_.directories.front());
  }
  // The contents of a small file travel with its attributes.
  const bool may_see = request_.write_token || !entry->token().empty() ||
                       SomeCallerMay(rule_, entry->attributes(), kMayRead) ||
                       Holds(InodeId(entry->attributes().inode()));
  if (may_see) return call_->Reply(response, std::move(bytes));
  call_->Reply(WithoutContents(*entry), std::move(bytes));
}

Result<std::shared_ptr<ServerCall>> ExportGate::Admit(v1::Method method,
                                                      std::shared_ptr<ServerCall> call) {
  // OpenSession is checked by BindSession.
  if (call->peer().role != v1::ROLE_CLIENT || method == v1::METADATA_OPEN_SESSION) return call;
  const std::unique_ptr<ReadView> view = state_.View();
  Result<std::optional<v1::Export>> rule = FindExport(*view, call->peer().name);
  if (!rule) return Fail(RefusalWithoutExport(method, call->body(), rule.error()));
  if (!*rule) return call;
  ASSIGN_OR_RETURN(ExportRequest request, ParseWithOwnSession(*view, **rule, method, call->body()));
  auto confined =
      std::make_shared<ConfinedCall>(*this, std::move(call), std::move(**rule), std::move(request));
  RETURN_IF_ERROR(confined->Check(*view));
  if (method == v1::METADATA_COMMIT_ACCESS_TIMES) confined->DropAccessesOutside(*view);
  return std::shared_ptr<ServerCall>(std::move(confined));
}

Result<std::optional<v1::Export>> ExportGate::BindSession(const PeerIdentity& peer,
                                                          v1::OpenSessionCommand& open,
                                                          ClaimedFiles& files) {
  if (peer.role != v1::ROLE_CLIENT) return std::nullopt;
  const std::unique_ptr<ReadView> view = state_.View();
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*view));
  if (state.cluster_version() < kExportsVersion) return std::nullopt;
  open.set_certificate(peer.name);
  ASSIGN_OR_RETURN(std::optional<v1::Export> rule, FindExport(*view, peer.name));
  if (!rule) return rule;
  ASSIGN_OR_RETURN(const auto directory, view->Get(schema::InodeKey(InodeId(rule->inode()))));
  if (!directory) {
    return Fail(ErrorCode::kNotFound,
                "{}, the export of \"{}\", was removed; make it again and run 'cairn export set'",
                rule->path(), rule->name());
  }
  open.set_export_serial(rule->serial());
  // The same mount gets another session under another export. An empty id stays invalid.
  if (!open.client_id().empty()) {
    open.set_client_id(fmt::format("{}@{}", open.client_id(), rule->serial()));
  }
  for (const InodeId inode : std::exchange(files.held, {})) {
    ASSIGN_OR_RETURN(const auto record, LoadRow<v1::InodeRecord>(*view, schema::InodeKey(inode)));
    if (!record || !IsRegularFile(*record) || !SomeCallerMayOpen(*rule, record->attributes())) {
      continue;
    }
    if (record->attributes().links() == 0) files.unnamed.push_back(inode);
    ASSIGN_OR_RETURN(const bool inside, IsInExport(*view, *rule, links_, *record));
    if (inside) files.held.push_back(inode);
  }
  return rule;
}

}  // namespace cairn
