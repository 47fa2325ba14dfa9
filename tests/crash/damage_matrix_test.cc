// A sample of the damage matrix, and power cuts while a damaged store starts.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <random>

#include "common/hash.h"
#include "common/logging.h"
#include "tests/common/status_matchers.h"
#include "tests/crash/damage_run.h"
#include "tests/crash/damage_workload.h"

namespace cairn::crash {
namespace {

class DamageMatrixTest : public ::testing::Test {
 protected:
  DamageMatrixTest() { spdlog::set_level(spdlog::level::off); }
  ~DamageMatrixTest() override { spdlog::set_level(spdlog::level::info); }

  // Leaves synced chunks behind a log that is damaged at its start. Returns the files.
  static FileImage DamageLog(DamageMachine& machine) {
    DamageWorkload work(machine, 1);
    EXPECT_THAT(machine.Start(), IsOk());
    EXPECT_THAT(work.Work(8), IsOk());
    EXPECT_THAT(machine.Close(), IsOk());
    EXPECT_THAT(DamageFile(machine.medium(), "/store/index/000003.log", FileDamage::kBitAtStart),
                IsOk());
    return machine.TakeImage().value();
  }
  static bool IsSalvaged(const FileImage& image, const std::string& bytes) {
    return std::any_of(image.begin(), image.end(), [&](const auto& file) {
      return file.first.starts_with("/store/salvaged/") && file.second == bytes;
    });
  }
};

TEST_F(DamageMatrixTest, ASampleOfTheCasesKeepsEveryPromise) {
  constexpr uint64_t kSeedsOfFullTier = 20;
  constexpr size_t kSample = 100;
  const char* given = std::getenv("CAIRN_SEED");
  const uint64_t seed = given != nullptr ? std::strtoull(given, nullptr, 0) : RandomBits();
  fmt::print("CAIRN_SEED={}\n", seed);
  std::mt19937_64 random(seed);
  for (size_t run = 0; run < kSample; ++run) {
    const std::vector<DamageCase> cases = DamageCasesOf(1 + random() % kSeedsOfFullTier);
    const DamageCase& damage = cases[random() % cases.size()];
    EXPECT_THAT(RunDamageCase(damage), IsOk()) << Describe(damage);
  }
}

TEST_F(DamageMatrixTest, RuleM2OneWrongBitInTheLogIsReportedAtEveryMoment) {
  for (const DamageCase& damage : DamageCasesOf(1)) {
    if (damage.file != DamagedFile::kLog || damage.harm != Harm::kContents ||
        damage.contents != FileDamage::kBitAtStart ||
        damage.moment == DamageMoment::kWhileRunning) {
      continue;
    }
    const Result<DamageOutcome> outcome = RunDamageCase(damage);
    ASSERT_THAT(outcome, IsOk()) << Describe(damage);
    EXPECT_EQ(NameOf(*outcome), "reported") << Describe(damage);
  }
}

TEST_F(DamageMatrixTest, DamageThatWasSeenIsNoSuspectAfterAPowerCut) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    DamageMachine machine(/*fault_records=*/true);
    DamageWorkload work(machine, seed);
    ASSERT_THAT(machine.Start(), IsOk());
    ASSERT_THAT(work.Write(0), IsOk());
    ASSERT_THAT(work.SyncAll(), IsOk());
    const std::string path = DamageMachine::PathOf(DamageWorkload::IdOf(0));
    ASSERT_THAT(DamageFile(machine.medium(), path, FileDamage::kBitAtEnd), IsOk());
    ASSERT_TRUE(work.Look(0).value().has_damaged_block);
    ASSERT_THAT(machine.store().SealIdle(), IsOk());
    std::mt19937_64 random(seed);
    machine.LosePower(random);
    ASSERT_THAT(machine.Start(), IsOk());
    EXPECT_TRUE(work.Look(0).value().has_damaged_block) << "seed " << seed;
  }
}

TEST_F(DamageMatrixTest, APowerCutAtAnyStepOfASalvageLosesNoFile) {
  uint64_t change = 1;
  for (bool was_cut = true; was_cut; ++change) {
    DamageMachine machine(/*fault_records=*/true);
    const FileImage before = DamageLog(machine);
    machine.disk().CutAt(change);
    const Status started = machine.Start();
    was_cut = machine.disk().was_cut();
    ASSERT_TRUE(was_cut || started.ok()) << started.ToString();
    machine.disk().NeverCut();
    std::mt19937_64 random(change);
    machine.LosePower(random);
    ASSERT_THAT(machine.Start(), IsOk()) << change;
    EXPECT_GE(machine.damage_reports(), 1);
    const FileImage after = machine.TakeImage().value();
    for (const auto& [path, bytes] : before) {
      EXPECT_TRUE(!path.starts_with("/store/chunks/") || IsSalvaged(after, bytes))
          << path << " after change " << change;
    }
  }
  EXPECT_GT(change, 20U);
}

}  // namespace
}  // namespace cairn::crash
