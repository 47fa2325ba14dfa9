// The journal on a disk that loses what was not synced. tests/crash cuts the power at every step.
#include "chunkserver/store/chunk_journal.h"

#include "common/file_env.h"
#include "tests/chunkserver/store/store_fixture.h"
#include "tests/common/forgetful_files.h"

namespace cairn {
namespace {

using testing::ElementsAre;

constexpr size_t kLargeBytes = (JournaledBlocks::kMaxPendingPerChunk + 1) * kBlockSize;

class JournalTest : public StoreTest {
 protected:
  JournalTest() {
    store_.reset();
    const auto count = [this](const DiskOperation& operation, bool after) {
      absl::MutexLock lock(&mu_);
      if (!after || !operation.name.starts_with("sync")) return;
      flushes_.emplace_back(operation.path.ends_with(".log") ? "index" : operation.name);
    };
    files_ = MakeWatchedFiles(disk_, count, &space_);
    Start();
  }
  ~JournalTest() override { store_.reset(); }

  void Start() {
    env_ = std::make_unique<FileEnv>(*files_);
    ChunkStoreOptions options{.directory = directory_, .files = files_.get(), .clock = &clock_};
    options.open_index = [this](const DurableLevelDbOptions&) {
      auto index =
          OpenIndexDatabase(directory_ + "/index", {.unclean_boot = true, .env = env_.get()});
      index_ = index.value().get();
      return index;
    };
    store_ = ChunkStore::Open(options).value();
    EXPECT_OK(EnableStoreFeatures(*store_, cluster_version_));
  }
  // Closing the index syncs it. That is the worst case: all rows are there, and few of the bytes.
  void LosePower() {
    store_.reset();
    disk_.LosePower(random_);
    Start();
  }
  // Returns the flushes that the sync took.
  std::vector<std::string> Sync() {
    TakeFlushes();
    EXPECT_OK(store_->Sync({&kChunk, 1}));
    return TakeFlushes();
  }
  std::vector<std::string> TakeFlushes() {
    absl::MutexLock lock(&mu_);
    std::sort(flushes_.begin(), flushes_.end());
    return std::exchange(flushes_, {});
  }
  size_t CountRows() {
    size_t rows = 0;
    EXPECT_OK(IndexView(index_->db()).VisitJournal([&](ChunkId, uint32_t, auto) {
      ++rows;
      return OkStatus();
    }));
    return rows;
  }

