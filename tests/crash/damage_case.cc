#include "tests/crash/damage_case.h"

#include <array>

namespace cairn::crash {
namespace {

constexpr std::array<std::string_view, 10> kDamagedFileNames{
    "sealed chunk", "unsealed chunk", "log",   "table",       "MANIFEST",
    "CURRENT",      "SYNCED",         "aside", "whole index", "whole store"};
constexpr std::array<std::string_view, 5> kMomentNames{"while it runs", "after a clean stop",
                                                       "after a kill", "after a power cut",
                                                       "after an idle power cut"};

bool CanHappen(const DamageCase& damage) {
  const bool is_older = damage.harm == Harm::kOlderVersion;
  switch (damage.file) {
    case DamagedFile::kSyncedMark:
      return damage.fault_records;
    case DamagedFile::kAside:
      return !is_older;  // It has only one version.
    // An image of a directory is put back while the server is down.
    case DamagedFile::kWholeStore:
      return is_older && damage.moment != DamageMoment::kWhileRunning;
    case DamagedFile::kWholeIndex:
      if (is_older) return damage.moment != DamageMoment::kWhileRunning;
      return damage.harm == Harm::kIoError || damage.contents == FileDamage::kMissing;
    default:
      return true;
  }
}

void AddEachHarm(DamageCase damage, std::vector<DamageCase>& cases) {
  for (const FileDamage contents : kFileDamages) {
    damage.contents = contents;
    if (CanHappen(damage)) cases.push_back(damage);
  }
  for (const Harm harm : {Harm::kOlderVersion, Harm::kIoError}) {
    damage.harm = harm;
    if (CanHappen(damage)) cases.push_back(damage);
  }
}

}  // namespace

std::vector<DamageCase> DamageCasesOf(uint64_t seed) {
  std::vector<DamageCase> cases;
  for (const bool fault_records : {true, false}) {
    for (size_t file = 0; file < kDamagedFileNames.size(); ++file) {
      for (size_t moment = 0; moment < kMomentNames.size(); ++moment) {
        AddEachHarm({.seed = seed,
                     .fault_records = fault_records,
                     .file = static_cast<DamagedFile>(file),
                     .moment = static_cast<DamageMoment>(moment)},
                    cases);
      }
    }
  }
  return cases;
}

std::string_view NameOf(DamagedFile file) {
  return kDamagedFileNames.at(static_cast<size_t>(file));
}

std::string Describe(const DamageCase& damage) {
  std::string_view harm = cairn::NameOf(damage.contents);
  if (damage.harm == Harm::kOlderVersion) harm = "an older version";
  if (damage.harm == Harm::kIoError) harm = "EIO";
  return fmt::format("seed {}, {} fault records: {}, {}, {}", damage.seed,
                     damage.fault_records ? "with" : "without", NameOf(damage.file), harm,
                     kMomentNames.at(static_cast<size_t>(damage.moment)));
}

BlindSpot BlindSpotOf(const DamageCase& damage) {
  const bool is_older = damage.harm == Harm::kOlderVersion;
  if (damage.file == DamagedFile::kWholeIndex || damage.file == DamagedFile::kWholeStore) {
    return is_older ? BlindSpot::kAnyTime : BlindSpot::kNone;
  }
  if (damage.file != DamagedFile::kLog || damage.harm == Harm::kIoError) return BlindSpot::kNone;
  const bool is_bit = damage.contents == FileDamage::kBitAtStart ||
                      damage.contents == FileDamage::kBitInMiddle ||
                      damage.contents == FileDamage::kBitAtEnd;
  if (!is_older && is_bit) {
    // A record with a sector of zeros looks torn, unless a later sync or the mark knows better.
    const bool may_look_torn =
        damage.moment == DamageMoment::kAfterPowerCut ||
        (damage.moment == DamageMoment::kAfterIdlePowerCut && !damage.fault_records);
    return may_look_torn ? BlindSpot::kLastSync : BlindSpot::kNone;
  }
  // A log that has lost its end looks like one that never had it, unless the mark knows better.
  if (!damage.fault_records) return BlindSpot::kAnyTime;
  const bool mark_lags =
      damage.moment == DamageMoment::kAfterKill || damage.moment == DamageMoment::kAfterPowerCut;
  return mark_lags ? BlindSpot::kLastSeconds : BlindSpot::kNone;
}

}  // namespace cairn::crash
