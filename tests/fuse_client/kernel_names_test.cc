#include "fuse_client/kernel_names.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>

#include "common/descriptor.h"
#include "common/mount_request.h"
#include "tests/fuse_client/played_mount.h"

namespace cairn::fuse {
namespace {

constexpr Duration kTestTick = std::chrono::milliseconds(4);
constexpr Duration kNameLife = NameTimeouts::kLong + 2 * kTestTick;
constexpr InodeId kHome(5);
constexpr InodeId kElsewhere(6);
constexpr InodeId kChild(7);
constexpr uint32_t kThread = 100;

class KernelNamesTest : public ::testing::Test {
 protected:
  KernelNamesTest() {
    names_.Enable();
    names_.AllowLongTimeouts();
  }

  static KernelNames::Name NameIn(InodeId directory) {
    return {directory, directory.value, "name"};
  }
  NameTimeouts::Found Child() const { return {kChild, is_directory_, lease_left_, clock_.Now()}; }
  std::optional<KernelNames::Ticket> Begin(InodeId directory, uint32_t thread = kThread) {
    return names_.BeginGrant(thread, NameIn(directory), Child());
  }
  void Grant(InodeId directory) { names_.EndGrant(kThread, Begin(directory).value().number, true); }
  Duration TimeoutIn(InodeId directory) {
    const KernelNames::Ticket ticket = Begin(directory).value_or(KernelNames::Ticket());
    names_.EndGrant(kThread, ticket.number, false);
    return ticket.timeout;
  }
  // Revokes the directory's names, and returns whether they are gone.
  bool Poll(InodeId directory) {
    names_.Revoke(directory);
    names_.ObserveThreads(directory);
    return !names_.HasRevoked(directory);
  }
  void ExpectNamesLast(InodeId directory, Duration time) {
    EXPECT_FALSE(Poll(directory));
    clock_.Advance(time - Duration(1));
    EXPECT_FALSE(Poll(directory));
    clock_.Advance(Duration(1));
    EXPECT_TRUE(Poll(directory));
  }

