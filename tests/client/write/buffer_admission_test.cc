#include "client/write/buffer_admission.h"

#include <gtest/gtest.h>

namespace cairn::client {
namespace {

using namespace std::chrono_literals;

class BufferAdmissionTest : public ::testing::Test {
 protected:
  using Authority = BufferAdmission::Authority;
  static constexpr InodeId kInode{3};
  static constexpr WriteKind kAppend{.append = true};
  static constexpr WriteKind kFirstPart{.append = true, .may_continue = true};

  ManualClock clock_;
  MetadataCache leases_{clock_};
  BufferAdmission admission_{leases_, kInode};
};

TEST_F(BufferAdmissionTest, ARangeCoversWritesInsideItUntilItIsRecalled) {
  const uint64_t ticket = leases_.Ticket();
  ASSERT_TRUE(admission_.OnRangeGranted(ticket, {0, 10}));
  EXPECT_EQ(admission_.AuthorityFor({}, {0, 10}), Authority::kRange);
  EXPECT_EQ(admission_.AuthorityFor({}, {0, 11}), Authority::kNeedsLease);
  EXPECT_EQ(admission_.AuthorityFor(kAppend, {0, 1}), Authority::kNeedsLease);
  leases_.Downgrade(kInode, v1::LEASE_NONE);
  EXPECT_EQ(admission_.AuthorityFor({}, {0, 10}), Authority::kNeedsLease);
  EXPECT_FALSE(admission_.OnRangeGranted(ticket, {0, 10}));
}

TEST_F(BufferAdmissionTest, PausedCommitsHoldUpOnlyWritesInARange) {
  ASSERT_TRUE(admission_.OnRangeGranted(leases_.Ticket(), {0, 10}));
  EXPECT_TRUE(admission_.MustWait({0, 1}, /*commits_paused=*/true));
  admission_.OnLeaseGranted();
  EXPECT_FALSE(admission_.MustWait({0, 1}, /*commits_paused=*/true));
  admission_.Pause();
  EXPECT_TRUE(admission_.MustWait({0, 1}, /*commits_paused=*/false));
}

TEST_F(BufferAdmissionTest, ARecallExemptsDirtyPagesOnly) {
  EXPECT_EQ(admission_.AuthorityFor({.writeback = true}, {0, 1}), Authority::kNeedsLease);
  admission_.AcceptWriteback(true);
  EXPECT_EQ(admission_.AuthorityFor({.writeback = true}, {0, 1}), Authority::kExempt);
  EXPECT_EQ(admission_.AuthorityFor({}, {0, 1}), Authority::kNeedsLease);
}

TEST_F(BufferAdmissionTest, TheRestOfAnAppendIsExemptOnceIfItIsInTime) {
  admission_.OnBuffered(kFirstPart, 1h);
  admission_.BeginAppend(1h);
  EXPECT_EQ(admission_.AuthorityFor(kAppend, {0, 1}), Authority::kExempt);
  admission_.OnBuffered(kAppend, 1h);
  EXPECT_EQ(admission_.AuthorityFor(kAppend, {0, 1}), Authority::kNeedsLease);
  admission_.OnBuffered(kFirstPart, 1h);
  admission_.EndAppend(0s);
  admission_.BeginAppend(1h);
  EXPECT_EQ(admission_.AuthorityFor(kAppend, {0, 1}), Authority::kNeedsLease);
}

}  // namespace
}  // namespace cairn::client
