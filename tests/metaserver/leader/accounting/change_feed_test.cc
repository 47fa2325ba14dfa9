#include "metaserver/leader/accounting/change_feed.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>

#include "namespace/rows/rows.h"
#include "tests/metaserver/machine/apply/served_books.h"

namespace cairn::testing {
namespace {

// It shows the leader's rows, counts how often they are read, and may pretend to follow.
class WatchedState final : public ReplicatedState {
 public:
  explicit WatchedState(ReplicatedState& state) : state_(state) {}

  void Propose(v1::Command, std::function<void(Result<v1::Outcome>)>) override {}
  v1::Time Now() override { return state_.Now(); }
  std::unique_ptr<ReadView> View() override {
    ++views;
    return state_.View();
  }
  void OnMapChanged(MapObserver) override {}
  Term ServingTerm() const override { return Term(leads ? 1 : 0); }
  bool IsBorn() override { return true; }
  Status Stop() override { return OkStatus(); }

  std::atomic<int> views{0};
  std::atomic<bool> leads{true};

 private:
  ReplicatedState& state_;
};

class ChangeFeedTest : public ::testing::Test {
 protected:
  using Answer = Result<v1::ReadChangesResponse>;

  std::future<Answer> Read(uint64_t directory, uint64_t after, uint32_t wait_ms) {
    v1::ReadChangesRequest request;
    request.set_inode(directory);
    request.set_after(after);
    request.set_wait_ms(wait_ms);
    const auto promise = std::make_shared<std::promise<Answer>>();
    feed_.Read(request, {}, [promise](const Answer& answer) { promise->set_value(answer); });
    return promise->get_future();
  }
  uint64_t Newest() { return LoadState(*books_.state().View())->books().revision(); }
  // The feed has one thread, so all that was asked before has been looked at.
  void Settle() { (void)Read(kRootInode.value, Newest(), 0).get(); }
  static bool IsReady(const std::future<Answer>& answer) {
    return answer.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  }

  ServedBooks books_;
  const uint64_t busy_ = books_.MakeDirectory(kRootInode.value, "busy");
  const uint64_t idle_ = books_.MakeDirectory(kRootInode.value, "idle");
  WatchedState state_{books_.state()};
  ChangeFeed feed_{state_};
};

TEST_F(ChangeFeedTest, AnEventWakesOnlyThoseWhomItConcerns) {
  std::vector<std::future<Answer>> idlers(1000);
  for (auto& idler : idlers) idler = Read(idle_, Newest(), 20'000);
  std::future<Answer> watcher = Read(busy_, Newest(), 20'000);
  Settle();
  const int views = state_.views;
  (void)books_.MakeDirectory(busy_, "new");
  feed_.NoteApplied();
  EXPECT_EQ(watcher.get()->changes(0).path(), "new");
  EXPECT_LT(state_.views - views, 100);
  EXPECT_FALSE(IsReady(idlers[0]));
  feed_.Stop();
  EXPECT_EQ(idlers[0].get().error().code(), ErrorCode::kUnavailable);
}

TEST_F(ChangeFeedTest, AWaitInVainTellsHowFarTheFeedHasCome) {
  std::future<Answer> idler = Read(idle_, Newest(), 300);
  (void)books_.MakeDirectory(busy_, "new");
  const v1::ReadChangesResponse page = idler.get().value();
  EXPECT_EQ(page.changes_size(), 0);
  EXPECT_EQ(page.through(), Newest());
}

TEST_F(ChangeFeedTest, ARevisionOfTheFutureIsRefused) {
  EXPECT_EQ(Read(idle_, Newest() + 1, 20'000).get().error().code(), ErrorCode::kInvalidArgument);
}

TEST_F(ChangeFeedTest, RuleM12AFollowerWaitsUntilTheLeaderShowsTheChange) {
  state_.leads = false;
  const uint64_t before = Newest();
  (void)books_.MakeDirectory(busy_, "new");
  std::atomic<int> questions{0};
  feed_.SetLeaderQuery([&](const auto& done) { done(++questions < 3 ? before : before + 1); });
  EXPECT_EQ(Read(busy_, before, 0).get()->changes_size(), 1);
  EXPECT_EQ(questions, 3);
  EXPECT_EQ(Read(busy_, before + 2, 0).get().error().code(), ErrorCode::kInvalidArgument);
}

TEST_F(ChangeFeedTest, RuleM12AFollowerWithoutALeaderDoesNotPassForAQuietCluster) {
  state_.leads = false;
  EXPECT_EQ(Read(idle_, Newest(), 0).get().error().code(), ErrorCode::kUnavailable);
}

}  // namespace
}  // namespace cairn::testing
