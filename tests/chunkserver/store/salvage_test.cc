#include "chunkserver/store/salvage.h"

#include <filesystem>

#include "chunkserver/store/set_aside.h"
#include "tests/chunkserver/store/store_fixture.h"
#include "tests/common/file_damage.h"
#include "tests/common/require.h"

namespace cairn {
namespace {

class SalvageTest : public StoreTest {
 protected:
  static constexpr ChunkId kOther{InodeId(1002), 0};

  Status OpenAndListen(const Status& answer = OkStatus()) {
    store_.reset();
    ChunkStoreOptions options{.directory = directory_, .files = files_.get(), .clock = &clock_};
    options.unclean_boot = true;
    options.damaged = [&](const Status& cause) {
      causes_.push_back(cause.message());
      return answer;
    };
    ASSIGN_OR_RETURN(store_, ChunkStore::Open(options));
    return EnableStoreFeatures(*store_, cluster_version_);
  }
  std::string LogPath() const {
    for (const std::string& name : ValueOf(PosixFiles().List(directory_ + "/index"))) {
      if (name.ends_with(".log")) return directory_ + "/index/" + name;
    }
    return {};
  }
  // What was written up to here is in a table, and what follows is in the next log.
  void BeginLog() { KillAndOpen(); }
  void DamageLog(FileDamage damage) {
    ASSERT_OK(store_->SyncAll());
    store_.reset();
    ASSERT_OK(DamageFile(PosixFiles(), LogPath(), damage));
  }
  std::vector<std::string> ContentsOf(const std::string& folder) const {
    FileImage image;
    RequireOk(AddToImage(PosixFiles(), directory_ + "/" + folder, image));
    std::vector<std::string> contents;
    for (const auto& [path, bytes] : image) contents.push_back(bytes);
    return contents;
  }

  std::vector<std::string> causes_;
};

TEST_F(SalvageTest, RuleM2TheSoundPrefixIsServedAndFilesWithoutRowsStayForGood) {
  ASSERT_OK(Fill(0, 3, 'a'));
  BeginLog();
  ASSERT_OK(Fill(0, 3, 'b', kOther));
  const std::string log = LogPath();
  DamageLog(FileDamage::kBitAtStart);
  ASSERT_OK(OpenAndListen());
  EXPECT_THAT(causes_, testing::ElementsAre(testing::HasSubstr(log)));
  EXPECT_EQ(ReadText(0, 3), "aaa");
  EXPECT_EQ(ReadText(0, 3, kOther), "absent");
  clock_.Advance(2 * kAsideKept);
  ASSERT_OK(store_->SealIdle());
  ASSERT_OK(OpenAndListen());
  EXPECT_EQ(causes_.size(), 1U);
  EXPECT_THAT(ContentsOf("salvaged"), testing::ElementsAre("bbb"));
}

TEST_F(SalvageTest, BytesThatLostTheirRowsAreSavedBeforeTheyAreErased) {
  ASSERT_OK(Fill(0, 4096, 'a'));
  BeginLog();
  ASSERT_OK(Fill(4096, 3, 'b'));
  DamageLog(FileDamage::kBitAtStart);
  ASSERT_OK(OpenAndListen());
  EXPECT_EQ(RawText(4096, 3), std::string(3, '\0'));
  EXPECT_THAT(ContentsOf("salvaged"), testing::ElementsAre(std::string(4096, 'a') + "bbb"));
}

TEST_F(SalvageTest, AFullDiskPutsTheSalvageOffAndErasesNothing) {
  ASSERT_OK(Fill(0, 4096, 'a'));
  BeginLog();
  ASSERT_OK(Fill(4096, 3, 'b'));
  DamageLog(FileDamage::kBitAtStart);
  plan_.Set({{.kind = FaultKind::kNoSpace, .where = "/salvaged/0", .times = 1}});
  EXPECT_EQ(OpenAndListen().code(), ErrorCode::kNoSpace);
  ASSERT_OK(OpenAndListen());
  EXPECT_THAT(ContentsOf("salvaged"), testing::ElementsAre(std::string(4096, 'a') + "bbb"));
}

TEST_F(SalvageTest, AMissingIndexIsNotTakenForAnEmptyDisk) {
  ASSERT_OK(Fill(0, 3, 'a'));
  store_.reset();
  std::filesystem::remove_all(directory_ + "/index");
  EXPECT_EQ(OpenAndListen(Status(ErrorCode::kBusy, "not now")).code(), ErrorCode::kBusy);
  EXPECT_FALSE(PosixFiles().Exists(directory_ + "/index"));
  EXPECT_EQ(RawText(0, 3), "aaa");
  ASSERT_OK(OpenAndListen());
  EXPECT_EQ(causes_.size(), 2U);
  EXPECT_THAT(ContentsOf("salvaged"), testing::ElementsAre("aaa"));
}

TEST_F(SalvageTest, AnIndexThatHasLostItsOnlyLogIsNotTakenForAnEmptyDisk) {
  ASSERT_OK(Fill(0, 3, 'a'));
  DamageLog(FileDamage::kMissing);
  ASSERT_OK(OpenAndListen());
  EXPECT_EQ(causes_.size(), 1U);
  EXPECT_THAT(ContentsOf("salvaged"), testing::ElementsAre("aaa"));
}

// Without fault records nothing shows that this log ever existed.
TEST_F(SalvageTest, AFileWithoutARowIsKeptForADayEvenIfNoDamageShows) {
  StartOverAt(kFirstClusterVersion);  // Newer stores notice a missing log.
  BeginLog();
  for (const char byte : {'a', 'b'}) {
    ASSERT_OK(Fill(0, 3, byte));
    DamageLog(FileDamage::kMissing);
    ASSERT_OK(OpenAndListen());
  }
  EXPECT_THAT(causes_, testing::IsEmpty());
  EXPECT_THAT(ContentsOf("aside"), testing::ElementsAre("aaa", "bbb"));
}

TEST_F(SalvageTest, AStartThatFindsNoRoomFreesWhatRecoveryKeptAndSavesNothingTwice) {
  const ChunkId dropped{InodeId(1003), 0};
  ASSERT_OK(Fill(0, 1, 'd', dropped));
  ASSERT_OK(store_->DropAside(dropped));
  for (const ChunkId id : {kChunk, kOther}) ASSERT_OK(Fill(0, 4096, 'a', id));
  BeginLog();
  for (const ChunkId id : {kChunk, kOther}) ASSERT_OK(Fill(4096, 3, 'b', id));
  DamageLog(FileDamage::kBitAtStart);
  space_ = DiskSpace{uint64_t{100} << 30, uint64_t{1} << 30};
  plan_.Set(
      {{.kind = FaultKind::kNoSpace, .where = "/salvaged/" + ChunkFileName(kOther), .times = 1}});
  ASSERT_OK(OpenAndListen());
  EXPECT_THAT(ContentsOf("aside"), testing::IsEmpty());
  const std::string bytes = std::string(4096, 'a') + "bbb";
  EXPECT_THAT(ContentsOf("salvaged"), testing::ElementsAre(bytes, bytes));
}

}  // namespace
}  // namespace cairn
