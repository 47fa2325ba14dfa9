// A mount's requests while metaservers come, go, hang and take over from each other.
#include "client/metadata/leader_channel.h"

#include <atomic>
#include <thread>
#include <utility>

#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

using namespace std::chrono_literals;

class LeaderChannelTest : public ::testing::Test {
 protected:
  LeaderChannelTest() : channels_(Options()) {}
  ~LeaderChannelTest() override {
    cluster_.script().Clear();
    cluster_.script().LetGo();
  }

  static ChannelOptions Options() {
    ChannelOptions options;
    options.hello.set_role(v1::ROLE_CLIENT);
    return options;
  }
  client::LeaderChannel& Link(const std::vector<uint32_t>& told) {
    std::vector<Address> addresses;
    for (uint32_t server : told) addresses.push_back(metas().Socket(server));
    leader_ = std::make_unique<client::LeaderChannel>(&channels_, addresses);
    leader_->OnTrouble([this] { ++troubles_; });
    return *leader_;
  }
  // One request, answered well within `limit`.
  ::testing::AssertionResult Answered(std::chrono::milliseconds limit, Duration timeout = 20s) {
    const BootTime begin = SystemClock().Now();
    auto answer = leader_->Fetch<v1::StatFsResponse>(v1::METADATA_STATFS, v1::StatFsRequest(),
                                                     Deadline::After(timeout));
    const Duration took = SystemClock().Now() - begin;
    if (!answer.has_value()) return ::testing::AssertionFailure() << answer.error().ToString();
    if (took <= limit) return ::testing::AssertionSuccess();
    return ::testing::AssertionFailure() << "after " << took / 1ms << " ms";
  }
  static ::testing::AssertionResult Until(const std::function<bool()>& condition) {
    const Deadline patience = Deadline::After(20s);
    while (!condition()) {
      if (patience.Passed()) return ::testing::AssertionFailure() << "not within 20 s";
      absl::SleepFor(absl::Milliseconds(1));
    }
    return ::testing::AssertionSuccess();
  }
  uint64_t Questions() {
    return metas().questions(1) + metas().questions(2) + metas().questions(3);
  }
  FakeMetaservers& metas() { return cluster_.metaservers(); }

  FakeCluster cluster_{{.chunkservers = 1, .metaservers = 3}};
  ChannelPool channels_;
  std::atomic<int> troubles_{0};
  std::unique_ptr<client::LeaderChannel> leader_;
};

TEST_F(LeaderChannelTest, GoesWhereTheFollowerPoints) {
  metas().Lead(3);
  Link({1, 2, 3});
  EXPECT_TRUE(Answered(5s));
  EXPECT_EQ(metas().requests(3), 1u);
  EXPECT_EQ(metas().requests(2), 0u);
  EXPECT_GE(troubles_, 1);
}

TEST_F(LeaderChannelTest, ARequestThatFoundNoConnectionDoesNotCountAsRepeated) {
  metas().Stop(1);
  metas().Lead(2);
  const client::LeaderChannel::Answer answer =
      Link({1, 2, 3}).Call(v1::METADATA_STATFS, v1::StatFsRequest(), Deadline::After(20s));
  EXPECT_TRUE(answer.reply.has_value());
  EXPECT_GE(troubles_, 1);
  EXPECT_EQ(answer.repeated, metas().requests(2) > 1);  // The leader may have been late.
}

TEST_F(LeaderChannelTest, AMetaserverThatAnswersAtItsSocketCountsAsReachedAtItsPort) {
  std::vector<Address> reached;
  Link({2}).OnReached([&](const Address& address) { reached.push_back(address); });
  ASSERT_TRUE(Until([&] {
    leader_->LearnMembers(Deadline::After(20s));
    return !reached.empty();
  }));
  EXPECT_THAT(reached, ::testing::Each(metas().Tcp(2)));
}

TEST_F(LeaderChannelTest, StaysWithTheLeaderWithoutAskingAgain) {
  metas().Lead(2);
  Link({1, 2, 3});
  ASSERT_TRUE(Answered(5s));
  const uint64_t before = Questions();
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(Answered(5s));
  EXPECT_EQ(Questions(), before);
  EXPECT_EQ(metas().requests(2), 21u);
}

TEST_F(LeaderChannelTest, OneAddressIsEnoughToFindTheOthers) {
  Link({1});
  ASSERT_TRUE(Answered(5s));
  metas().Stop(1);
  metas().Lead(2);
  EXPECT_TRUE(Answered(5s));
  EXPECT_EQ(metas().requests(2), 1u);
}

