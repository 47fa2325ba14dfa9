#include "client/local_read/local_reads.h"

#include <atomic>
#include <filesystem>
#include <fstream>
#include <random>
#include <thread>

#include "chunkserver/replication/core/wire.h"
#include "tests/chunkserver/local/local_stack.h"

namespace cairn {
namespace {

const std::string kFrames = "-";

class LocalReadsTest : public ::testing::Test, protected LocalStack {
 protected:
  void SetUp() override {
    Serve();
    ASSERT_EQ(Write(0, Block('a') + Block('b')), ErrorCode::kOk);
  }
  void Flip(uint32_t offset) const {
    std::fstream file(FileOfChunk(), std::ios::in | std::ios::out | std::ios::binary);
    file.seekp(offset);
    file.put('!');
  }
};

TEST_F(LocalReadsTest, ManyReadsOfAChunkCostOneQuestion) {
  for (int i = 0; i < 100; ++i) {
    const std::string bytes = ReadHere(0, 16 * kBlockSize);
    ASSERT_EQ(bytes.substr(0, 2 * kBlockSize), Block('a') + Block('b'));
    // Never written: zeros, past the end of the file too.
    ASSERT_EQ(bytes.substr(2 * kBlockSize), std::string(14 * kBlockSize, '\0'));
  }
  EXPECT_EQ(reads_->counters().reads, 100u);
  EXPECT_EQ(reads_->counters().asked, 1u);
}

TEST_F(LocalReadsTest, AFewBytesReadOnceAreNotWorthAQuestion) {
  EXPECT_EQ(ReadHere(0, kBlockSize), kFrames);
  EXPECT_EQ(reads_->counters().asked, 0u);
  EXPECT_EQ(ReadHere(0, kBlockSize), Block('a'));
}

TEST_F(LocalReadsTest, AfterAWriteFramesAreAskedUntilTheChunkRests) {
  ASSERT_EQ(ReadHereTwice(0, kBlockSize), Block('a'));
  ASSERT_EQ(Write(0, Block('c')), ErrorCode::kOk);
  EXPECT_EQ(ReadHere(0, kBlockSize), kFrames);
  // It was written once more since: a file that is being written costs no questions.
  ASSERT_EQ(Write(0, Block('d')), ErrorCode::kOk);
  EXPECT_EQ(ReadHere(0, kBlockSize), kFrames);
  EXPECT_EQ(reads_->counters().asked, 1u);
  EXPECT_EQ(ReadHere(0, kBlockSize), Block('d'));
  EXPECT_EQ(reads_->counters().asked, 2u);
}

TEST_F(LocalReadsTest, BlocksThatACutTookAreZeros) {
  v1::ChunkAddress cut = At(1);
  cut.mutable_cuts(0)->set_length(kBlockSize);
  ASSERT_EQ(ReadHereTwice(0, 2 * kBlockSize), Block('a') + Block('b'));
  // The grant is of another generation, and the chunk has missed the cut.
  EXPECT_EQ(ReadHere(0, 2 * kBlockSize, cut), kFrames);
  ASSERT_THAT(store_->Remove(kChunk, FileOf(cut), /*whole=*/false), IsOk());
  cluster_.clock().Advance(client::LocalReads::kAskAgain);
  (void)ReadHere(0, 2 * kBlockSize, cut);
  EXPECT_EQ(ReadHere(0, 2 * kBlockSize, cut), Block('a') + std::string(kBlockSize, '\0'));
}

TEST_F(LocalReadsTest, DamageIsLeftToFramesWhichMendIt) {
  ASSERT_EQ(ReadHereTwice(0, kBlockSize), Block('a'));
  Flip(100);
  EXPECT_EQ(ReadHere(0, kBlockSize), kFrames);
  EXPECT_EQ(ReadByFrames(0, kBlockSize), Block('a'));
  EXPECT_EQ(store_->Counters().checksum_errors, 1u);
  EXPECT_EQ(reads_->counters().damaged, 1u);
  cluster_.clock().Advance(client::LocalReads::kAskAgain);
  (void)ReadHere(0, kBlockSize);
  EXPECT_EQ(ReadHere(0, kBlockSize), Block('a'));
}

// Its room would stay taken as long as somebody has it open.
TEST_F(LocalReadsTest, AFileThatWasRemovedIsLetGo) {
  ASSERT_EQ(ReadHereTwice(0, kBlockSize), Block('a'));
  const auto open_here = [path = FileOfChunk()] {
    int count = 0;
    for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
      std::error_code gone;
      count += std::filesystem::read_symlink(entry, gone).string().starts_with(path) ? 1 : 0;
    }
    return count;
  };
  // The store's and ours; the door closes its own a moment after it was sent.
  ASSERT_TRUE(Eventually([&] { return open_here() == 2; }));
  reads_->DropStale();
  EXPECT_EQ(open_here(), 2);
  ASSERT_THAT(store_->Drop(kChunk), IsOk());
  reads_->DropStale();
  EXPECT_EQ(open_here(), 0);
}

// Otherwise each read would cost a question, which is dearer than a frame.
TEST_F(LocalReadsTest, OfMoreChunksThanGrantsTheFirstKeepTheirsWhileTheyAreUsed) {
  reads_ = std::make_unique<client::LocalReads>(true, cluster_.clock(), 1);
  const ChunkId other{InodeId(6), 0};
  ASSERT_EQ(Write(0, Block('o'), other), ErrorCode::kOk);
  ASSERT_EQ(ReadHereTwice(0, kBlockSize), Block('a'));
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(ReadHere(0, 16 * kBlockSize, cluster_.Address(other)), kFrames);
    EXPECT_FALSE(reads_->WillRead(RouteNow(), other));
    EXPECT_EQ(ReadHere(0, kBlockSize), Block('a'));
  }
  EXPECT_EQ(reads_->counters().asked, 1u);
  cluster_.clock().Advance(client::LocalReads::kKept);
  EXPECT_TRUE(reads_->WillRead(RouteNow(), other));
  EXPECT_EQ(ReadHere(0, 16 * kBlockSize, cluster_.Address(other)).substr(0, kBlockSize),
            Block('o'));
}

