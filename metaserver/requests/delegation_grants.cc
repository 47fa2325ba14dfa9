#include "metaserver/requests/delegation_grants.h"

#include <sys/stat.h>

#include <algorithm>
#include <memory>
#include <string>

#include "metaserver/operations/required_version.h"
#include "namespace/delegation_bug.h"
#include "namespace/limits.h"
#include "namespace/operations/lock_ranges.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"

namespace cairn {

namespace {

// The names, the files and one more inode must fit into one frame.
constexpr size_t kMaxGrantedNameBytes = 2u << 20;
constexpr size_t kMaxGrantedFileBytes = 1u << 20;
constexpr size_t kMaxGrantedInodeBytes = 256u << 10;
constexpr size_t kMaxFilesPerGrant = 4096;
constexpr size_t kMaxNeighbours = 128;
constexpr size_t kMaxNeighbourNames = 1024;
// A full queue is written to the log and to the store, and compaction copies it.
constexpr uint64_t kRoomPerDelegation = 4 * kMaxQueuedBytes;

using DelegatedRows = google::protobuf::RepeatedPtrField<v1::DelegatedRow>;

// Returns the size of the rows that begin with `prefix`.
Result<size_t> CopyRows(const ReadView& view, const std::string& prefix, DelegatedRows& rows) {
  size_t bytes = 0;
  RETURN_IF_ERROR(view.Scan(prefix, prefix, [&](std::string_view key, std::string_view value) {
    v1::DelegatedRow& row = *rows.Add();
    row.set_key(key.data(), key.size());
    row.set_value(value.data(), value.size());
    bytes += key.size() + value.size();
    return true;
  }));
  return bytes;
}

void AddRow(std::string key, const google::protobuf::MessageLite& value, DelegatedRows& rows) {
  v1::DelegatedRow& row = *rows.Add();
  row.set_key(std::move(key));
  row.set_value(value.SerializeAsString());
}

bool AreDelegable(const v1::LockRecord& locks, SessionId session) {
  const auto is_own = [&](const v1::LockEntry& lock) { return lock.session() == session.value; };
  return locks.waiting().empty() && locks.held_size() <= kMaxDelegatedLocks &&
         std::all_of(locks.held().begin(), locks.held().end(), is_own);
}

// Copies the rows of one inode and returns their size. Returns 0 and copies nothing if the inode
// cannot be delegated: it is large, it may have a name elsewhere, or the leader will change it.
Result<size_t> CopyInode(const ReadView& view, SessionId session, InodeId inode,
                         DelegatedRows& rows) {
  ASSIGN_OR_RETURN(const auto record, LoadRow<v1::InodeRecord>(view, schema::InodeKey(inode)));
  if (!record || (!IsDirectory(*record) && record->attributes().links() != 1)) return 0;
  if (!record->file().cuts().empty()) return 0;
  ASSIGN_OR_RETURN(const auto extend, LoadRow<v1::ExtendRecord>(view, schema::ExtendKey(inode)));
  if (extend && (extend->sessions_size() != 1 || extend->sessions(0) != session.value)) return 0;
  ASSIGN_OR_RETURN(const auto locks, LoadRow<v1::LockRecord>(view, schema::LockKey(inode)));
  if (locks && !AreDelegable(*locks, session)) return 0;

  DelegatedRows own;
  AddRow(schema::InodeKey(inode), *record, own);
  if (extend) AddRow(schema::ExtendKey(inode), *extend, own);
  if (locks) AddRow(schema::LockKey(inode), *locks, own);
  size_t bytes = own[0].value().size();
  if (record->attributes().xattrs() > 0) {
    ASSIGN_OR_RETURN(const size_t xattr_bytes, CopyRows(view, schema::XattrPrefix(inode), own));
    bytes += xattr_bytes;
  }
  if (bytes > kMaxGrantedInodeBytes) return 0;
  for (v1::DelegatedRow& row : own) rows.Add(std::move(row));
  return bytes;
}

Result<bool> HasTooManyNames(const ReadView& view, const v1::DelegationRequest& request) {
  const std::string prefix = schema::DentryPrefix(InodeId(request.directory()));
  size_t count = 0;
  size_t bytes = 0;
  const auto fits = [&] { return count <= request.max_names() && bytes <= kMaxGrantedNameBytes; };
  RETURN_IF_ERROR(view.Scan(prefix, prefix, [&](std::string_view key, std::string_view value) {
    ++count;
    bytes += key.size() + value.size();
    return fits();
  }));
  return !fits();
}

// Returns the files of the directory from the request's cookie on, and then those before it.
Result<std::vector<InodeId>> FilesFromCookie(const ReadView& view,
                                             const v1::DelegationRequest& request) {
  const InodeId directory(request.directory());
  const std::string prefix = schema::DentryPrefix(directory);
  const std::string from = schema::DentryFrom(directory, request.cookie());
  std::vector<InodeId> files;
  const auto add = [&](std::string_view, const v1::DentryRecord& entry) {
    if (!S_ISDIR(entry.mode())) files.emplace_back(entry.inode());
    return files.size() < kMaxFilesPerGrant;
  };
  const auto add_earlier = [&](std::string_view key, const v1::DentryRecord& entry) {
    return key < from && files.size() < kMaxFilesPerGrant && add(key, entry);
  };
  RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(view, prefix, from, add));
  RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(view, prefix, prefix, add_earlier));
  return files;
}

