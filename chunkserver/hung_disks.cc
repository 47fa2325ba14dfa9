#include "chunkserver/hung_disks.h"

#include <memory>
#include <thread>
#include <utility>

#include "absl/synchronization/notification.h"
#include "common/await.h"

namespace cairn {
namespace {

constexpr Duration kAbandonCheckPeriod = std::chrono::milliseconds(200);

}  // namespace

bool RunOrAbandon(std::function<void()> work, const std::function<bool()>& gives_up) {
  const auto done = std::make_shared<absl::Notification>();
  std::thread thread([done, work = std::move(work)] {
    work();
    done->Notify();
  });
  while (!AwaitUntil(*done, Deadline::After(kAbandonCheckPeriod))) {
    if (!gives_up()) continue;
    thread.detach();
    return false;
  }
  thread.join();
  return true;
}

bool HungDisks::Abandons(const DiskServer& disk) {
  if (disk.Hangs()) abandoned_.insert(&disk);
  return abandoned_.contains(&disk);
}

bool HungDisks::Run(const DiskServer& disk, std::function<void()> step) {
  if (abandoned_.contains(&disk)) return false;
  return RunOrAbandon(std::move(step), [&] { return Abandons(disk); });
}

Status HungDisks::Close(DiskServer& disk) {
  const auto closed = std::make_shared<Status>();
  if (Run(disk, [&disk, closed] { *closed = disk.Close(); })) return *closed;
  return Status::Error(ErrorCode::kUnavailable, "the disk at {} is unresponsive", disk.directory());
}

}  // namespace cairn
