// Leases along with answers, changes that recall them, and what mounts hear of both.
#include <algorithm>
#include <utility>

#include "common/cluster_version.h"
#include "common/logging.h"
#include "metaserver/operations/command_table.h"
#include "metaserver/service/metadata_service.h"
#include "metaserver/service/peer_rights.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/times.h"
#include "namespace/uncommitted.h"

namespace cairn {

namespace {

constexpr Duration kLongestListen = std::chrono::seconds(5);
constexpr int kMostEvicted = 1000;

// False also when that cannot be told.
bool IsGone(const ReadView& view, InodeId inode) {
  const auto record = LoadRow<v1::InodeRecord>(view, schema::InodeKey(inode));
  if (!record) return false;
  if (!*record) return true;
  if ((*record)->attributes().links() > 0) return false;
  const auto orphan = LoadRow<v1::OrphanRecord>(view, schema::OrphanKey(inode));
  return orphan && (!*orphan || (*orphan)->holders().empty());
}

// Unless the file is shared, all but the last session have been recalled and have committed.
std::vector<SessionId> PossibleWriters(const v1::ExtendRecord& record) {
  const auto& sessions = record.sessions();
  const bool all = record.shared() || sessions.empty();
  return std::vector<SessionId>(all ? sessions.begin() : sessions.end() - 1, sessions.end());
}

}  // namespace

void LayOver(const v1::RecallAnswer& written, v1::Attributes& attributes) {
  const bool later = IsLater(written.modify_time(), attributes.modify_time());
  OverlayUncommitted(written.size(), later ? std::optional(written.modify_time()) : std::nullopt,
                     attributes);
}

SessionId MetadataService::AskerOf(const PeerIdentity& peer, SessionId session) {
  const bool known = session.value != 0 && sessions_.Touch(session, ConfinedTo(peer));
  return known ? session : SessionId(0);
}

bool MetadataService::ForgetIfGone(InodeId inode) {
  const bool gone = IsGone(*state_.View(), inode);
  if (gone) leases_.Forget(inode);
  return gone;
}

// The lease first: whatever changes after the view recalls it.
Result<v1::EntryResponse> MetadataService::LeasedEntry(SessionId session, InodeId inode) {
  v1::LeaseMode lease = leases_.Grant(session, inode);
  Result<v1::InodeRecord> record = LoadInode(*state_.View(), inode);
  const bool nameless = !record || record->attributes().links() == 0;
  if (nameless && ForgetIfGone(inode)) lease = v1::LEASE_NONE;
  RETURN_IF_ERROR(record);
  v1::EntryResponse entry = EntryOf(*std::move(record));
  entry.set_lease(lease);
  return entry;
}

v1::Witness MetadataService::WitnessOf(SessionId session, InodeId inode) {
  v1::Witness witness;
  Result<v1::EntryResponse> entry = LeasedEntry(session, inode);
  if (!entry) return witness;
  witness.mutable_attributes()->Swap(entry->mutable_attributes());
  witness.set_lease(entry->lease());
  return witness;
}

void MetadataService::AsWritten(SessionId session, v1::EntryResponse entry, const EntryDone& done) {
  const InodeId inode(entry.attributes().inode());
  if (!leases_.AnotherWrites(session, inode)) return done(std::move(entry));
  leases_.AskWriter(session, inode, false,
                    [this, inode, entry = std::move(entry), done](const auto& written) mutable {
                      ShowWritten(inode, written, entry);
                      done(std::move(entry));
                    });
}

// What the writer does not report any more it has committed since `entry` was read.
void MetadataService::ShowWritten(InodeId inode, const v1::RecallAnswer& written,
                                  v1::EntryResponse& entry) const {
  const bool shared = leases_.CountSharers(inode) > 0;
  if (Result<v1::InodeRecord> record = LoadInode(*state_.View(), inode)) {
    v1::EntryResponse newest = EntryOf(*std::move(record));
    entry.mutable_attributes()->Swap(newest.mutable_attributes());
    if (entry.has_file()) entry.mutable_file()->Swap(newest.mutable_file());
  }
  if (shared) entry.set_committed_size(entry.attributes().size());
  LayOver(written, *entry.mutable_attributes());
  entry.set_lease(v1::LEASE_NONE);
}

void MetadataService::Change(SessionId session, v1::Command command,
                             const std::vector<InodeId>& found_by_name, ProposalDone done) {
  std::vector<InodeId> inodes = InodesChangedBy(command);
  inodes.insert(inodes.end(), found_by_name.begin(), found_by_name.end());
  leases_.BeginChange(
      session, std::move(inodes),
      [this, command = std::move(command), done = std::move(done)](auto change) mutable {
        Propose(std::move(command), [done = std::move(done), change](Result<v1::Outcome> outcome) {
          done(std::move(outcome));
        });
      });
}

void MetadataService::ChangeEntry(SessionId session, v1::Command command,
                                  const std::vector<InodeId>& also, EntryDone done) {
  Change(session, std::move(command), {},
         [this, session, also, done = std::move(done)](const Result<v1::Outcome>& outcome) {
           if (!outcome) return done(Fail(outcome.error()));
           Result<v1::EntryResponse> entry = EntryAnswer(session, *outcome);
           if (entry) {
             for (const InodeId other : also) *entry->add_also() = WitnessOf(session, other);
           }
           done(std::move(entry));
         });
}

void MetadataService::Listen(Call<v1::ListenRequest, v1::ListenResponse> call) {
  const v1::ListenRequest& request = call.request();
  const SessionId session(request.session());
  if (Status status = Hear(call.peer(), session); !status.ok()) return call.Fail(status);
  if (request.evicted_size() > kMostEvicted) {
    return call.Fail(Status::Error(ErrorCode::kTooLarge, "{} leases given back, at most {}",
                                   request.evicted_size(), kMostEvicted));
  }
  for (const v1::RecallAnswer& answer : request.answers()) {
    if (answer.closed()) sessions_.RegisterClose(session, leases_.AskedFor(answer.number()));
    const InodeId presumed = leases_.TakeAnswer(session, answer);
    if (presumed != InodeId(0)) ReleaseStrangers(presumed);
  }
  leases_.GiveBack(session,
                   std::vector<InodeId>(request.evicted().begin(), request.evicted().end()));
  const Duration patience =
      std::min<Duration>(std::chrono::milliseconds(request.wait_ms()), kLongestListen);
  const Term term = state_.ServingTerm();
  auto answer = [this, call, session, term](v1::ListenResponse news) {
    news.set_term(term.value);
    news.set_reclaim(!sessions_.IsReclaimed(session));
    news.set_near_full(space_.NearFull());
    news.set_may_delegate(IsTrusted(call.peer()) && grants_.MayDelegate(session));
    const Result<v1::StateRecord> state = LoadState(*state_.View());
    if (state) news.set_cluster_version(ClusterVersionFrom(state->cluster_version()));
    // What an ordinary user may do with a file depends on its being registered as open.
    if (IsTrusted(call.peer()) && news.cluster_version() >= kSmallFilesClusterVersion) {
      news.set_may_open_under_lease(leases_.AllowOpens(session));
    }
    call.Reply(news);
  };
  notices_.Listen(session, patience, {std::move(answer), [call] { return call.IsAbandoned(); }});
}

// Readers of an earlier term are not known; whoever writes has a row that says so (rule M8).
void MetadataService::RestoreLeases(Term term) {
  const std::unique_ptr<ReadView> view = state_.View();
  std::vector<SessionId> readers;
  std::vector<std::pair<SessionId, InodeId>> writers;
  std::vector<std::pair<SessionId, InodeId>> sharers;
  Status status =
      ScanRows<v1::SessionRecord>(*view, schema::kSessionPrefix, schema::kSessionPrefix,
                                  [&](std::string_view, const v1::SessionRecord& session) {
                                    if (session.leases()) readers.emplace_back(session.id());
                                    return true;
                                  });
  if (status.ok()) {
    status = ScanRows<v1::ExtendRecord>(
        *view, schema::kExtendPrefix, schema::kExtendPrefix,
        [&](std::string_view key, const v1::ExtendRecord& record) {
          for (const SessionId session : PossibleWriters(record)) {
            if (!std::binary_search(readers.begin(), readers.end(), session)) continue;
            (record.shared() ? sharers : writers)
                .emplace_back(session, InodeId(schema::KeyNumber(key.substr(1))));
          }
          return true;
        });
  }
  // Those who were shut out may write to theirs until the fence has passed (rule L1).
  if (status.ok()) {
    absl::MutexLock lock(&mu_);
    status = ScanRows<v1::Fence>(*view, schema::kFencePrefix, schema::kFencePrefix,
                                 [&](std::string_view, const v1::Fence& fence) {
                                   mu_.AssertHeld();
                                   const SessionId session(fence.session());
                                   for (const uint64_t inode : fence.written()) {
                                     writers.emplace_back(session, InodeId(inode));
                                   }
                                   fenced_[session] = fence.sequence();
                                   return true;
                                 });
  }
  auto delegated = LoadDelegated(*view);
  if (status.ok() && !delegated) status = delegated.error();
  if (!status.ok()) LOG_ERROR("leases not known error={}", status);
  leases_.Restore(term, readers, writers, std::move(delegated).value_or(decltype(writers)()),
                  sharers);
}

// Its fence is no later than the newest there is.
void MetadataService::DropWhenFenced(SessionId session) {
  const Result<v1::StateRecord> state = LoadState(*state_.View());
  absl::MutexLock lock(&mu_);
  fenced_[session] = state ? state->next_fence() : 0;
}

bool MetadataService::AwaitsFences() const {
  if (!state_.Serves()) return false;
  absl::MutexLock lock(&mu_);
  return !fenced_.empty();
}

void MetadataService::TendLeases(uint64_t passed_fences) {
  if (!state_.Serves()) {  // whoever waits is to hear so
    notices_.Tick();
    (void)leases_.Tick();
    return;
  }
  std::vector<SessionId> passed;
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [session, fence] : fenced_) {
      if (fence <= passed_fences) passed.push_back(session);
    }
    for (const SessionId session : passed) fenced_.erase(session);
  }
  for (const SessionId session : passed) leases_.Drop(session);
  notices_.Tick();
  for (const SessionId session : leases_.Tick()) CloseSilent(session);
}

}  // namespace cairn
