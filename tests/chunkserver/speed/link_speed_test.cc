#include "chunkserver/speed/link_speed.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "tests/chunkserver/speed/echoing_link.h"

namespace cairn {
namespace {

using namespace std::chrono_literals;

class LinkSpeedTest : public ::testing::Test {
 protected:
  v1::Speed Measure() { return MeasureLink(link_, clock_).value_or(v1::Speed()); }

  ManualClock clock_;
  EchoingLink link_{clock_};
};

TEST_F(LinkSpeedTest, ASlowLinkIsTestedForHalfASecondAndAFastOneWithFourMebibytes) {
  BootTime began = clock_.Now();
  EXPECT_EQ(Measure().total(), 1u << 20);
  EXPECT_EQ(clock_.Now() - began, 500ms);
  link_.echo_time = 15625us;
  began = clock_.Now();
  EXPECT_EQ(Measure().test(), 16u << 20);
  EXPECT_EQ(clock_.Now() - began, 250ms);
}

TEST_F(LinkSpeedTest, AFullLinkGetsOnlyOneSmallEcho) {
  link_.queue_time = 500ms;
  EXPECT_GT(Measure().test(), 0u);
  EXPECT_EQ(link_.sent_bytes, 16u << 10);
}

TEST_F(LinkSpeedTest, WhatTheDiskServesMeanwhileCountsInTheTotal) {
  link_.other_bytes_per_echo = 5 << 20;
  const v1::Speed speed = Measure();
  EXPECT_EQ(speed.test(), 1u << 20);
  EXPECT_EQ(speed.total(), 20u << 20);
}

TEST_F(LinkSpeedTest, ALinkThatAnswersTooLateIsSlowButOneThatRefusesHasNoFigure) {
  link_.echo_failure = ErrorCode::kUnavailable;
  EXPECT_FALSE(MeasureLink(link_, clock_).has_value());
  link_.queue_time = kEchoWait;
  EXPECT_THAT(MeasureLink(link_, clock_),
              ::testing::Optional(::testing::Property(&v1::Speed::total, 0u)));
}

TEST_F(LinkSpeedTest, AnOrdinaryUserOfTheHostGetsNoEcho) {
  link_.caller.kind = PeerIdentity::Kind::kUnixSocket;
  link_.caller.uid = getuid() + 1;
  EXPECT_FALSE(MeasureLink(link_, clock_).has_value());
}

TEST(InterfaceTraffic, BothDirectionsOfAllInterfacesButTheLoopbackCount) {
  const auto traffic = ParseInterfaceTraffic(
      "Inter-|   Receive                                                |  Transmit\n"
      " face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets\n"
      "    lo:     900       9    0    0    0     0          0         0      900       9\n"
      "  eth0:12345678901   20    0    0    0     0          0         0       99       3\n"
      "  eth1: 7 cut short\n");
  EXPECT_THAT(traffic, ::testing::ElementsAre(::testing::Pair("eth0", 12345679000u)));
}

}  // namespace
}  // namespace cairn
