// Serves the namespace: reads are answered from a view on the calling thread, changes become one
// command each and are answered when it is on disk and applied. Knows no carrier.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cairn/v1/metadata.pb.h"
#include "cairn/v1/records.pb.h"
#include "common/clock.h"
#include "metaserver/replicated_state.h"
#include "metaserver/service/cluster_view.h"
#include "metaserver/service/delegation_grants.h"
#include "metaserver/service/export_gate.h"
#include "metaserver/service/loss_reports.h"
#include "metaserver/service/peer_rights.h"
#include "metaserver/service/removed_inodes.h"
#include "metaserver/service/token_issuer.h"
#include "metaserver/sessions/lease_table.h"
#include "metaserver/sessions/notices.h"
#include "metaserver/sessions/session_table.h"
#include "namespace/operations/queries.h"
#include "rpc/dispatcher.h"

namespace cairn {

// Thread-safe. Must outlive the proposals of its state: stop the state first, then destroy this.
class MetadataService {
 public:
  // Observes what `state` applies (OnApplied), so there is one of these per state.
  MetadataService(ReplicatedState& state, SessionTable& sessions, Notices& notices,
                  LeaseTable& leases, const ClusterSpace& space, PlacementGroups& groups,
                  TokenIssuer& tokens);

  // Every method of the Metadata service.
  void Register(Dispatcher& dispatcher);

  // On the applying thread: what it knows of sessions begins anew when this metaserver begins to
  // serve in `term` (rule M8), and rests while it does not: 0.
  void OnLeadership(Term term);

  // Tells those whose requests for locks wait no longer because of a command; of its own commands
  // it does so itself.
  void TellWoken(const v1::Outcome& outcome);

  // Ends a session although its mount may be alive: nobody serves it any more.
  void ShutOut(SessionId session, std::function<void(const Status&)> done);
  // Closes the sessions that were not heard for a life. Call it about once a second.
  void ExpireSilentSessions();
  // Recalls, and those who do not answer them. SessionTicker decides how often. `passed_fences`:
  // all up to this one have passed.
  void TendLeases(uint64_t passed_fences);
  // Whether some session that is shut out has leases until its fence has passed.
  bool AwaitsFences() const;

 private:
  using ProposalDone = std::function<void(Result<v1::Outcome>)>;
  using EntryDone = std::function<void(Result<v1::EntryResponse>)>;

  // metadata_sessions.cc
  void OpenSession(Call<v1::OpenSessionRequest, v1::OpenSessionResponse> call);
  void RenewSession(Call<v1::RenewSessionRequest, v1::RenewSessionResponse> call);
  // Replies once the loss that the renewal reports is an event, or cannot become one now.
  void RecordLoss(const Call<v1::RenewSessionRequest, v1::RenewSessionResponse>& call,
                  v1::RenewSessionResponse response);
  void CloseSession(Call<v1::CloseSessionRequest, v1::CloseSessionResponse> call);
  void Observe(const v1::Command& command, const v1::Outcome& outcome);
  void NoteRemoved(const v1::Command& command, const v1::Outcome& outcome);
  void CloseSilent(SessionId session);
  // metadata_leases.cc
  void Listen(Call<v1::ListenRequest, v1::ListenResponse> call);
  void RestoreLeases(Term term);
  void DropWhenFenced(SessionId session);
  // The session that gets leases with an answer; 0: none does.
  SessionId AskerOf(const PeerIdentity& peer, SessionId session);
  // An inode with a lease on it, if it can be had.
  Result<v1::EntryResponse> LeasedEntry(SessionId session, InodeId inode);
  v1::Witness WitnessOf(SessionId session, InodeId inode);
  // What has no name any more and is held open by nobody has no lease either. To be asked once the
  // view shows how it is, or when it turns out that a lease was given on something that is gone.
  bool ForgetIfGone(InodeId inode);
  // With the size and time that whoever writes it has not committed yet.
  void AsWritten(SessionId session, v1::EntryResponse entry, const EntryDone& done);
  // `entry` as it is now, with what its writer reports laid over it.
  void ShowWritten(InodeId inode, const v1::RecallAnswer& written, v1::EntryResponse& entry) const;
  // Proposes when no other session has a lease on the inodes of the command's row
  // (command_table.h), or on those `found_by_name`. None gets one until `done` has returned.
  void Change(SessionId session, v1::Command command, const std::vector<InodeId>& found_by_name,
              ProposalDone done);
  // The same, and answers with the inode as it is afterwards and with those in `also`.
  void ChangeEntry(SessionId session, v1::Command command, const std::vector<InodeId>& also,
                   EntryDone done);
  // metadata_delegations.cc
  using CommitChangesCall = Call<v1::CommitChangesRequest, v1::CommitChangesResponse>;
  void CommitChanges(CommitChangesCall call);
  void NoteCommittedChanges(const v1::CommitChangesRequest& request, const v1::Outcome& outcome);
  void ReplyToCommitChanges(const CommitChangesCall& call, v1::CommitChangesResponse response);
  void FailCommitChanges(const CommitChangesCall& call, const Status& cause);