// Returns how many names it has looked at. The first subdirectory ends up on top of `stack`.
size_t PushSubdirectories(const ReadView& view, InodeId directory, std::vector<InodeId>& stack) {
  const std::string prefix = schema::DentryPrefix(directory);
  std::vector<InodeId> found;
  size_t names = 0;
  const auto add = [&](std::string_view, const v1::DentryRecord& entry) {
    if (S_ISDIR(entry.mode())) found.emplace_back(entry.inode());
    return ++names < kMaxNeighbourNames;
  };
  if (!ScanRows<v1::DentryRecord>(view, prefix, prefix, add).ok()) return kMaxNeighbourNames;
  stack.insert(stack.end(), found.rbegin(), found.rend());
  return names;
}

void AddGranted(InodeId inode, v1::LeaseMode lease, bool open, v1::CommitChangesResponse& reply) {
  v1::InodeUse& use = *reply.add_granted();
  use.set_inode(inode.value);
  use.set_lease(lease);
  use.set_open(open);
}

}  // namespace

bool DelegationGrants::MayDelegate(SessionId session) const {
  const std::unique_ptr<ReadView> view = state_.View();
  const Result<v1::StateRecord> state = LoadState(*view);
  if (!state || state->cluster_version() < kDelegationsVersion || state->has_restore()) {
    return false;
  }
  const auto row = LoadRow<v1::SessionRecord>(*view, schema::SessionKey(session));
  if (!row || !*row || (*row)->export_serial() != 0 || (*row)->has_user()) return false;
  return state_.HasRoomFor((leases_.CountDelegations(session) + 1) * kRoomPerDelegation);
}

DelegationGrants::Verdict DelegationGrants::Reserve(SessionId session,
                                                    const v1::DelegationRequest& request) {
  const InodeId directory(request.directory());
  const std::unique_ptr<ReadView> view = state_.View();
  if (!sessions_.IsReclaimed(session) || !MayDelegate(session)) return Verdict::kRefused;
  if (!LoadDirectory(*view, directory)) return Verdict::kRefused;
  if (request.max_names() > 0 && HasTooManyNames(*view, request).value_or(true)) {
    return Verdict::kTooManyNames;
  }
  const bool reserved = leases_.TryDelegate(session, directory) != v1::LEASE_NONE;
  return reserved ? Verdict::kReserved : Verdict::kRefused;
}

std::vector<InodeId> DelegationGrants::ReserveNeighbours(SessionId session, InodeId directory) {
  const std::unique_ptr<ReadView> view = state_.View();
  const auto has_row = [&](InodeId inode) {
    return view->Get(schema::DelegationKey(session, inode)).value_or(std::nullopt).has_value();
  };
  const Result<v1::InodeRecord> record = LoadDirectory(*view, directory);
  if (!record) return {};
  std::vector<InodeId> candidates;  // The search is depth first, as a removal is.
  const InodeId parent(record->parent());
  if (has_row(parent)) (void)PushSubdirectories(*view, parent, candidates);
  (void)PushSubdirectories(*view, directory, candidates);

  std::vector<InodeId> neighbours;
  size_t names = 0;
  for (size_t looks = 0; looks < kMaxNeighbours && !candidates.empty();) {
    const InodeId next = candidates.back();
    candidates.pop_back();
    if (next == directory || has_row(next)) continue;
    ++looks;
    names += PushSubdirectories(*view, next, candidates);
    if (names >= kMaxNeighbourNames) break;
    if (leases_.TryDelegate(session, next) != v1::LEASE_NONE) neighbours.push_back(next);
  }
  return neighbours;
}