  ManualClock clock_;
  ThreadActivity activity_;
  bool is_directory_ = false;
  Duration lease_left_ = timing::kMountLease;
  KernelNames names_{clock_, kTestTick, [this](uint32_t) { return activity_; }};
};

TEST_F(KernelNamesTest, RuleL3AListingsGrantsArePendingUntilItIsTaken) {
  const auto list = [&](const char* name, InodeId child) {
    return names_.BeginListedGrant(kThread, {kHome, kHome.value, name}, child, clock_.Now());
  };
  const uint64_t first = list("a", InodeId(8)).value().number;
  ASSERT_TRUE(list("b", kChild).has_value());
  names_.Drop({first});
  names_.EndGrant(kThread, first, true);
  EXPECT_EQ(names_.FindUntakenGrant(kChild), kHome);
  EXPECT_EQ(names_.FindUntakenGrant(kHome), std::nullopt);
  names_.OnRequest(kThread);
  EXPECT_EQ(names_.FindUntakenGrant(kChild), std::nullopt);
  EXPECT_FALSE(list("b", kChild).has_value());
  ExpectNamesLast(kHome, kNameLife);
}

TEST_F(KernelNamesTest, RuleL3OnlyTheGrantOfAFileIsPendingUntilItsLookupIsTaken) {
  ASSERT_TRUE(Begin(kHome).has_value());
  EXPECT_EQ(names_.FindUntakenGrant(kChild), kHome);
  names_.OnRequest(kThread);
  EXPECT_EQ(names_.FindUntakenGrant(kChild), std::nullopt);
  is_directory_ = true;
  Grant(kElsewhere);
  EXPECT_EQ(names_.FindUntakenGrant(kChild), std::nullopt);
}

TEST_F(KernelNamesTest, RuleL3ANameLastsFromTheNextRequestOfItsThread) {
  Grant(kHome);
  EXPECT_TRUE(Poll(kElsewhere));
  names_.OnRequest(kThread + 1);
  clock_.Advance(KernelNames::kMaxTakeTime / 2);
  names_.OnRequest(kThread);
  ExpectNamesLast(kHome, kNameLife);
}

TEST_F(KernelNamesTest, RuleL3ANameIsExpiredOnlyWhenItsReplyIsTaken) {
  is_directory_ = true;
  Grant(kHome);
  EXPECT_FALSE(Poll(kHome));
  EXPECT_TRUE(names_.ListExpirable(kHome).empty());
  EXPECT_TRUE(names_.HasRevoked(kChild)) << "a lookup of its new name would move it";
  names_.OnRequest(kThread);
  EXPECT_FALSE(names_.HasRevoked(kChild));
  names_.Drop({names_.ListExpirable(kHome).at(0).first});
  EXPECT_FALSE(names_.HasRevoked(kHome));
}

TEST_F(KernelNamesTest, AThreadThatRestsHasTakenItsReplyOnlyIfThatIsWritten) {
  activity_.rests = true;
  const uint64_t grant = Begin(kHome).value().number;
  EXPECT_FALSE(Poll(kHome));
  clock_.Advance(KernelNames::kMaxTakeTime + 2 * kNameLife);
  EXPECT_FALSE(Poll(kHome));
  names_.EndGrant(kThread, grant, true);
  ExpectNamesLast(kHome, kNameLife);
}

TEST_F(KernelNamesTest, ARecallItselfLooksAtNoThread) {
  Grant(kHome);
  activity_.rests = true;
  names_.Revoke(kHome);
  EXPECT_TRUE(names_.ListExpirable(kHome).empty());
}

TEST_F(KernelNamesTest, AThreadThatComputesHasTakenItsReply) {
  Grant(kHome);
  activity_.run_time = std::chrono::seconds(7);
  EXPECT_FALSE(Poll(kHome));
  clock_.Advance(KernelNames::kMaxTakeTime / 2);
  EXPECT_FALSE(Poll(kHome));
  activity_.run_time = std::chrono::seconds(8);
  ExpectNamesLast(kHome, kNameLife);
}

TEST_F(KernelNamesTest, AThreadThatCannotBeSeenDelaysTheExpiryOnlyForAWhile) {
  Grant(kHome);
  for (const size_t expirable : {0U, 1U}) {
    clock_.Advance(KernelNames::kMaxTakeTime / 2);
    EXPECT_FALSE(Poll(kHome));
    EXPECT_EQ(names_.ListExpirable(kHome).size(), expirable);
  }
}

TEST_F(KernelNamesTest, TheLateEndOfOneGrantLeavesTheThreadsNextOneAlone) {
  const uint64_t first = Begin(kHome).value().number;
  names_.OnRequest(kThread);
  ASSERT_TRUE(Begin(kElsewhere));
  names_.EndGrant(kThread, first, false);
  EXPECT_FALSE(Poll(kElsewhere));
  EXPECT_TRUE(names_.ListExpirable(kElsewhere).empty());
}

TEST_F(KernelNamesTest, AReplyWithoutATimeoutDelaysNobody) {
  is_directory_ = true;
  names_.EndGrant(kThread, Begin(kHome).value().number, false);
  EXPECT_TRUE(Poll(kHome));
  EXPECT_EQ(TimeoutIn(kHome), NameTimeouts::kShort);
}

TEST_F(KernelNamesTest, RuleL3ALongGrantEndsWithTheLeaseOfItsInode) {
  lease_left_ = NameTimeouts::kLong / 2;
  EXPECT_EQ(TimeoutIn(kHome), lease_left_);
  Grant(kHome);
  const NameTimeouts::Found overtaken = Child();
  EXPECT_EQ(names_.Revoke(kChild), std::vector{kHome});
  clock_.Advance(10 * kNameLife);
  EXPECT_FALSE(names_.BeginGrant(kThread, NameIn(kHome), overtaken));
  EXPECT_TRUE(Begin(kHome));
}

TEST_F(KernelNamesTest, ADirectoryThatKeepsChangingGetsNoLongGrants) {
  names_.OnChange(kHome);
  EXPECT_EQ(TimeoutIn(kHome), Duration::zero());
  clock_.Advance(NameTimeouts::kQuietTime);
  EXPECT_EQ(TimeoutIn(kHome), NameTimeouts::kLong);
}

TEST_F(KernelNamesTest, AStallPausesItsDirectoryAndASecondOnePausesAll) {
  names_.OnStall(kHome);
  names_.OnStall(kHome);
  clock_.Advance(kNameLife);
  EXPECT_EQ(TimeoutIn(kHome), Duration::zero());
  EXPECT_EQ(TimeoutIn(kElsewhere), NameTimeouts::kLong);
  names_.OnStall(kRootInode);
  EXPECT_EQ(TimeoutIn(kElsewhere), Duration::zero());
  clock_.Advance(NameTimeouts::kStallPause);
  EXPECT_EQ(TimeoutIn(kHome), NameTimeouts::kLong);
}

TEST_F(KernelNamesTest, RevokingAShortGrantPausesThoseOfItsDirectory) {
  is_directory_ = true;
  lease_left_ = Duration::zero();
  Grant(kHome);
  names_.OnRequest(kThread);
  ExpectNamesLast(kHome, NameTimeouts::kShort + 2 * kTestTick);
  EXPECT_FALSE(Begin(kHome));
  EXPECT_TRUE(Begin(kElsewhere, kThread + 1));
  clock_.Advance(NameTimeouts::kShortPause);
  EXPECT_TRUE(Begin(kHome));
}

TEST_F(KernelNamesTest, AllGrantsOrThoseOfFilesCanBeRevoked) {
  Grant(kHome);
  names_.OnRequest(kThread);
  is_directory_ = true;
  Grant(kElsewhere);
  EXPECT_EQ(names_.RevokeFiles(), std::vector{kHome});
  EXPECT_EQ(names_.Revoke(InodeId()), (std::vector{kHome, kElsewhere}));
}

TEST_F(KernelNamesTest, AGrantFollowsItsNameThroughARename) {
  Grant(kHome);
  KernelNames::Rename rename{NameIn(kElsewhere), NameIn(kHome), /*exchanges=*/true};
  EXPECT_EQ(names_.Follow(rename).size(), 1U);
  EXPECT_EQ(names_.Follow(rename).size(), 1U);
  names_.Drop(rename.originals);
  EXPECT_TRUE(Poll(kHome));
  clock_.Advance(KernelNames::kMaxTakeTime / 2);
  names_.OnRequest(kThread);
  ExpectNamesLast(kElsewhere, kNameLife);
}

TEST_F(KernelNamesTest, NothingIsGrantedToAnUnknownThreadOrBeforeItIsEnabled) {
  EXPECT_FALSE(Begin(kHome, 0));
  is_directory_ = true;
  KernelNames disabled(clock_, kTestTick, ObserveThread);
  EXPECT_FALSE(disabled.BeginGrant(kThread, NameIn(kHome), Child()));
}

TEST_F(KernelNamesTest, AKernelWithoutExpiryGetsOnlyShortGrantsOfDirectories) {
  KernelNames old(clock_, kTestTick, ObserveThread);
  old.Enable();
  EXPECT_FALSE(old.BeginGrant(kThread, NameIn(kHome), Child()));
  is_directory_ = true;
  EXPECT_EQ(old.BeginGrant(kThread, NameIn(kHome), Child()).value().timeout, NameTimeouts::kShort);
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

// The root has the directories "leased" and "unleased", and the leased name "file". No inode but
// the root has a lease itself.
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

TEST_F(PlayedMountTest, WithoutTheInodesLeaseTheKernelKeepsOnlyLeasedNamesOfDirectories) {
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

// Every name is a leased file, except in a retry. The first lookup of "recalling" recalls the root.
class LeasedFiles final : public FakeFileSystem {
 public:
  Result<Entry> Lookup(const Identity&, InodeId, std::string_view name) override {
    ++lookups;
    Result<Entry> entry = GetAttributes(InodeId(10 + name.size()));
    entry->is_incomplete = name == "incomplete";
    if (name == "recalling" && recalling_lookups++ == 0) kernel.load()->RevokeNames(kRootInode);
    return entry;
  }
  Result<Entry> GetAttributes(InodeId inode) override {
    Result<Entry> entry = FakeFileSystem::GetAttributes(inode);
    if (inode != kRootInode) entry->attributes.st_mode = S_IFREG | 0644;
    entry->valid = timing::kMountLease;
    return entry;
  }
  bool IsNameLeased(InodeId, std::string_view, InodeId) override { return true; }
  Result<PinnedInodePtr> LookupAndPin(const Identity&, InodeId, std::string_view) override {
    ++retries;
    return Fail(Gone());
  }
  void SetKernelCache(KernelCache* cache) override { kernel = cache; }

  int CountLookups(const std::string& path) {
    lookups = 0;
    close(open(path.c_str(), O_PATH));
    return lookups;
  }

  std::atomic<int> lookups{0};
  std::atomic<int> recalling_lookups{0};
  std::atomic<int> retries{0};
  std::atomic<KernelCache*> kernel{nullptr};
};

TEST_F(PlayedMountTest, RuleL3ANameIsLookedUpAgainWhenAllLeasesAreLost) {
  LeasedFiles files;
  Play(files, [&] {
    EXPECT_EQ(files.CountLookups(PathOf("file")), 1);
    files.kernel.load()->RevokeNames(InodeId());
    EXPECT_EQ(files.CountLookups(PathOf("file")), 1);
  });
}

TEST_F(PlayedMountTest, RuleL4ACallThatBlocksAnExpiryIsRestarted) {
  LeasedFiles files;
  Play(files, [&] {
    // Both lookups and the next permission check come with the directory locked.
    EXPECT_EQ(rename(PathOf("file").c_str(), PathOf("recalling").c_str()), -1);
    EXPECT_EQ(errno, ENOENT);
    EXPECT_GT(files.retries, 0);
  });
}

TEST_F(PlayedMountTest, JobsSeeTheLookupsOfIncompleteFilesAndRetriesSeeAll) {
  LeasedFiles files;
  Play(files, [&] {
    for (int i = 0; i < 2; ++i) EXPECT_EQ(files.CountLookups(PathOf("incomplete")), 1);
    EXPECT_EQ(files.CountLookups(PathOf("file")), 1);
    const Descriptor top(open(mount_point_.c_str(), O_RDONLY));
    ScopeRequest retry{};
    std::ranges::copy(std::string_view("1 1 14"), std::begin(retry.history));
    EXPECT_EQ(ioctl(top.get(), kBeginScopeRequest, &retry), 0);
    for (int i = 0; i < 2; ++i) EXPECT_EQ(files.CountLookups(PathOf("file")), 1);
  });
}

}  // namespace
}  // namespace cairn::fuse
