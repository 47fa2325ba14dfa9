#include "tests/crash/damage_run.h"

#include <algorithm>
#include <array>
#include <random>
#include <string>
#include <vector>

#include "chunkserver/store/set_aside.h"
#include "tests/crash/damage_workload.h"
#include "tests/crash/replaced_thread.h"

namespace cairn::crash {
namespace {

constexpr uint32_t kCold = DamageWorkload::kColdChunk;
constexpr uint32_t kHot = DamageWorkload::kHotChunk;

// What the paths of such files contain.
std::string PathPartOf(DamagedFile file) {
  switch (file) {
    case DamagedFile::kSealedChunk:
      return DamageMachine::PathOf(DamageWorkload::IdOf(kCold));
    case DamagedFile::kUnsealedChunk:
      return DamageMachine::PathOf(DamageWorkload::IdOf(kHot));
    case DamagedFile::kLog:
      return ".log";
    case DamagedFile::kTable:
      return ".ldb";
    case DamagedFile::kManifest:
      return "/MANIFEST-";
    case DamagedFile::kCurrent:
      return "/CURRENT";
    case DamagedFile::kSyncedMark:
      return "/SYNCED";
    case DamagedFile::kAside:
      return "/aside/";
    case DamagedFile::kWholeIndex:
      return "/index/";
    case DamagedFile::kWholeStore:
      return "/";
  }
  return {};
}

std::vector<std::string> PathsWith(const FileImage& image, const std::string& part) {
  std::vector<std::string> paths;
  for (const auto& [path, bytes] : image) {
    if (path.find(part) != std::string::npos) paths.push_back(path);
  }
  return paths;
}

std::string_view WithoutZerosAtEnd(std::string_view bytes) {
  return bytes.substr(0, bytes.find_last_not_of('\0') + 1);
}

// Each chunk file of `before` is somewhere in `after`, and if `exactly`, with the same bytes.
Status CheckFilesKept(const FileImage& before, const FileImage& after, bool exactly) {
  for (const std::string& path : PathsWith(before, "/chunks/")) {
    const std::string_view bytes = WithoutZerosAtEnd(before.at(path));
    const std::vector<std::string> heirs = PathsWith(after, path.substr(path.rfind('/')));
    const auto will_do = [&](const std::string& heir) {
      if (!exactly && heir == path) return true;
      return WithoutZerosAtEnd(after.at(heir)) == bytes;
    };
    if (bytes.empty() || std::any_of(heirs.begin(), heirs.end(), will_do)) continue;
    return Status::Error(ErrorCode::kInternal, "the bytes of {} are gone", path);
  }
  return OkStatus();
}

// Confined to one thread.
class DamageRun {
 public:
  explicit DamageRun(const DamageCase& damage)
      : damage_(damage),
        machine_(damage.fault_records),
        work_(machine_, damage.seed),
        random_(~damage.seed) {
    BeginThreadTurns(damage.seed);
  }

  Result<DamageOutcome> Run() {
    RETURN_IF_ERROR(MakeHistory());
    const Status lived = damage_.moment == DamageMoment::kWhileRunning ? DamageAndGoOn() : Stop();
    if (IsDiskFailure(lived)) return DamageOutcome::kDiskFailed;
    RETURN_IF_ERROR(lived);
    ASSIGN_OR_RETURN(const FileImage before, machine_.TakeImage());
    ASSIGN_OR_RETURN(const bool started, Start(before));
    ASSIGN_OR_RETURN(const FileImage after, machine_.TakeImage());
    RETURN_IF_ERROR(CheckFilesKept(before, after, /*exactly=*/false));
    if (!started) return DamageOutcome::kRefused;
    const Status looked = LookAtAll();
    if (IsDiskFailure(looked)) return DamageOutcome::kDiskFailed;
    RETURN_IF_ERROR(looked);
    if (machine_.damage_reports() > 0) RETURN_IF_ERROR(CheckLifeAfterReport(before));
    return outcome_;
  }

 private:
  bool IsDiskFailure(const Status& status) const {
    return status.code() == ErrorCode::kDiskFailed && machine_.disk_failed();
  }
  void Note(DamageOutcome outcome) { outcome_ = std::max(outcome_, outcome); }

