#include "common/leveldb_recovery.h"

#include <gtest/gtest.h>
#include <leveldb/write_batch.h>

#include <atomic>
#include <memory>
#include <random>
#include <thread>
#include <vector>

#include "common/durable_leveldb.h"
#include "common/leveldb_log.h"
#include "tests/common/file_damage.h"
#include "tests/common/forgetful_files.h"
#include "tests/common/require.h"
#include "tests/common/rounds.h"
#include "tests/common/status_matchers.h"

namespace cairn {
namespace {

constexpr char kFirstLog[] = "/db/000003.log";

// A database that is open on a simulated disk, and pictures of it that are damaged and judged.
class RuleM2Recovery : public ::testing::Test {
 protected:
  RuleM2Recovery() { Begin(); }

  void Begin() {
    db_.reset();
    env_.reset();
    disk_ = std::make_unique<ForgetfulFiles>();
    env_ = std::make_unique<FileEnv>(*disk_);
    Reopen();
  }
  void Reopen() {
    db_.reset();
    db_ = ValueOf(DurableLevelDb::Open("/db", {.env = env_.get()}));
    db_->PadLogs();
  }
  void Put(const std::string& value, bool sync = false) {
    leveldb::WriteBatch batch;
    batch.Put(fmt::format("row{}", rows_++), value);
    RequireOk(db_->Write(&batch, sync));
  }
  void Sync() {
    leveldb::WriteBatch nothing;
    RequireOk(db_->Write(&nothing, /*sync=*/true));
  }
  void PutAndSync(int rows, size_t value_bytes) {
    for (int row = 0; row < rows; ++row) {
      Put(std::string(value_bytes, 'v'));
      Sync();
    }
  }
  FileImage Image() {
    FileImage image;
    RequireOk(AddToImage(*disk_, "/db", image));
    return image;
  }
  static Result<LevelDbRecoveryPlan> PlanFor(const FileImage& image, bool unclean_boot) {
    ForgetfulFiles files;
    RequireOk(files.MakeDirectory("/db"));
    for (const auto& [path, bytes] : image) RequireOk(OverwriteFile(files, path, bytes));
    return PlanLevelDbRecovery(files, "/db", unclean_boot);
  }
  static bool IsDamaged(const FileImage& image, bool unclean_boot = true) {
    return !ValueOf(PlanFor(image, unclean_boot)).damage.ok();
  }
  static size_t EndOfRecords(const std::string& log) {
    LevelDbLogReader reader(log);
    while (reader.Next()) {
    }
    return reader.good_bytes();
  }

