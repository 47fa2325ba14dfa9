// The requests that open a session, keep it alive, carry its recalls, and end it.
#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "common/cluster_version.h"
#include "common/logging.h"
#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/leader/retained/layer_holders.h"
#include "metaserver/machine/rows/reach.h"
#include "namespace/mount_rules.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

using OpenSessionCall = PendingRequest<v1::OpenSessionRequest, v1::OpenSessionResponse>;
using RenewSessionCall = PendingRequest<v1::RenewSessionRequest, v1::RenewSessionResponse>;
using ListenCall = PendingRequest<v1::ListenRequest, v1::ListenResponse>;

constexpr Duration kLongestListen = std::chrono::seconds(5);
constexpr int kMostEvicted = 1000;

bool IsNearFull(const HandlerParts& parts, SessionId session) {
  return parts.space.NearFull() || parts.quotas.WritesNearLimit(session);
}

void FinishOpenSession(const HandlerParts& parts, const OpenSessionCall& call, SessionId session,
                       ClaimedFiles files) {
  const std::unique_ptr<ReadView> view = parts.state.View();
  for (const InodeId inode : files.unnamed) {
    if (IsHolder(*view, inode, session).value_or(false)) files.held.push_back(inode);
  }
  parts.sessions.NoteKnownRules(session, call.request().known_rules());
  if (MisreadsInlineJournals(call.peer())) parts.sessions.NoteOlderMount(session);
  if (parts.sessions.Reclaim(session, files.held)) parts.orphans.ReleaseOrphansOf(session);
  parts.sessions.SetHard(session, call.request().hard());
  const v1::Export* rule = call.principal().export_rule();
  const std::string& path = call.request().directory();
  if (rule == nullptr || rule->path() == "/" || path.starts_with(rule->path() + "/")) {
    parts.sessions.NoteMountedPath(session, path);
  }
  // The mount has forgotten its read leases, and the rows say what it writes.
  if (call.request().leases()) parts.leases.Admit(session);
  const Result<v1::StateRecord> state = LoadState(*view);
  if (!state) return call.Fail(state.error());
  v1::OpenSessionResponse response;
  response.set_session(session.value);
  if (rule != nullptr) {
    *response.mutable_export_rule() = *rule;
  }
  response.set_cluster_id(state->cluster_id());
  if (state->books().has_quotas()) *response.mutable_quotas() = state->books().quotas();
  response.set_near_full(IsNearFull(parts, session));
  *response.mutable_now() = parts.state.Now();
  response.set_life_ms(static_cast<uint32_t>(timing::kSessionLife / std::chrono::milliseconds(1)));
  LOG_INFO("session opened session={} host={} mount={}", session, call.request().host(),
           call.request().mount_point());
  call.Reply(response);
}

void HandleOpenSession(const HandlerParts& parts, const OpenSessionCall& call) {
  const v1::OpenSessionRequest& request = call.request();
  if (static_cast<size_t>(request.open_inodes_size()) > kMaxOpenFiles) {
    return call.Fail(Status(ErrorCode::kTooLarge, "the session has too many open files"));
  }
  v1::Command command;
  v1::OpenSessionCommand& open = *command.mutable_open_session();
  open.set_client_id(request.client_id());
  open.set_host(request.host());
  open.set_mount_point(request.mount_point());
  open.set_leases(request.leases());
  const Status bound = parts.authorizer.BindSession(call.peer(), call.principal(), open);
  if (!bound.ok()) {
    LOG_WARN("mount refused peer={} reason={}", call.peer().address, bound);
    return call.Fail(bound);
  }
  Result<ClaimedFiles> files = parts.authorizer.Believe(
      call.principal(),
      std::vector<InodeId>(request.open_inodes().begin(), request.open_inodes().end()));
  if (!files) return call.Fail(files.error());
  auto reply = [&parts, call, files = *std::move(files)](const auto& outcome) mutable {
    if (!outcome) return call.Fail(outcome.error());
    FinishOpenSession(parts, call, SessionId(outcome->session()), std::move(files));
  };
  parts.proposer.Propose(std::move(command), std::move(reply));
}

