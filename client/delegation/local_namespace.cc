#include "client/delegation/local_namespace.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "common/hash.h"
#include "namespace/operations/access_time.h"
#include "namespace/operations/delegable.h"
#include "namespace/operations/lock_ranges.h"
#include "namespace/operations/new_entry.h"
#include "namespace/operations/operations.h"
#include "namespace/operations/queries.h"
#include "namespace/operations/unnamed.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"
#include "namespace/runs.h"
#include "permissions/access.h"
#include "permissions/confinement.h"

namespace cairn::client {

namespace {

bool RemovesName(const v1::Command& command) {
  return command.has_unlink() || command.has_remove_directory() || command.has_rename();
}

// The leader changes a file again when it has trimmed its chunks, so a cut is left to it.
bool CutsChunks(const RowChanges& changes) {
  return std::ranges::any_of(changes, [](const auto& row) {
    return row.first.starts_with(schema::kTrimPrefix) && row.second.has_value();
  });
}

// These errors ask for work that only the leader does, such as opening a file that a create finds.
bool NeedsLeader(const Result<v1::Outcome>& outcome) {
  const ErrorCode code = outcome ? ErrorCode::kOk : outcome.error().code();
  return code == ErrorCode::kBusy || code == ErrorCode::kInternal || code == ErrorCode::kCorruption;
}

LocalReply Refusal(Status status) {
  LocalReply reply;
  reply.status = std::move(status);
  return reply;
}

}  // namespace

void LocalNamespace::Begin(SessionId session, const v1::CommitChangesResponse& grant) {
  session_ = session;
  confinement_ = grant.has_confinement() ? std::optional(grant.confinement()) : std::nullopt;
  v1::StateRecord state;
  state.set_cluster_version(grant.cluster_version());
  state.set_next_inode(UINT64_MAX);  // The metaservers check that an id was reserved.
  rows_.Write(schema::StateKey(), state.SerializeAsString());
  rows_.Write(schema::SessionKey(session), "");
  for (const v1::Pool& pool : grant.pools()) {
    rows_.Write(schema::PoolKey(PoolId(pool.id())), pool.SerializeAsString());
  }
}

void LocalNamespace::AddInodeIds(uint64_t first, uint64_t count) {
  ids_.push_back({first, first + count});
}

uint64_t LocalNamespace::CountInodeIds() const {
  uint64_t count = 0;
  for (const IdRange& range : ids_) count += range.end - range.next;
  return count;
}

// ---- Changes ----

std::optional<LocalReply> LocalNamespace::Run(v1::Command& command, InodeId& missing,
                                              const ChangeFilter& filter) {
  missing = InodeId();
  if (!SpeaksForCallerOf(command)) return std::nullopt;
  if (IsPlainOpen(command)) return Open(command.open_truncate().request());
  if (command.has_lock()) return Lock(command, missing);
  // A file without a name is in no directory, so a new leader would not know that it is delegated.
  if (command.has_create() && MakesUnnamed(command.create())) return std::nullopt;
  const CommandTargets targets = TargetsOf(command);
  const InodeId first = targets.entries.empty() ? targets.inode : targets.entries[0].directory;
  if (rows_.Find(first) == nullptr) {
    missing = first;
    return std::nullopt;
  }
  if (targets.closed != InodeId() && rows_.Find(targets.closed) == nullptr) {
    missing = targets.closed;
    return std::nullopt;
  }
  if (MakesInode(command) && ids_.empty()) return std::nullopt;
  if (command.has_commit_write() && GrowsPastReservation(command.commit_write())) {
    return std::nullopt;
  }

  const Before before = Prepare(command, targets);
  const bool precedes_data = PrecedesData(command, targets.inode);
  v1::QueuedChange change;
  const std::optional<Result<Applied>> applied = Apply(command, change, filter);
  missing = rows_.TakeMissing();
  if (!applied) return std::nullopt;
  if (!*applied) {
    if (targets.closed != InodeId()) SetOpen(targets.closed, false);
    return Refusal(applied->error());
  }
  const auto& [outcome, changes] = **applied;
  if (targets.closed != InodeId()) {
    rows_.Find(targets.closed)->open = false;
    NoteUse(targets.closed, change);
  }
  if (DelegatedInode* named = rows_.Find(InodeId(outcome.inode()))) {
    named->last_change = queue_.newest() + 1;
    if (command.has_commit_write() || command.has_extend()) {
      named->open_commit = command.commit_write().keeps_open() ? named->last_change : 0;
    }
  }
  FollowChanges(changes, change);
  queue_.Add(std::move(change), clock_.Now());
  LocalReply reply = ReplyTo(command, outcome, targets, before);
  reply.precedes_data = precedes_data;
  return reply;
}

// The leader squashes or refuses any other caller, and in a batch it could do neither (rule L16).
bool LocalNamespace::SpeaksForCallerOf(const v1::Command& command) const {
  if (!confinement_) return true;
  bool speaks = true;
  VisitMountOperation(command, [&](const Operation&, const auto& request) {
    if constexpr (requires { request.caller(); })
      speaks = SpeaksFor(*confinement_, request.caller());
  });
  return speaks;
}

// A frame within the size needs no reservation, so a size that is only queued must not include a
// chunk without one (rule L5).
bool LocalNamespace::GrowsPastReservation(const v1::CommitWriteRequest& request) const {
  if (request.has_inline_data()) return false;
  const InodeId inode(request.inode());
  const RecordPtr record = FindRecord(inode);
  if (!record || !record->has_file() || request.end() <= record->attributes().size()) return false;
  const auto intent = LoadRow<v1::ExtendRecord>(rows_, schema::ExtendKey(inode));
  if (!intent || !*intent) return true;
  const uint64_t chunk_size = record->file().layout().chunk_size();
  return std::ranges::none_of((*intent)->runs(), [&](const v1::ChunkRun& run) {
    return run.first() * chunk_size <= record->attributes().size() &&
           request.end() <= EndOfRun(run) * chunk_size;
  });
}

// Without the row of an Extend, a fence would not name the file that is written (rule L1).
bool LocalNamespace::PrecedesData(const v1::Command& command, InodeId inode) const {
  if (!command.has_extend() && !command.set_attributes().has_size()) return false;
  const RecordPtr record = FindRecord(inode);
  if (!record) return false;
  const uint64_t size = record->attributes().size();
  if (!command.has_extend()) return command.set_attributes().size() > size;
  return command.extend().chunks().count() > 0 || size > record->file().inline_data().size();
}

// Adds what the leader would add to the request.
LocalNamespace::Before LocalNamespace::Prepare(v1::Command& command,
                                               const CommandTargets& targets) const {
  SetSession(command, session_);
  if (command.has_commit_write() && confinement_ && !KeepsSetId(*confinement_) &&
      !TellsOnlyOfReading(command.commit_write())) {
    command.mutable_commit_write()->set_clear_set_id(true);
  }
  Before before;
  if (!RemovesName(command)) return before;
  if (command.has_rename()) before.source = ChildOf(targets.entries.front());
  before.victim = ChildOf(targets.entries.back());
  command.set_expected_victim(before.victim.value);
  command.clear_holders();
  // No other session holds a delegated file open (rule C11).
  const DelegatedInode* victim = rows_.Find(before.victim);
  if (victim != nullptr && victim->open && before.victim != targets.closed) {
    command.add_holders(session_.value);
  }
  return before;
}

std::optional<Result<LocalNamespace::Applied>> LocalNamespace::Apply(v1::Command& command,
                                                                     v1::QueuedChange& change,
                                                                     const ChangeFilter& filter) {
  (void)rows_.TakeMissing();
  Result<MetadataTransaction> txn = MetadataTransaction::Begin(rows_);
  if (!txn) return std::nullopt;
  const InodeId made = MakesInode(command) ? InodeId(ids_.front().next) : InodeId();
  if (made != InodeId()) {
    command.set_new_inode(made.value);
    command.set_layout_seed(MixBits(made.value));
    DelegatedInode state;
    state.is_directory = command.has_make_directory();
    state.parent = TargetsOf(command).entries[0].directory;
    rows_.Add(made, state);
  }
  Result<v1::Outcome> outcome = RunDelegable(command, *txn);
  RowChanges changes = txn->TakeChanges();
  const ChangeSet& change_set = txn->EndChange(command.time());
  const bool declined = !txn->store_status().ok() || NeedsLeader(outcome) || CutsChunks(changes) ||
                        (outcome && filter && !filter(change_set));
  if (declined || !outcome) {
    rows_.Drop(made);
    if (declined) return std::nullopt;
    return Result<Applied>(Fail(outcome.error()));
  }

  if (made != InodeId() && ++ids_.front().next == ids_.front().end) ids_.erase(ids_.begin());
  for (auto& [key, value] : changes) {
    DelegatedInode* changed = rows_.Find(OwnerOfRow(key));
    if (changed != nullptr) changed->last_change = queue_.newest() + 1;
    rows_.Write(key, std::move(value));
  }
  const InodeId checked = outcome->inode() != 0 || !command.has_rename()
                              ? InodeId(outcome->inode())
                              : InodeId(command.rename().new_parent());
  const RecordPtr record = FindRecord(checked);
  if (made != InodeId() && record && record->has_file()) {
    command.set_layout_generation(record->file().layout().generation());
  }
  constexpr size_t kSpaceForAmendment = 16;  // ConfirmClosed() need not copy a file's data then.
  change.mutable_command()->reserve(command.ByteSizeLong() + kSpaceForAmendment);
  command.SerializeToString(change.mutable_command());
  change.set_inode(checked.value);
  change.set_version(record ? record->attributes().version() : 0);
  return Applied{*std::move(outcome), std::move(txn->TakeChangeSets().front())};
}

// The leader is told of each inode whose use or names have changed. If the change is lost, that
// also tells which inodes it was about.
void LocalNamespace::FollowChanges(const ChangeSet& changes, v1::QueuedChange& change) {
  absl::InlinedVector<InodeId, 2> noted;
  const auto note = [&](InodeId inode) {
    if (std::ranges::find(noted, inode) == noted.end()) noted.push_back(inode);
  };
  for (const FileUse& use : changes.uses) {
    DelegatedInode& state = *rows_.Find(use.inode);
    bool& flag = use.kind == FileUse::Kind::kOpened ? state.open : state.writes;
    const bool now = use.kind != FileUse::Kind::kEndedWriting;
    if (std::exchange(flag, now) != now) note(use.inode);
  }
  for (const NameChange& name : changes.removed_names) note(name.inode);
  for (const InodeChange& inode : changes.inodes) {
    if (!inode.before) note(inode.inode);
  }
  for (const NameChange& name : changes.added_names) {
    if (!changes.removed_names.empty()) rows_.Find(name.inode)->parent = name.directory;
  }
  for (const InodeId inode : noted) {
    NoteUse(inode, change);
    // A leader of release 0.2 shows these attributes to a program that has the inode open.
    for (const v1::Attributes& vanished : changes.vanished) {
      if (vanished.inode() != inode.value) continue;
      *change.mutable_uses()->rbegin()->mutable_removed() = vanished;
    }
  }
}

void LocalNamespace::NoteUse(InodeId inode, v1::QueuedChange& change) {
  DelegatedInode& state = *rows_.Find(inode);
  const RecordPtr record = FindRecord(inode);
  if (!record || (record->attributes().links() == 0 && !state.open)) {
    state.last_change = queue_.newest() + 1;
    rows_.MarkGone(inode);
  }
  v1::InodeUse& use = *change.add_uses();
  use.set_inode(inode.value);
  use.set_lease(LeaseOf(inode));
  use.set_open(state.open);
}

void LocalNamespace::SetOpen(InodeId inode, bool open) {
  if (std::exchange(rows_.Find(inode)->open, open) == open) return;
  v1::QueuedChange change;
  NoteUse(inode, change);
  queue_.Add(std::move(change), clock_.Now());
}

std::optional<LocalReply> LocalNamespace::Open(const v1::OpenRequest& request) {
  const InodeId inode(request.inode());
  const RecordPtr record = FindRecord(inode);
  if (!record) return std::nullopt;
  LocalReply reply = Refusal(CheckOpen(*record, request.caller(), request.flags()));
  if (!reply.status.ok()) return reply;
  if (IsRegularFile(*record)) SetOpen(inode, true);
  reply.entry = LeasedEntry(*record);
  return reply;
}

// No other session has the file open. A conflict is thus between programs of this mount, and is
// left to the leader, which has the queue of waits and finds deadlocks.
std::optional<LocalReply> LocalNamespace::Lock(v1::Command command, InodeId& missing) {
  SetSession(command, session_);
  command.mutable_lock()->set_wait(false);
  const v1::LockRequest& request = command.lock();
  const InodeId inode(request.inode());
  DelegatedInode* state = rows_.Find(inode);
  if (state == nullptr) missing = inode;
  if (state == nullptr || state->gone || request.first() > request.last()) return std::nullopt;
  const auto row = LoadRow<v1::LockRecord>(rows_, schema::LockKey(inode));
  if (!row) return std::nullopt;
  v1::LockRecord locks = row->value_or(v1::LockRecord());
  const v1::LockEntry wanted = LockEntryOf(request, command.time());
  if (request.type() == v1::LOCK_NONE) {
    RemoveRange(*locks.mutable_held(), wanted);
  } else if (FindConflict(locks.held(), wanted) == nullptr) {
    AddRange(*locks.mutable_held(), wanted);
  } else {
    return std::nullopt;
  }
  if (locks.held_size() > kMaxDelegatedLocks) return std::nullopt;
  rows_.Write(schema::LockKey(inode), locks.SerializeAsString());
  v1::QueuedChange change;
  change.set_command(command.SerializeAsString());
  change.set_inode(inode.value);
  state->last_change = queue_.Add(std::move(change), clock_.Now());
  return LocalReply();
}

bool LocalNamespace::ConfirmClosed(InodeId inode) {
  static const auto* const closed = [] {
    v1::Command command;
    command.mutable_commit_write()->set_keeps_open(false);
    return new std::string(command.SerializeAsString());
  }();
  DelegatedInode* state = rows_.Find(inode);
  return state != nullptr && queue_.Amend(std::exchange(state->open_commit, 0), *closed);
}

bool LocalNamespace::RunAtClose(v1::Command command, InodeId inode, bool stays_open) {
  v1::QueuedChange change;
  const std::optional<Result<Applied>> applied = Apply(command, change);
  if (!applied || !*applied) return false;
  DelegatedInode& state = *rows_.Find(inode);
  state.open = state.open && stays_open;
  state.writes = false;
  state.last_change = queue_.newest() + 1;
  NoteUse(inode, change);
  queue_.Add(std::move(change), clock_.Now());
  return true;
}

bool LocalNamespace::EndIntent(InodeId inode) {
  v1::Command end;
  end.mutable_end_extend()->set_session(session_.value);
  end.mutable_end_extend()->add_inodes(inode.value);
  return FindRecord(inode) != nullptr && RunAtClose(std::move(end), inode, /*stays_open=*/true);
}

bool LocalNamespace::Close(InodeId inode) {
  const RecordPtr record = FindRecord(inode);
  if (!record) return false;
  if (record->attributes().links() > 0) {
    SetOpen(inode, false);
    return true;
  }
  v1::Command release;
  release.mutable_release_orphan()->set_inode(inode.value);
  release.mutable_release_orphan()->set_session(session_.value);
  return RunAtClose(std::move(release), inode, /*stays_open=*/false);
}

LocalReply LocalNamespace::ReplyTo(const v1::Command& command, const v1::Outcome& outcome,
                                   const CommandTargets& targets, const Before& before) const {
  LocalReply reply;
  const RecordPtr record = FindRecord(InodeId(outcome.inode()));
  if (!RemovesName(command)) {
    if (record) reply.entry = LeasedEntry(*record);
    reply.entry.set_created(outcome.created());
    for (const NamedEntry& entry : targets.entries) {
      *reply.entry.add_also() = WitnessOf(entry.directory);
    }
    return reply;
  }
  v1::RemovedResponse& removed = reply.removed;
  removed.set_inode(outcome.inode());
  removed.set_still_open(outcome.still_open());
  if (record) removed.set_links(record->attributes().links());
  for (const NamedEntry& entry : targets.entries) *removed.add_also() = WitnessOf(entry.directory);
  if (before.source != InodeId()) *removed.add_also() = WitnessOf(before.source);
  const bool exchanged = outcome.inode() == 0 && before.victim != InodeId();
  if (exchanged) *removed.add_also() = WitnessOf(before.victim);
  return reply;
}

// ---- Queries ----

LocalNamespace::RecordPtr LocalNamespace::FindRecord(InodeId inode) const {
  const DelegatedInode* state = rows_.Find(inode);
  if (state == nullptr) return nullptr;
  const auto row = rows_.all().find(schema::InodeKey(inode));
  if (row == rows_.all().end()) return nullptr;
  ParsedRow& last = state->is_directory ? last_directory_ : last_file_;
  if (last.record != nullptr && last.bytes == row->second) return last.record;
  auto record = std::make_shared<v1::InodeRecord>();
  if (!ParseRow(row->first, row->second, *record).ok()) return nullptr;
  last.bytes = row->second;
  return last.record = std::move(record);
}

InodeId LocalNamespace::ChildOf(const NamedEntry& entry) const {
  if (rows_.Find(entry.directory) == nullptr) return InodeId();
  const auto found = FindEntry(rows_, entry.directory, entry.name);
  return found && *found ? InodeId((*found)->inode()) : InodeId();
}

v1::LeaseMode LocalNamespace::LeaseOf(InodeId inode) const {
  const DelegatedInode* state = rows_.Find(inode);
  if (state == nullptr || state->gone) return v1::LEASE_NONE;
  return state->writes ? v1::LEASE_WRITE : v1::LEASE_READ;
}

v1::EntryResponse LocalNamespace::LeasedEntry(v1::InodeRecord record) const {
  v1::EntryResponse entry = EntryOf(std::move(record));
  entry.set_lease(LeaseOf(InodeId(entry.attributes().inode())));
  return entry;
}

v1::Witness LocalNamespace::WitnessOf(InodeId inode) const {
  v1::Witness witness;
  if (const RecordPtr record = FindRecord(inode)) {
    *witness.mutable_attributes() = record->attributes();
    witness.set_lease(LeaseOf(inode));
  }
  return witness;
}

std::optional<DelegatedName> LocalNamespace::FindName(InodeId directory,
                                                      std::string_view name) const {
  const RecordPtr record = FindRecord(directory);
  if (!record || !IsDirectory(*record)) return std::nullopt;
  const auto entry = FindEntry(rows_, directory, name);
  (void)rows_.TakeMissing();
  if (!entry) return std::nullopt;
  return DelegatedName{record->attributes(), *entry ? InodeId((*entry)->inode()) : InodeId()};
}

std::optional<Result<v1::EntryResponse>> LocalNamespace::Answer(
    const v1::GetAttributesRequest& request) const {
  const RecordPtr record = FindRecord(InodeId(request.inode()));
  if (!record) return std::nullopt;
  return LeasedEntry(*record);
}

std::optional<Result<v1::CheckAccessResponse>> LocalNamespace::Answer(
    const v1::CheckAccessRequest& request) const {
  const RecordPtr record = FindRecord(InodeId(request.inode()));
  if (!record) return std::nullopt;
  const Status status = CheckAccess(record->attributes(), request.caller(), request.mask() & 7);
  return status.ok() ? Result<v1::CheckAccessResponse>() : Fail(status);
}

std::optional<Result<v1::ReadSymlinkResponse>> LocalNamespace::Answer(
    const v1::ReadSymlinkRequest& request) const {
  const RecordPtr record = FindRecord(InodeId(request.inode()));
  if (!record || !IsSymlink(*record)) return std::nullopt;
  v1::ReadSymlinkResponse response;
  response.set_target(record->symlink_target());
  return response;
}

std::optional<Result<v1::ReadDirectoryResponse>> LocalNamespace::Answer(
    const v1::ReadDirectoryRequest& request) const {
  const InodeId directory(request.inode());
  if (rows_.Find(directory) == nullptr) return std::nullopt;
  (void)rows_.TakeMissing();
  auto listing = ListDirectory(rows_, request, request.by_open_handle());
  if (rows_.TakeMissing() != InodeId()) return std::nullopt;
  if (!listing) return listing;
  listing->mutable_directory()->set_lease(LeaseOf(directory));
  for (v1::DirectoryEntry& item : *listing->mutable_entries()) {
    if (item.has_entry()) item.mutable_entry()->set_lease(LeaseOf(InodeId(item.inode())));
  }
  return listing;
}

std::optional<Result<v1::GetXattrResponse>> LocalNamespace::Answer(
    const v1::GetXattrRequest& request) const {
  const RecordPtr record = FindRecord(InodeId(request.inode()));
  if (!record) return std::nullopt;
  return ReadXattr(rows_, record->attributes(), request);
}

std::optional<Result<v1::ListXattrsResponse>> LocalNamespace::Answer(
    const v1::ListXattrsRequest& request) const {
  const RecordPtr record = FindRecord(InodeId(request.inode()));
  if (!record) return std::nullopt;
  return ListXattrNames(rows_, record->attributes(), request);
}

}  // namespace cairn::client
