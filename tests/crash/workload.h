// Random work on the chunks of two files, and what may be on disk of it at any moment.
#pragma once

#include <map>
#include <random>
#include <string>
#include <vector>

#include "tests/common/equal_crcs.h"
#include "tests/crash/chunk_truth.h"
#include "tests/crash/store_check.h"
#include "tests/crash/store_machine.h"

namespace cairn::crash {

// What a seed draws before the first operation.
struct Plan {
  uint64_t seed = 0;
  uint32_t chunks_per_file = 3;
  size_t ballast_bytes = 0;
  int steps = 0;
  int journal_from_step = 0;  // The store is of format 2 until then.
  bool fault_records = true;   // They come with the journal.
  bool has_lower_layer = false;  // It shows most blocks of every chunk (rule S5).
  CrcPattern pattern = CrcPattern::kOrdinary;  // Of most sectors that are written.
  bool trace = false;
};
Plan DrawPlan(uint64_t seed);

// Its functions return an error when a promise was broken, and OK when the power was cut: then
// nothing but LosePower may follow. A shortage cuts a step short too, and then either the machine
// is paused or CheckAfterRefusal must follow. Confined to one thread.
class Workload {
 public:
  Workload(const Plan& plan, CrashBug bug);

  StoreMachine& machine() { return machine_; }
  bool was_cut() const { return machine_.disk().was_cut() || machine_.is_paused() || refused_; }

  // Opens the store. Before that the power may have gone, or not.
  Status Start();
  Status Step();
  void LosePower(std::mt19937_64& random);
  // After LosePower and Start: that everything is as it may be.
  Status CheckAfterPowerCut();
  // The suspect blocks found are copied from elsewhere or accepted as they are.
  Status SettleSuspects();
  // Seals and closes; a power cut after that changes nothing.
  Status Finish();

  // A chunk is set aside, or copied there.
  Status PutAside();
  // A call has failed and the store goes on: it must show what the disk has.
  Status CheckAfterRefusal();
  // After a pause and a Start as after a kill, or as after a power cut if `cache_lost`.
  Status CheckAfterPause(bool cache_lost);

  uint64_t suspects_met() const { return suspects_met_; }

 private:
  struct Entry {
    PgId group;
    ChunkTruth truth;
    std::vector<uint32_t> suspects;  // found and not settled
  };

  Status Write();
  Status WriteAt(ChunkId id, uint32_t offset, const std::string& bytes);
  Status FillBlocks();
  Status Install();
  Status InstallAt(ChunkId id, uint32_t first, const std::string& bytes,
                   const std::vector<uint32_t>& absent);
  Status Read();
  Status CutFile();
  Status Remove();
  Status Drop();
  Status WriteAndSync();
  Status SyncSome();
  Status Sync(const std::vector<ChunkId>& ids);
  Status SyncAll();
  Status Seal();
  Status KillAndStart();
  Status CloseAndStart();
  Status Adopt(ChunkId id);
  // Sealed chunks are on disk.
  void SettleSealed();
  Status CheckNow();

  // The states a missed cut leads to before `id` is touched by a call that names its file's cuts.
  void ForeseeCut(ChunkId id);
  void ForeseeRemoval(ChunkId id);
  RowTruth NextRow(ChunkId id);
  bool IsShownBelow(uint64_t block) const { return plan_.has_lower_layer && block % 8 != 5; }
  // Returns what a primary tells the store of the lower layer under these bytes.
  std::string BitsBelow(uint64_t offset, uint64_t size_bytes) const;
  // An error of the store is a broken promise unless the power is gone.
  Status Expect(const Status& status, const char* what);
  void Confirm();
  // Whether a call of the file layer has failed that explains `status`.
  bool IsRefusal(const Status& status);
  // Checks would open files and load rows, so they wait until the shortage has met those calls.
  bool MayLook() const;
  Status Broken(ChunkId id, const std::string& why);

  uint64_t Below(uint64_t n) { return random_() % n; }
  ChunkId AnyChunk();
  FileState& FileOf(ChunkId id) { return files_[id.inode]; }
  std::string RandomText(size_t size_bytes);
  Status WriteRandom(ChunkId id, uint64_t offset, uint64_t size_bytes);
  void Trace(std::string_view what, ChunkId id = {}) const;

  const Plan plan_;
  const CrashBug bug_;
  StoreMachine machine_;
  std::mt19937_64 random_;
  std::map<InodeId, FileState> files_;
  std::map<ChunkId, Entry> chunks_;
  uint64_t counter_ = 0;
  int steps_done_ = 0;
  uint64_t suspects_met_ = 0;
  uint64_t failures_met_ = 0;
  bool refused_ = false;
};

}  // namespace cairn::crash
