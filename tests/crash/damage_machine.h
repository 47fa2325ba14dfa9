// A chunk store with its real index on a simulated disk, which hears and keeps what the store says
// about damage.
#pragma once

#include <memory>
#include <random>
#include <string>

#include "chunkserver/store/chunk_store.h"
#include "common/fault_plan.h"
#include "tests/common/file_damage.h"
#include "tests/crash/crash_disk.h"
#include "tests/crash/index_history.h"

namespace cairn::crash {

inline constexpr char kDamageDirectory[] = "/store";

// Confined to one thread.
class DamageMachine {
 public:
  explicit DamageMachine(bool fault_records) : fault_records_(fault_records) {}
  ~DamageMachine() { Kill(); }

  // `answer` is what the store's owner says when it hears of damage.
  Status Start(const Status& answer = OkStatus());
  void Kill();
  Status Close();
  void LosePower(std::mt19937_64& random);
  // Every later operation on a path that contains `part` fails with EIO.
  void FailAccessTo(const std::string& part);

  // All files as they are now.
  Result<FileImage> TakeImage();
  static std::string PathOf(ChunkId id);

  ChunkStore& store() { return *store_; }
  CrashDisk& disk() { return disk_; }
  FileSystem& medium() { return disk_.medium(); }
  ManualClock& clock() { return clock_; }
  int damage_reports() const { return damage_reports_; }
  bool disk_failed() const { return disk_failed_; }

 private:
  const bool fault_records_;
  CrashDisk disk_{CrashBug::kNone};
  ManualClock clock_;
  FaultPlan faults_;
  bool clean_ = true;
  bool booted_ = false;
  int damage_reports_ = 0;
  bool disk_failed_ = false;
  std::unique_ptr<FileSystem> files_;
  std::unique_ptr<QueuedEnv> env_;
  std::unique_ptr<ChunkStore> store_;
};

}  // namespace cairn::crash
