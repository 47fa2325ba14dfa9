#include "raft/raft_node.h"

#include <pthread.h>

#include <algorithm>

#include "common/logging.h"
#include "raft/storage/log_format.h"

namespace cairn {

namespace {
constexpr Duration kTick = std::chrono::milliseconds(20);
// After this time without a write or a commit, the ticker sleeps until the core needs it.
constexpr Duration kIdleAfter = std::chrono::seconds(1);
// A request that the core has not answered by then never will be.
constexpr Duration kRequestLife = std::chrono::seconds(60);
// A snapshot that was not asked for during so long is let go: it keeps old rows from being freed.
constexpr Duration kSnapshotLife = std::chrono::minutes(1);
// A removed member is told so again and again; what was said long ago may have changed.
constexpr Duration kStrangerFor = std::chrono::seconds(10);
// A leader whose disk hangs starts one transfer after another.
constexpr size_t kMaxHeldProposals = 4096;
std::string TroubleOf(const raft::CoreStatus& core) {
  if (core.conflict && core.conflict->kind == raft::Conflict::Kind::kClone) {
    return "its data directory is a clone of that of the metaserver listening at its address; stop "
           "the clone";
  }
  if (core.conflict) {
    return fmt::format(
        "the committed log conflicts with that of metaserver {}, so some metaservers were started "
        "from old images. Keep all directories, and see 'Old images and clones' in the manual",
        core.conflict->other);
  }
  // A member that cannot tell how much it has lost is whole again only under a later leader.
  if (core.recovering) {
    return "its log was corrupt; lost entries are being fetched. If this does not finish, run "
           "'cairn meta transfer-leader'";
  }
  if (core.lacks_committed) return "it lacks changes that another metaserver has committed";
  return "";
}

}  // namespace

RaftNode::RaftNode(RaftNodeOptions options, StateMachine& machine, RaftTransport& transport)
    : options_(std::move(options)), machine_(machine), transport_(transport), sender_(machine) {}

RaftNode::~RaftNode() {
  Stop();
}

void RaftNode::Start() {
  Work work;
  {
    absl::MutexLock lock(&mu_);
    if (core_ != nullptr || stopping_ || storage_->self() == ServerId()) return;
    MakeCore();
    if (core_ == nullptr) return;
    work = Collect();
  }
  Finish(std::move(work));
  ticker_.Start("raft-tick", kTick, [this] { Tick(); });
}

void RaftNode::Tick() {
  Work work;
  {
    absl::MutexLock lock(&mu_);
    if (core_ == nullptr || stopping_ || !failure_.ok()) return;
    core_->Tick(Now());
    work = Collect();
    StartApplying();
    is_idle_ = Now() - last_busy_ > kIdleAfter && to_apply_.empty();
    const Duration quiet = is_idle_ ? core_->QuietUntil(Now()) - Now() : Duration::zero();
    ticker_.SetPeriod(std::max(kTick, quiet));
    if (Now() - idle_dropped_ > kSnapshotLife) {
      idle_dropped_ = Now();
      house_.Submit([this] { sender_.DropIdle(); });
    }
    for (auto request = requests_.begin(); request != requests_.end();) {
      if (Now() - request->second.since < kRequestLife) break;  // tags grow with time
      work.replies.emplace_back(std::move(request->second.reply), std::nullopt);
      request = requests_.erase(request);
    }
  }
  Finish(std::move(work));
}

Status RaftNode::Adopt(ServerId self, const raft::Members& founders) {
  const std::string encoded =
      founders.empty() ? "" : raft::Encode(raft::Membership{founders, {}, {}});
  absl::MutexLock lock(&mu_);
  if (core_ != nullptr || storage_->self() != ServerId()) {
    if (storage_->self() == self && storage_->founders() == encoded) return OkStatus();
    return Status::Error(ErrorCode::kExists, "this is already metaserver {}{}", storage_->self(),
                         storage_->self() == self ? ", of another group" : "");
  }
  return storage_->Adopt(self, encoded);
}

void RaftNode::Propose(std::string command, Done done) {
  Work work;
  Status refused;
  {
    absl::MutexLock lock(&mu_);
    if (stopping_) {
      refused = Status(ErrorCode::kCancelled, "the metaserver is stopping");
    } else if (!failure_.ok()) {
      refused = failure_;
    } else if (command.size() > log_format::kMaxCommandBytes) {
      refused = Status::Error(ErrorCode::kTooLarge, "command too large: {} bytes", command.size());
    } else if (core_ == nullptr) {
      refused = Status(ErrorCode::kNotLeader, "this metaserver has not joined a group yet");
    } else if (core_->IsTransferring() && held_.size() < kMaxHeldProposals) {
      held_.push_back({std::move(command), std::move(done)});
    } else {
      refused = ProposeToCore(std::move(command), done);
      work = Collect();
    }
  }
  if (!refused.ok()) done(Fail(refused));
  Finish(std::move(work));
}

Status RaftNode::ProposeToCore(std::string command, Done& done) {
  ASSIGN_OR_RETURN(const LogIndex index, core_->Propose(std::move(command), Now()));
  pending_.push_back({index, core_->LeadingTerm(), std::move(done)});
  return OkStatus();
}

void RaftNode::ProposeHeld(Work& work) {
  if (held_.empty() || core_->IsTransferring()) return;
  for (Held& held : std::exchange(held_, {})) {
    Status proposed = ProposeToCore(std::move(held.command), held.done);
    if (!proposed.ok()) work.refused.emplace_back(std::move(held.done), std::move(proposed));
  }
}

bool RaftNode::Leads(Term term) const {
  return core_ != nullptr && !stopping_ && failure_.ok() && term != Term() &&
         core_->LeadingTerm() == term;
}

bool RaftNode::LeaseHolds(Term term) const {
  absl::MutexLock lock(&mu_);
  return Leads(term) && core_->LeaseHolds(Now());
}

void RaftNode::ConfirmLeadership(Term term, std::function<void(bool leads)> done) {
  Work work;
  {
    absl::MutexLock lock(&mu_);
    if (Leads(term)) {
      reads_.emplace(++last_read_, std::move(done));
      core_->Read(last_read_, Now());
      work = Collect();
    } else {
      work.reads.emplace_back(std::move(done), false);
    }
  }
  Finish(std::move(work));
}

void RaftNode::HandleRequest(raft::Message message, Reply reply) {
  Work work;
  Status refused;
  {
    absl::MutexLock lock(&mu_);
    const bool votes = std::holds_alternative<raft::VoteRequest>(message.body);
    if (core_ == nullptr || stopping_ || !failure_.ok()) {
      refused = Status(ErrorCode::kUnavailable, "this metaserver has not joined a group");
    } else if (message.to != self_) {
      refused = Status::Error(ErrorCode::kWrongCluster, "this is metaserver {}, not {}", self_,
                              message.to);
    } else if (votes && leading_term_ != Term() && !members_.Contains(message.from)) {
      refused = Status::Error(ErrorCode::kNotFound,
                              "metaserver {} is no longer a member of the group", message.from);
    } else {
      message.tag = ++last_tag_;
      requests_.emplace(message.tag, OpenRequest{std::move(reply), Now()});
      core_->Step(message, Now());
      const bool owes = core_->Owes(message.tag);
      work = Collect();
      const auto open = requests_.find(message.tag);
      if (!owes && open != requests_.end() && !open->second.kept) {
        work.replies.emplace_back(std::move(open->second.reply), std::nullopt);
        requests_.erase(open);
      }
    }
  }
  if (!refused.ok()) reply(Fail(refused));
  Finish(std::move(work));
}

void RaftNode::HandleReply(const raft::Message& message) {
  Work work;
  {
    absl::MutexLock lock(&mu_);
    if (core_ == nullptr || stopping_ || !failure_.ok()) return;
    core_->Step(message, Now());
    work = Collect();
  }
  Finish(std::move(work));
}

void RaftNode::NoteStranger(ServerId by) {
  absl::MutexLock lock(&mu_);
  if (!stranger_since_)
    LOG_WARN("metaserver {} reports that this one is no longer a member of the group", by);
  stranger_since_ = Now();
}

void RaftNode::SupplySnapshot(const raft::SnapshotWanted& wanted) {
  Result<raft::SnapshotPiece> piece = sender_.PieceFor(wanted);
  if (!piece)
    LOG_WARN("cannot send a Raft snapshot server={} reason={}", wanted.peer, piece.error());
  Work work;
  {
    absl::MutexLock lock(&mu_);
    if (stopping_ || !failure_.ok()) return;
    if (piece) {
      largest_snapshot_bytes_ =
          std::max<uint64_t>(largest_snapshot_bytes_, piece->offset + piece->data.size());
    }
    core_->SupplySnapshot(wanted.peer, piece ? std::optional(*std::move(piece)) : std::nullopt,
                          Now());
    work = Collect();
  }
  Finish(std::move(work));
}

Result<std::vector<LogEntry>> RaftNode::ReadEntries(LogIndex from, size_t max_bytes) {
  return storage_->ReadEntries(from, max_bytes);
}

RaftNode::Work RaftNode::Collect() {
  Work work;
  ProposeHeld(work);
  for (raft::Ready ready = core_->TakeReady(); !ready.empty(); ready = core_->TakeReady()) {
    if (ready.write || !ready.committed.empty()) {
      last_busy_ = Now();
      if (std::exchange(is_idle_, false)) ticker_.Wake();
    }
    if (ready.write) {
      disk_.Submit([this, batch = *std::move(ready.write)] { Write(batch); });
    }
    if (ready.incoming_piece) {
      // It is answered when it is stored: the sender must not be faster than this disk.
      std::vector<raft::Message> answers = KeepSnapshotReplies(ready.messages);
      disk_.Submit([this, piece = *std::move(ready.incoming_piece), answers = std::move(answers)] {
        TakePiece(piece, answers);
      });
    }
    if (ready.recovered) disk_.Submit([this] { ForgetLost(); });
    for (const raft::SnapshotWanted& wanted : ready.snapshots_wanted) {
      house_.Submit([this, wanted] { SupplySnapshot(wanted); });
    }
    std::move(ready.committed.begin(), ready.committed.end(), std::back_inserter(to_apply_));
    TakeMessages(std::move(ready.messages), work);
    TakeReads(ready.reads, work);
  }
  // No reply waits for a follower's state, so it applies at each tick what has come since.
  if (core_->LeadingTerm() != Term()) StartApplying();
  NoteLeadership(work);
  if (core_->InConflict() && !std::exchange(conflict_logged_, true)) {
    LOG_ERROR("this metaserver has stopped participating in its group: {}",
              TroubleOf(core_->Describe()));
  }
  work.failure = core_->failure();
  return work;
}

void RaftNode::StartApplying() {
  if (to_apply_.empty() || applying_) return;
  applying_ = true;
  apply_.Submit([this] { ApplyCommitted(); });
}

void RaftNode::TakeMessages(std::vector<raft::Message> messages, Work& work) {
  for (raft::Message& message : messages) {
    const auto request = requests_.find(message.tag);
    if (message.tag == 0 || request == requests_.end()) {
      if (message.tag == 0) work.messages.push_back(std::move(message));
      continue;
    }
    work.replies.emplace_back(std::move(request->second.reply), std::move(message));
    requests_.erase(request);
  }
}

// Answers to pieces of a snapshot stay back, as do the requests they answer.
std::vector<raft::Message> RaftNode::KeepSnapshotReplies(std::vector<raft::Message>& messages) {
  std::vector<raft::Message> replies;
  std::erase_if(messages, [&](raft::Message& message) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (!std::holds_alternative<raft::SnapshotReply>(message.body)) return false;
    const auto request = requests_.find(message.tag);
    if (request != requests_.end()) request->second.kept = true;
    replies.push_back(std::move(message));
    return true;
  });
  return replies;
}

