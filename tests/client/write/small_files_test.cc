// Files of at most 4 KiB live in their inode: no chunkserver hears of them (rule L6).
#include <linux/falloc.h>

#include <algorithm>
#include <random>
#include <thread>

#include "client/write/small_writes.h"
#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

using ::testing::ElementsAre;

constexpr uint64_t kMost = kMaxInlineBytes;

class RuleL6 : public MountTest {
 protected:
  std::vector<v1::Method> Methods() {
    std::vector<v1::Method> methods = cluster_.script().events();
    std::erase(methods, v1::METADATA_CLOSE);
    return methods;
  }
  uint64_t Count(v1::Method method) { return cluster_.script().Count(method); }
  v1::FileMap Map() { return cluster_.metadata().Inode(inode_).file(); }
  // A file that was closed, and is open again.
  OpenFilePtr Stored(const std::string& bytes) {
    OpenFilePtr file = Create("stored");
    EXPECT_TRUE(Write(file, 0, bytes).ok());
    EXPECT_TRUE(mount_->Fsync(file).ok());
    Close(std::move(file));
    CloseAtServer();  // Until then the first chunks of a new file count as announced.
    file = Open(inode_).file;
    cluster_.script().ForgetEvents();
    return file;
  }
  // From here on the fixture speaks of the other mount, and back.
  void TurnToOther() {
    if (other_ == nullptr) other_ = MountAnother();
    std::swap(mount_, other_);
  }
  std::string FoundByOthers() {
    TurnToOther();
    OpenFilePtr file = Open(inode_, O_RDONLY).file;
    std::string bytes = Read(file, 0, 1 << 20);
    Close(std::move(file));
    TurnToOther();
    return bytes;
  }
  void WriteByOther(uint64_t offset, const std::string& bytes) {
    TurnToOther();
    OpenFilePtr file = Open(inode_).file;
    EXPECT_TRUE(Write(file, offset, bytes).ok());
    EXPECT_TRUE(mount_->Fsync(file).ok());
    Close(std::move(file));
    TurnToOther();
  }

 private:
  std::unique_ptr<MountedFileSystem> other_;
};

TEST_F(RuleL6, CreateWriteAndCloseAreTwoRoundTripsAndUnlinkIsOne) {
  MountWithoutDelegations();  // Counts the RPCs of direct changes.
  Close(Create("first"));  // fetches whatever comes once
  cluster_.script().ForgetEvents();
  OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 0, Pattern(kMost)).ok());
  Close(std::move(file));
  ASSERT_TRUE(cluster_.script().AwaitCount(v1::METADATA_COMMIT_WRITE, 1));
  ASSERT_TRUE(mount_->Unlink(who_, kRootInode, "a").ok());
  EXPECT_THAT(Methods(),
              ElementsAre(v1::METADATA_CREATE, v1::METADATA_COMMIT_WRITE, v1::METADATA_UNLINK));
}

