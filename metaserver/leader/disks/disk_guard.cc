#include "metaserver/leader/disks/disk_guard.h"

#include <utility>

#include "common/cluster_version.h"
#include "common/printable.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

constexpr size_t kMaxDamageTextBytes = 255;

// Without a stamp only the number of starts tells two copies apart.
Status CheckLatestStart(const v1::JoinRequest& request, const v1::ServerRecord& row) {
  const bool started_elsewhere =
      request.incarnation() == row.incarnation() && request.boot_id() != row.boot_id();
  if (request.incarnation() >= row.incarnation() && !started_elsewhere) return OkStatus();
  return Status::Error(
      ErrorCode::kStaleRequest,
      "disk {} has a newer instance on {}, so its directory has been duplicated. Stop the "
      "chunkserver of the copy, and keep both directories until you know which has the newer data",
      row.id(), row.host());
}

// A restore may still be abandoned, and then the old cluster must find the stamps unchanged.
JoinPermit PermitFor(const v1::JoinRequest& request, const v1::DiskStamp& row,
                     const MapSnapshot& map) {
  JoinPermit permit;
  if (map.cluster_version < kFaultRecordsClusterVersion || map.restoring) return permit;
  permit.damage = Printable(request.damage(), kMaxDamageTextBytes);
  if (request.stamp().offer() == 0 || request.stamp().offer() == row.token()) return permit;
  permit.stamp_token = request.stamp().offer();
  permit.replaced_token = row.token();
  return permit;
}

std::string NameOfNewerDisk(const v1::JoinRequest& request) {
  return fmt::format("disk {} on {}", request.server(), PlaceOf(request.frames()));
}

}  // namespace

void DiskGuard::BeginTerm() {
  absl::MutexLock lock(&mu_);
  tokens_.clear();
  contested_.clear();
  deferred_.clear();
}

Result<v1::ServerRecord> DiskGuard::LoadDiskRow(ServerId disk) {
  ASSIGN_OR_RETURN(auto row, LoadRow<v1::ServerRecord>(*state_.View(), schema::ServerKey(disk)));
  if (!row) return Fail(ErrorCode::kUnavailable, "server {} has just been removed", disk);
  return *std::move(row);
}

Status DiskGuard::CheckIsNoStranger(const v1::JoinRequest& request, ServerId known,
                                    const MapSnapshot& map) {
  const ServerId id(request.server());
  const bool was_removed = id.value < map.next_server && map.FindServer(id) == nullptr;
  if (request.stamp().number() == 0 || request.cluster_id() != map.cluster_id || map.restoring ||
      known == id || was_removed) {
    return OkStatus();
  }
  metadata_.NoteNewerDisk(state_.ServingTerm(), NameOfNewerDisk(request));
  return Status(ErrorCode::kWouldBlock, OutdatedMetadataText(NameOfNewerDisk(request)));
}

Status DiskGuard::HoldBack(const v1::JoinRequest& request, const v1::ServerRecord& row,
                           Refusal::Kind kind, Term term) {
  registry_.NoteRefusal(ServerId(row.id()), {kind, PlaceOf(request.frames()), ""});
  if (kind == Refusal::Kind::kNewer) {
    metadata_.NoteNewerDisk(term, NameOfNewerDisk(request));
    return Status(ErrorCode::kWouldBlock, OutdatedMetadataText(NameOfNewerDisk(request)));
  }
  return Status::Error(ErrorCode::kWouldBlock,
                       "this directory is an older copy of disk {}, which has since run on {}. It "
                       "stays offline; see 'cairn health'",
                       row.id(), PlaceOf(row.frames()));
}

// If the holder lives, it replaces its stamp, and the other copy is an older one from then on.
// Otherwise this is the ordinary start after a power cut, and the disk's chunkserver waits for it.
Status DiskGuard::AwaitHolder(const v1::ServerRecord& row) {
  absl::MutexLock lock(&mu_);
  const bool holder_lives = contested_[ServerId(row.id())];
  return Status::Error(holder_lives ? ErrorCode::kWouldBlock : ErrorCode::kBusy,
                       "disk {} may still be running on {}; waiting for its lease to expire",
                       row.id(), PlaceOf(row.frames()));
}