TEST_F(LocalReadsTest, AnotherSessionStartsWithNothing) {
  ASSERT_EQ(ReadHereTwice(0, kBlockSize), Block('a'));
  v1::ChunkAddress chunk = cluster_.Address(kChunk);
  chunk.set_session(1234);
  EXPECT_EQ(ReadHere(0, kBlockSize, chunk), kFrames);
  EXPECT_EQ(ReadHere(0, kBlockSize, chunk), Block('a'));
  EXPECT_EQ(reads_->counters().asked, 2u);
}

TEST_F(LocalReadsTest, ASessionThatEndsGivesEverythingBack) {
  ASSERT_EQ(ReadHereTwice(0, kBlockSize), Block('a'));
  reads_->EndSession(SessionId(cluster_.Address(kChunk).session()));
  EXPECT_EQ(ReadHere(0, kBlockSize), kFrames);
}

TEST_F(LocalReadsTest, WhenTheServerIsGoneNothingIsBelieved) {
  ASSERT_EQ(ReadHereTwice(0, kBlockSize), Block('a'));
  door_.reset();
  EXPECT_EQ(ReadHere(0, kBlockSize), kFrames);
  EXPECT_FALSE(reads_->WillRead(RouteNow(), kChunk));
  OpenDoor();
  EXPECT_EQ(ReadHere(0, kBlockSize), kFrames);  // not tried again at once
  cluster_.clock().Advance(client::LocalReads::kConnectAgain);
  table().ExtendLease(cluster_.clock().Now() + timing::kChunkLease);
  EXPECT_EQ(ReadHere(0, kBlockSize), Block('a'));
}

TEST_F(LocalReadsTest, AServerThatIsNotReachedByItsSocketIsNotAsked) {
  client::Route route = RouteNow();
  route.address.unix_path.clear();
  route.address.host = "elsewhere";
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(reads_->Read(route, cluster_.Address(kChunk), 0, kBlockSize).has_value());
  }
  EXPECT_FALSE(reads_->WillRead(route, kChunk));
  EXPECT_EQ(reads_->counters().asked, 0u);
}