  // metadata_names.cc
  void Lookup(Call<v1::LookupRequest, v1::EntryResponse> call);
  void MakeNode(Call<v1::MakeNodeRequest, v1::EntryResponse> call);
  void MakeDirectory(Call<v1::MakeDirectoryRequest, v1::EntryResponse> call);
  void MakeSymlink(Call<v1::MakeSymlinkRequest, v1::EntryResponse> call);
  void Link(Call<v1::LinkRequest, v1::EntryResponse> call);
  // metadata_removals.cc
  void Unlink(Call<v1::UnlinkRequest, v1::RemovedResponse> call);
  void RemoveDirectory(Call<v1::RemoveDirectoryRequest, v1::RemovedResponse> call);
  void Rename(Call<v1::RenameRequest, v1::RemovedResponse> call);
  using RemovedDone = std::function<void(Result<v1::RemovedResponse>)>;
  void Remove(InodeId victim, v1::Command command, RemovedDone done);
  // Takes `name` from whatever it stands for when nobody else has a lease on what changes.
  void RemoveName(SessionId session, InodeId parent, const std::string& name, v1::Command command,
                  int tries_left, const RemovedDone& done);
  Result<v1::RemovedResponse> RemovedAnswer(const v1::Outcome& outcome);
  // Releases the orphan from those named as holders that turn out not to hold it.
  void ReleaseStrangers(InodeId orphan);
  void ReleaseOrphansOf(SessionId session);
  // metadata_files.cc
  void Create(const Call<v1::CreateRequest, v1::EntryResponse>& call, int tries_left);
  void ProposeCreate(const Call<v1::CreateRequest, v1::EntryResponse>& call, int tries_left);
  Result<v1::EntryResponse> StillHeld(const v1::CreateRequest& request, v1::EntryResponse made);
  void Open(Call<v1::OpenRequest, v1::EntryResponse> call);
  void Reopen(const Call<v1::CreateRequest, v1::EntryResponse>& call,
              const v1::EntryResponse& found);
  // Everything that others wrote is with the chunkservers first.
  void OpenInode(const v1::OpenRequest& request, const EntryDone& done);
  void OpenSettled(const v1::OpenRequest& request, const EntryDone& done);
  void Close(Call<v1::CloseRequest, v1::CloseResponse> call);
  // Those that were not opened again after the first `opens`.
  void CloseFiles(const Call<v1::CloseRequest, v1::CloseResponse>& call, uint64_t opens);
  Status AdmitWriter(const PeerIdentity& peer, SessionId session, InodeId inode,
                     const std::string& token);
  // kPermission: a user who speaks for himself would write what runs with another's rights.
  Status CheckLends(const PeerIdentity& peer, InodeId inode, uint32_t flags) const;
  Status AdmitReader(const PeerIdentity& peer, SessionId session, InodeId inode);
  void CommitWrite(Call<v1::CommitWriteRequest, v1::EntryResponse> call);
  Result<v1::EntryResponse> StillThere(const v1::OpenRequest& request);
  // metadata_extend.cc
  enum class ExtendGrant { kFile, kRange, kOnlyChunks };
  void Extend(Call<v1::ExtendRequest, v1::EntryResponse> call);
  void ProposeExtend(const Call<v1::ExtendRequest, v1::EntryResponse>& call, ExtendGrant grant,
                     const LeaseTable::Change& change);
  void FinishExtend(const Call<v1::ExtendRequest, v1::EntryResponse>& call,
                    const std::optional<v1::WriteRange>& range);
  // metadata_locks.cc
  Status AdmitLock(const PeerIdentity& peer, SessionId session, InodeId inode);
  void Lock(Call<v1::LockRequest, v1::LockResponse> call);
  void AnswerAfterLook(const Call<v1::LockRequest, v1::LockResponse>& call);
  void CancelLock(Call<v1::CancelLockRequest, v1::LockResponse> call);
  void TestLock(Call<v1::TestLockRequest, v1::TestLockResponse> call);
  // metadata_tokens.cc
  // `request` opened the file with `flags`.
  template <typename Request>
  Result<v1::EntryResponse> WithToken(const Call<Request, v1::EntryResponse>& call,
                                      Result<v1::EntryResponse> entry, uint32_t flags) {
    return WithToken(call.peer(), std::move(entry), SessionId(call.request().id().session()),
                     flags);
  }
  Result<v1::EntryResponse> WithToken(const PeerIdentity& peer, Result<v1::EntryResponse> entry,
                                      SessionId session, uint32_t flags);
  // Adds a token with which the session may open the file under its lease (decision 0037), if
  // `reader` may read it and the entry has all that an open needs.
  void AddReadToken(const PeerIdentity& peer, SessionId session, const v1::Caller& reader,
                    v1::EntryResponse& entry);
  // Registers the files that the session has opened with such tokens.
  Status RegisterOpened(const PeerIdentity& peer, const v1::CloseRequest& request);
  std::string RenewedToken(const PeerIdentity& peer, const std::string& token, SessionId session,
                           const ReadView& view);
  void RenewTokens(Call<v1::RenewTokensRequest, v1::RenewTokensResponse> call);
  // metadata_attributes.cc
  void GetAttributes(Call<v1::GetAttributesRequest, v1::EntryResponse> call);
  // Also of one that was removed lately.
  Result<v1::Attributes> AttributesIn(const ReadView& view, const PeerIdentity& peer,
                                      InodeId inode) const;
  // `error` told of the inode, unless it is among those.
  Result<v1::Attributes> RemovedOr(const PeerIdentity& peer, InodeId inode, Status error) const;
  void SetAttributes(Call<v1::SetAttributesRequest, v1::EntryResponse> call);
  Result<v1::EntryResponse> WithCutToken(
      const Call<v1::SetAttributesRequest, v1::EntryResponse>& call,
      Result<v1::EntryResponse> entry);
  void CheckAccess(Call<v1::CheckAccessRequest, v1::CheckAccessResponse> call);
  void CommitAccessTimes(Call<v1::CommitAccessTimesRequest, v1::CommitAccessTimesResponse> call);
  // metadata_xattrs.cc
  void GetXattr(Call<v1::GetXattrRequest, v1::GetXattrResponse> call);
  void ListXattrs(Call<v1::ListXattrsRequest, v1::ListXattrsResponse> call);
  void SetXattr(Call<v1::SetXattrRequest, v1::EntryResponse> call);
  // metadata_attributes.cc, metadata_directories.cc, metadata_cluster.cc
  void ReadSymlink(Call<v1::ReadSymlinkRequest, v1::ReadSymlinkResponse> call);
  void ReadDirectory(Call<v1::ReadDirectoryRequest, v1::ReadDirectoryResponse> call);
  Result<v1::ReadDirectoryResponse> ListLeased(SessionId session,
                                               const v1::ReadDirectoryRequest& request,
                                               bool may_read);
  void StatFs(Call<v1::StatFsRequest, v1::StatFsResponse> call);
  void FetchMap(Call<v1::FetchMapRequest, v1::ClusterMap> call);

