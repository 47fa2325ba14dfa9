#include "namespace/operations/lock_ranges.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <map>
#include <random>
#include <string>

#include "tests/metaserver/seed.h"

namespace cairn::testing {

namespace {

v1::LockEntry Range(uint64_t owner, uint64_t first, uint64_t last, bool exclusive = true) {
  v1::LockEntry entry;
  entry.set_session(1);
  entry.set_owner(owner);
  entry.set_first(first);
  entry.set_last(last);
  entry.set_exclusive(exclusive);
  return entry;
}

// "1:r0-4 2:w9-9": owner, type, bytes.
std::string Text(const LockEntries& locks) {
  std::string text;
  for (const v1::LockEntry& lock : locks) {
    text += fmt::format("{}{}:{}{}-{}", text.empty() ? "" : " ", lock.owner(),
                        lock.exclusive() ? "w" : "r", lock.first(), lock.last());
  }
  return text;
}

class LockRangesTest : public ::testing::Test {
 protected:
  std::string Lock(const v1::LockEntry& entry) {
    AddRange(held_, entry);
    return Text(held_);
  }
  std::string Unlock(const v1::LockEntry& entry) {
    RemoveRange(held_, entry);
    return Text(held_);
  }
  LockEntries held_;
};

TEST_F(LockRangesTest, WhatTouchesAndIsOfOneTypeBecomesOne) {
  EXPECT_EQ(Lock(Range(1, 0, 4)), "1:w0-4");
  EXPECT_EQ(Lock(Range(1, 10, 14)), "1:w0-4 1:w10-14");
  EXPECT_EQ(Lock(Range(1, 5, 9)), "1:w0-14");
  EXPECT_EQ(Lock(Range(1, 15, 20, false)), "1:w0-14 1:r15-20");
}

TEST_F(LockRangesTest, AnUpgradeOrDowngradeOfTheMiddleLeavesTheEnds) {
  Lock(Range(1, 0, 20, false));
  EXPECT_EQ(Lock(Range(1, 5, 9)), "1:r0-4 1:w5-9 1:r10-20");
  EXPECT_EQ(Lock(Range(1, 7, 7, false)), "1:r0-4 1:w5-6 1:r7-7 1:w8-9 1:r10-20");
  EXPECT_EQ(Lock(Range(1, 3, 9, false)), "1:r0-20");
}

TEST_F(LockRangesTest, UnlockingTheMiddleLeavesTwo) {
  Lock(Range(1, 0, kLastByte));
  EXPECT_EQ(Unlock(Range(1, 5, 9)), fmt::format("1:w0-4 1:w10-{}", kLastByte));
  EXPECT_EQ(Unlock(Range(2, 0, kLastByte)), fmt::format("1:w0-4 1:w10-{}", kLastByte));
  EXPECT_EQ(Unlock(Range(1, 0, kLastByte)), "");
}

TEST_F(LockRangesTest, OwnersStandInTheOrderInWhichTheyCame) {
  Lock(Range(1, 10, 10));
  Lock(Range(2, 0, 0));
  EXPECT_EQ(Lock(Range(1, 5, 5)), "1:w5-5 1:w10-10 2:w0-0");
  EXPECT_EQ(Lock(Range(1, 20, 20)), "1:w5-5 1:w10-10 1:w20-20 2:w0-0");
}

TEST_F(LockRangesTest, OneOfAnotherOwnerIsInTheWayIfEitherIsExclusive) {
  EXPECT_TRUE(Conflict(Range(1, 0, 4), Range(2, 4, 8, false)));
  EXPECT_TRUE(Conflict(Range(1, 0, 4, false), Range(2, 4, 8)));
  EXPECT_FALSE(Conflict(Range(1, 0, 4, false), Range(2, 4, 8, false)));
  EXPECT_FALSE(Conflict(Range(1, 0, 4), Range(2, 5, 8)));
  EXPECT_FALSE(Conflict(Range(1, 0, 4), Range(1, 0, 4)));
  v1::LockEntry other_mount = Range(1, 0, 4);
  other_mount.set_session(2);
  EXPECT_TRUE(Conflict(Range(1, 0, 4), other_mount));
  v1::LockEntry flock = Range(2, 0, kLastByte);
  flock.set_flock(true);
  EXPECT_FALSE(Conflict(Range(1, 0, 4), flock));
}

// A byte has one type per owner: that is all there is to it.
class Model {
 public:
  static constexpr uint64_t kBytes = 24;
  void Set(uint64_t owner, uint64_t first, uint64_t last, char type) {
    for (uint64_t at = first; at <= last; ++at) types_[owner][at] = type;
  }
  bool MayLock(uint64_t owner, uint64_t first, uint64_t last, bool exclusive) const {
    for (const auto& [other, types] : types_) {
      for (uint64_t at = first; at <= last && other != owner; ++at) {
        if (types[at] == 'w' || (types[at] == 'r' && exclusive)) return false;
      }
    }
    return true;
  }
  // The runs of bytes of one type, in order.
  std::string TextOf(uint64_t owner) {
    LockEntries runs;
    const auto& types = types_[owner];
    for (uint64_t at = 0; at < kBytes; ++at) {
      if (types[at] == 0) continue;
      const bool goes_on = at > 0 && types[at - 1] == types[at];
      if (goes_on) runs.rbegin()->set_last(at);
      if (!goes_on) *runs.Add() = Range(owner, at, at, types[at] == 'w');
    }
    return Text(runs);
  }

 private:
  std::map<uint64_t, std::array<char, kBytes>> types_;
};

std::string TextOf(uint64_t owner, const LockEntries& held) {
  LockEntries own;
  for (const v1::LockEntry& lock : held) {
    if (lock.owner() == owner) *own.Add() = lock;
  }
  return Text(own);
}

TEST_F(LockRangesTest, AgreesWithAModelThatKnowsEveryByte) {
  std::mt19937_64 random(TestSeed());
  Model model;
  for (int step = 0; step < 20000; ++step) {
    const uint64_t owner = 1 + random() % 3;
    const uint64_t first = random() % Model::kBytes;
    const uint64_t last = first + random() % (Model::kBytes - first);
    const bool exclusive = random() % 2 == 0;
    const v1::LockEntry range = Range(owner, first, last, exclusive);
    if (random() % 3 == 0) {
      Unlock(range);
      model.Set(owner, first, last, 0);
    } else {
      const bool may = FindConflict(held_, range) == nullptr;
      ASSERT_EQ(may, model.MayLock(owner, first, last, exclusive)) << "step " << step;
      if (!may) continue;
      Lock(range);
      model.Set(owner, first, last, exclusive ? 'w' : 'r');
    }
    for (uint64_t each = 1; each <= 3; ++each) {
      ASSERT_EQ(TextOf(each, held_), model.TextOf(each)) << "step " << step;
    }
  }
}

}  // namespace

}  // namespace cairn::testing