  std::unique_ptr<ForgetfulFiles> disk_;
  std::unique_ptr<FileEnv> env_;
  std::unique_ptr<DurableLevelDb> db_;
  std::atomic<int> rows_ = 0;
};

TEST_F(RuleM2Recovery, EveryWrongBitIsDamageEvenInTheLastSyncAndWithoutMarks) {
  PutAndSync(2, 20);
  Put("last", /*sync=*/true);
  const FileImage sound = Image();
  ASSERT_FALSE(IsDamaged(sound));
  const size_t end = EndOfRecords(sound.at(kFirstLog));
  for (size_t bit = 0; bit < 8 * end; ++bit) {
    FileImage image = sound;
    std::string& log = image[kFirstLog];
    log.resize(1024);
    log[bit / 8] = static_cast<char>(log[bit / 8] ^ (1 << bit % 8));
    EXPECT_TRUE(IsDamaged(image)) << bit;
  }
}

TEST_F(RuleM2Recovery, ALostSectorIsDamageIfALaterSyncEnded) {
  Put(std::string(40'000, 'v'));
  const auto without_sector = [&] {
    FileImage image = Image();
    image[kFirstLog].replace(1024, 512, 512, '\0');
    return image;
  };
  Put("unsynced");
  EXPECT_FALSE(IsDamaged(without_sector()));
  EXPECT_TRUE(IsDamaged(without_sector(), /*unclean_boot=*/false)) << "the power has not gone";
  Sync();
  EXPECT_FALSE(IsDamaged(without_sector())) << "the power may have gone during that sync";
  Put("later");
  EXPECT_TRUE(IsDamaged(without_sector()));
}

TEST_F(RuleM2Recovery, WithMarksEverySyncShowsInTheLogWhateverSharesItsRecord) {
  ASSERT_THAT(db_->EnableSyncedMarks(), IsOk());
  Sync();
  Put(std::string(3000, 'v'));
  Put("a batch that is not empty", /*sync=*/true);
  Put("later");
  FileImage image = Image();
  image[kFirstLog].replace(1024, 512, 512, '\0');
  EXPECT_TRUE(IsDamaged(image));
}

TEST_F(RuleM2Recovery, AnEmptyBatchThatIsNotSyncedLeavesNoRecord) {
  Put("row");
  const FileImage before = Image();
  leveldb::WriteBatch nothing;
  ASSERT_THAT(db_->Write(&nothing, /*sync=*/false), IsOk());
  EXPECT_EQ(Image(), before);
}

TEST_F(RuleM2Recovery, TheMarkShowsALogThatIsMissingCutShortOrZeroed) {
  ASSERT_THAT(db_->EnableSyncedMarks(), IsOk());
  Sync();
  const uint64_t flushes = disk_->file_syncs();
  PutAndSync(10, 300);
  Put("last", /*sync=*/true);
  ASSERT_THAT(db_->StoreSyncedMark(), IsOk());
  EXPECT_EQ(disk_->file_syncs(), flushes + 11);
  const FileImage sound = Image();
  for (const FileDamage damage : kFileDamages) {
    ASSERT_THAT(OverwriteFile(*disk_, kFirstLog, sound.at(kFirstLog)), IsOk());
    ASSERT_THAT(DamageFile(*disk_, kFirstLog, damage), IsOk());
    EXPECT_TRUE(IsDamaged(Image())) << NameOf(damage);
  }
}

TEST_F(RuleM2Recovery, AMissingLogBeforeAnotherIsDamageAndLeavesNoHole) {
  PutAndSync(1, 10);
  FileImage image = Image();
  image["/db/000005.log"] = image[kFirstLog];
  image.erase(kFirstLog);
  const LevelDbRecoveryPlan plan = ValueOf(PlanFor(image, false));
  EXPECT_THAT(plan.damage, StatusIs(ErrorCode::kCorruption));
  EXPECT_THAT(plan.dropped_logs, ::testing::ElementsAre("/db/000005.log"));
}

TEST_F(RuleM2Recovery, AnEarlierLogUnderTheNameOfTheCurrentOneIsDamage) {
  PutAndSync(3, 10);
  const std::string earlier = Image().at(kFirstLog);
  Reopen();
  PutAndSync(1, 10);
  FileImage image = Image();
  ASSERT_FALSE(IsDamaged(image));
  image.at("/db/000006.log") = earlier;
  EXPECT_TRUE(IsDamaged(image));
}

TEST_F(RuleM2Recovery, ADatabaseWithoutCurrentIsNotTakenForANewOne) {
  PutAndSync(1, 10);
  db_.reset();
  ASSERT_THAT(disk_->Remove("/db/CURRENT"), IsOk());
  const FileImage before = Image();
  EXPECT_THAT(DurableLevelDb::Open("/db", {.env = env_.get()}), StatusIs(ErrorCode::kCorruption));
  EXPECT_EQ(Image(), before);
}

TEST_F(RuleM2Recovery, AKillAtTheEndOfAnyPageOfARecordIsNoDamage) {
  PutAndSync(1, 10);
  Put(std::string(70'000, 'v'));
  const FileImage whole = Image();
  for (size_t end = 4096; end < 70'000; end += 4096) {
    FileImage image = whole;
    image[kFirstLog].resize(end);
    EXPECT_FALSE(IsDamaged(image, /*unclean_boot=*/false)) << end;
    image[kFirstLog].resize(100'000);
    EXPECT_FALSE(IsDamaged(image, /*unclean_boot=*/false)) << end << " before padding";
  }
}

// The values are logs themselves, full of records that tell of syncs.
TEST_F(RuleM2Recovery, NoPowerCutIsTakenForDamage) {
  PutAndSync(200, 10);
  const std::string other_log = Image().at(kFirstLog);
  int torn = 0;
  for (int seed = 0; seed < Rounds(500); ++seed) {
    std::mt19937_64 random(static_cast<uint64_t>(seed));
    Begin();
    if (seed % 2 == 0) RequireOk(db_->EnableSyncedMarks());
    for (uint64_t step = random() % 40; step > 0; --step) {
      Put(other_log.substr(0, random() % 9000), /*sync=*/random() % 20 == 0);
      if (random() % 6 == 0) Sync();
      if (random() % 6 == 0) RequireOk(db_->StoreSyncedMark());
    }
    disk_->LosePower(random);
    const LevelDbRecoveryPlan plan = ValueOf(PlanFor(Image(), /*unclean_boot=*/true));
    EXPECT_THAT(plan.damage, IsOk()) << "seed " << seed;
    torn += !plan.cuts.empty() && !plan.cuts[0].is_padding ? 1 : 0;
  }
  EXPECT_GT(torn, Rounds(500) / 4);
}

TEST_F(RuleM2Recovery, TheMarkIsNeverAheadOfWritersThatShareTheirSyncs) {
  ASSERT_THAT(db_->EnableSyncedMarks(), IsOk());
  std::vector<std::thread> writers(4);
  for (std::thread& writer : writers) {
    writer = std::thread([&] {
      for (int row = 0; row < 100; ++row) {
        Put(std::string(300, 'v'), /*sync=*/row % 7 == 0);
        EXPECT_THAT(db_->StoreSyncedMark(), IsOk());
      }
    });
  }
  for (std::thread& writer : writers) writer.join();
  std::mt19937_64 random(disk_->file_syncs());
  disk_->LosePower(random);
  EXPECT_FALSE(IsDamaged(Image()));
}

}  // namespace
}  // namespace cairn
