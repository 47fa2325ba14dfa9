#include <fcntl.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/cluster_version.h"
#include "common/logging.h"
#include "metaserver/service/metadata_service.h"
#include "metaserver/service/peer_rights.h"
#include "metaserver/service/reach.h"
#include "namespace/rows/rows.h"

namespace cairn {

namespace {
std::optional<uint32_t> UserOf(const v1::OpenSessionCommand& open) {
  return open.has_user() ? std::optional(open.user()) : std::nullopt;
}

// A user who speaks for himself may lie: what he could not open he does not hold.
ClaimedFiles Believed(const ReadView& view, const PeerIdentity& peer,
                      const v1::OpenSessionRequest& request) {
  std::vector<InodeId> claimed(request.open_inodes().begin(), request.open_inodes().end());
  if (IsTrusted(peer)) return {std::move(claimed), {}};
  std::ranges::sort(claimed);
  claimed.erase(std::unique(claimed.begin(), claimed.end()), claimed.end());
  ClaimedFiles files;
  Reach reach(view, CallerOf(peer));
  for (const InodeId inode : claimed) {
    const auto record = LoadRow<v1::InodeRecord>(view, schema::InodeKey(inode));
    if (!record || !*record || !reach.MayOpen((*record)->attributes())) continue;
    if ((*record)->attributes().links() == 0) files.unnamed.push_back(inode);
    if (reach.Contains(**record).value_or(false)) files.held.push_back(inode);
  }
  return files;
}
}  // namespace

// Runs before what was applied can be seen, so that whoever looks up a new file's holders finds the
// one who made it.
void MetadataService::Observe(const v1::Command& command, const v1::Outcome& outcome) {
  if (outcome.code() != 0) return;
  NoteRemoved(command, outcome);
  if (!leads_) return;
  switch (command.operation_case()) {
    case v1::Command::kOpenSession:
      return sessions_.Add(SessionId(outcome.session()), UserOf(command.open_session()));
    case v1::Command::kCloseSession:
      return sessions_.Remove(SessionId(outcome.session()));
    case v1::Command::kSetPool:
    case v1::Command::kRemoveServer:
      // New files may belong into another generation of a pool, which a mount learns with a grant.
      return leases_.RecallAllDelegations([] {});
    case v1::Command::kCreate:
      if (!outcome.created()) return;  // the outcome of another request under the same number
      // Of one that was sent twice others may have the file by now.
      if ((command.create().flags() & O_ACCMODE) != O_RDONLY && !outcome.replayed()) {
        leases_.MakeWriter(SessionId(command.create().id().session()), InodeId(outcome.inode()));
      }
      return sessions_.RegisterNew(SessionId(command.create().id().session()),
                                   InodeId(outcome.inode()));
    default:
      return;
  }
}

void MetadataService::NoteRemoved(const v1::Command& command, const v1::Outcome& outcome) {
  const bool removes =
      command.has_remove_directory() || command.has_unlink() || command.has_rename();
  if (!removes || outcome.inode() == 0 || outcome.replayed()) return;
  const auto inode = LoadInode(*state_.View(), InodeId(outcome.inode()));
  if (!inode || IsRegularFile(*inode) || IsSymlink(*inode)) return;
  const bool is_gone = IsDirectory(*inode) || inode->attributes().links() == 1;
  if (is_gone) removed_.Add(inode->attributes(), command.time());
}

void MetadataService::OpenSession(Call<v1::OpenSessionRequest, v1::OpenSessionResponse> call) {
  if (static_cast<size_t>(call.request().open_inodes_size()) > kMaxOpenFiles) {
    return call.Fail(Status(ErrorCode::kTooLarge, "a session with too many open files"));
  }
  v1::Command command;
  v1::OpenSessionCommand& open = *command.mutable_open_session();
  open.set_client_id(call.request().client_id());
  open.set_host(call.request().host());
  open.set_mount_point(call.request().mount_point());
  open.set_leases(call.request().leases());
  if (const auto user = ConfinedTo(call.peer())) open.set_user(*user);
  ClaimedFiles files = Believed(*state_.View(), call.peer(), call.request());
  const auto rule = exports_.BindSession(call.peer(), open, files);
  if (!rule) {
    LOG_WARN("mount refused peer={} reason={}", call.peer().address, rule.error());
    return call.Fail(rule.error());
  }
  Propose(std::move(command), [this, call, rule, files = std::move(files)](auto outcome) mutable {
    if (!outcome) return call.Fail(outcome.error());
    const SessionId session(outcome->session());
    const std::unique_ptr<ReadView> view = state_.View();
    for (const InodeId inode : files.unnamed) {
      if (IsHolder(*view, inode, session).value_or(false)) files.held.push_back(inode);
    }
    if (sessions_.Reclaim(session, files.held)) ReleaseOrphansOf(session);
    // It has forgotten what it could read without asking; what it writes is in rows.
    if (call.request().leases()) leases_.Admit(session);
    Result<v1::StateRecord> state = LoadState(*state_.View());
    if (!state) return call.Fail(state.error());
    v1::OpenSessionResponse response;
    response.set_session(session.value);
    if (*rule) *response.mutable_export_rule() = **rule;
    response.set_cluster_id(state->cluster_id());
    response.set_near_full(space_.NearFull());
    *response.mutable_now() = state_.Now();
    response.set_life_ms(static_cast<uint32_t>(
        std::chrono::duration_cast<std::chrono::milliseconds>(timing::kSessionLife).count()));
    LOG_INFO("session opened session={} host={} mount={}", session, call.request().host(),
             call.request().mount_point());
    call.Reply(response);
  });
}

void MetadataService::RenewSession(Call<v1::RenewSessionRequest, v1::RenewSessionResponse> call) {
  const SessionId session(call.request().session());
  if (Status status = Hear(call.peer(), session); !status.ok()) return call.Fail(status);
  if (call.request().has_open_files()) {
    sessions_.NoteFilesInUse(session, call.request().open_files());
  }
  if (call.request().has_activity()) sessions_.NoteActivity(session, call.request().activity());
  groups_.NoteReadTimes(call.request().activity());
  const auto& troubles = call.request().troubles();
  sessions_.NoteTroubles(session, {troubles.begin(), troubles.end()});
  // An ordinary user of this host must not be able to raise an error in the cluster's health.
  if (IsTrusted(call.peer())) sessions_.NoteCertificate(session, call.request().certificate());
  // Shutting it out would lose all that it keeps. An ordinary user may not hold others up.
  if (IsTrusted(call.peer()) && call.request().keeps_writes()) leases_.ExtendRecalls(session);
  v1::RenewSessionResponse response;
  response.set_reclaim(!sessions_.IsReclaimed(session));
  response.set_near_full(space_.NearFull());
  *response.mutable_now() = state_.Now();
  if (call.request().has_loss()) return RecordLoss(call, std::move(response));
  call.Reply(response);
}

void MetadataService::RecordLoss(
    const Call<v1::RenewSessionRequest, v1::RenewSessionResponse>& call,
    v1::RenewSessionResponse response) {
  const SessionId session(call.request().session());
  const v1::MountLoss& loss = call.request().loss();
  const std::unique_ptr<ReadView> view = state_.View();
  const auto record = LoadRow<v1::SessionRecord>(*view, schema::SessionKey(session));
  const Result<v1::StateRecord> state = LoadState(*view);
  if (!record || !*record || !state) return call.Reply(response);
  const LossReports::Verdict verdict =
      loss_reports_.Admit(session, ConfinedTo(call.peer()), loss.number(), SystemClock().Now());
  response.set_loss_recorded(verdict == LossReports::Verdict::kRecorded);
  if (verdict != LossReports::Verdict::kRecord) return call.Reply(response);
  v1::Command command;
  v1::EventRecord& event = *command.mutable_note_repair()->add_events();
  event = DescribeMountLoss(loss, **record, ClusterVersionFrom(state->cluster_version()));
  LOG_WARN("mount has lost writes session={} text=\"{}\"", session, event.text());
  Propose(std::move(command),
          [this, call, session, response](const Result<v1::Outcome>& outcome) mutable {
            loss_reports_.OnOutcome(session, outcome.has_value());
            response.set_loss_recorded(outcome.has_value());
            *response.mutable_now() = state_.Now();
            call.Reply(response);
          });
}

void MetadataService::CloseSession(Call<v1::CloseSessionRequest, v1::CloseSessionResponse> call) {
  // A retry after the session has ended is answered by apply.
  if (!IsTrusted(call.peer())) {
    Status status = Hear(call.peer(), SessionId(call.request().session()));
    if (!status.ok()) return call.Fail(status);
  }
  v1::Command command;
  command.mutable_close_session()->set_session(call.request().session());
  Propose(std::move(command), [this, call](const Result<v1::Outcome>& outcome) {
    if (!outcome) return call.Fail(outcome.error());
    leases_.Drop(SessionId(call.request().session()));
    LOG_INFO("session closed session={}", call.request().session());
    call.Reply({});
  });
}

void MetadataService::OnLeadership(Term term) {
  leads_ = term != Term();
  notices_.ForgetAll();
  if (!leads_) return leases_.Abandon();
  // A store that cannot be read has stopped the process before this.
  const Status restored = sessions_.Restore(*state_.View());
  if (!restored.ok()) LOG_ERROR("sessions not known error={}", restored);
  RestoreLeases(term);
}

void MetadataService::ExpireSilentSessions() {
  if (!state_.Serves()) return;
  for (SessionId session : sessions_.TakeSilent()) CloseSilent(session);
}

// It may be alive and write still: what it held passes on after every chunkserver knows (L1).
void MetadataService::ShutOut(SessionId session, std::function<void(const Status&)> done) {
  v1::Command command;
  command.mutable_close_session()->set_session(session.value);
  command.mutable_close_session()->set_fence(true);
  Propose(std::move(command),
          [this, session, done = std::move(done)](const Result<v1::Outcome>& outcome) {
            if (outcome) DropWhenFenced(session);
            done(internal::StatusOf(outcome));
          });
}

void MetadataService::CloseSilent(SessionId session) {
  ShutOut(session, [this, session](const Status& status) {
    if (!status.ok()) return sessions_.KeepAfterAll(session);
    LOG_WARN("session was silent and is closed session={}", session);
  });
}

}  // namespace cairn