  Status WriteAndSync(uint32_t chunk) {
    for (int write = 0; write < 3; ++write) RETURN_IF_ERROR(work_.Write(chunk));
    return work_.Sync(chunk);
  }
  // The store's periodic work runs, and the kernel writes back what is dirty.
  Status Rest(Duration time) {
    RETURN_IF_ERROR(work_.SyncAll());
    machine_.clock().Advance(time);
    RETURN_IF_ERROR(machine_.store().SealIdle());
    marked_ = work_.Now();
    return machine_.medium().SyncAll(kDamageDirectory);
  }

  // Leaves files of every kind, and an older image in which each of them was different.
  Status MakeHistory() {
    RETURN_IF_ERROR(machine_.Start());
    RETURN_IF_ERROR(WriteAndSync(kCold));
    RETURN_IF_ERROR(work_.Work(10));
    RETURN_IF_ERROR(machine_.Close());
    RETURN_IF_ERROR(machine_.Start());
    RETURN_IF_ERROR(WriteAndSync(kHot));
    RETURN_IF_ERROR(Rest(std::chrono::seconds(1)));
    ASSIGN_OR_RETURN(older_, machine_.TakeImage());
    // Then the older files of the index have other names.
    if (random_() % 2 == 0) RETURN_IF_ERROR(machine_.Start());
    RETURN_IF_ERROR(work_.SetOneAside());
    RETURN_IF_ERROR(WriteAndSync(kCold));
    RETURN_IF_ERROR(work_.Work(static_cast<int>(random_() % 60)));
    RETURN_IF_ERROR(Rest(timing::kSealIdle));
    RETURN_IF_ERROR(WriteAndSync(kHot));
    RETURN_IF_ERROR(Rest(std::chrono::seconds(1)));
    return work_.Work(5 + static_cast<int>(random_() % 10));
  }

  Status Stop() {
    if (damage_.moment == DamageMoment::kAfterIdlePowerCut) {
      RETURN_IF_ERROR(Rest(std::chrono::seconds(5)));
    }
    promised_ = work_.Now();
    if (damage_.moment == DamageMoment::kAfterCleanStop) {
      RETURN_IF_ERROR(machine_.Close());
    } else if (damage_.moment == DamageMoment::kAfterKill) {
      machine_.Kill();
    } else {
      promised_ = work_.synced();
      machine_.LosePower(random_);
    }
    return Damage();
  }

  Status DamageAndGoOn() {
    RETURN_IF_ERROR(Damage());
    promised_ = work_.Now();
    RETURN_IF_ERROR(LookAtAll());
    for (const uint32_t chunk : {kCold, kHot}) {
      const Status written = WriteAndSync(chunk);  // It may have to be merged with a damaged block.
      if (written.code() != ErrorCode::kCorruption) RETURN_IF_ERROR(written);
    }
    RETURN_IF_ERROR(work_.Work(5));
    promised_ = work_.Now();
    return machine_.Close();
  }

  Status Damage() {
    const std::string part = PathPartOf(damage_.file);
    ASSIGN_OR_RETURN(const FileImage image, machine_.TakeImage());
    std::vector<std::string> paths = PathsWith(image, part);
    const std::vector<std::string> older = PathsWith(older_, part);
    const bool is_whole = part.ends_with('/') && damage_.file != DamagedFile::kAside;
    if (paths.empty()) return Status::Error(ErrorCode::kInternal, "there is no {}", part);
    const std::string path = paths[random_() % paths.size()];
    if (damage_.harm == Harm::kIoError) {
      machine_.FailAccessTo(is_whole ? part : path);
      return OkStatus();
    }
    if (is_whole) {
      for (const std::string& each : paths) RETURN_IF_ERROR(machine_.medium().Remove(each));
      if (damage_.harm == Harm::kContents) return OkStatus();
      for (const std::string& each : older) {
        RETURN_IF_ERROR(OverwriteFile(machine_.medium(), each, older_.at(each)));
      }
      return OkStatus();
    }
    if (damage_.harm == Harm::kContents)
      return DamageFile(machine_.medium(), path, damage_.contents);
    return OverwriteFile(machine_.medium(), path,
                         older_.at(older_.contains(path) ? path : older.at(0)));
  }

