#include "fuse_client/kernel_names.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>

#include "tests/fuse_client/played_mount.h"

namespace cairn::fuse {
namespace {

constexpr Duration kTestTick = std::chrono::milliseconds(4);
constexpr Duration kNameLife = KernelNames::kTimeout + 2 * kTestTick;
constexpr InodeId kHome(5);
constexpr InodeId kElsewhere(6);
constexpr InodeId kChild(7);
constexpr uint32_t kThread = 100;

class KernelNamesTest : public ::testing::Test {
 protected:
  KernelNamesTest() { names_.Enable(); }

  std::optional<uint64_t> Begin(InodeId directory, uint32_t thread = kThread) {
    return names_.BeginGrant(thread, {directory, "name"}, kChild);
  }
  void Grant(InodeId directory) { names_.EndGrant(kThread, Begin(directory).value(), true); }
  void ExpectNamesLast(InodeId directory, Duration time) {
    EXPECT_FALSE(names_.Poll(directory));
    clock_.Advance(time - Duration(1));
    EXPECT_FALSE(names_.Poll(directory));
    clock_.Advance(Duration(1));
    EXPECT_TRUE(names_.Poll(directory));
  }

  ManualClock clock_;
  ThreadActivity activity_;
  KernelNames names_{clock_, kTestTick, [this](uint32_t) { return activity_; }};
};

TEST_F(KernelNamesTest, RuleL3ANameLastsFromTheNextRequestOfItsThread) {
  Grant(kHome);
  EXPECT_TRUE(names_.Poll(kElsewhere));
  clock_.Advance(10 * kNameLife);
  names_.OnRequest(kThread + 1);
  clock_.Advance(kNameLife);
  EXPECT_FALSE(names_.Poll(kHome)) << "the thread may have been preempted all the time";
  names_.OnRequest(kThread);
  ExpectNamesLast(kHome, kNameLife);
}

TEST_F(KernelNamesTest, AThreadThatRestsHasTakenItsReplyOnlyIfThatIsWritten) {
  activity_.rests = true;
  const uint64_t grant = Begin(kHome).value();
  EXPECT_FALSE(names_.Poll(kHome));
  clock_.Advance(2 * KernelNames::kMaxTakeTime);
  EXPECT_FALSE(names_.Poll(kHome));
  names_.EndGrant(kThread, grant, true);
  ExpectNamesLast(kHome, kNameLife);
}

TEST_F(KernelNamesTest, ARecallItselfLooksAtNoThread) {
  Grant(kHome);
  activity_.rests = true;
  EXPECT_FALSE(names_.Recall(kHome));
  clock_.Advance(2 * kNameLife);
  EXPECT_FALSE(names_.Recall(kHome));
  ExpectNamesLast(kHome, kNameLife);
}

TEST_F(KernelNamesTest, AThreadThatComputesHasTakenItsReply) {
  Grant(kHome);
  activity_.run_time = std::chrono::seconds(7);
  EXPECT_FALSE(names_.Poll(kHome));
  clock_.Advance(10 * kNameLife);
  EXPECT_FALSE(names_.Poll(kHome));
  activity_.run_time = std::chrono::seconds(8);
  ExpectNamesLast(kHome, kNameLife);
}

TEST_F(KernelNamesTest, AThreadThatCannotBeSeenDelaysARecallOnlyForAWhile) {
  Grant(kHome);
  clock_.Advance(KernelNames::kMaxTakeTime / 2);
  EXPECT_FALSE(names_.Poll(kHome));
  clock_.Advance(KernelNames::kMaxTakeTime / 2);
  EXPECT_TRUE(names_.Poll(kHome));
}

TEST_F(KernelNamesTest, TheLateEndOfOneGrantLeavesTheThreadsNextOneAlone) {
  const uint64_t first = Begin(kHome).value();
  names_.OnRequest(kThread);
  ASSERT_TRUE(Begin(kElsewhere));
  names_.EndGrant(kThread, first, false);
  EXPECT_FALSE(names_.Poll(kElsewhere));
}

TEST_F(KernelNamesTest, AReplyWithoutATimeoutDelaysNobody) {
  names_.EndGrant(kThread, Begin(kHome).value(), false);
  EXPECT_TRUE(names_.Poll(kHome));
  EXPECT_TRUE(Begin(kHome)) << "a recall that did not wait pauses nothing";
}

TEST_F(KernelNamesTest, ARecallThatHasToWaitPausesItsDirectory) {
  Grant(kHome);
  names_.OnRequest(kThread);
  EXPECT_FALSE(names_.Poll(kHome));
  EXPECT_FALSE(Begin(kHome));
  EXPECT_TRUE(Begin(kElsewhere, kThread + 1));
  clock_.Advance(KernelNames::kPause);
  EXPECT_TRUE(Begin(kHome));
}

TEST_F(KernelNamesTest, ARecallOfAllWaitsForAllAndPausesAll) {
  Grant(kHome);
  names_.OnRequest(kThread);
  ExpectNamesLast(InodeId(), kNameLife);
  EXPECT_FALSE(Begin(kElsewhere));
}

TEST_F(KernelNamesTest, AGrantFollowsItsNameThroughRenames) {
  Grant(kHome);
  names_.OnRequest(kThread);
  EXPECT_EQ(names_.OnRename({kHome, "other"}, {kElsewhere, "other"}), std::nullopt);
  EXPECT_TRUE(names_.Poll(kElsewhere));
  EXPECT_EQ(names_.OnRename({kHome, "name"}, {kHome, "second"}), kChild);
  EXPECT_EQ(names_.OnRename({kHome, "second"}, {kElsewhere, "third"}), kChild);
  ExpectNamesLast(kElsewhere, kNameLife);
}

TEST_F(KernelNamesTest, NothingIsGrantedToAnUnknownThreadOrBeforeItIsEnabled) {
  EXPECT_FALSE(Begin(kHome, 0));
  KernelNames disabled(clock_, kTestTick, ObserveThread);
  EXPECT_FALSE(disabled.BeginGrant(kThread, {kHome, "name"}, kChild));
}

TEST(ThreadActivityTest, TheStateAndTheRunTimeAreRead) {
  const ThreadActivity asleep =
      ParseThreadActivity("Name:\tx\nState:\tS (sleeping)\n", "123 4 5\n");
  EXPECT_TRUE(asleep.rests);
  EXPECT_EQ(asleep.run_time, Duration(123));
  EXPECT_FALSE(ParseThreadActivity("Name:\tState:\tS\nState:\tR (running)\n", "").rests);
  EXPECT_FALSE(ParseThreadActivity("Name:\tx\nState:\tD (disk sleep)\n", "").rests);
  EXPECT_FALSE(ParseThreadActivity("\nState:\t", "").rests);
  EXPECT_EQ(ParseThreadActivity("", "").run_time, std::nullopt);
}

TEST(ThreadActivityTest, ARunningThreadDoesNotRestAndOneThatHasEndedDoes) {
  EXPECT_FALSE(ObserveThread(static_cast<uint32_t>(gettid())).rests);
  const pid_t child = fork();
  if (child == 0) _exit(0);
  ASSERT_EQ(waitpid(child, nullptr, 0), child);
  EXPECT_TRUE(ObserveThread(static_cast<uint32_t>(child)).rests);
}

// The root has the directories "leased" and "unleased", and the leased file "file".
class CountedLookups final : public FakeFileSystem {
 public:
  Result<Entry> Lookup(const Identity&, InodeId, std::string_view name) override {
    ++lookups;
    Result<Entry> entry = GetAttributes(InodeId(10 + name.size()));
    if (name == "file") entry->attributes.st_mode = S_IFREG | 0644;
    return entry;
  }
  bool IsNameLeased(InodeId, std::string_view name, InodeId) override { return name != "unleased"; }