// The mount knows only where it last saw the files, and another one may have moved them.
v1::MountLoss WithCurrentPaths(const ReadView& view, v1::MountLoss loss) {
  const int count = std::min({loss.paths_size(), loss.inodes_size(), kMaxPathsOfLoss});
  for (int index = 0; index < count; ++index) {
    const InodeId file(loss.inodes(index));
    if (!FindInodeRow(view, file).value_or(std::nullopt)) continue;
    std::string path = PathOfHolder(view, {LayerUser::Kind::kFile, file});
    if (path.starts_with('/')) loss.set_paths(index, std::move(path));
  }
  return loss;
}

// Replies once the loss that the renewal reports is an event, or cannot become one now.
void RecordLoss(const HandlerParts& parts, const RenewSessionCall& call,
                v1::RenewSessionResponse response) {
  const v1::MountLoss& loss = call.request().loss();
  const std::unique_ptr<ReadView> view = parts.state.View();
  const auto record = LoadRow<v1::SessionRecord>(*view, schema::SessionKey(call.session()));
  const Result<v1::StateRecord> state = LoadState(*view);
  if (!record || !*record || !state) return call.Reply(response);
  const LossReports::Verdict verdict = parts.loss_reports.Admit(
      call.session(), call.principal().uid(), loss.number(), SystemClock().Now());
  response.set_loss_recorded(verdict == LossReports::Verdict::kRecorded);
  if (verdict != LossReports::Verdict::kRecord) return call.Reply(response);
  v1::Command command;
  v1::EventRecord& event = *command.mutable_note_repair()->add_events();
  event = DescribeMountLoss(WithCurrentPaths(*view, loss), **record,
                            ClusterVersionFrom(state->cluster_version()));
  LOG_WARN("mount has lost writes session={} text=\"{}\"", call.session(), event.text());
  parts.proposer.Propose(std::move(command), [&parts, call, response](const auto& outcome) mutable {
    parts.loss_reports.OnOutcome(call.session(), outcome.has_value());
    response.set_loss_recorded(outcome.has_value());
    *response.mutable_now() = parts.state.Now();
    call.Reply(response);
  });
}

void HandleRenewSession(const HandlerParts& parts, const RenewSessionCall& call) {
  const v1::RenewSessionRequest& request = call.request();
  const SessionId session = call.session();
  if (request.has_open_files()) parts.sessions.NoteFilesInUse(session, request.open_files());
  const auto& writable = request.writable_files();
  parts.sessions.NoteWritableFiles(session, std::vector<InodeId>(writable.begin(), writable.end()));
  if (request.has_activity()) parts.sessions.NoteActivity(session, request.activity());
  parts.groups.NoteReadTimes(request.activity());
  parts.sessions.NoteTroubles(session, {request.troubles().begin(), request.troubles().end()});
  // An ordinary user may neither raise an error in the cluster's health nor hold others up.
  if (!call.principal().is_local_user()) {
    parts.sessions.NoteCertificate(session, request.certificate());
    // Shutting the mount out would lose all that it keeps.
    if (request.keeps_writes()) parts.leases.ExtendRecalls(session, request.drains_backlog());
    if (request.keeps_writes() && !request.drains_backlog())
      parts.leases.RefuseStuckChanges(session);
  }
  v1::RenewSessionResponse response;
  response.set_awaits_backlog(parts.leases.AwaitsBacklog());
  response.set_reclaim(!parts.sessions.IsReclaimed(session));
  response.set_near_full(IsNearFull(parts, session));
  response.set_load_bytes_per_second(parts.groups.ShareLoadRate(session, request.is_loading()));
  *response.mutable_now() = parts.state.Now();
  if (request.has_held_files()) {
    for (const InodeId file : parts.sessions.SampleOpenFiles(session, request.held_files()))
      response.add_registered_files(file.value);
  }
  if (request.has_loss()) return RecordLoss(parts, call, std::move(response));
  call.Reply(response);
}

