#include "client/power_loss_check.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "common/await.h"
#include "common/retry.h"

namespace cairn::client {
namespace {

constexpr Duration kPowerCheckStepTimeout = std::chrono::seconds(2);  // An unmount waits for it.
constexpr Duration kPowerCheckWait = std::chrono::seconds(40);        // The leader waits less long.

// 0 stands for the groups without one.
std::set<ServerId> FindPrimaries(const ClusterMapCache& map, const v1::Layout& layout,
                                 const UnsyncedChunks& chunks) {
  std::set<ServerId> primaries;
  for (const auto& [place, runs] : chunks.places()) {
    const v1::Layout written = place.ApplyTo(layout);
    for (const auto& [first, run] : runs) {
      for (uint64_t index = first; index < run.end; ++index)
        primaries.insert(map.Get(written, static_cast<uint32_t>(index)).value_or(Route()).server);
    }
  }
  return primaries;
}

}  // namespace

// A check that fails is repeated after the next reply.
void PowerLossCheck::OnListenReply(const v1::ListenResponse& response) {
  const uint64_t count = response.power_losses();
  if (count != checked_here_ && !is_checking_.exchange(true)) {
    pool_.Submit([this, count] {
      if (MarkDamagedFiles().ok() && MarkRemovedFiles().ok()) checked_here_ = count;
      is_checking_ = false;
    });
  }
  const Duration age = mount_.options.buffers.unsynced_age;
  if (auto old = unsynced_.ListRemoved(age); !old.empty() && !is_checking_.exchange(true)) {
    pool_.Submit([this, old = std::move(old)] {
      ExpireRemovedFiles(old);
      is_checking_ = false;
    });
  }
  const absl::MutexLock lock(&mu_);
  is_supported_ = response.has_power_losses();
  reported_ = count;
  if (!response.awaits_power_loss_checks()) checked_everywhere_ = count;
}

bool PowerLossCheck::IsDamaged(const FileWriter& writer) const {
  const UnsyncedChunks chunks = writer.Unsynced();
  for (const auto& [place, runs] : chunks.places()) {
    const v1::Layout layout = place.ApplyTo(writer.layout());
    for (const auto& [first, run] : runs) {
      for (uint64_t index = first; index < run.end && run.oldest != kNoOwnWrite; ++index) {
        if (run.oldest < map_.GetPowerLoss(layout, static_cast<uint32_t>(index))) return true;
      }
    }
  }
  return false;
}

// The sync records the loss, also if other chunks of the file are unreachable.
Status PowerLossCheck::MarkDamagedFiles() {
  const auto step = [] { return Deadline::After(kPowerCheckStepTimeout); };
  const auto is_intact = [this](const WriteBack::File& file) { return !IsDamaged(*file.writer); };
  std::vector<WriteBack::File> files = unsynced_.All();
  std::erase_if(files, [](const auto& file) { return !file.writer->Unsynced().HasOwnWrites(); });
  if (!files.empty())
    RETURN_IF_ERROR(map_.Refresh(SystemClock().Now(), files.front().writer->layout(), step()));
  std::erase_if(files, is_intact);
  const Status synced = write_back_.SyncFiles(files, step());
  RETURN_IF_ERROR(incomplete_.StoreMarks(step()));
  return std::ranges::all_of(files, is_intact) ? OkStatus() : synced;
}

Status PowerLossCheck::MarkRemovedFiles() {
  const std::vector<FileWriterPtr> files = unsynced_.ListRemoved();
  if (files.empty()) return OkStatus();
  const Deadline deadline = Deadline::After(kPowerCheckStepTimeout);
  Status status = map_.Refresh(SystemClock().Now(), files.front()->layout(), deadline);
  std::vector<FileWriterPtr> marked;
  for (const FileWriterPtr& file : files) {
    if (!status.ok() || !IsDamaged(*file)) continue;
    status = incomplete_.MarkRemoved(*file, deadline);
    if (status.ok()) marked.push_back(file);
  }
  unsynced_.ForgetRemoved(std::move(marked));
  return status;
}

// Their disks have flushed them by now, unless they are down. Files on the same disks share a
// probe.
void PowerLossCheck::ExpireRemovedFiles(std::vector<FileWriterPtr> files) {
  const Deadline deadline = Deadline::After(kPowerCheckStepTimeout);
  std::map<std::set<ServerId>, bool> is_down;
  std::erase_if(files, [&](const FileWriterPtr& file) {
    const UnsyncedChunks chunks = file->Unsynced();
    if (!chunks.HasOwnWrites() || file->HasHandles()) return false;
    const auto [disks, is_first] = is_down.try_emplace(FindPrimaries(map_, file->layout(), chunks));
    if (is_first)
      disks->second =
          IsOutage(mount_.chunks.Sync(*file, chunks, deadline.Left(), deadline).status.code());
    return disks->second || (IsDamaged(*file) && !incomplete_.MarkRemoved(*file, deadline).ok());
  });
  unsynced_.ForgetRemoved(std::move(files));
}

// A read or sync succeeds only in the group's current epoch, so the map has the losses before it.
Status PowerLossCheck::AwaitAllMounts() {
  const absl::MutexLock lock(&mu_);
  const uint64_t count = known();
  const auto is_checked = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return !is_supported_ || checked_everywhere_ >= count;
  };
  if (is_checked() || AwaitUntil(mu_, is_checked, Deadline::After(kPowerCheckWait)))
    return OkStatus();
  return {ErrorCode::kDeadlineExceeded,
          "timed out waiting for the mounts to check their files after a power loss"};
}

}  // namespace cairn::client