// A clean stop says nothing about a process that has joined since and has kept the stamp.
JoinVerdict DiskGuard::Judge(v1::JoinRequest request, const v1::ServerRecord& row,
                             const MapSnapshot& map) {
  const ServerId disk(row.id());
  {
    absl::MutexLock lock(&mu_);
    if (deferred_.contains(disk)) request.set_clean_stop(false);
  }
  return JudgeJoin(request, row, registry_.Silence(disk), map);
}

// An idle disk matches outdated rows too, and a stamp from them would lock the right ones out. So
// the disk joins with the stamp that it has, and repeats its offer after each heartbeat.
void DiskGuard::DeferEarlyStamp(ServerId disk, JoinPermit& permit) {
  if (permit.stamp_token == 0) return;
  metadata_.NoteMatchingDisk(disk);
  const bool early = !metadata_.CheckServesMounts().ok();
  absl::MutexLock lock(&mu_);
  if (early) {
    permit.stamp_token = permit.replaced_token = 0;
    deferred_.insert(disk);
  } else {
    deferred_.erase(disk);
  }
}

Result<JoinPermit> DiskGuard::CheckJoin(const v1::JoinRequest& request, ServerId known,
                                        const MapSnapshot& map) {
  const Term term = state_.ServingTerm();
  v1::ServerRecord row;
  if (known != ServerId()) {
    ASSIGN_OR_RETURN(row, LoadDiskRow(known));
  }
  const JoinVerdict verdict =
      known == ServerId() || map.restoring ? JoinVerdict::kAdmit : Judge(request, row, map);
  if (verdict == JoinVerdict::kNewer) {
    return Fail(HoldBack(request, row, Refusal::Kind::kNewer, term));
  }
  if (const Status current = metadata_.CheckCurrent(); !current.ok()) {
    return Fail(Status(ErrorCode::kWouldBlock, current.message()));
  }
  JoinPermit permit = PermitFor(request, row.stamp(), map);
  switch (verdict) {
    case JoinVerdict::kOlderCopy:
      return Fail(HoldBack(request, row, Refusal::Kind::kOlderCopy, term));
    case JoinVerdict::kClone:
      return Fail(HoldBack(request, row, Refusal::Kind::kClone, term));
    case JoinVerdict::kAwaitHolder:
      return Fail(AwaitHolder(row));
    case JoinVerdict::kRaiseIncarnation:
      permit.required_incarnation = row.incarnation() + 1;
      break;
    case JoinVerdict::kRefill:
      permit.damage = "its directory was replaced by an older copy";
      break;
    case JoinVerdict::kAdmit:
    case JoinVerdict::kNewer:
      if (row.has_stamp()) DeferEarlyStamp(known, permit);
      if (!row.has_stamp()) RETURN_IF_ERROR(CheckLatestStart(request, row));
      break;
  }
  return permit;
}

void DiskGuard::NoteMatch(ServerId disk, uint64_t token) {
  if (token != 0) metadata_.NoteMatchingDisk(disk);
  absl::MutexLock lock(&mu_);
  tokens_[disk] = token;
}

Result<v1::DiskStamp> DiskGuard::FinishJoin(ServerId disk) {
  ASSIGN_OR_RETURN(const v1::ServerRecord row, LoadDiskRow(disk));
  NoteMatch(disk, row.stamp().token());
  absl::MutexLock lock(&mu_);
  contested_.erase(disk);
  return row.stamp();
}

Result<bool> DiskGuard::CheckHeartbeat(const v1::HeartbeatRequest& request,
                                       const MapSnapshot& map) {
  if (const Status current = metadata_.CheckCurrent(); !current.ok()) {
    return Fail(Status(ErrorCode::kNotFound, current.message()));
  }
  if (!request.has_stamp() || map.restoring) return false;
  const ServerId disk(request.server());
  {
    absl::MutexLock lock(&mu_);
    const auto read = tokens_.find(disk);
    if (read != tokens_.end() && read->second == request.stamp().token()) {
      const auto contest = contested_.find(disk);
      if (contest == contested_.end()) return false;
      contest->second = true;
      return true;
    }
  }
  ASSIGN_OR_RETURN(const v1::ServerRecord row, LoadDiskRow(disk));
  if (CompareStamps(request.stamp(), row.stamp()) != StampOrder::kSame) {
    return Fail(ErrorCode::kNotFound, "the stamp of disk {} does not match the cluster map", disk);
  }
  NoteMatch(disk, row.stamp().token());
  return false;
}

}  // namespace cairn
