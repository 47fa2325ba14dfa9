#include "metaserver/machine/locks/lock_queue.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::testing {

namespace {

using ::testing::ElementsAre;

class LockQueueTest : public ::testing::Test {
 protected:
  static v1::LockEntry Entry(uint64_t owner, bool exclusive, uint64_t first = 0,
                             uint64_t last = kLastByte) {
    v1::LockEntry entry;
    entry.set_session(1);
    entry.set_owner(owner);
    entry.set_exclusive(exclusive);
    entry.set_first(first);
    entry.set_last(last);
    entry.mutable_since()->set_seconds(1000);
    return entry;
  }
  void Hold(const v1::LockEntry& entry) { Grant(locks_, entry, now_); }
  void Wait(const v1::LockEntry& entry) { *locks_.add_waiting() = entry; }
  void LetGo(uint64_t owner) { RemoveRange(*locks_.mutable_held(), Entry(owner, false)); }
  std::vector<uint64_t> Granted() {
    std::vector<uint64_t> owners;
    for (const v1::LockEntry& entry : GrantWaiting(locks_, now_)) owners.push_back(entry.owner());
    return owners;
  }
  void Pass(int64_t seconds) {
    now_.time.set_seconds(now_.time.seconds() + seconds);
    ++now_.index;
  }

  v1::LockRecord locks_;
  LockMoment now_ = [] {
    LockMoment moment{{}, 2, 7};
    moment.time.set_seconds(1000);
    return moment;
  }();
};

TEST_F(LockQueueTest, FirstComeFirstServed) {
  Hold(Entry(1, true));
  for (uint64_t owner : {2, 3, 4}) Wait(Entry(owner, true));
  EXPECT_THAT(Granted(), ElementsAre());
  LetGo(1);
  EXPECT_THAT(Granted(), ElementsAre(2));
  LetGo(2);
  EXPECT_THAT(Granted(), ElementsAre(3));
}

TEST_F(LockQueueTest, ReadersAreLetInTogetherAndNotPastAWriter) {
  Hold(Entry(1, true));
  Wait(Entry(2, false));
  Wait(Entry(3, false));
  Wait(Entry(4, true));
  Wait(Entry(5, false));
  LetGo(1);
  EXPECT_THAT(Granted(), ElementsAre(2, 3));
  LetGo(2);
  EXPECT_THAT(Granted(), ElementsAre());
  LetGo(3);
  EXPECT_THAT(Granted(), ElementsAre(4));
}

TEST_F(LockQueueTest, WhoeverStandsInNobodysWayDoesNotWait) {
  Hold(Entry(1, true, 0, 9));
  Wait(Entry(2, true, 0, 9));
  EXPECT_TRUE(CanHave(locks_, Entry(3, true, 10, 19), 1, now_.time));
  EXPECT_FALSE(CanHave(locks_, Entry(3, true, 9, 19), 1, now_.time));
}

TEST_F(LockQueueTest, WhoeverIsInAlreadyIsNotHeldUpByWhoWaitsForHim) {
  Hold(Entry(1, false, 0, 9));
  Wait(Entry(2, true));
  EXPECT_FALSE(CanHave(locks_, Entry(3, false, 20, 29), 1, now_.time));
  EXPECT_TRUE(CanHave(locks_, Entry(1, false, 20, 29), 1, now_.time));
  EXPECT_TRUE(CanHave(locks_, Entry(1, true, 0, 9), 1, now_.time));  // an upgrade
}

TEST_F(LockQueueTest, NobodyWaitsForHisTurnWhileNothingMoves) {
  Hold(Entry(1, false));
  Wait(Entry(2, true));
  Wait(Entry(3, false));
  Pass(kLongestCourtesy.count() - 1);
  EXPECT_THAT(Granted(), ElementsAre());
  Pass(1);
  EXPECT_THAT(Granted(), ElementsAre(3));
  EXPECT_EQ(locks_.waiting_size(), 1);
}

TEST_F(LockQueueTest, ADowngradeThatWaitedLetsInWhoCameBefore) {
  Hold(Entry(1, true, 0, 9));
  Hold(Entry(2, true, 10, 19));
  Wait(Entry(3, false, 0, 9));
  Wait(Entry(1, false, 0, 19));
  LetGo(2);
  EXPECT_THAT(Granted(), ElementsAre(1, 3));
}

TEST_F(LockQueueTest, TheTokenSaysWhenItWasGranted) {
  Hold(Entry(1, true));
  Wait(Entry(2, true));
  Pass(1);
  LetGo(1);
  Granted();
  ASSERT_EQ(locks_.held_size(), 1);
  EXPECT_EQ(locks_.held(0).fencing_term(), 2u);
  EXPECT_EQ(locks_.held(0).fencing_index(), 8u);
  EXPECT_EQ(locks_.held(0).since().seconds(), 1001);
}

}  // namespace

}  // namespace cairn::testing