  std::mt19937_64 random_{TestSeed()};
  ForgetfulFiles disk_;
  std::unique_ptr<FileEnv> env_;
  IndexDatabase* index_ = nullptr;
  absl::Mutex mu_;
  std::vector<std::string> flushes_ ABSL_GUARDED_BY(mu_);
};

TEST_F(JournalTest, ASmallSyncIsOneFlushAndSurvivesTheLossOfTheFile) {
  for (uint32_t block = 0; block < 5; ++block) {
    ASSERT_OK(Fill(uint64_t{block} * kBlockSize, kBlockSize, 'a'));
    EXPECT_THAT(Sync(), ElementsAre("index"));
  }
  EXPECT_THAT(Sync(), ElementsAre());
  LosePower();
  EXPECT_EQ(ReadText(0, 5 * kBlockSize), std::string(size_t{5} * kBlockSize, 'a'));
  EXPECT_TRUE(store_->Suspects(kGroup).empty());
  EXPECT_EQ(CountRows(), 0u);
}

TEST_F(JournalTest, RuleS5ABlockThatHidesALowerOneNeverHasItsCrcWithoutItsBytes) {
  const std::string below(kLargeBytes / kBlockSize, '\xff');
  for (const size_t size_bytes : {size_t{kBlockSize}, kLargeBytes}) {
    const std::vector<std::byte> data = Filled(size_bytes, 'a');
    const std::vector<uint32_t> crcs = PieceCrcs(0, data);
    ChunkWrite write;
    write.id = {InodeId(size_bytes), 0};
    write.group = kGroup;
    write.data = data;
    write.crcs = crcs;
    write.below = below;
    TakeFlushes();
    ASSERT_OK(store_->Write(write));
    EXPECT_EQ(TakeFlushes().empty(), size_bytes == kBlockSize);
    LosePower();
    const auto read = store_->Read(write.id, write.file, 0, static_cast<uint32_t>(size_bytes));
    ASSERT_OK(read);
    EXPECT_EQ(Text(read->data.bytes()), Text(data));
  }
}

TEST_F(JournalTest, WritesThatNobodySyncsAreNotJournaled) {
  ASSERT_OK(Fill(0, 10, 'a'));
  EXPECT_EQ(CountRows(), 0u);
}

TEST_F(JournalTest, ALargeSyncGoesThroughTheFileAndEmptiesTheJournal) {
  ASSERT_OK(Fill(0, 10, 'a'));
  Sync();
  ASSERT_OK(Fill(0, kLargeBytes, 'b'));
  EXPECT_THAT(Sync(), ElementsAre("index", "sync", "syncdir"));
  EXPECT_EQ(CountRows(), 0u);
  LosePower();
  EXPECT_EQ(ReadText(0, kLargeBytes), std::string(kLargeBytes, 'b'));
}

TEST_F(JournalTest, RuleC13AnUnsyncedOverwriteDoesNotTakeTheSyncedBytesAway) {
  ASSERT_OK(Fill(0, kBlockSize, 'a'));
  Sync();
  ASSERT_OK(Fill(0, 10, 'b'));
  LosePower();
  EXPECT_EQ(ReadText(10, kBlockSize - 10), std::string(kBlockSize - 10, 'a'));
}

TEST_F(JournalTest, RuleC9WhatWasCutOffDoesNotComeBack) {
  ASSERT_OK(Fill(0, size_t{2} * kBlockSize, 'a'));
  Sync();
  Cut(5);
  ASSERT_OK(store_->Remove(kChunk, file_, /*whole=*/false));
  EXPECT_EQ(CountRows(), 1u);
  LosePower();
  EXPECT_EQ(ReadText(0, 2 * kBlockSize), "aaaaa" + std::string(2 * kBlockSize - 5, '\0'));
}

TEST_F(JournalTest, ARemovedChunkLeavesNoRows) {
  ASSERT_OK(Fill(0, 10, 'a'));
  Sync();
  ASSERT_OK(store_->Drop(kChunk));
  EXPECT_EQ(CountRows(), 0u);
}

TEST_F(JournalTest, ACheckpointEmptiesItOnceTheFileIsOnDisk) {
  ASSERT_OK(Fill(0, 10, 'a'));
  Sync();
  EXPECT_EQ(store_->SealIdle().value(), 0u);
  EXPECT_THAT(TakeFlushes(), ElementsAre("sync", "syncdir"));
  EXPECT_EQ(CountRows(), 0u);
  LosePower();
  EXPECT_EQ(ReadText(0, 10), "aaaaaaaaaa");
}

TEST_F(JournalTest, AFullDiskIsSyncedAndOverwrittenWithoutNewRows) {
  space_ = DiskSpace{uint64_t{1} << 30, uint64_t{1} << 29};
  ASSERT_OK(Fill(0, size_t{2} * kBlockSize, 'a'));
  Sync();
  space_->available_bytes = AdmissionReserve(*space_) / 2;
  // The store asks the disk again when it has used up the room that it saw last.
  const ChunkId other{InodeId(2), 0};
  while (Fill(0, kMinChunkSize, 'x', other).ok()) ASSERT_OK(store_->Drop(other));
  ASSERT_OK(Fill(0, kBlockSize, 'b'));
  EXPECT_EQ(CountRows(), 1u);
  EXPECT_THAT(Sync(), testing::Contains("sync"));
  EXPECT_EQ(CountRows(), 0u);
  LosePower();
  EXPECT_EQ(ReadText(kBlockSize - 1, 2), "ba");
}

TEST_F(JournalTest, AFullJournalTakesNoMoreRowsUntilACheckpoint) {
  constexpr size_t kRowsPerChunk = JournaledBlocks::kMaxPendingPerChunk;
  for (uint32_t index = 0; index < kMaxJournalRows / kRowsPerChunk; ++index) {
    const ChunkId other{InodeId(2), index};
    ASSERT_OK(Fill(0, kRowsPerChunk * kBlockSize, 'x', other));
    ASSERT_OK(store_->Sync({&other, 1}));
  }
  ASSERT_OK(Fill(0, 10, 'a'));
  EXPECT_THAT(Sync(), testing::Contains("sync"));
  EXPECT_EQ(CountRows(), kMaxJournalRows);
  ASSERT_OK(store_->SealIdle());
  ASSERT_OK(Fill(0, 10, 'b'));
  EXPECT_THAT(Sync(), ElementsAre("index"));
}

TEST_F(JournalTest, BytesThatDoNotMatchTheirCrcGetNoRow) {
  ASSERT_OK(Fill(0, 10, 'a'));
  ASSERT_OK(disk_.Open(PathOf(kChunk), OpenMode::kReadWrite).value()->Write(0, Filled(1, 'x')));
  EXPECT_THAT(Sync(), testing::Contains("sync"));
  EXPECT_EQ(CountRows(), 0u);
}

TEST_F(StoreTest, AStoreOfFormatTwoGetsAJournalOnlyWhenAskedAndKeepsIt) {
  StartOverAt(kJournalClusterVersion - 1);
  int file_syncs = 0;
  watcher_ = [&](const DiskOperation& operation, bool after) {
    if (after && operation.name == "sync") ++file_syncs;
  };
  const auto syncs_the_file = [&](uint64_t offset, char with) {
    const int before = file_syncs;
    EXPECT_OK(Fill(offset, 1, with));
    EXPECT_OK(store_->Sync({&kChunk, 1}));
    return file_syncs > before;
  };
  EXPECT_TRUE(syncs_the_file(0, 'a'));
  CloseAndOpen();
  EXPECT_TRUE(syncs_the_file(1, 'b'));
  ASSERT_OK(store_->EnableJournal());
  EXPECT_FALSE(syncs_the_file(2, 'c'));
  CloseAndOpen();
  EXPECT_FALSE(syncs_the_file(3, 'd'));
  KillAndOpen();
  EXPECT_EQ(ReadText(0, 4), "abcd");
  watcher_ = nullptr;
}

TEST(JournalRowTest, OneThatIsDamagedOrUnderAnotherKeyIsRefused) {
  const ChunkId id{InodeId(9), 3};
  const std::string key = JournalKey(id, 70);
  std::string value = EncodeJournalRow(key, Filled(kBlockSize, 'a'));
  const JournalRow row = DecodeJournalRow(key, value).value();
  EXPECT_EQ(row.id, id);
  EXPECT_EQ(row.block, 70u);
  EXPECT_EQ(Text(row.bytes), std::string(kBlockSize, 'a'));
  EXPECT_EQ(CodeOf(DecodeJournalRow(JournalKey(id, 71), value)), ErrorCode::kCorruption);
  EXPECT_EQ(CodeOf(DecodeJournalRow(key, EncodeJournalRow(key, Filled(kBlockSize + 1, 'a')))),
            ErrorCode::kCorruption);
  value[100] = 'b';
  EXPECT_EQ(CodeOf(DecodeJournalRow(key, value)), ErrorCode::kCorruption);
}

}  // namespace
}  // namespace cairn