void HandleCloseSession(
    const HandlerParts& parts,
    const PendingRequest<v1::CloseSessionRequest, v1::CloseSessionResponse>& call) {
  if (call.request().has_crashed()) {
    const int files =
        std::max(call.request().intact_files_size(), call.request().lost_files_size());
    if (std::cmp_greater(files, kMaxCrashFiles))
      return call.Fail(Status(ErrorCode::kTooLarge, "the request lists too many files"));
    const auto done = [call](const Status& status) {
      if (!status.ok()) return call.Fail(status);
      LOG_WARN("session of a crashed mount closed session={}", call.session());
      call.Reply({});
    };
    return parts.keeper.CloseCrashed(call.session(), call.request(), done);
  }
  v1::Command command;
  command.mutable_close_session()->set_session(call.session().value);
  parts.proposer.Propose(std::move(command), [&parts, call](const auto& outcome) {
    if (!outcome) return call.Fail(outcome.error());
    parts.keeper.OnClosed(call.session());
    LOG_INFO("session closed session={}", call.session());
    call.Reply({});
  });
}

void FinishListen(const HandlerParts& parts, const ListenCall& call, v1::ListenResponse news) {
  const SessionId session = call.session();
  news.set_reclaim(!parts.sessions.IsReclaimed(session));
  news.set_near_full(IsNearFull(parts, session));
  news.set_may_delegate(parts.grants.MayDelegate({call.principal(), session}));
  const Result<v1::StateRecord> state = LoadState(*parts.state.View());
  if (state) news.set_cluster_version(ClusterVersionFrom(state->cluster_version()));
  if (state && state->books().has_quotas()) *news.mutable_quotas() = state->books().quotas();
  // What an ordinary user may do with a file depends on its being registered as open.
  if (!call.principal().is_local_user() && news.cluster_version() >= kSmallFilesClusterVersion) {
    news.set_may_open_under_lease(parts.leases.AllowOpens(session));
  }
  news.set_may_inline_journals(news.cluster_version() >= kFewerCommitsClusterVersion &&
                               parts.sessions.AllReadInlineJournals());
  news.set_power_losses(parts.groups.CountPowerLosses());
  news.set_awaits_power_loss_checks(parts.sessions.AwaitsPowerLossChecks(news.power_losses()));
  call.Reply(news);
}

void HandleListen(const HandlerParts& parts, const ListenCall& call) {
  const v1::ListenRequest& request = call.request();
  const SessionId session = call.session();
  if (request.evicted_size() > kMostEvicted) {
    return call.Fail(Status::Error(ErrorCode::kTooLarge,
                                   "too many returned leases in one request: {} (limit {})",
                                   request.evicted_size(), kMostEvicted));
  }
  for (const v1::RecallAnswer& answer : request.answers()) {
    if (answer.closed()) {
      parts.sessions.RegisterClose(session, parts.leases.AskedFor(answer.number()));
    }
    const InodeId presumed = parts.leases.TakeAnswer(session, answer);
    if (presumed != InodeId()) parts.orphans.ReleaseStrangers(presumed);
  }
  parts.leases.GiveBack(session,
                        std::vector<InodeId>(request.evicted().begin(), request.evicted().end()));
  parts.sessions.NotePowerLossCheck(
      session, request.has_checked_power_losses() ? request.checked_power_losses() : UINT64_MAX);
  const Duration patience =
      std::min<Duration>(std::chrono::milliseconds(request.wait_ms()), kLongestListen);
  auto reply = [&parts, call, term = parts.state.ServingTerm()](v1::ListenResponse news) {
    news.set_term(term.value);
    FinishListen(parts, call, std::move(news));
  };
  parts.notices.Listen(session, patience,
                       {std::move(reply), [call] { return call.IsAbandoned(); }});
}

}  // namespace

void RegisterSessionHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::METADATA_OPEN_SESSION, Effect::kOpensSession, HandleOpenSession);
  pipeline.Serve(v1::METADATA_RENEW_SESSION, Effect::kSession, HandleRenewSession);
  pipeline.Serve(v1::METADATA_CLOSE_SESSION, Effect::kEndsSession, HandleCloseSession);
  pipeline.Serve(v1::METADATA_LISTEN, Effect::kSession, HandleListen);
}

}  // namespace cairn
