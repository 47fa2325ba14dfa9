#include "metaserver/leader/proposals/delegation_grants.h"

#include <sys/stat.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "metaserver/machine/apply/required_version.h"
#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "namespace/delegation_bug.h"
#include "namespace/limits.h"
#include "namespace/mount_rules.h"
#include "namespace/operations/inline_data.h"
#include "namespace/operations/lock_ranges.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"
#include "namespace/snapshot_ids.h"
#include "permissions/access.h"

namespace cairn {

namespace {

// The names, the files and one more inode must fit into one frame.
constexpr size_t kMaxGrantedNameBytes = 2u << 20;
constexpr size_t kMaxGrantedFileBytes = 1u << 20;
constexpr size_t kMaxGrantedInodeBytes = 256u << 10;
constexpr size_t kMaxFilesPerGrant = 4096;
constexpr size_t kMaxRecalledFiles = 2 * kMaxFilesPerGrant;
constexpr uint32_t kMaxHashesPerPage = 65536;
constexpr size_t kMaxNeighbours = 128;
constexpr size_t kMaxNeighbourNames = 1024;
// A full queue is written to the log and to the store, and compaction copies it.
constexpr uint64_t kRoomPerDelegation = 4 * kMaxQueuedBytes;

using DelegatedRows = google::protobuf::RepeatedPtrField<v1::DelegatedRow>;

// Returns the size of the rows that begin with `prefix`.
Result<size_t> CopyRows(const ReadView& view, const std::string& prefix, DelegatedRows& rows) {
  size_t bytes = 0;
  RETURN_IF_ERROR(VisitRawRows(view, prefix, [&](std::string_view key, std::string_view value) {
    v1::DelegatedRow& row = *rows.Add();
    row.set_key(key.data(), key.size());
    row.set_value(value.data(), value.size());
    bytes += key.size() + value.size();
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
Result<size_t> CopyInode(const ReadView& view, const DelegationGrants::Asker& asker, InodeId inode,
                         DelegatedRows& rows) {
  const SessionId session = asker.session;
  ASSIGN_OR_RETURN(const auto record, FindInodeRow(view, inode));
  if (!record || (!IsDirectory(*record) && record->attributes().links() != 1)) return 0;
  if (!record->file().cuts().empty() || record->parent() == 0) return 0;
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
    const std::string only_for_root = schema::XattrKey(inode, "trusted.");
    const auto is_secret = [&](const auto& row) { return row.key().starts_with(only_for_root); };
    if (!asker.principal.ActsAs(0) && std::ranges::any_of(own, is_secret)) return 0;
  }
  if (bytes > kMaxGrantedInodeBytes) return 0;
  for (v1::DelegatedRow& row : own) rows.Add(std::move(row));
  return bytes;
}

// Returns nullopt if the names fit into the grant, and otherwise about how many there are. Their
// hashes are spread evenly, so the first ones tell that.
Result<std::optional<double>> EstimateIfTooMany(const ReadView& view,
                                                const v1::DelegationRequest& request) {
  const std::string prefix = schema::DentryPrefix(InodeId(request.directory()));
  size_t count = 0;
  size_t bytes = 0;
  uint64_t last_hash = 0;
  const auto fits = [&] { return count <= request.max_names() && bytes <= kMaxGrantedNameBytes; };
  RETURN_IF_ERROR(view.Scan(prefix, prefix, [&](std::string_view key, std::string_view value) {
    ++count;
    bytes += key.size() + value.size();
    last_hash = schema::DentryCookie(key);
    return fits();
  }));
  if (fits()) return std::nullopt;
  return std::ldexp(static_cast<double>(count), 63) / (static_cast<double>(last_hash) + 1);
}

Status AddHashPage(const ReadView& view, const v1::DelegationRequest& request,
                   v1::CommitChangesResponse& response) {
  const InodeId directory(request.directory());
  const auto count =
      static_cast<int>(std::clamp(request.hash_page().count(), 1u, kMaxHashesPerPage));
  auto& hashes = *response.mutable_name_hashes();
  response.set_has_hash_page(true);
  const auto add = [&](std::string_view key, std::string_view) {
    const uint64_t hash = schema::DentryCookie(key);
    if (hashes.size() >= count && hash != *hashes.rbegin()) {
      response.set_next_hash(hash);
      return false;
    }
    hashes.Add(hash);
    return true;
  };
  return view.Scan(schema::DentryPrefix(directory),
                   schema::DentryFrom(directory, request.hash_page().first()), add);
}

bool HasWideDelegations(const ReadView& view) {
  const Result<v1::StateRecord> state = LoadState(view);
  return state && state->cluster_version() >= kWideDelegationsClusterVersion;
}

// Returns how many names it has looked at. The first subdirectory ends up on top of `stack`.
size_t PushSubdirectories(const ReadView& view, InodeId directory, std::vector<InodeId>& stack) {
  std::vector<InodeId> found;
  size_t names = 0;
  const auto add = [&](std::string_view, const v1::DentryRecord& entry) {
    if (S_ISDIR(entry.mode())) found.emplace_back(entry.inode());
    return ++names < kMaxNeighbourNames;
  };
  if (!ScanRows<v1::DentryRecord>(view, schema::DentryPrefix(directory), add).ok())
    return kMaxNeighbourNames;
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

// Goes through the files of a directory from the request's cookie on, and then through those before
// it. It grants the first ones, and has the readers of some more let go for the next request.
class DelegationGrants::FileGrant {
 public:
  FileGrant(DelegationGrants& grants, const Asker& asker, const v1::DelegationRequest& request,
            v1::CommitChangesResponse& response)
      : grants_(grants), asker_(asker), request_(request), response_(response) {}

  Status Run() {
    const std::unique_ptr<ReadView> view = grants_.state_.View();
    if (HasWideDelegations(*view)) {
      files_to_recall_ = std::min<size_t>(request_.recall_files(), kMaxRecalledFiles);
    }
    const InodeId directory(request_.directory());
    const std::string prefix = schema::DentryPrefix(directory);
    const std::string from = schema::DentryFrom(directory, request_.cookie());
    Status status;
    const auto visit = [&](std::string_view key, const v1::DentryRecord& entry) {
      status = Visit(*view, key, entry);
      return status.ok() && WantsMore();
    };
    const auto visit_earlier = [&](std::string_view key, const v1::DentryRecord& entry) {
      return key < from && visit(key, entry);
    };
    RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(*view, prefix, from, visit));
    if (status.ok() && WantsMore()) {
      RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(*view, prefix, visit_earlier));
    }
    grants_.leases_.RecallReaders(asker_.session, recalled_);
    if (!recalled_.empty()) response_.set_recalls_readers(true);
    return status;
  }

 private:
  bool HasRoom() const {
    return files_ < kMaxFilesPerGrant &&
           bytes_ < std::min<size_t>(request_.max_file_bytes(), kMaxGrantedFileBytes);
  }
  bool WantsMore() const {
    const bool finds_readers = files_ < files_to_recall_ && files_ < last_found_ + kLongestGap;
    const bool finds_files = HasRoom() && (!request_.wants_names() || delegated_ < kLongestGap);
    return (finds_files || finds_readers) && names_ < kMaxNamesLookedAt;
  }

  Status Visit(const ReadView& view, std::string_view key, const v1::DentryRecord& entry) {
    const InodeId inode(entry.inode());
    const bool is_wanted = names_++ == 0 || schema::DentryCookie(key) == request_.cookie();
    const bool is_delegated = grants_.leases_.IsDelegatedTo(asker_.session, inode);
    // Files of earlier grants are left out, unless the mount has forgotten some. It has if it asks
    // for the names, or for a file that it got before.
    if (!S_ISDIR(entry.mode()) && files_ == 0) {
      remembers_grants_ = request_.max_names() == 0 && !is_delegated;
    }
    const bool is_sent = HasRoom() && !(remembers_grants_ && is_delegated);
    if (request_.wants_names() && (is_sent || is_wanted)) {
      AddRow(std::string(key), entry, *response_.mutable_rows());
      bytes_ += key.size() + response_.rows().rbegin()->value().size();
    }
    if (S_ISDIR(entry.mode())) return OkStatus();
    delegated_ = is_delegated && remembers_grants_ ? delegated_ + 1 : 0;
    const bool may_recall = files_++ < files_to_recall_ && !is_delegated &&
                            grants_.leases_.HasOnlyReaders(asker_.session, inode);
    if (!is_sent && !may_recall) return OkStatus();
    last_found_ = files_;
    if (grants_.sessions_.OthersMayHold(asker_.session, inode)) return OkStatus();
    ASSIGN_OR_RETURN(const bool controls, Controls(view, inode));
    if (!controls) return OkStatus();
    if (!may_recall) return GrantFile(inode);
    recalled_.push_back(inode);
    return OkStatus();
  }

  Result<bool> Controls(const ReadView& view, InodeId inode) const {
    if (!asker_.principal.is_confined()) return true;
    ASSIGN_OR_RETURN(const auto file, FindInodeRow(view, inode));
    if (!file) return false;
    return grants_.authorizer_.Controls(view, asker_.principal, *file);
  }

  Status GrantFile(InodeId file) {
    const SessionId session = asker_.session;
    const v1::LeaseMode lease = grants_.leases_.TryDelegate(session, file);
    // An open registers first and then looks for a delegation, so one of the two sees the other.
    if (lease == v1::LEASE_NONE || grants_.sessions_.OthersMayHold(session, file)) {
      return OkStatus();
    }
    // The view is taken only now, when no other session can change the file any more.
    const std::unique_ptr<ReadView> view = grants_.state_.View();
    ASSIGN_OR_RETURN(const bool controls, Controls(*view, file));
    if (!controls) return OkStatus();
    if (!grants_.sessions_.AllReadInlineJournals()) {
      ASSIGN_OR_RETURN(const auto record, FindInodeRow(*view, file));
      if (record && IsInlineJournal(record->file())) return OkStatus();
    }
    ASSIGN_OR_RETURN(const size_t bytes, CopyInode(*view, asker_, file, *response_.mutable_rows()));
    if (bytes == 0) return OkStatus();
    const bool is_open = grants_.sessions_.MayHold(session, file);
    AddGranted(file, lease, is_open, response_);
    // The mount will open it again without a word.
    if (is_open && asker_.principal.is_confined()) {
      grants_.sessions_.RegisterUnderDelegation(session, file);
    }
    bytes_ += bytes;
    return OkStatus();
  }

  static constexpr size_t kMaxNamesLookedAt = 1u << 16;
  // The search for readers, and that for files of a large directory, ends after so many in vain.
  static constexpr size_t kLongestGap = 64;

  DelegationGrants& grants_;
  const Asker& asker_;
  const v1::DelegationRequest& request_;
  v1::CommitChangesResponse& response_;
  size_t files_to_recall_ = 0;
  size_t names_ = 0;
  size_t files_ = 0;
  size_t last_found_ = 0;  // It is the number of the last file that was sent or recalled.
  size_t delegated_ = 0;   // So many of the last files were delegated already.
  size_t bytes_ = 0;
  bool remembers_grants_ = false;
  std::vector<InodeId> recalled_;
};

bool DelegationGrants::MayDelegate(const Asker& asker) const {
  const std::unique_ptr<ReadView> view = state_.View();
  const Result<v1::StateRecord> state = LoadState(*view);
  if (!state || state->cluster_version() < kDelegationsVersion || state->has_restore()) {
    return false;
  }
  const auto row = LoadRow<v1::SessionRecord>(*view, schema::SessionKey(asker.session));
  if (!row || !*row) return false;
  // The batches of a confined session are checked only if they come from a confined peer.
  const bool is_confined = (*row)->export_serial() != 0 || (*row)->has_user();
  if (is_confined != asker.principal.is_confined()) return false;
  if (is_confined && (state->cluster_version() < kWideDelegationsClusterVersion ||
                      asker.principal.confinement().export_rule().read_only())) {
    return false;
  }
  uint32_t rules_in_force = is_confined ? kConfinementRules : kBasicRules;
  if (state->books().quotas().count() > 0) rules_in_force = kQuotaRules;
  if (sessions_.KnownRules(asker.session) < rules_in_force) return false;
  if (is_confined && quotas_.IsOverdrawn(asker.session)) return false;
  return state_.HasRoomFor((leases_.CountDelegations(asker.session) + 1) * kRoomPerDelegation);
}

bool DelegationGrants::MayHaveDirectory(const ReadView& view, const Principal& principal,
                                        InodeId directory) const {
  if (IsInSnapshot(directory) || gate_.BarsDelegation(view, directory)) return false;
  const Result<v1::InodeRecord> record = LoadDirectory(view, directory);
  // A delegate would not find `.snapshots`.
  return record && record->attributes().snapshots() == 0 &&
         principal.May(record->attributes(), kMayRead | kMayWrite | kMayExecute) &&
         (CheckNotFrozen(view, *record).ok() || MetaBugIs(MetaBug::kFrozenIsDelegated)) &&
         authorizer_.Reaches(view, principal, *record).value_or(false);
}

DelegationGrants::Verdict DelegationGrants::Reserve(const Asker& asker,
                                                    const v1::DelegationRequest& request) {
  const InodeId directory(request.directory());
  const std::unique_ptr<ReadView> view = state_.View();
  if (!sessions_.IsReclaimed(asker.session) || !MayDelegate(asker)) return Verdict::kRefused;
  if (!MayHaveDirectory(*view, asker.principal, directory)) return Verdict::kRefused;
  Verdict verdict = Verdict::kReserved;
  if (request.max_names() > 0) {
    const Result<std::optional<double>> names = EstimateIfTooMany(*view, request);
    if (!names) return Verdict::kTooManyNames;
    if (*names) {
      const bool is_large =
          **names > request.most_names() || request.max_names() >= request.most_names();
      if (!is_large || **names > request.max_hashes() || !HasWideDelegations(*view)) {
        return Verdict::kTooManyNames;
      }
      verdict = Verdict::kReservedWithoutNames;
    }
  }
  const bool is_reserved = leases_.TryDelegate(asker.session, directory) != v1::LEASE_NONE;
  return is_reserved ? verdict : Verdict::kRefused;
}

bool DelegationGrants::IsRecorded(SessionId session, InodeId directory) const {
  const std::unique_ptr<ReadView> view = state_.View();
  return HasWideDelegations(*view) &&
         view->Get(schema::DelegationKey(session, directory)).value_or(std::nullopt).has_value();
}

std::vector<InodeId> DelegationGrants::ReserveNeighbours(const Asker& asker, InodeId directory) {
  const std::unique_ptr<ReadView> view = state_.View();
  const auto has_row = [&](InodeId inode) {
    const std::string key = schema::DelegationKey(asker.session, inode);
    return view->Get(key).value_or(std::nullopt).has_value();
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
    if (!MayHaveDirectory(*view, asker.principal, next)) continue;
    names += PushSubdirectories(*view, next, candidates);
    if (names >= kMaxNeighbourNames) break;
    if (leases_.TryDelegate(asker.session, next) != v1::LEASE_NONE) neighbours.push_back(next);
  }
  return neighbours;
}

Status DelegationGrants::Grant(const Asker& asker, const v1::DelegationRequest& request,
                               Verdict verdict, const std::vector<InodeId>& neighbours,
                               v1::CommitChangesResponse& response) {
  RETURN_IF_ERROR(GrantDirectory(asker, request, verdict, response));
  v1::DelegationRequest neighbour;
  neighbour.set_max_names(kMaxNeighbourNames);
  neighbour.set_max_file_bytes(kMaxGrantedInodeBytes);
  for (const InodeId directory : neighbours) {
    if (response.ByteSizeLong() >= kMaxGrantedNameBytes) break;
    neighbour.set_directory(directory.value);
    RETURN_IF_ERROR(GrantDirectory(asker, neighbour, Verdict::kReserved, response));
  }
  const std::unique_ptr<ReadView> view = state_.View();
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*view));
  response.set_cluster_version(state.cluster_version());
  if (asker.principal.is_confined()) {
    *response.mutable_confinement() = asker.principal.confinement();
  }
  const auto add = [&](std::string_view, v1::Pool pool) {
    *response.add_pools() = std::move(pool);
  };
  return VisitRows<v1::Pool>(*view, schema::kPoolPrefix, add);
}

Status DelegationGrants::GrantDirectory(const Asker& asker, const v1::DelegationRequest& request,
                                        Verdict verdict, v1::CommitChangesResponse& response) {
  const InodeId directory(request.directory());
  if (leases_.TryDelegate(asker.session, directory) == v1::LEASE_NONE) return OkStatus();
  const std::unique_ptr<ReadView> view = state_.View();
  // The first attempt of a retried request may have been refused by an earlier leader.
  ASSIGN_OR_RETURN(const auto row, view->Get(schema::DelegationKey(asker.session, directory)));
  if (!row) return OkStatus();
  // Another session may have changed its mode just before it was reserved, and a tree may have been
  // frozen since (rule F1).
  if (!MayHaveDirectory(*view, asker.principal, directory)) return OkStatus();
  if (request.has_hash_page()) return AddHashPage(*view, request, response);
  if (request.max_names() > 0) {
    const bool withholds_names = verdict == Verdict::kReservedWithoutNames;
    if (!withholds_names) {
      ASSIGN_OR_RETURN(const std::optional<double> too_many, EstimateIfTooMany(*view, request));
      if (too_many) return OkStatus();
    }
    DelegatedRows& rows = *response.mutable_rows();
    ASSIGN_OR_RETURN(const size_t bytes, CopyInode(*view, asker, directory, rows));
    if (bytes == 0) return OkStatus();
    AddGranted(directory, v1::LEASE_READ, /*open=*/false, response);
    if (withholds_names) {
      response.set_withholds_names(true);
      return OkStatus();
    }
    RETURN_IF_ERROR(CopyRows(*view, schema::DentryPrefix(directory), rows));
  }
  if (request.max_file_bytes() == 0) return OkStatus();
  return FileGrant(*this, asker, request, response).Run();
}

Result<EarlierDelegations> LoadDelegated(const ReadView& view, size_t most_names) {
  ASSIGN_OR_RETURN(const auto directories,
                   LoadKeys(view, schema::kDelegationPrefix, schema::ParseDelegationKey));
  EarlierDelegations delegated{directories, {}};
  if (DelegationBugIs(DelegationBug::kNewLeaderForgetsFiles)) return delegated;
  if (!HasWideDelegations(view)) most_names = SIZE_MAX;
  std::map<SessionId, size_t> names;
  for (const auto& directory : directories) {
    const SessionId session = directory.first;
    const auto add = [&](std::string_view, const v1::DentryRecord& entry) {
      if (!S_ISDIR(entry.mode())) delegated.inodes.emplace_back(session, InodeId(entry.inode()));
      return ++names[session] <= most_names;
    };
    RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(view, schema::DentryPrefix(directory.second), add));
  }
  for (const auto& [session, count] : names) {
    if (count > most_names) delegated.with_unlisted_files.push_back(session);
  }
  return delegated;
}

}  // namespace cairn