  // The owner first refuses to hear of damage, which must change nothing. False: it does not open.
  Result<bool> Start(const FileImage& before) {
    const Status refusal(ErrorCode::kBusy, "the damage cannot be recorded");
    const Status first = machine_.Start(refusal);
    if (machine_.damage_reports() == 0) return first.ok();
    ASSIGN_OR_RETURN(const FileImage after, machine_.TakeImage());
    if (first.code() != refusal.code() || after != before) {
      return Fail(ErrorCode::kInternal, "the store went on although its owner refused");
    }
    const bool started = machine_.Start().ok();
    if (machine_.damage_reports() != 2) {
      return Fail(ErrorCode::kInternal, "two starts told {} times", machine_.damage_reports());
    }
    Note(DamageOutcome::kReported);
    return started;
  }

  Status LookAtAll() {
    for (uint32_t chunk = 0; chunk < DamageWorkload::kChunks; ++chunk) {
      ASSIGN_OR_RETURN(const DamageWorkload::Sight sight, work_.Look(chunk));
      if (machine_.damage_reports() == 0) RETURN_IF_ERROR(Judge(chunk, sight));
    }
    return OkStatus();
  }

  size_t OldestAllowed(BlindSpot blind, uint32_t chunk) const {
    switch (blind) {
      case BlindSpot::kNone:
        return promised_[chunk];
      case BlindSpot::kLastSync:
        return work_.synced_before_last_sync()[chunk];
      case BlindSpot::kLastSeconds:
        return marked_[chunk];
      case BlindSpot::kAnyTime:
        break;
    }
    return 0;
  }

  // Of a store that has said nothing.
  Status Judge(uint32_t chunk, const DamageWorkload::Sight& sight) {
    const ChunkId id = DamageWorkload::IdOf(chunk);
    const BlindSpot blind = BlindSpotOf(damage_);
    const bool is_target = PathPartOf(damage_.file) == DamageMachine::PathOf(id);
    if (sight.state < std::min(promised_[chunk], OldestAllowed(blind, chunk))) {
      return Status::Error(ErrorCode::kInternal, "chunk {} went back in silence", id);
    }
    if (sight.state < promised_[chunk]) Note(DamageOutcome::kEarlierState);
    if (!sight.has_damaged_block && !sight.has_synced_suspect) return OkStatus();
    const bool may_have_lost_rows =
        blind != BlindSpot::kNone && OldestAllowed(blind, chunk) < work_.Now()[chunk];
    if (!may_have_lost_rows && !is_target) {
      return Status::Error(ErrorCode::kInternal, "the sound chunk {} does not read", id);
    }
    if (sight.has_synced_suspect && damage_.file == DamagedFile::kSealedChunk) {
      return Status::Error(ErrorCode::kInternal, "damage in sealed chunk {} is suspect", id);
    }
    Note(sight.has_synced_suspect ? DamageOutcome::kSuspectBlocks : DamageOutcome::kDamagedBlocks);
    return OkStatus();
  }

  // What was saved does not expire, and the damage is not reported again.
  Status CheckLifeAfterReport(const FileImage& before) {
    machine_.clock().Advance(2 * kAsideKept);
    RETURN_IF_ERROR(machine_.store().SealIdle());
    RETURN_IF_ERROR(machine_.Start(Status(ErrorCode::kInternal, "the damage is reported again")));
    RETURN_IF_ERROR(LookAtAll());
    ASSIGN_OR_RETURN(const FileImage after, machine_.TakeImage());
    return CheckFilesKept(before, after, /*exactly=*/true);
  }

  const DamageCase damage_;
  DamageMachine machine_;
  DamageWorkload work_;
  std::mt19937_64 random_;
  FileImage older_;
  DamageWorkload::Moment marked_;    // when the synced mark last reached the disk
  DamageWorkload::Moment promised_;  // what must be there without damage
  DamageOutcome outcome_ = DamageOutcome::kUnharmed;
};

}  // namespace

std::string_view NameOf(DamageOutcome outcome) {
  constexpr std::array<std::string_view, 7> kNames{
      "unharmed", "damaged blocks", "suspect blocks", "earlier state",
      "reported", "disk failed",    "refused"};
  return kNames.at(static_cast<size_t>(outcome));
}

Result<DamageOutcome> RunDamageCase(const DamageCase& damage) {
  return DamageRun(damage).Run();
}

}  // namespace cairn::crash