void RaftNode::TakeReads(const std::vector<raft::ReadGrant>& grants, Work& work) {
  for (const raft::ReadGrant& grant : grants) {
    const auto read = reads_.find(grant.id);
    if (read == reads_.end()) continue;
    work.reads.emplace_back(std::move(read->second), grant.granted);
    reads_.erase(read);
  }
}

void RaftNode::NoteLeadership(Work& work) {
  if (core_->membership() != members_) {
    members_ = core_->membership();
    work.members = members_;
    LOG_INFO("metaserver group is now {}", ToString(members_));
  }
  if (!has_rejoined_.has_value() && core_->leader() != ServerId()) {
    has_rejoined_ = core_->leader() != self_ && core_->Describe().term == term_at_start_;
  }
  const Term leading = core_->LeadingTerm();
  if (leading == leading_term_) return;
  if (leading != Term()) LOG_INFO("elected leader term={}", leading);
  if (leading_term_ != Term()) {
    LOG_INFO("no longer the leader term={}", leading_term_);
    serving_term_ = 0;
    for (Pending& pending : pending_) work.lost.push_back(std::move(pending.done));
    pending_.clear();
    apply_.Submit([this] { TellLeadership(); });
  }
  leading_term_ = leading;
}

void RaftNode::Finish(Work work) {
  if (work.members) transport_.SetMembers(*work.members);
  for (raft::Message& message : work.messages) transport_.Send(std::move(message));
  for (auto& [reply, message] : work.replies) reply(std::move(message));
  for (auto& [done, leads] : work.reads) done(leads);
  for (Done& done : work.lost) {
    done(Fail(ErrorCode::kUnavailable, "leadership was lost while the change was in progress"));
  }
  for (auto& [done, cause] : work.refused) done(Fail(cause));
  if (!work.failure.ok()) StopBecause(work.failure);
}

