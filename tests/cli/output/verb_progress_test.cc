// Verbs that take long show their progress. Each test lets its verb go on until it has done so.
#include <atomic>

#include "tests/cli/fleet_test.h"

namespace cairn {
namespace {

using testing::HasSubstr;
using testing::Not;

class VerbProgressTest : public FleetTest {
 protected:
  void EndWhenShown(std::string text) {
    err_.When(std::move(text), [this] { shown_ = true; });
  }
  bool ShouldEnd() const { return shown_ || patience_.Passed(); }

 private:
  std::atomic<bool> shown_ = false;
  const Deadline patience_ = Deadline::After(std::chrono::seconds(30));
};

TEST_F(VerbProgressTest, FsckCountsCopiesInLinesOfJson) {
  group_.on_check_chunks = [this](const v1::CheckChunksRequest& request) {
    v1::CheckChunksResponse page;
    page.set_next_inode(request.after_inode() + 1);
    page.set_chunks_seen(1);
    page.set_end(ShouldEnd());
    return page;
  };
  EndWhenShown("seconds_left");
  EXPECT_EQ(Ask({"fsck", "--json"}), 0) << err_.str();
  EXPECT_THAT(err_.str(), HasSubstr(R"({"progress":"checking","unit":"copies","done":")"));
  EXPECT_THAT(out_.str(), Not(HasSubstr("progress")));
}

TEST_F(VerbProgressTest, ScrubShowsItsShareAndKeepsItWhileNoLeaderAnswers) {
  AddServer(1);
  group_.on_start_scrub = [](const v1::StartScrubRequest&) {
    v1::StartScrubResponse response;
    (*response.mutable_orders())[1] = 1;
    return response;
  };
  group_.on_status = [this](FakeMember& member) {
    if (member.id != kLeader) return;
    v1::ScrubProgress& scrub = *ServerOf(member, 1).mutable_scrub();
    scrub.set_order(1);
    scrub.set_uncompared_groups(0);
    scrub.set_running(!ShouldEnd());
    scrub.set_total_bytes(1000);
    scrub.set_done_bytes(420);
  };
  err_.When(R"("scrubbing","unit":"bytes","done":"420","total":"1000")", [&] { group_.Lead(0); });
  err_.When(R"("no leader answers","unit":"bytes","done":"420")", [&] { group_.Lead(kLeader); });
  EndWhenShown("no leader answers");
  EXPECT_EQ(Ask({"scrub", "start", "--wait", "--json"}), 0) << err_.str();
  EXPECT_THAT(err_.str(), HasSubstr(R"("no leader answers","unit":"bytes","done":"420")"));
}

TEST_F(VerbProgressTest, AddingAMetaserverShowsHowFarItHasCaughtUp) {
  const FakeGroup newcomer(tls_, 1);
  group_.on_add = [this, behind = 1000U](const v1::AddMetaserverRequest&) mutable {
    v1::AddMetaserverResponse step;
    step.set_server(4);
    step.set_part(ShouldEnd() ? "voter" : "learner");
    step.set_entries_behind(std::exchange(behind, 500));
    return step;
  };
  EndWhenShown("500 entries");
  EXPECT_EQ(Ask({"meta", "add", "new-host", "--grpc", newcomer.Addresses()}), 0) << err_.str();
  EXPECT_THAT(err_.str(), HasSubstr("catching up: [##########----------] 50 %, 500 entries"));
}

}  // namespace
}  // namespace cairn
