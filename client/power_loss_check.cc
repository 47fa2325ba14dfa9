#include "client/power_loss_check.h"

#include <algorithm>
#include <vector>

#include "common/await.h"

namespace cairn::client {
namespace {

constexpr Duration kPowerCheckStepTimeout = std::chrono::seconds(2);  // An unmount waits for it.
constexpr Duration kPowerCheckWait = std::chrono::seconds(40);        // The leader waits less long.

}  // namespace

// A check that fails is repeated after the next reply.
void PowerLossCheck::OnListenReply(const v1::ListenResponse& response) {
  const uint64_t count = response.power_losses();
  if (count != checked_here_ && !is_checking_.exchange(true)) {
    pool_.Submit([this, count] {
      if (MarkDamagedFiles().ok()) checked_here_ = count;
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
  for (const auto& [first, run] : chunks.runs()) {
    for (uint64_t index = first; index < run.end && run.oldest != kNoOwnWrite; ++index) {
      if (run.oldest < map_.GetPowerLoss(writer.layout(), static_cast<uint32_t>(index)))
        return true;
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
