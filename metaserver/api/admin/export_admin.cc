#include "metaserver/api/admin/export_admin.h"

#include <atomic>
#include <filesystem>
#include <utility>
#include <vector>

#include "cairn/v1/admin.pb.h"
#include "common/logging.h"
#include "metaserver/leader/access/export_scope.h"
#include "metaserver/reports/search/where.h"
#include "namespace/rows/scan_rows.h"
#include "rpc/roles.h"

namespace cairn {
namespace {

constexpr int kExportsPerPage = 200;

Result<InodeId> FindExportDirectory(const ReadView& view, const std::string& path) {
  const Result<InodeId> inode = FindInode(view, InodeId(0), path);
  if (!inode && inode.error().code() == ErrorCode::kNotFound) {
    return Fail(ErrorCode::kNotFound,
                "the cluster has no directory {}; give the path without the mount point, and "
                "create the directory first",
                path);
  }
  RETURN_IF_ERROR(inode);
  ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadInode(view, *inode));
  if (IsDirectory(record)) return *inode;
  return Fail(ErrorCode::kNotDirectory, "{} is not a directory (symbolic links are not followed)",
              path);
}

Result<v1::Export> CompleteExport(ReplicatedState& state, v1::Export rule) {
  if (!state.Serves()) return Fail(NotLeaderError());
  RETURN_IF_ERROR(CheckIdentityName(rule.name()));
  // A restriction of a newer release must not be stored and then ignored.
  if (!v1::SquashMode_IsValid(rule.squash()) ||
      !v1::Export::GetReflection()->GetUnknownFields(rule).empty()) {
    return Fail(ErrorCode::kNotSupported,
                "the export has options that this release does not support");
  }
  ASSIGN_OR_RETURN(const InodeId inode, FindExportDirectory(*state.View(), rule.path()));
  rule.set_inode(inode.value);
  std::string path = std::filesystem::path(rule.path()).lexically_normal();
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  rule.set_path(path);
  return rule;
}

Result<std::vector<SessionId>> FindOutdatedSessions(const ReadView& view) {
  ASSIGN_OR_RETURN(const auto sessions, LoadRows<v1::SessionRecord>(view, schema::kSessionPrefix));
  std::vector<SessionId> outdated;
  for (const v1::SessionRecord& session : sessions) {
    if (session.certificate().empty()) continue;
    const auto rule = FindExport(view, session.certificate());
    if (!rule && rule.error().code() != ErrorCode::kAccessDenied) return Fail(rule.error());
    if (!rule || (*rule ? (*rule)->serial() : 0) != session.export_serial()) {
      outdated.emplace_back(session.id());
    }
  }
  return outdated;
}

// If a session cannot be ended here, it expires: the export gate lets nothing renew it.
template <typename Request, typename Response>
void EndSessionsAndReply(const AdminContext& parts, const Call<Request, Response>& call,
                         Response response) {
  const auto outdated = FindOutdatedSessions(*parts.state->View());
  if (!outdated) return call.Fail(outdated.error());
  if (outdated->empty()) return call.Reply(response);
  response.set_ended_sessions(static_cast<uint32_t>(outdated->size()));
  const auto left = std::make_shared<std::atomic<size_t>>(outdated->size());
  for (const SessionId session : *outdated) {
    parts.shut_out(session, [call, response, left, session](const Status& status) {
      if (status.ok()) LOG_WARN("session ended because its export changed session={}", session);
      if (left->fetch_sub(1) == 1) call.Reply(response);
    });
  }
}

void ServeSetExport(const AdminContext& parts,
                    const Call<v1::SetExportRequest, v1::SetExportResponse>& call) {
  const Result<v1::Export> rule = CompleteExport(*parts.state, call.request().rule());
  if (!rule) return call.Fail(rule.error());
  v1::Command command;
  *command.mutable_set_export()->mutable_rule() = *rule;
  ProposeFor(call, *parts.state, std::move(command),
             [parts, call, rule](const v1::Outcome& outcome) {
               v1::SetExportResponse response;
               *response.mutable_rule() = *rule;
               response.mutable_rule()->set_serial(outcome.export_serial());
               response.set_changed(outcome.changed());
               response.set_first(outcome.exports_before() == 0);
               if (outcome.changed()) {
                 LOG_INFO("export set name={} inode={} read_only={} squash={}", rule->name(),
                          rule->inode(), rule->read_only(), v1::SquashMode_Name(rule->squash()));
               }
               EndSessionsAndReply(parts, call, std::move(response));
             });
}

void ServeRemoveExport(const AdminContext& parts,
                       const Call<v1::RemoveExportRequest, v1::RemoveExportResponse>& call) {
  if (const Status named = CheckIdentityName(call.request().name()); !named.ok()) {
    return call.Fail(named);
  }
  v1::Command command;
  command.mutable_remove_export()->set_name(call.request().name());
  command.mutable_remove_export()->set_force(call.request().force());
  ProposeFor(call, *parts.state, std::move(command), [parts, call](const v1::Outcome& outcome) {
    LOG_INFO("export removed name={}", call.request().name());
    v1::RemoveExportResponse response;
    response.set_last(outcome.exports_before() == 1);
    EndSessionsAndReply(parts, call, std::move(response));
  });
}

Result<v1::ListExportsResponse> ListExports(const AdminContext& parts,
                                            const v1::ListExportsRequest& request) {
  const std::unique_ptr<ReadView> view = parts.state->View();
  v1::ListExportsResponse response;
  const auto add = [&](std::string_view, v1::Export rule) {
    if (rule.name() == request.after()) return true;
    response.set_more(response.exports_size() == kExportsPerPage);
    if (!response.more()) *response.add_exports()->mutable_rule() = std::move(rule);
    return !response.more();
  };
  RETURN_IF_ERROR(
      ScanRows<v1::Export>(*view, schema::kExportPrefix, schema::ExportKey(request.after()), add));
  for (v1::ExportStatus& status : *response.mutable_exports()) {
    const InodeId inode(status.rule().inode());
    ASSIGN_OR_RETURN(const auto row, view->Get(schema::InodeKey(inode)));
    const Result<InodeId> at_path = FindInode(*view, InodeId(0), status.rule().path());
    const char* place = at_path && *at_path == inode ? "ok" : "moved";
    status.set_directory(row ? place : "removed");
  }
  return response;
}

}  // namespace

void RegisterExportAdmin(Dispatcher& dispatcher, const AdminContext& parts) {
  AddHandler(dispatcher, v1::ADMIN_SET_EXPORT, parts, ServeSetExport);
  AddHandler(dispatcher, v1::ADMIN_REMOVE_EXPORT, parts, ServeRemoveExport);
  AddHandler(dispatcher, v1::ADMIN_LIST_EXPORTS, parts, ListExports);
}

}  // namespace cairn
