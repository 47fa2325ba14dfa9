#include "common/leveldb_recovery.h"

#include <gtest/gtest.h>
#include <leveldb/write_batch.h>

#include <atomic>
#include <bit>
#include <memory>
#include <random>
#include <thread>
#include <vector>

#include "common/crc32c.h"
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

// A real manifest, extended by edits that change nothing.
class RuleM2Manifest : public RuleM2Recovery {
 protected:
  static constexpr size_t kBlock = 32768;
  static constexpr size_t kHeader = 7;
  static constexpr char kPath[] = "/db/MANIFEST-000002";

  RuleM2Manifest() {
    PutAndSync(1, 10);
    db_.reset();
    image_ = Image();
  }

  static void AppendFragment(std::string& log, char type, const std::string& data) {
    const std::string typed = type + data;
    const uint32_t masked = std::rotr(Crc32c(typed.data(), typed.size()), 15) + 0xa282ead8U;
    const uint64_t header = masked | uint64_t{data.size()} << 32;
    for (size_t byte = 0; byte < 6; ++byte) log += static_cast<char>(header >> 8 * byte);
    log += typed;
  }
  // The edit sets a compaction pointer, whose key fills it.
  static void AppendEdit(std::string& log, size_t size_bytes) {
    const size_t key_bytes = size_bytes - 5;
    std::string edit{5, 0, static_cast<char>(key_bytes | 0x80),
                     static_cast<char>(key_bytes >> 7 | 0x80), static_cast<char>(key_bytes >> 14)};
    edit.resize(size_bytes, 'k');
    for (bool is_first = true; !edit.empty(); is_first = false) {
      while (kBlock - log.size() % kBlock < kHeader) log += '\0';
      const std::string part = edit.substr(0, kBlock - log.size() % kBlock - kHeader);
      edit.erase(0, part.size());
      const char closing = is_first ? '\1' : '\4';
      const char continued = is_first ? '\2' : '\3';
      AppendFragment(log, edit.empty() ? closing : continued, part);
    }
  }
  std::string WithEditAt(size_t offset, size_t size_bytes) const {
    std::string manifest = image_.at(kPath);
    AppendEdit(manifest, offset - manifest.size() - kHeader);
    AppendEdit(manifest, size_bytes);
    return manifest;
  }
  Result<LevelDbRecoveryPlan> PlanWith(const std::string& manifest, bool unclean_boot) {
    RequireOk(OverwriteFile(*disk_, kPath, manifest));
    return PlanLevelDbRecovery(*disk_, "/db", unclean_boot);
  }
  void ExpectCut(const std::string& manifest, size_t kept_bytes, bool unclean_boot = false) {
    SCOPED_TRACE(fmt::format("record at {}, end at {}", kept_bytes, manifest.size()));
    const Result<LevelDbRecoveryPlan> plan = PlanWith(manifest, unclean_boot);
    ASSERT_THAT(plan, IsOk());
    EXPECT_THAT(plan->damage, IsOk());
    ASSERT_FALSE(plan->cuts.empty());
    EXPECT_EQ(plan->cuts[0].path, kPath);
    EXPECT_EQ(plan->cuts[0].kept_bytes, kept_bytes);
  }

  FileImage image_;
};

// The offsets include those that leave a trailer, and an empty first fragment.
TEST_F(RuleM2Manifest, ARecordAcrossABlockBoundaryMayEndAtEveryByte) {
  for (size_t offset = kBlock - 12; offset <= kBlock; ++offset) {
    const std::string whole = WithEditAt(offset, 20);
    ASSERT_EQ(EndOfRecords(whole), whole.size());
    for (size_t end = offset + 1; end < whole.size(); ++end)
      ExpectCut(whole.substr(0, end), offset);
  }
}

TEST_F(RuleM2Manifest, ARecordOfSeveralBlocksMayEndAtEveryByteAroundEachBoundary) {
  const std::string whole = WithEditAt(kBlock - 100, 2 * kBlock + 200);
  for (size_t boundary = kBlock; boundary < whole.size(); boundary += kBlock) {
    for (size_t end = boundary - 8; end < boundary + 16; ++end) {
      ExpectCut(whole.substr(0, end), kBlock - 100);
    }
  }
}

TEST_F(RuleM2Manifest, APowerCutMayTakeAnySectorOfTheLastRecordButOfNoOther) {
  for (size_t sector = kBlock - 1024; sector < kBlock + 1024; sector += 512) {
    std::string manifest = WithEditAt(kBlock - 1024, 3000).replace(sector, 512, 512, '\0');
    ExpectCut(manifest, kBlock - 1024, /*unclean_boot=*/true);
    EXPECT_THAT(PlanWith(manifest, /*unclean_boot=*/false), StatusIs(ErrorCode::kCorruption));
    AppendEdit(manifest, 20);
    EXPECT_THAT(PlanWith(manifest, /*unclean_boot=*/true), StatusIs(ErrorCode::kCorruption));
  }
}

TEST_F(RuleM2Manifest, AWrongBitInAnyFragmentOfTheLastRecordIsDamage) {
  const std::string whole = WithEditAt(kBlock - 20, 30);
  for (size_t at = kBlock - 20; at < whole.size(); ++at) {
    std::string manifest = whole;
    manifest[at] ^= 0x10;
    EXPECT_THAT(PlanWith(manifest, /*unclean_boot=*/true), StatusIs(ErrorCode::kCorruption)) << at;
  }
}

TEST_F(RuleM2Manifest, ARecordAfterAnUnfinishedOneIsDamage) {
  for (const size_t size_bytes : {size_t{20}, kBlock}) {
    std::string manifest = WithEditAt(kBlock - 20, 30).substr(0, kBlock);
    AppendEdit(manifest, size_bytes);
    EXPECT_THAT(PlanWith(manifest, /*unclean_boot=*/true), StatusIs(ErrorCode::kCorruption));
  }
}

TEST_F(RuleM2Manifest, TheDatabaseOpensWithOnlyTheFirstFragmentOfItsLastEdit) {
  RequireOk(OverwriteFile(*disk_, kPath, WithEditAt(kBlock - 20, 30).substr(0, kBlock)));
  EXPECT_THAT(DurableLevelDb::Open("/db", {.env = env_.get()}), IsOk());
}

}  // namespace
}  // namespace cairn
