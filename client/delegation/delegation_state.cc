#include "client/delegation/delegation_state.h"

#include <sys/stat.h>

#include <algorithm>

#include "common/hash.h"
#include "namespace/delegation_bug.h"
#include "namespace/limits.h"
#include "namespace/operations/new_entry.h"
#include "namespace/operations/unnamed.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"
#include "namespace/snapshot_ids.h"

namespace cairn::client {

namespace {

constexpr uint32_t kInodeIdsPerRequest = 16384;
constexpr uint32_t kFileBytesPerGrant = 1u << 20;
// The files of a large directory may be used in any order. So a grant brings about as many as cost
// one direct change, and more for each change that the delegation has served.
constexpr uint64_t kLeastFileBytesPerGrant = 64u << 10;
constexpr uint64_t kFileBytesPerChange = 4u << 10;
// Other mounts lose their leases on at most so many files for each one that is changed.
constexpr uint64_t kRecallsPerChange = 64;
constexpr size_t kTokensPerBatch = 1024;
// The leader keeps a lease for each delegated inode, so a larger delegation is returned.
constexpr uint64_t kMaxDelegatedInodes = 200'000;
// Closed files are dropped whenever the rows have grown by so much.
constexpr uint64_t kMaxQueuedBatches = 8;
constexpr size_t kTrimStepBytes = 64u << 20;
// A direct request may wait for another mount, and the changes of this one are not to wait with it.
constexpr Duration kDirectRequestPatience = std::chrono::milliseconds(20);

bool ChangesNameOrAttributes(const v1::Command& command) {
  return !command.has_commit_write() && !command.has_extend() && !command.has_open_truncate() &&
         !command.has_lock() && !command.has_commit_writes();
}

}  // namespace

// ---- Sessions ----

LostChanges DelegationState::Reset(SessionId session, Callbacks& callbacks) {
  const Status error = Status::Error(ErrorCode::kIoError, "session {} was lost", session_);
  for (TokenRequest& request : std::exchange(token_requests_, {})) {
    callbacks.push_back([done = std::move(request.done), error] { done(Fail(error)); });
  }
  LostChanges lost;
  if (!queue_.empty()) lost = DescribeLoss(queue_.Abandon(), rows_, paths_);
  if (!lost.inodes.empty()) NoteLoss(session_);
  rows_ = DelegatedRows();
  local_.ForgetInodeIds();
  session_ = session;
  allowed_ = active_ = releasing_ = false;
  wanted_.reset();
  batch_.reset();
  return lost;
}

void DelegationState::NoteLoss(SessionId session) {
  if (DelegationBugIs(DelegationBug::kChangeOvertakesLoss)) return;
  if (sessions_with_losses_.insert(session).second) halted_ = true;
}

void DelegationState::Allow(bool allowed) {
  allowed_ = allowed && !disabled_;
  if (!allowed_ && active_) Release();
  if (!allowed_) wanted_.reset();
}

void DelegationState::Disable() {
  disabled_ = true;
  Allow(false);
}

void DelegationState::OnRecall(InodeId wanted) {
  if (releasing_) return;  // The leader repeats a recall until the delegation has ended.
  const DelegatedInode* state = rows_.Find(wanted);
  const InodeId directory = state == nullptr || state->is_directory ? wanted : state->parent;
  if (wanted != InodeId()) policy_.OnRecalled(directory, changes_made_, clock_.Now());
  Release();
}

void DelegationState::Release() {
  if (!DelegationBugIs(DelegationBug::kRowsKeptAfterRecall)) rows_ = DelegatedRows();
  dropped_through_ = queue_.newest();
  active_ = false;
  releasing_ = true;
  wanted_.reset();
  changes_made_ = grants_asked_for_ = inodes_taken_ = trim_at_bytes_ = 0;
}

// ---- Changes ----

bool DelegationState::MayChange() const {
  if (wanted_ || (batch_ && batch_->acquire)) return false;
  const bool awaits_ids = active_ && local_.CountInodeIds() == 0 && !queue_.empty();
  const uint64_t limit =
      std::min<uint64_t>(kMaxQueuedBytes, kMaxQueuedBatches * batch_size_.bytes());
  return queue_.bytes() < limit && !awaits_ids;
}

std::optional<LocalReply> DelegationState::Run(v1::Command& command,
                                               std::optional<v1::DelegationRequest>& wanted,
                                               const ChangeFilter& filter) {
  wanted.reset();
  InodeId missing;
  const uint64_t before = queue_.newest();
  std::optional<LocalReply> reply = local_.Run(command, missing, filter);
  if (!reply) {
    if (allowed_ && !releasing_ && missing != InodeId()) wanted = RequestFor(command, missing);
    return std::nullopt;
  }
  if (command.has_lock()) last_use_ = clock_.Now();
  if (queue_.newest() == before || OnlyUsesFile(command)) return reply;
  newest_change_ = queue_.newest();
  if (command.has_commit_write() && !command.commit_write().has_inline_data()) {
    chunk_commits_[InodeId(command.commit_write().inode())] = newest_change_;
  } else {
    newest_ordered_change_ = newest_change_;
  }
  last_use_ = clock_.Now();
  policy_.OnChange(last_use_);
  ++changes_made_;
  if (MakesInode(command)) ++inodes_taken_;
  KeepWithinBounds();
  return reply;
}

std::optional<v1::DelegationRequest> DelegationState::RequestFor(const v1::Command& command,
                                                                 InodeId missing) {
  if (IsInSnapshot(missing)) return std::nullopt;
  if (command.lock().type() != v1::LOCK_NONE) return RequestForLocks(missing);
  if (!ChangesNameOrAttributes(command)) return std::nullopt;
  const CommandTargets targets = TargetsOf(command);
  v1::DelegationRequest request;
  bool needs_names = true;
  bool needs_files = !MakesInode(command);
  for (const NamedEntry& entry : targets.entries) {
    if (needs_files) request.set_cookie(NameHash(entry.name));
    if (!IsDelegated(entry.directory)) {
      if (entry.directory != missing) continue;
      request.set_directory(missing.value);
      break;
    }
    const auto child = FindEntry(rows_, entry.directory, entry.name);
    if (!child) {  // The row of the name is not fetched.
      request.set_directory(entry.directory.value);
      request.set_cookie(NameHash(entry.name));
      needs_names = false;
      needs_files = true;
      break;
    }
    if (!child || !*child || (*child)->inode() != missing.value) continue;
    needs_names = S_ISDIR((*child)->mode());
    request.set_directory(needs_names ? missing.value : entry.directory.value);
    break;
  }
  // A directory whose attributes change is known as one from its lookup.
  if (targets.entries.empty() && paths_.Knows(missing)) request.set_directory(missing.value);
  const InodeId directory(request.directory());
  // A large directory may be missed for its other names, as when it is removed.
  if (directory == InodeId() || (needs_names && IsDelegated(directory))) return std::nullopt;
  const uint32_t max_names = policy_.NamesToAskFor(directory, clock_.Now());
  if (max_names == 0) return std::nullopt;
  if (needs_names) {
    request.set_max_names(std::min(max_names, sizes_.most_names));
    request.set_most_names(sizes_.most_names);
    const size_t hashes =
        std::min<size_t>(rows_.CountUnfetchedNames(), DelegationPolicy::kMaxHashes);
    request.set_max_hashes(std::min(policy_.HashesToAskFor(directory),
                                    DelegationPolicy::kMaxHashes - static_cast<uint32_t>(hashes)));
  }
  if (needs_files) request.set_max_file_bytes(kFileBytesPerGrant);
  // A change of a directory's attributes does not suggest that its files follow.
  if (needs_files && !targets.entries.empty()) {
    const uint64_t work = std::min<uint64_t>(changes_made_ + grants_asked_for_ + 1, UINT16_MAX);
    request.set_recall_files(static_cast<uint32_t>(work * kRecallsPerChange));
  }
  return request;
}

// A database locks its file and makes journals beside it. Others may use the file too, so each
// request for it is followed by a longer pause.
std::optional<v1::DelegationRequest> DelegationState::RequestForLocks(InodeId file) {
  if (!active_ || policy_.NamesToAskFor(file, clock_.Now()) == 0) return std::nullopt;
  policy_.OnRefused(file, clock_.Now());  // It counts as refused in advance.
  return rows_.RequestForFile(file);
}

void DelegationState::Acquire(const v1::DelegationRequest& wanted) {
  wanted_ = wanted;
  wanted_since_ = clock_.Now();
  ++grants_asked_for_;
  const UnfetchedNames* names = rows_.FindUnfetched(InodeId(wanted.directory()));
  if (names == nullptr) return;
  // A file must come with its name, so that it is dropped with its directory.
  wanted_->set_wants_names(true);
  wanted_->set_max_file_bytes(static_cast<uint32_t>(std::min<uint64_t>(
      wanted.max_file_bytes(), kLeastFileBytesPerGrant + changes_made_ * kFileBytesPerChange)));
  if (!names->next_page()) return;
  wanted_->mutable_hash_page()->set_first(*names->next_page());
  wanted_->mutable_hash_page()->set_count(sizes_.hashes_per_page);
}

void DelegationState::Drop(InodeId inode) {
  if (!IsDelegated(inode) || DelegationBugIs(DelegationBug::kRowsKeptAfterDirectChange)) return;
  rows_.Drop(inode);
  dropped_through_ = queue_.newest();
}

uint64_t DelegationState::BeginDirect(const v1::Command& command) {
  ++direct_requests_;
  const CommandTargets targets = TargetsOf(command);
  const bool moves_directories = command.has_rename() || command.has_remove_directory();
  const bool unnamed = command.has_create() && MakesUnnamed(command.create());
  for (const NamedEntry& entry : targets.entries) {
    if (unnamed) break;
    if (const auto name = local_.FindName(entry.directory, entry.name)) {
      Drop(name->child);
    } else if (moves_directories && active_) {  // The name may stand for any of them.
      rows_.DropSubdirectoriesOf(entry.directory);
      dropped_through_ = queue_.newest();
    }
  }
  for (const NamedEntry& entry : targets.entries) {
    if (!unnamed) Drop(entry.directory);
  }
  Drop(targets.inode);
  Drop(targets.closed);
  for (const auto& commit : command.commit_writes().commits()) Drop(InodeId(commit.inode()));
  if (command.has_clone_file()) {
    Drop(InodeId(command.clone_file().request().inode()));
    Drop(InodeId(command.clone_file().request().source()));
  }
  if (OnlyUsesFile(command)) return dropped_through_;
  if (ChangesNameOrAttributes(command)) policy_.OnChange(clock_.Now());
  return DelegationBugIs(DelegationBug::kDirectChangeOvertakesQueue) ? 0 : queue_.newest();
}

uint64_t DelegationState::BeginClose(v1::CloseRequest& request) {
  v1::CloseRequest rest;
  rest.set_session(request.session());
  for (const uint64_t inode : request.extended()) {
    if (local_.EndIntent(InodeId(inode))) {
      chunk_commits_[InodeId(inode)] = newest_change_ =
          queue_.newest();  // It is like a last commit.
      continue;
    }
    Drop(InodeId(inode));
    rest.add_extended(inode);
  }
  for (const uint64_t inode : request.inodes()) {
    if (local_.Close(InodeId(inode))) continue;
    Drop(InodeId(inode));
    rest.add_inodes(inode);
  }
  // These were delegated after they were opened, so their rows show them as closed (rule C11).
  for (const v1::OpenedFile& file : request.opened()) Drop(InodeId(file.inode()));
  rest.mutable_opened()->Swap(request.mutable_opened());
  request = std::move(rest);
  if (NamesNoFile(request)) return 0;
  ++direct_requests_;
  return dropped_through_;
}

void DelegationState::RequestToken(InodeId inode, TokenDone done) {
  token_requests_.push_back({inode, queue_.newest(), std::move(done)});
}

void DelegationState::KeepWithinBounds() {
  if (inodes_taken_ >= kMaxDelegatedInodes) return Release();
  if (rows_.bytes() < trim_at_bytes_ + kTrimStepBytes) return;
  rows_.DropCommittedFiles(queue_.committed());
  dropped_through_ = queue_.newest();  // The close of such a file may still be queued.
  trim_at_bytes_ = rows_.bytes();
  if (trim_at_bytes_ >= 2 * kTrimStepBytes) Release();
}

// ---- Queries ----

uint64_t DelegationState::LastChangeOf(InodeId inode) const {
  if (DelegationBugIs(DelegationBug::kQueryOvertakesQueue)) return 0;
  const DelegatedInode* state = rows_.Find(inode);
  return std::max(dropped_through_, state == nullptr ? 0 : state->last_change);
}

uint64_t DelegationState::NewestChangeForFsync(InodeId file) const {
  const auto own = chunk_commits_.find(file);
  return std::max(newest_ordered_change_, own == chunk_commits_.end() ? 0 : own->second);
}

void DelegationState::NoteDirectory(InodeId inode, InodeId parent, std::string_view name) {
  paths_.Note(inode, parent, name);
  paths_.Trim();
}

// ---- Batches ----

std::optional<BootTime> DelegationState::NextBatchTime() const {
  if (batch_) return std::nullopt;
  const bool is_full = queue_.bytes() >= batch_size_.bytes() ||
                       (active_ && local_.CountInodeIds() == 0 && !queue_.empty());
  const bool is_awaited = hurried_ > queue_.committed() && !queue_.empty();
  const bool tokens_are_due =
      !token_requests_.empty() && token_requests_.front().after_change <= queue_.committed();
  const bool may_acquire = wanted_ && direct_requests_ == 0;
  if (releasing_ || is_full || is_awaited || tokens_are_due || may_acquire) return BootTime();
  std::optional<BootTime> next;
  if (!queue_.empty()) {
    next = queue_.oldest_time() + timing_.batch_delay;
  } else if (active_ && !wanted_) {
    next = last_use_ + timing_.idle;
  }
  if (!wanted_) return next;
  const BootTime give_up = wanted_since_ + kDirectRequestPatience;
  return std::min(next.value_or(give_up), give_up);
}

std::optional<v1::CommitChangesRequest> DelegationState::TakeBatch() {
  const BootTime now = clock_.Now();
  if (wanted_ && direct_requests_ > 0 && now - wanted_since_ >= kDirectRequestPatience) {
    policy_.OnRefused(InodeId(wanted_->directory()), now);
    wanted_.reset();
  }
  if (active_ && !wanted_ && now - last_use_ >= timing_.idle) Release();

  v1::CommitChangesRequest request;
  Batch batch;
  batch.sent = now;
  const uint64_t most = token_requests_.size() > kTokensPerBatch
                            ? token_requests_[kTokensPerBatch - 1].after_change
                            : queue_.newest();
  const bool overtakes = releasing_ && DelegationBugIs(DelegationBug::kReleaseOvertakesQueue);
  const uint64_t last = queue_.BeginBatch(overtakes ? 0 : most, request, batch_size_.bytes());
  for (const TokenRequest& token : token_requests_) {
    if (token.after_change > last || batch.tokens == kTokensPerBatch) break;
    request.add_tokens_for(token.inode.value);
    ++batch.tokens;
  }
  batch.has_changes = !request.changes().empty();
  const bool takes_all = last == queue_.newest();
  batch.release = releasing_ && (takes_all || overtakes);
  if (takes_all && direct_requests_ == 0) batch.acquire = std::exchange(wanted_, std::nullopt);
  if (!batch.has_changes && batch.tokens == 0 && !batch.release && !batch.acquire) {
    return std::nullopt;
  }
  if ((active_ || batch.acquire) && local_.CountInodeIds() < kInodeIdsPerRequest / 2) {
    batch.inode_ids = kInodeIdsPerRequest;
  }
  request.mutable_id()->set_session(session_.value);
  request.set_release(batch.release);
  request.set_reserve_inodes(batch.inode_ids);
  if (batch.acquire) {
    *request.mutable_acquire() = *batch.acquire;
    active_ = true;
    last_use_ = now;
  }
  batch_ = std::move(batch);
  return request;
}

void DelegationState::OnBatchReply(const v1::CommitChangesResponse& reply, Callbacks& callbacks) {
  const Batch batch = *std::exchange(batch_, std::nullopt);
  const size_t queued_bytes = queue_.bytes();
  queue_.FinishBatch();
  absl::erase_if(chunk_commits_, [this](const auto& entry) { return entry.second <= committed(); });
  batch_size_.NoteCommitted(queued_bytes - queue_.bytes(), clock_.Now() - batch.sent);
  for (size_t i = 0; i < batch.tokens; ++i) {
    const int index = static_cast<int>(i);
    std::string token = index < reply.tokens_size() ? reply.tokens(index) : std::string();
    callbacks.push_back([done = std::move(token_requests_.front().done), token = std::move(token)] {
      done(token);
    });
    token_requests_.pop_front();
  }
  if (batch.inode_ids > 0 && reply.first_inode() != 0) {
    local_.AddInodeIds(reply.first_inode(), batch.inode_ids);
  }
  if (batch.release) releasing_ = false;
  // The recall of a grant may overtake it, because the two come over different connections.
  const bool is_recalled = releasing_ && !DelegationBugIs(DelegationBug::kGrantTakenAfterRecall);
  if (batch.acquire && !is_recalled) TakeGrant(*batch.acquire, reply);
  if (reply.differing_inode() != 0 && active_) Release();
  Allow(reply.may_delegate());
}

bool DelegationState::OnBatchRefused() {
  if (batch_->has_changes || batch_->tokens > 0 || batch_->release) return false;
  batch_.reset();
  active_ = inodes_taken_ > 0;
  Allow(false);
  return true;
}

void DelegationState::TakeGrant(const v1::DelegationRequest& asked,
                                const v1::CommitChangesResponse& reply) {
  const InodeId directory(asked.directory());
  const bool was_delegated = IsDelegated(directory);
  if (reply.has_hash_page()) return TakeHashPage(directory, reply);
  if (!TakeRows(reply)) {
    // The change asks again, a few times. A direct one would cost the mount the whole directory.
    if (reply.recalls_readers()) return;
    return policy_.OnRefused(directory, clock_.Now(), reply.too_many_names());
  }
  local_.Begin(session_, reply);
  if (!reply.withholds_names() || was_delegated || !IsDelegated(directory)) return;
  rows_.WithholdNames(directory);
  policy_.OnHashesFetched(directory);
  v1::DelegationRequest first_page;
  first_page.set_directory(directory.value);
  Acquire(first_page);
}

// A grant may repeat inodes that the mount has. Only the rows of the others are taken.
bool DelegationState::TakeRows(const v1::CommitChangesResponse& reply) {
  absl::flat_hash_set<InodeId> added;
  for (const v1::InodeUse& use : reply.granted()) {
    const InodeId inode(use.inode());
    if (IsDelegated(inode)) continue;
    DelegatedInode state;
    state.open = use.open();
    state.writes = use.lease() == v1::LEASE_WRITE;
    rows_.Add(inode, state);
    added.insert(inode);
  }
  bool has_names = false;
  for (const v1::DelegatedRow& row : reply.rows()) {
    if (added.contains(OwnerOfRow(row.key()))) {
      rows_.Write(row.key(), row.value());
    } else {
      has_names = rows_.TakeName(row.key(), row.value()) || has_names;
    }
  }
  for (const InodeId inode : added) {
    const v1::InodeRecord record = LoadInode(rows_, inode).value_or(v1::InodeRecord());
    DelegatedInode state = *rows_.Find(inode);
    state.is_directory = IsDirectory(record);
    state.parent = InodeId(record.parent());
    rows_.Add(inode, state);
  }
  inodes_taken_ += added.size();
  return !added.empty() || has_names;
}

void DelegationState::TakeHashPage(InodeId directory, const v1::CommitChangesResponse& reply) {
  UnfetchedNames* names = rows_.FindUnfetched(directory);
  if (names == nullptr) return;
  names->AddPage(reply.name_hashes(),
                 reply.has_next_hash() ? std::optional(reply.next_hash()) : std::nullopt);
  // The leader has only estimated their number.
  if (rows_.CountUnfetchedNames() > size_t{2} * DelegationPolicy::kMaxHashes) {
    Drop(directory);
    return policy_.OnRefused(directory, clock_.Now(), /*has_too_many_names=*/true);
  }
  if (!names->next_page()) return;
  v1::DelegationRequest next_page;
  next_page.set_directory(directory.value);
  Acquire(next_page);
}

}  // namespace cairn::client