Status DelegationGrants::Grant(SessionId session, const v1::DelegationRequest& request,
                               const std::vector<InodeId>& neighbours,
                               v1::CommitChangesResponse& response) {
  RETURN_IF_ERROR(GrantDirectory(session, request, response));
  v1::DelegationRequest neighbour;
  neighbour.set_max_names(kMaxNeighbourNames);
  neighbour.set_max_file_bytes(kMaxGrantedInodeBytes);
  for (const InodeId directory : neighbours) {
    if (response.ByteSizeLong() >= kMaxGrantedNameBytes) break;
    neighbour.set_directory(directory.value);
    RETURN_IF_ERROR(GrantDirectory(session, neighbour, response));
  }
  const auto add = [&](std::string_view, v1::Pool pool) {
    *response.add_pools() = std::move(pool);
    return true;
  };
  return ScanRows<v1::Pool>(*state_.View(), schema::kPoolPrefix, schema::kPoolPrefix, add);
}

Status DelegationGrants::GrantDirectory(SessionId session, const v1::DelegationRequest& request,
                                        v1::CommitChangesResponse& response) {
  const InodeId directory(request.directory());
  if (leases_.TryDelegate(session, directory) == v1::LEASE_NONE) return OkStatus();
  const std::unique_ptr<ReadView> view = state_.View();
  // The first attempt of a retried request may have been refused by an earlier leader.
  ASSIGN_OR_RETURN(const auto row, view->Get(schema::DelegationKey(session, directory)));
  if (!row) return OkStatus();
  if (request.max_names() > 0) {
    ASSIGN_OR_RETURN(const bool too_many, HasTooManyNames(*view, request));
    if (too_many) return OkStatus();
    DelegatedRows& rows = *response.mutable_rows();
    ASSIGN_OR_RETURN(const size_t bytes, CopyInode(*view, session, directory, rows));
    if (bytes == 0) return OkStatus();
    RETURN_IF_ERROR(CopyRows(*view, schema::DentryPrefix(directory), rows));
    AddGranted(directory, v1::LEASE_READ, /*open=*/false, response);
  }
  return request.max_file_bytes() == 0 ? OkStatus() : GrantFiles(session, request, response);
}

Status DelegationGrants::GrantFiles(SessionId session, const v1::DelegationRequest& request,
                                    v1::CommitChangesResponse& response) {
  ASSIGN_OR_RETURN(const std::vector<InodeId> files, FilesFromCookie(*state_.View(), request));
  const size_t max_bytes = std::min<size_t>(request.max_file_bytes(), kMaxGrantedFileBytes);
  // Files of earlier grants are left out, unless the mount has forgotten some. It has if it asks
  // for the names, or for a file that it got before. The wanted file comes first.
  const bool remembers_grants =
      request.max_names() == 0 && !files.empty() && !leases_.IsDelegatedTo(session, files.front());
  size_t total_bytes = 0;
  for (const InodeId file : files) {
    if (total_bytes >= max_bytes) break;
    if (remembers_grants && leases_.IsDelegatedTo(session, file)) continue;
    if (sessions_.OthersMayHold(session, file)) continue;
    const v1::LeaseMode lease = leases_.TryDelegate(session, file);
    // An open registers first and then looks for a delegation, so one of the two sees the other.
    if (lease == v1::LEASE_NONE || sessions_.OthersMayHold(session, file)) continue;
    // The view is taken only now, when no other session can change the file any more.
    ASSIGN_OR_RETURN(const size_t bytes,
                     CopyInode(*state_.View(), session, file, *response.mutable_rows()));
    if (bytes > 0) AddGranted(file, lease, sessions_.MayHold(session, file), response);
    total_bytes += bytes;
  }
  return OkStatus();
}

Result<std::vector<std::pair<SessionId, InodeId>>> LoadDelegated(const ReadView& view) {
  std::vector<std::pair<SessionId, InodeId>> directories;
  RETURN_IF_ERROR(view.Scan(schema::kDelegationPrefix, schema::kDelegationPrefix,
                            [&](std::string_view key, std::string_view) {
                              directories.push_back(schema::ParseDelegationKey(key));
                              return true;
                            }));
  std::vector<std::pair<SessionId, InodeId>> delegated = directories;
  if (DelegationBugIs(DelegationBug::kNewLeaderForgetsFiles)) return delegated;
  for (const auto& directory : directories) {
    const std::string prefix = schema::DentryPrefix(directory.second);
    const auto add = [&](std::string_view, const v1::DentryRecord& entry) {
      if (!S_ISDIR(entry.mode())) delegated.emplace_back(directory.first, InodeId(entry.inode()));
      return true;
    };
    RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(view, prefix, prefix, add));
  }
  return delegated;
}

}  // namespace cairn