TEST_F(LocalReadsTest, SwitchedOffItNeverAsks) {
  reads_ = std::make_unique<client::LocalReads>(false, cluster_.clock());
  for (int i = 0; i < 3; ++i) EXPECT_EQ(ReadHere(0, 16 * kBlockSize), kFrames);
  EXPECT_FALSE(reads_->WillRead(RouteNow(), kChunk));
  EXPECT_EQ(reads_->counters().asked, 0u);
}

TEST(RuleC1, NothingIsBelievedOnceTheLeaseHasRunOutUntilTheNextOne) {
  LocalStack stack;
  stack.Serve();
  ASSERT_EQ(stack.Write(0, Block('a')), ErrorCode::kOk);
  ASSERT_EQ(stack.ReadHereTwice(0, kBlockSize), Block('a'));
  stack.cluster_.clock().Advance(timing::kChunkLease);
  EXPECT_EQ(stack.ReadHere(0, kBlockSize), kFrames);
  stack.table().ExtendLease(stack.cluster_.clock().Now() + timing::kChunkLease);
  EXPECT_EQ(stack.ReadHere(0, kBlockSize), Block('a'));
  EXPECT_EQ(stack.reads_->counters().asked, 1u);
  stack.table().Revoke("its disk has failed");
  EXPECT_EQ(stack.ReadHere(0, kBlockSize), kFrames);
}

// Hears of something in the moment in which the time is asked for once more.
class ClockWithNews final : public Clock {
 public:
  explicit ClockWithNews(const Clock& below) : below_(below) {}
  BootTime Now() const override {
    if (news_ != nullptr && asked_++ == 2) std::exchange(news_, nullptr)();
    return below_.Now();
  }
  WallTime WallNow() const override { return below_.WallNow(); }
  void TellAtTheThirdLook(std::function<void()> news) {
    asked_ = 0;
    news_ = std::move(news);
  }

 private:
  const Clock& below_;
  mutable int asked_ = 0;
  mutable std::function<void()> news_;
};

// The server was cut off, others served, and its next lease comes just after the bytes were read.
TEST(RuleC1, ALeaseThatComesAnewVouchesForNothingReadBeforeIt) {
  LocalStack stack;
  stack.Serve();
  ASSERT_EQ(stack.Write(0, Block('a')), ErrorCode::kOk);
  ClockWithNews clock(stack.cluster_.clock());
  stack.reads_ = std::make_unique<client::LocalReads>(true, clock);
  const v1::ChunkAddress chunk = stack.cluster_.Address(kChunk);
  const client::Route route = stack.RouteNow();
  (void)stack.ReadHere(0, kBlockSize);
  ASSERT_TRUE(stack.reads_->Read(route, chunk, 0, kBlockSize).has_value());
  // The first looks are those of who plans the read.
  clock.TellAtTheThirdLook([&] {
    stack.cluster_.SetGroup({{kB}, {kA}});
    stack.table().ExtendLease(stack.cluster_.clock().Now() + timing::kChunkLease);
  });
  EXPECT_FALSE(stack.reads_->Read(route, chunk, 0, kBlockSize).has_value());
}

TEST_F(LocalReadsTest, NowAndThenTheServerIsShownThatItHasAClient) {
  ASSERT_EQ(ReadHereTwice(0, kBlockSize), Block('a'));
  for (int i = 0; i < 3; ++i) {
    cluster_.clock().Advance(client::LocalReads::kShowEvery);
    EXPECT_EQ(ReadHere(0, kBlockSize), kFrames);
    EXPECT_EQ(ReadHere(0, kBlockSize), Block('a'));
  }
  EXPECT_EQ(reads_->counters().asked, 1u);
}

// The client's map is old, the server has heard of the next epoch: others may serve already.
TEST(RuleC1, NothingIsBelievedOnceTheServerKnowsAnotherEpoch) {
  LocalStack stack;
  stack.Serve();
  ASSERT_EQ(stack.Write(0, Block('a')), ErrorCode::kOk);
  const v1::ChunkAddress chunk = stack.cluster_.Address(kChunk);
  ASSERT_EQ(stack.ReadHereTwice(0, kBlockSize), Block('a'));
  stack.cluster_.HoldActivations(true);
  stack.cluster_.SetGroup({{kB}, {kA}});
  for (int i = 0; i < 3; ++i) {
    const auto read = stack.reads_->Read(stack.RouteNow(), chunk, 0, kBlockSize);
    EXPECT_FALSE(read.has_value());
  }
}