  // `run` gets the calls of peers that may get at the inodes in question: those that a request
  // names as its inode, parent and new_parent.
  template <typename Request, typename Response, typename Run>
  void Serve(Dispatcher& dispatcher, v1::Method method, Run run);
  template <typename Request, typename Response>
  void Serve(Dispatcher& dispatcher, v1::Method method,
             void (MetadataService::*handler)(Call<Request, Response>));
  // Runs the handler once no other session has a delegation of what the request reads (rule L12).
  template <typename Request, typename Response, typename Run>
  void CheckAndRun(v1::Method method, const std::shared_ptr<ServerCall>& call, const Run& run);
  Status CheckReach(const PeerIdentity& peer, SessionId session,
                    const std::vector<InodeId>& inodes);
  // The session was heard, from a peer that may use it. kUnknownSession.
  Status Hear(const PeerIdentity& peer, SessionId session);
  // What every mutation checks before it becomes a command.
  template <typename Request>
  Status Admit(const PeerIdentity& peer, const Request& request);
  void Propose(v1::Command command, ProposalDone done);
  Result<v1::EntryResponse> EntryAnswer(SessionId session, const v1::Outcome& outcome);

  ReplicatedState& state_;
  SessionTable& sessions_;
  Notices& notices_;
  LeaseTable& leases_;
  const ClusterSpace& space_;
  PlacementGroups& groups_;
  TokenIssuer& tokens_;
  ExportGate exports_{state_, sessions_, tokens_};
  DelegationGrants grants_{state_, sessions_, leases_};
  RemovedInodes removed_;
  LossReports loss_reports_;
  std::atomic<bool> leads_{false};
  mutable absl::Mutex mu_;
  // Sessions that were shut out, and the fence after which what they held passes on (rule L1).
  std::map<SessionId, uint64_t> fenced_ ABSL_GUARDED_BY(mu_);
};

// Leaves out the contents of a small file, unless `peer` may read it.
v1::EntryResponse AsPeerMaySee(const PeerIdentity& peer, v1::EntryResponse entry);
template <typename Request>
void FinishAsSeen(const Call<Request, v1::EntryResponse>& call, Result<v1::EntryResponse> entry) {
  if (entry) entry = AsPeerMaySee(call.peer(), *std::move(entry));
  call.Finish(entry);
}
// The error for a request whose number has the outcome of a different one.
Status AnotherRequest(const v1::RequestId& id);
// Lays what its writer has not committed yet over it.
void LayOver(const v1::RecallAnswer& written, v1::Attributes& attributes);

template <typename Request>
Status MetadataService::Admit(const PeerIdentity& peer, const Request& request) {
  RETURN_IF_ERROR(CheckVouches(peer, request.caller()));
  return Hear(peer, SessionId(request.id().session()));
}

}  // namespace cairn
