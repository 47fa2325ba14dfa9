#include "client/read/readahead.h"

#include <gmock/gmock.h>

#include "client/window.h"

namespace cairn::client {

namespace {

class ReadaheadTest : public ::testing::Test {
 protected:
  ReadaheadWindowPtr Window(uint64_t number) {
    return std::make_shared<ReadaheadWindow>(number * kWindowBytes, kWindowBytes, total_);
  }

  const ByteCounter total_ = std::make_shared<std::atomic<uint64_t>>(0);
  ReadaheadCache cache_;
};

TEST_F(ReadaheadTest, AWriteAfterTheTicketRefusesOrDropsTheWindow) {
  const uint64_t ticket = cache_.Ticket();
  ASSERT_TRUE(cache_.Add(ticket, Window(0)));
  ASSERT_TRUE(cache_.Add(ticket, Window(1)));
  cache_.Invalidate(2 * kWindowBytes - 1, 2 * kWindowBytes + 1);
  EXPECT_FALSE(cache_.Add(ticket, Window(2)));
  EXPECT_EQ(cache_.Find(kWindowBytes), nullptr);
  EXPECT_NE(cache_.Find(0), nullptr);
  EXPECT_EQ(*total_, kWindowBytes);
}

TEST_F(ReadaheadTest, AFileHoldsNoMoreThanItsLimit) {
  for (uint64_t number = 0; number < 100; ++number) cache_.Add(cache_.Ticket(), Window(number));
  EXPECT_EQ(*total_, kFileReadaheadBytes);
}

TEST_F(ReadaheadTest, DoublesForASequenceAndEndsWithAJump) {
  ReadaheadPolicy policy;
  constexpr uint64_t kFirstBytes = 256u << 10;
  const uint64_t limit = 3 * kFirstBytes;
  EXPECT_EQ(policy.OnRead(0, 100, limit).bytes, kFirstBytes);
  EXPECT_EQ(policy.OnRead(100, 100, limit).bytes, 2 * kFirstBytes);
  EXPECT_EQ(policy.OnRead(200, 100, limit).bytes, limit);
  EXPECT_EQ(policy.OnRead(kWindowBytes, 100, limit).bytes, 0u);
}

// Dropping what was read ahead would fetch all of it a second time.
TEST_F(ReadaheadTest, AStreamOutlastsTheDisorderOfTheKernelsReads) {
  ReadaheadPolicy policy;
  const auto read = [&](uint64_t window) {
    return policy.OnRead(window * kWindowBytes, kWindowBytes, kFileReadaheadBytes);
  };
  for (uint64_t window = 0; window < 20; ++window) read(window);
  for (const uint64_t window : {27U, 26U, 25U, 24U, 23U, 22U, 21U, 20U}) {
    const ReadaheadPolicy::Plan plan = read(window);
    EXPECT_EQ(plan.bytes, kFileReadaheadBytes);
    EXPECT_LE(plan.drop_end, 20 * kWindowBytes);
  }
  EXPECT_EQ(read(50).bytes, 0U);
  EXPECT_EQ(read(58).bytes, 0U);
}

TEST_F(ReadaheadTest, SmallReadsFarApartEndAStream) {
  ReadaheadPolicy policy;
  uint64_t offset = 0;
  for (; offset < 20 * kWindowBytes; offset += kWindowBytes) {
    policy.OnRead(offset, kWindowBytes, kFileReadaheadBytes);
  }
  for (int reads = 0; reads < 10; ++reads) {
    policy.OnRead(offset += kWindowBytes, 4096, kFileReadaheadBytes);
  }
  EXPECT_EQ(policy.OnRead(offset + kWindowBytes, 4096, kFileReadaheadBytes).bytes, 0U);
}

}  // namespace

}  // namespace cairn::client
