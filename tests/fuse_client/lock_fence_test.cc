#include "fuse_client/lock_fence.h"

#include <gtest/gtest.h>

#include <map>

namespace cairn::fuse {
namespace {

class FakeProcessTable final : public ProcessTable {
 public:
  std::optional<ProcessIds> IdsOf(uint32_t thread) const override {
    ++looks;
    return ids.contains(thread) ? std::optional(ids.at(thread)) : std::nullopt;
  }
  OpenInodes OpenInodesOf(uint32_t process) const override {
    ++looks;
    return open.contains(process) ? open.at(process) : OpenInodes();
  }
  std::vector<uint32_t> ListProcesses() const override {
    ++listings;
    std::vector<uint32_t> processes;
    for (const auto& [thread, of_thread] : ids) {
      if (thread == of_thread.process) processes.push_back(thread);
    }
    return processes;
  }

  std::map<uint32_t, ProcessIds> ids;
  std::map<uint32_t, OpenInodes> open;
  mutable int looks = 0;
  mutable int listings = 0;
};

class RuleL14Fence : public ::testing::Test {
 protected:
  static constexpr InodeId kLockFile{7};
  static constexpr uint32_t kShell = 10;
  static constexpr uint32_t kJob = 20;
  static constexpr uint32_t kOther = 30;

  RuleL14Fence() {
    Start(kShell, 0);
    Start(kJob, kShell);
    Start(kOther, kShell);
    table_.open[kJob].inodes = {kLockFile};
  }
  void Start(uint32_t process, uint32_t parent) { table_.ids[process] = {process, parent}; }
  void Open(uint32_t process, InodeId inode = kLockFile) {
    fence_.BeforeOpen(lost_, inode);
    table_.open[process].inodes.insert(inode);
  }
  bool MayChange(uint32_t thread) { return fence_.CheckChange(lost_, thread).ok(); }

  FakeProcessTable table_;
  LockFence fence_{table_};
  std::vector<LostLock> lost_{{SessionId(1), kLockFile, kJob}};
};

TEST_F(RuleL14Fence, LooksAtNoProcessWhileNoLockIsLost) {
  lost_.clear();
  Open(kOther);
  EXPECT_TRUE(MayChange(kJob));
  EXPECT_EQ(table_.looks + table_.listings, 0);
}

TEST_F(RuleL14Fence, RefusesTheHolderItsThreadsAndItsDescendantsAndNobodyElse) {
  table_.ids[21] = {kJob, kShell};
  Start(22, kJob);
  Start(23, 22);
  for (const uint32_t thread : {kJob, 21u, 22u, 23u}) EXPECT_FALSE(MayChange(thread)) << thread;
  EXPECT_TRUE(MayChange(kShell));
  EXPECT_TRUE(MayChange(kOther));
}

TEST_F(RuleL14Fence, FollowsTheDescriptorAndNotThePidThatLocked) {
  lost_[0].pid = kOther;  // That process has ended, and a stranger has its pid.
  EXPECT_FALSE(MayChange(kJob));
  EXPECT_TRUE(MayChange(kOther));
}

TEST_F(RuleL14Fence, ASuccessorOnTheSameMountMayChange) {
  Open(kOther);
  Start(31, kOther);
  table_.open[31] = table_.open[kOther];
  Open(kShell);
  EXPECT_TRUE(MayChange(kOther));
  EXPECT_TRUE(MayChange(31));
  EXPECT_TRUE(MayChange(kShell));
  EXPECT_FALSE(MayChange(kJob));
}

TEST_F(RuleL14Fence, OpeningTheFileAgainHelpsOnlyAfterClosingIt) {
  Open(kJob);
  EXPECT_FALSE(MayChange(kJob));
  table_.open.erase(kJob);
  Open(kJob);
  EXPECT_TRUE(MayChange(kJob));
}

TEST_F(RuleL14Fence, TheLockerCountsAsHolderIfItsDescriptorsAreHidden) {
  table_.ids[21] = {kJob, kShell};
  lost_[0].pid = 21;
  table_.open[kJob] = table_.open[kShell] = {{}, /*complete=*/false};
  EXPECT_FALSE(MayChange(kJob));
  EXPECT_TRUE(MayChange(kOther));
}

TEST_F(RuleL14Fence, ACallerWithoutAPidIsRefusedIfTheLockerHadNone) {
  EXPECT_TRUE(MayChange(0));
  lost_[0].pid = 0;
  EXPECT_FALSE(MayChange(0));
  EXPECT_TRUE(MayChange(kOther));
}

TEST_F(RuleL14Fence, AHiddenCallerIsRefused) {
  EXPECT_FALSE(MayChange(99));
}

TEST_F(RuleL14Fence, AThousandLockedFilesNeedOneLookAtAllProcesses) {
  for (uint64_t inode = 100; inode < 1100; ++inode) {
    lost_.push_back({SessionId(1), InodeId(inode), kJob});
    table_.open[kJob].inodes.emplace(inode);
  }
  for (uint64_t inode = 100; inode < 110; ++inode) Open(kOther, InodeId(inode));
  EXPECT_EQ(table_.listings, 1);
  EXPECT_TRUE(MayChange(kOther));
  EXPECT_FALSE(MayChange(kJob));
}

}  // namespace
}  // namespace cairn::fuse