  Status Rename(const Identity&, InodeId, std::string_view, InodeId, std::string_view,
                uint32_t) override {
    return OkStatus();
  }

  std::atomic<int> lookups{0};
};

TEST_F(PlayedMountTest, ANameThatMovesOutOfItsLeaseIsLookedUpAgain) {
  CountedLookups files;
  Play(files, [&] {
    EXPECT_EQ(rename(PathOf("leased").c_str(), PathOf("unleased").c_str()), 0);
    files.lookups = 0;
    close(open(PathOf("unleased").c_str(), O_PATH));
    EXPECT_GT(files.lookups, 0);
  });
}

TEST_F(PlayedMountTest, TheKernelKeepsOnlyTheLeasedNamesOfDirectories) {
  CountedLookups files;
  const auto count_lookups = [&](const std::string& name) {
    files.lookups = 0;
    for (int i = 0; i < 100; ++i) {
      const int descriptor = open(PathOf(name).c_str(), O_PATH);
      EXPECT_GE(descriptor, 0) << name;
      close(descriptor);
    }
    return files.lookups.load();
  };
  Play(files, [&] {
    EXPECT_LT(count_lookups("leased"), 100);
    EXPECT_EQ(count_lookups("unleased"), 100);
    EXPECT_EQ(count_lookups("file"), 100);
  });
}

}  // namespace
}  // namespace cairn::fuse