Status RaftNode::ProposeMembership(raft::Members voters, raft::Members learners) {
  Work work;
  Status status(ErrorCode::kNotLeader, "this metaserver has not joined a group");
  {
    absl::MutexLock lock(&mu_);
    if (core_ == nullptr || stopping_ || !failure_.ok()) return status;
    status =
        internal::StatusOf(core_->ProposeMembership(std::move(voters), std::move(learners), Now()));
    work = Collect();
  }
  Finish(std::move(work));
  return status;
}

Status RaftNode::TransferLeadership(ServerId target) {
  Work work;
  Status status(ErrorCode::kNotLeader, "this metaserver has not joined a group");
  {
    absl::MutexLock lock(&mu_);
    if (core_ == nullptr || stopping_ || !failure_.ok()) return status;
    status = core_->TransferLeadership(target, Now());
    work = Collect();
  }
  Finish(std::move(work));
  return status;
}

RaftNodeStatus RaftNode::Describe() const {
  RaftNodeStatus status;
  absl::MutexLock lock(&mu_);
  status.applied = LogIndex(applied_.load());
  status.self = self_;
  status.in_group = core_ != nullptr;
  if (core_ == nullptr) return status;
  status.core = core_->Describe();
  status.leader_silence = core_->LeaderSilence(Now());
  status.has_rejoined = has_rejoined_.value_or(false);
  status.hears_clone = core_->HearsClone(Now());
  status.trouble = TroubleOf(status.core);
  if (stranger_since_ && Now() - *stranger_since_ < kStrangerFor) {
    status.trouble = "it was removed from the group";
  }
  if (!failure_.ok()) status.trouble = failure_.message();
  return status;
}

}  // namespace cairn
