#include "chunkserver/disk_set.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/logging.h"

namespace cairn {
namespace {

bool IsMeant(const DiskServer& disk, const v1::Hello& peer) {
  if (disk.refused() || !disk.is_open()) return false;
  return peer.wanted_server() == 0 || peer.wanted_server() == disk.id().value;
}

// One of an older version would take what the wrong member of a group acknowledges for the right
// one's word. Tools mean the process.
bool MovesData(const v1::Hello& peer) {
  return peer.role() == v1::ROLE_CHUNKSERVER || peer.role() == v1::ROLE_METASERVER ||
         peer.role() == v1::ROLE_CLIENT;
}

using Disks = std::vector<std::unique_ptr<DiskServer>>;

// Those that the cluster knows go first: a chunkserver keeps its number when it gets a new disk.
Disks KnownFirst(Disks disks) {
  std::stable_partition(disks.begin(), disks.end(),
                        [](const auto& disk) { return !disk->is_opening(); });
  std::stable_partition(disks.begin(), disks.end(),
                        [](const auto& disk) { return disk->id() != ServerId(); });
  return disks;
}

}  // namespace

bool HasDiskToJoinFirst(std::span<const DiskServer* const> disks) {
  const auto is_known = [](const DiskServer* disk) { return disk->id() != ServerId(); };
  const bool awaits_known = std::ranges::any_of(
      disks, [&](const DiskServer* disk) { return disk->is_opening() && is_known(disk); });
  return std::ranges::any_of(disks, [&](const DiskServer* disk) {
    return disk->is_open() && (is_known(disk) || !awaits_known);
  });
}

DiskSet::DiskSet(Disks disks) : disks_(KnownFirst(std::move(disks))) {
  CAIRN_CHECK(!disks_.empty());
}

Result<FrameService> DiskSet::Choose(const v1::Hello& peer) const {
  if (disks_.size() > 1 && peer.wanted_server() == 0 && MovesData(peer)) {
    return Fail(ErrorCode::kUnavailable,
                "this address serves {} disks, and the request does not specify one",
                disks_.size());
  }
  std::string here;
  for (size_t i = 0; i < disks_.size(); ++i) {
    const auto& disk = disks_[i];
    if (IsMeant(*disk, peer)) return FrameService{&disk->dispatcher(), disk->MakeHello(), i};
    if (disk->refused() || !disk->is_open() || disk->id() == ServerId()) continue;
    here += fmt::format("{}{}", here.empty() ? "" : ", ", disk->id());
  }
  return Fail(ErrorCode::kUnavailable, "the request is for server {}, but this address serves: {}",
              peer.wanted_server(), here.empty() ? "no cluster member" : here);
}

size_t DiskSet::LaneOf(const DiskServer& disk) const {
  const auto found = std::ranges::find(disks_, &disk, &std::unique_ptr<DiskServer>::get);
  return static_cast<size_t>(found - disks_.begin());
}

void DiskSet::Collect(Scrape& scrape) const {
  for (const auto& disk : disks_) disk->Collect(scrape);
}

size_t DiskSet::CountServing() const {
  return static_cast<size_t>(std::count_if(disks_.begin(), disks_.end(),
                                           [](const auto& disk) { return disk->HasLease(); }));
}

LocalGrants* DiskSet::GrantsOf(ServerId server) const {
  for (const auto& disk : disks_) {
    if (server != ServerId() && disk->id() == server && !disk->refused()) {
      return disk->local_grants();
    }
  }
  return nullptr;
}

void DiskSet::Join(const v1::Endpoint& frames, std::function<void(const Status&)> all_refused) {
  frames_ = frames;
  all_refused_ = std::move(all_refused);
  for (const auto& disk : disks_) disk->Start();
  JoinAsFirst(0);
}

void DiskSet::JoinAsFirst(size_t disk) {
  DiskJoin join;
  join.frames = frames_;
  join.joined = [this](ServerId id) { JoinOthers(id); };
  join.refused = [this, disk](const Status& reason) {
    Refused(disk, reason);
    PassOver(disk);
  };
  join.held_back = [this, disk] {
    EndIfAllAreRefused();
    PassOver(disk);
  };
  disks_[disk]->Join(std::move(join));
}

void DiskSet::PassOver(size_t disk) {
  {
    absl::MutexLock lock(&mu_);
    if (joining_ != disk + 1 || joining_ == disks_.size()) return;
    ++joining_;
  }
  JoinAsFirst(disk + 1);
}

void DiskSet::JoinOthers(ServerId chunkserver) {
  size_t next = 0;
  {
    absl::MutexLock lock(&mu_);
    // The first joins again whenever the cluster has forgotten that it did.
    next = std::exchange(joining_, disks_.size());
  }
  for (size_t disk = next; disk < disks_.size(); ++disk) {
    DiskJoin join;
    join.frames = frames_;
    join.chunkserver = chunkserver;
    join.joined = [](ServerId) {};
    join.refused = [this, disk](const Status& reason) { Refused(disk, reason); };
    join.held_back = [this] { EndIfAllAreRefused(); };
    disks_[disk]->Join(std::move(join));
  }
}

void DiskSet::Refused(size_t disk, const Status& reason) {
  LOG_ERROR("disk rejected by the cluster directory={} reason={}", disks_[disk]->directory(),
            reason);
  {
    absl::MutexLock lock(&mu_);
    if (first_reason_.ok()) first_reason_ = reason;
    refused_.insert(disk);
  }
  EndIfAllAreRefused();
}

void DiskSet::EndIfAllAreRefused() {
  std::set<size_t> candidates;
  for (size_t i = 0; i < disks_.size(); ++i) {
    const DiskServer& each = *disks_[i];
    if (each.is_opening() || each.is_open() || each.is_paused()) candidates.insert(i);
  }
  Status first;
  {
    absl::MutexLock lock(&mu_);
    if (refused_.empty() || !std::ranges::includes(refused_, candidates)) return;
    if (std::exchange(has_ended_, true)) return;
    first = first_reason_;
  }
  all_refused_(first);
}

// In order: a disk begins to join on a thread of one before it, which has ended then.
void DiskSet::Leave() {
  for (const auto& disk : disks_) hung_.Run(*disk, [&disk] { disk->Leave(); });
}

void DiskSet::StopWorkers() {
  for (const auto& disk : disks_) hung_.Run(*disk, [&disk] { disk->StopWorkers(); });
}

Status DiskSet::Close() {
  Status first;
  for (const auto& disk : disks_) {
    const Status closed = hung_.Close(*disk);
    if (closed.ok()) continue;
    LOG_ERROR("disk was not closed cleanly directory={} reason={}", disk->directory(), closed);
    if (first.ok()) first = closed;
  }
  return first;
}

}  // namespace cairn