// A write is shown by nobody before all copies have it: until then the old bytes are not, either.
TEST(RuleC8, WhileAWriteIsOnItsWayToAMemberTheChunkIsNotReadHere) {
  LocalStack stack;
  stack.Serve();
  ASSERT_EQ(stack.Write(0, Block('a')), ErrorCode::kOk);
  ASSERT_EQ(stack.ReadHereTwice(0, kBlockSize), Block('a'));
  stack.cluster_.network().Hold(kA, kB, v1::CHUNK_REPLICATE);
  const AnswerPtr write = stack.cluster_.Write(kA, kChunk, 0, Block('b'), 77);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(stack.ReadHere(0, kBlockSize), kFrames);
  stack.cluster_.network().ReleaseAll();
  EXPECT_EQ(write->code(), ErrorCode::kOk);
}

// Every block of a version says which it is. A reader that was shown version n is never shown an
// older one, by whichever way, nor two in one read.
TEST(RuleC8, NoNewThenOldAndNoTornReadBesideWriters) {
  constexpr uint32_t kBlocks = 32;
  const char* const given = std::getenv("CAIRN_SEED");
  const uint64_t seed = given != nullptr ? std::stoull(given) : std::random_device()();
  std::cout << "seed " << seed << "\n";
  LocalStack stack;
  stack.Serve();
  const auto version = [](uint64_t number) {
    std::string bytes;
    for (uint32_t block = 0; block < kBlocks; ++block) {
      std::string one(kBlockSize, '\0');
      std::memcpy(one.data(), &number, sizeof(number));
      bytes += one;
    }
    return bytes;
  };
  ASSERT_EQ(stack.Write(0, version(1)), ErrorCode::kOk);
  // No refusal is waited for: the clock jumps on.
  const BootTime never = stack.cluster_.clock().Now() + std::chrono::hours(1000);
  for (const ServerId server : {kA, kB}) stack.cluster_.table(server).ExtendLease(never);
  std::atomic<uint64_t> acknowledged{1};
  std::atomic<bool> stop{false};
  std::thread writer([&] {
    std::mt19937_64 random(seed);
    for (uint64_t number = 2; number < 200; ++number) {
      EXPECT_EQ(stack.Write(0, version(number)), ErrorCode::kOk);
      acknowledged = number;
      // Now and then long enough for a grant.
      const uint64_t until = stack.reads_->counters().reads + random() % 4;
      for (int i = 0; i < 200 && stack.reads_->counters().reads < until; ++i) {
        std::this_thread::yield();
      }
    }
    stop = true;
  });
  std::atomic<uint64_t> shown{1};
  const auto read = [&](bool by_frames) {
    while (!stop) {
      const uint64_t least = std::max(shown.load(), acknowledged.load());
      const std::string bytes = by_frames ? stack.ReadByFrames(0, kBlocks * kBlockSize)
                                          : stack.ReadHere(0, kBlocks * kBlockSize);
      if (bytes == kFrames) stack.cluster_.clock().Advance(client::LocalReads::kAskAgain);
      if (bytes == kFrames) continue;
      ASSERT_EQ(bytes.size(), kBlocks * kBlockSize);
      uint64_t number = 0;
      std::memcpy(&number, bytes.data(), sizeof(number));
      ASSERT_EQ(bytes, version(number)) << "torn";
      ASSERT_GE(number, least) << "new, then old";
      for (uint64_t seen = shown; seen < number && !shown.compare_exchange_weak(seen, number);) {
      }
    }
  };
  std::thread beside([&] { read(true); });
  read(false);
  writer.join();
  beside.join();
  std::cout << stack.reads_->counters().reads << " reads here, " << stack.reads_->counters().asked
            << " questions\n";
  EXPECT_GT(stack.reads_->counters().reads, 100u);
  EXPECT_EQ(stack.reads_->counters().damaged, 0u) << "a change was taken for damage";
}

}  // namespace
}  // namespace cairn