// As on a user's own mount; he is told the contents only to write them.
TEST_F(RuleL6, WhoeverMayNotReadAFileWritesItBesideOthers) {
  OpenFilePtr file = Stored("abc");
  WriteByOther(0, "X");
  cluster_.metadata().HideContents();
  ASSERT_TRUE(Write(file, 1, "Y").ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(Map().inline_data(), "XYc");
  // The commit is refused, and the mount needs the contents once more.
  cluster_.metadata().TruncateSilently(inode_, 1);
  ASSERT_TRUE(Write(file, 1, "Z").ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  Close(std::move(file));
  EXPECT_EQ(Map().inline_data(), "XZ");
}

TEST_F(RuleL6, FsyncIsTheCommitAndReadingAsksNobody) {
  OpenFilePtr file = Create("a");
  cluster_.script().ForgetEvents();
  ASSERT_TRUE(Write(file, 0, "data").ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(Read(file, 1, 2), "at");
  EXPECT_THAT(Methods(), ElementsAre(v1::METADATA_COMMIT_WRITE));
  EXPECT_EQ(Map().inline_data(), "data");
  EXPECT_EQ(FoundByOthers(), "data");
  EXPECT_EQ(Count(v1::CHUNK_READ), 0u);
  Close(file);
}

TEST_F(RuleL6, OneByteMoreIsAChunk) {
  OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 0, Pattern(kMost + 1)).ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(Map().inline_data(), "");
  EXPECT_EQ(Map().runs_size(), 1);
  EXPECT_TRUE(cluster_.chunks().AllSynced(inode_.value));
  Close(file);
}

TEST_F(RuleL6, GapsAreZeros) {
  OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 10, "x").ok());
  EXPECT_EQ(Read(file, 0, 20), std::string(10, '\0') + "x");
  ASSERT_TRUE(mount_->Fsync(file).ok());
  AttributeChanges longer;
  longer.size = 100'000;
  ASSERT_TRUE(mount_->SetAttributesOf(who_, inode_, longer).has_value());
  EXPECT_EQ(Read(file, 0, 8000), std::string(10, '\0') + "x" + std::string(7989, '\0'));
  EXPECT_EQ(Count(v1::CHUNK_READ) + Count(v1::CHUNK_WRITE), 0u);
  ASSERT_TRUE(Write(file, 20, "y").ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(FoundByOthers().substr(0, 21),
            std::string(10, '\0') + "x" + std::string(9, '\0') + "y");
  Close(file);
}

TEST_F(RuleL6, AFileThatGrowsTakesItsContentsIntoChunks) {
  OpenFilePtr file = Stored("beginning");
  ASSERT_TRUE(Write(file, 0, "B").ok());
  ASSERT_TRUE(Write(file, 9, Pattern(5000)).ok());
  EXPECT_EQ(Read(file, 0, 10'000), "Beginning" + Pattern(5000));
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_TRUE(cluster_.chunks().AllSynced(inode_.value));
  EXPECT_EQ(Map().inline_data(), "");
  EXPECT_EQ(Read(file, 0, 10'000), "Beginning" + Pattern(5000));
  EXPECT_EQ(FoundByOthers(), "Beginning" + Pattern(5000));
  Close(file);
}

TEST_F(RuleL6, WhatTheInodeHeldIsOnDiskElsewhereBeforeItIsGivenUp) {
  OpenFilePtr file = Stored("beginning");
  ASSERT_TRUE(Write(file, 9, Pattern(5000)).ok());
  Close(std::move(file));
  ASSERT_TRUE(Within(std::chrono::seconds(10), [&] { return Map().inline_data().empty(); }));
  const std::vector<v1::Method> methods = Methods();
  const auto synced = std::ranges::find(methods, v1::CHUNK_SYNC);
  EXPECT_LT(synced, std::ranges::find(methods, v1::METADATA_COMMIT_WRITE));
}

// The commit of the beginning finds nobody while the rest is written.
TEST_F(RuleL6, ABeginningThatNobodyTookGoesIntoChunksWithTheRest) {
  MountOptions options = cluster_.Options();
  options.timeout = kShortTimeout;
  Mount(options);
  OpenFilePtr file = Create("a");
  cluster_.script().Add({v1::METADATA_COMMIT_WRITE, Status(ErrorCode::kUnavailable, "scripted"),
                         /*run_first=*/true, false, 0});
  ASSERT_TRUE(Write(file, 0, "beginning").ok());
  EXPECT_FALSE(mount_->Fsync(file).ok());
  ASSERT_TRUE(Write(file, 9, Pattern(5000)).ok());
  cluster_.script().Clear();
  ASSERT_TRUE(Within(std::chrono::seconds(20), [&] { return SizeAtServer() == 5009; }));
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(FoundByOthers(), "beginning" + Pattern(5000));
  Close(file);
}

TEST_F(RuleL6, WhatAnotherMountWroteMeanwhileIsKept) {
  OpenFilePtr file = Stored("0123456789");
  WriteByOther(2, "other");
  ASSERT_TRUE(Write(file, 8, "mine").ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(Map().inline_data(), "01other7mine");
  EXPECT_EQ(Read(file, 0, 100), "01other7mine");
  EXPECT_EQ(Count(v1::CHUNK_WRITE), 0u);
  Close(file);
}

TEST_F(RuleL6, WhatAnotherMountWritesDuringTheMoveIntoChunksIsKept) {
  OpenFilePtr file = Stored("0123456789");
  cluster_.script().Add({v1::CHUNK_WRITE, OkStatus(), true, true, 1});
  ASSERT_TRUE(Write(file, 5000, "mine").ok());
  ASSERT_TRUE(mount_->Flush(file).ok());
  ASSERT_TRUE(cluster_.script().AwaitHeld(1));
  std::thread chunkserver([&] {
    EXPECT_TRUE(
        Within(std::chrono::seconds(20), [&] { return cluster_.metadata().IsRecalling(); }));
    cluster_.script().LetGo();
  });
  WriteByOther(2, "other");
  chunkserver.join();
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(FoundByOthers(), "01other789" + std::string(4990, '\0') + "mine");
  Close(file);
}

TEST_F(RuleL6, ACommitThatFindsOtherContentsIsLaidOverThem) {
  OpenFilePtr file = Stored("0123456789");
  ASSERT_TRUE(Write(file, 0, "a").ok());
  AwaitCommitted();
  cluster_.metadata().TruncateSilently(inode_, 4);
  ASSERT_TRUE(Write(file, 2, "b").ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(Map().inline_data(), "a1b3");
  Close(file);
}

TEST_F(RuleL6, AMoveIntoChunksBeginsAgainIfTheContentsHaveChanged) {
  OpenFilePtr file = Stored("0123456789");
  cluster_.script().Add({v1::CHUNK_WRITE, OkStatus(), true, true, 1});
  ASSERT_TRUE(Write(file, 5000, "mine").ok());
  ASSERT_TRUE(mount_->Flush(file).ok());
  ASSERT_TRUE(cluster_.script().AwaitHeld(1));
  cluster_.metadata().TruncateSilently(inode_, 4);
  cluster_.script().LetGo();
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(FoundByOthers(), "0123" + std::string(4996, '\0') + "mine");
  Close(file);
}

TEST_F(RuleL6, AFileThatOthersMayWriteInChunksGoesThereToo) {
  OpenFilePtr file = Create("a");
  cluster_.script().Add({v1::METADATA_COMMIT_WRITE, Status(ErrorCode::kWouldBlock, "scripted")});
  ASSERT_TRUE(Write(file, 0, "one").ok());
  ASSERT_TRUE(Write(file, 10, "two").ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(cluster_.chunks().writes_run(), 2u);  // what may lie between belongs to others
  EXPECT_TRUE(cluster_.chunks().AllSynced(inode_.value));
  EXPECT_EQ(FoundByOthers(), "one" + std::string(7, '\0') + "two");
  Close(file);
}

TEST_F(RuleL6, ContentsThatFindNoRoomInChunksStayWhereTheyAre) {
  OpenFilePtr file = Stored("kept");
  cluster_.script().Add({v1::CHUNK_WRITE, Status(ErrorCode::kNoSpace, "scripted")});
  ASSERT_TRUE(Write(file, 4, Pattern(5000)).ok());
  ExpectCode(mount_->Fsync(file), ErrorCode::kNoSpace);
  EXPECT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(Read(file, 0, 100), "kept");
  ASSERT_TRUE(Write(file, 4, " and more").ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(FoundByOthers(), "kept and more");
  Close(file);
}

TEST_F(RuleL6, WhileADiskIsNearlyFullAWriteWaitsForItsCommit) {
  cluster_.metadata().SetNearFull(true);
  Mount(cluster_.Options());
  OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 0, "data").ok());
  EXPECT_EQ(Map().inline_data(), "data");
  cluster_.script().Add({v1::METADATA_COMMIT_WRITE, Status(ErrorCode::kNoSpace, "scripted")});
  ExpectCode(Write(file, 4, "more"), ErrorCode::kNoSpace);
  EXPECT_EQ(Read(file, 0, 100), "data");
  Close(file);
}

TEST_F(RuleL6, ASmallFileHasTheBlocksItHasOnADisk) {
  OpenFilePtr file = Create("a");
  auto blocks = [&] { return mount_->GetAttributes(inode_)->attributes.st_blocks; };
  EXPECT_EQ(blocks(), 0);
  ASSERT_TRUE(Write(file, 0, "data").ok());
  EXPECT_EQ(blocks(), 8);
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(blocks(), 8);
  Close(file);
  ASSERT_TRUE(cluster_.script().AwaitCount(v1::METADATA_CLOSE, 1));
  EXPECT_EQ(blocks(), 8);
  auto listed = mount_->ReadDirectory(who_, kRootInode, 0, 100, true);
  ASSERT_TRUE(listed.has_value());
  EXPECT_EQ(listed->front().attributes.st_blocks, 8);
  EXPECT_EQ(listed->front().attributes.st_size, 4);
}

// A listing leaves contents out: its size must not be taken without them.
TEST_F(RuleL6, AListingDoesNotMakeZerosOfWhatAnotherMountAppended) {
  OpenFilePtr file = Stored("0123");
  WriteByOther(4, "4567");
  auto listed = mount_->ReadDirectory(who_, kRootInode, 0, 100, true);
  ASSERT_TRUE(listed.has_value());
  EXPECT_EQ(listed->front().attributes.st_size, 8);
  EXPECT_EQ(Read(file, 0, 100), "01234567");
  Close(file);
}

TEST_F(RuleL6, ARangeOfASmallFileIsChangedInChunks) {
  OpenFilePtr file = Stored(Pattern(3000));
  EXPECT_EQ(mount_->Seek(file, 10, SEEK_DATA).value_or(0), 10u);
  EXPECT_EQ(mount_->Seek(file, 10, SEEK_HOLE).value_or(0), 3000u);
  ASSERT_TRUE(mount_->Allocate(0, file, FALLOC_FL_ZERO_RANGE, 1000, 9000).ok());
  EXPECT_EQ(Map().inline_data(), "");
  EXPECT_TRUE(Read(file, 0, 20'000) == Pattern(3000).substr(0, 1000) + std::string(9000, '\0'));
  EXPECT_TRUE(FoundByOthers() == Pattern(3000).substr(0, 1000) + std::string(9000, '\0'));
  Close(file);
}

// Sizes around the limit, and a metaserver that loses answers.
TEST_F(RuleL6, HoldsWhatWasWrittenWhateverTheOrder) {
  const char* given = std::getenv("CAIRN_SEED");
  const unsigned seed =
      given != nullptr ? static_cast<unsigned>(std::atoi(given)) : std::random_device()();
  SCOPED_TRACE("CAIRN_SEED=" + std::to_string(seed));
  std::mt19937 engine(seed);
  auto random = [&] { return static_cast<unsigned>(engine()); };
  for (int round = 0; round < 40 && !HasFailure(); ++round) {
    if (round == 20) MountWithoutDelegations();  // So that the faults of CommitWrite take effect.
    OpenFilePtr file = Create("f" + std::to_string(round));
    std::string model;
    for (int step = 0; step < 15; ++step) {
      const size_t offset = random() % 3000;
      const std::string data = Pattern(1 + random() % (step < 10 ? 600 : 3000), random());
      const unsigned choice = random() % 10;
      if (choice < 5) {
        ASSERT_TRUE(Write(file, offset, data).ok());
        if (model.size() < offset + data.size()) model.resize(offset + data.size());
        model.replace(offset, data.size(), data);
      } else if (choice < 6) {
        AttributeChanges change;
        change.size = random() % 5000;
        ASSERT_TRUE(mount_->SetAttributesOf(who_, inode_, change).has_value());
        model.resize(*change.size);
      } else if (choice < 7) {
        ASSERT_TRUE(mount_->Fsync(file).ok());
      } else if (choice < 8) {
        Close(std::move(file));
        file = Open(inode_).file;
      } else if (choice < 9) {
        cluster_.script().Add({v1::METADATA_COMMIT_WRITE, Status(ErrorCode::kUnavailable, "lost"),
                               random() % 2 == 0});
      }
      ASSERT_TRUE(Read(file, 0, 10'000) == model) << "round " << round << " step " << step;
    }
    Close(std::move(file));
    ASSERT_TRUE(mount_->FlushAll(Deadline::After(std::chrono::seconds(20))).ok());
    EXPECT_TRUE(FoundByOthers() == model) << "round " << round;
  }
}

TEST_F(RuleL6, SyncedContentsSurviveALossOfPowerDuringTheirPromotion) {
  OpenFilePtr file = Stored("durable");
  cluster_.script().Add({v1::CHUNK_SYNC, Status(ErrorCode::kIoError, "all copies lost power")});
  ASSERT_TRUE(Write(file, kMost, "more").ok());
  ExpectCode(mount_->Fsync(file), ErrorCode::kIoError);
  EXPECT_EQ(Map().inline_data(), "durable");
  Close(file);
}

TEST_F(RuleL6, APromotionWhoseCommitIsRefusedIsNotRepeated) {
  OpenFilePtr file = Stored("durable");
  cluster_.script().Add(
      {.method = v1::METADATA_COMMIT_WRITE, .status = {ErrorCode::kNoSpace, "full"}, .times = 20});
  ASSERT_TRUE(Write(file, kMost, "more").ok());
  ExpectCode(mount_->Fsync(file), ErrorCode::kNoSpace);
  EXPECT_EQ(Count(v1::CHUNK_WRITE), 1u);
  EXPECT_EQ(Map().inline_data(), "durable");
  Close(file);
}

}  // namespace
}  // namespace cairn::testing