TEST_F(LeaderChannelTest, ARefusedCertificateIsFinalOnlyBeforeTheFirstAnswer) {
  const Status refusal(ErrorCode::kUnauthenticated, "expired");
  Link({1, 2, 3});
  cluster_.script().Add({v1::METADATA_STATFS, refusal, false, /*hold=*/false, 4});
  EXPECT_THAT(Answered(20s).message(), ::testing::HasSubstr("expired"));
  cluster_.script().Clear();
  ASSERT_TRUE(Answered(20s));
  cluster_.script().Add({v1::METADATA_STATFS, refusal, false, /*hold=*/false, 4});
  EXPECT_TRUE(Answered(20s));
}

TEST_F(LeaderChannelTest, OneWrongPortIsNotFinalWhileTheLeaderTakesSeveralRoundsToFind) {
  Link({1, 2, 3});
  const Status wrong_port(ErrorCode::kWrongPort, "gRPC");
  cluster_.script().Add({v1::METADATA_STATFS, wrong_port, false, /*hold=*/false, 1});
  for (const uint32_t server : {1U, 2U, 3U}) metas().Misname(server, server % 3 + 1);
  Thread election("election", [this] {
    EXPECT_TRUE(Until([this] { return Questions() > 6; }));
    for (const uint32_t server : {1U, 2U, 3U}) metas().Misname(server, 0);
  });
  EXPECT_TRUE(Answered(20s));
  election.Join();
}

TEST_F(LeaderChannelTest, FindsALeaderThatIsMuchSlowerThanItsFollowers) {
  Link({1});
  ASSERT_TRUE(Answered(20s));
  metas().Lead(3);
  metas().Pause(3);
  const std::jthread slow_leader([this](const std::stop_token& stop) {
    for (uint64_t answered = 0; !stop.stop_requested(); absl::SleepFor(absl::Milliseconds(1))) {
      const uint64_t received = metas().questions(3) + metas().requests(3);
      if (std::exchange(answered, received) == received) continue;
      absl::SleepFor(absl::Milliseconds(300));
      metas().Resume(3);
      metas().Pause(3);
    }
  });
  EXPECT_TRUE(Answered(20s));
}

TEST_F(LeaderChannelTest, FollowsATransferWithoutARest) {
  Link({1, 2, 3});
  ASSERT_TRUE(Answered(5s));
  for (uint32_t leader : {2u, 3u, 1u, 3u, 2u}) {
    metas().Lead(leader);
    const uint64_t before = Questions();
    EXPECT_TRUE(Answered(5s));
    EXPECT_LE(Questions(), before + 2);  // whom does it name, and does that one agree
  }
}

TEST_F(LeaderChannelTest, FindsANewLeaderSoonAfterTheOldOneDied) {
  Link({1, 2, 3});
  ASSERT_TRUE(Answered(5s));
  metas().Stop(1);  // and for a while the others still name it
  const uint64_t before = metas().questions(2);
  std::thread election([&] {
    EXPECT_TRUE(Until([&] { return metas().questions(2) >= before + 5; }));
    metas().Lead(2);
  });
  EXPECT_TRUE(Answered(5s));
  election.join();
  EXPECT_EQ(metas().requests(2), 1u);
}

TEST_F(LeaderChannelTest, ManyCallersShareTheQuestions) {
  Link({1, 2, 3});
  ASSERT_TRUE(Answered(5s));
  metas().Lead(0);
  std::vector<std::thread> callers;
  const uint64_t before = metas().questions(2);
  const BootTime begin = SystemClock().Now();
  for (int i = 0; i < 16; ++i) callers.emplace_back([&] { EXPECT_TRUE(Answered(60s, 60s)); });
  EXPECT_TRUE(Until([&] { return metas().questions(2) >= before + 30; }));
  // Rounds are 5 ms apart; 16 callers who ask each for themselves need a tenth of that.
  EXPECT_GT((SystemClock().Now() - begin) / 1ms, 120);
  metas().Lead(3);
  for (std::thread& caller : callers) caller.join();
}

TEST_F(LeaderChannelTest, ALeaderThatHangsCostsASecondIfAnotherLeads) {
  Link({1, 2, 3});
  ASSERT_TRUE(Answered(5s));
  metas().Pause(1);
  metas().Lead(2);
  EXPECT_TRUE(Answered(3s));  // half of one if the machine has nothing else to do
  const uint64_t before = Questions();
  EXPECT_TRUE(Answered(3s));
  EXPECT_EQ(Questions(), before);
  metas().Resume(1);
}

TEST_F(LeaderChannelTest, TheFirstOneToldMayHangAndAnotherBeDead) {
  metas().Pause(1);
  metas().Stop(2);
  metas().Lead(3);
  Link({1, 2, 3});
  EXPECT_TRUE(Answered(3s));
  metas().Resume(1);
}

TEST_F(LeaderChannelTest, ALeaderThatIsOnlySlowIsNotSentTheRequestOverAndOver) {
  Link({1, 2, 3});
  ASSERT_TRUE(Answered(5s));
  cluster_.script().Add({v1::METADATA_STATFS, OkStatus(), false, /*hold=*/true, 0});
  std::thread caller([&] { EXPECT_TRUE(Answered(10s)); });
  EXPECT_TRUE(cluster_.script().AwaitHeld(2));
  const uint64_t before = metas().questions(1);
  EXPECT_TRUE(Until([&] { return metas().questions(1) >= before + 2; }));  // each half a second
  EXPECT_EQ(cluster_.script().held(), 2u);
  cluster_.script().LetGo();
  caller.join();
  EXPECT_EQ(metas().requests(1), 3u);
}

TEST_F(LeaderChannelTest, ASlowLeaderThatLosesItsOfficeIsLeft) {
  Link({1, 2, 3});
  ASSERT_TRUE(Answered(5s));
  cluster_.script().Add({v1::METADATA_STATFS, OkStatus(), false, /*hold=*/true, 2});
  std::thread caller([&] { EXPECT_TRUE(Answered(4s)); });
  EXPECT_TRUE(cluster_.script().AwaitHeld(2));
  metas().Lead(2);
  caller.join();
  EXPECT_EQ(metas().requests(2), 1u);
}

// RuleM3: what a paused leader may still run is not run a second time by its successor.
TEST_F(LeaderChannelTest, AChangeThatAPausedLeaderWasGivenRunsOnce) {
  MountOptions options = cluster_.Options();
  options.buffers.queue_changes = false;  // Holds the reply to a MakeDirectory RPC.
  auto mounted = MountedFileSystem::Mount(options);
  ASSERT_TRUE(mounted.has_value());
  ASSERT_TRUE((*mounted)->MakeDirectory({}, kRootInode, "before", 0755).has_value());
  cluster_.script().Add({v1::METADATA_MAKE_DIRECTORY, OkStatus(), false, /*hold=*/true, 1});
  std::thread caller(
      [&] { EXPECT_TRUE((*mounted)->MakeDirectory({}, kRootInode, "d", 0755).has_value()); });
  EXPECT_TRUE(cluster_.script().AwaitHeld(1));  // it has run, nobody was told
  metas().Pause(1);
  metas().Lead(2);
  caller.join();
  EXPECT_EQ(cluster_.metadata().inodes_made(), 2u);
  metas().Resume(1);
}

TEST_F(LeaderChannelTest, TheNewLeaderIsToldWhatIsOpen) {
  auto mounted = MountedFileSystem::Mount(cluster_.Options());
  ASSERT_TRUE(mounted.has_value());
  auto opened = (*mounted)->Create({}, kRootInode, "f", 0644, O_RDWR);
  ASSERT_TRUE(opened.has_value());
  cluster_.metadata().BeginNewTerm();
  metas().Lead(2);
  EXPECT_TRUE((*mounted)->Lookup({}, kRootInode, "f").has_value());
  const InodeId inode(opened->entry.attributes.st_ino);
  const Deadline soon = Deadline::After(5s);  // renewals by themselves come every ten
  EXPECT_TRUE(Until([&] { return cluster_.metadata().IsOpen(inode); }));
  EXPECT_FALSE(soon.Passed());
  (*mounted)->Release(opened->file);
}

TEST_F(LeaderChannelTest, EndsByTheDeadlineAndNamesTheLastOneThatFailed) {
  Link({1, 2, 3});
  ASSERT_TRUE(Answered(5s));
  metas().Lead(0);
  metas().Pause(1);
  metas().Stop(2);
  const Deadline patience = Deadline::After(3s);
  auto answer = leader_->Fetch<v1::StatFsResponse>(v1::METADATA_STATFS, v1::StatFsRequest(),
                                                   Deadline::After(1200ms));
  EXPECT_FALSE(patience.Passed());
  ASSERT_FALSE(answer.has_value());
  EXPECT_EQ(answer.error().code(), ErrorCode::kDeadlineExceeded);
  EXPECT_THAT(answer.error().message(), ::testing::HasSubstr("meta1.sock"));
  metas().Resume(1);
}

TEST_F(LeaderChannelTest, TwoThatBothSayTheyLeadEndWithTheOneThatServes) {
  metas().Lead(2);
  metas().Misname(1, 1);  // a leader of before that has not noticed yet
  Link({1, 2, 3});
  EXPECT_TRUE(Answered(5s));
  EXPECT_EQ(metas().requests(2), 1u);
}

TEST_F(LeaderChannelTest, OneThatNamesAnotherInVainIsNotBelievedForEver) {
  metas().Lead(3);
  metas().Misname(1, 2);
  metas().Misname(2, 1);
  Link({1, 2, 3});
  EXPECT_TRUE(Answered(5s));
  EXPECT_LE(metas().requests(1) + metas().requests(2), 1u);
}

}  // namespace
}  // namespace cairn::testing
