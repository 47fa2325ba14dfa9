#include "metaserver/api/admin/books_admin.h"

#include <thread>

#include "metaserver/leader/accounting/accounting_task.h"
#include "metaserver/machine/usage/readiness.h"
#include "tests/metaserver/api/metadata/service_test.h"
#include "tests/metaserver/machine/apply/served_books.h"

namespace cairn::testing {
namespace {

class BooksAdminTest : public ::testing::Test {
 protected:
  BooksAdminTest() {
    admin_.Register(dispatcher_);
    tasks_.Follow(books_.state());
  }

  template <typename Response>
  Result<Response> Ask(v1::Method method, const google::protobuf::MessageLite& request) {
    const auto call = std::make_shared<RecordedCall>(request.SerializeAsString(), PeerIdentity());
    dispatcher_.Dispatch(method, call);
    return call->Answer<Response>();
  }
  void Finalize() { ASSERT_EQ(books_.state().ProposeAndWait(UpgradeTo())->code(), 0u); }
  v1::StateRecord State() { return LoadState(*books_.state().View()).value(); }

  ManualClock clock_;
  TaskScheduler tasks_{clock_};
  ServedBooks books_{kBooksClusterVersion - 1};  // Both tests begin before the upgrade.
  AccountingTask accounting_{books_.state(), tasks_};
  BooksAdmin admin_{books_.state()};
  Dispatcher dispatcher_;
};

TEST_F(BooksAdminTest, OneTickAfterTheUpgradeCountsAllInSmallSteps) {
  for (int i = 0; i < 600; ++i) (void)books_.MakeDirectory(kRootInode.value, std::to_string(i));
  tasks_.RunNow("accounting");
  EXPECT_FALSE(State().has_books());
  Finalize();
  const uint64_t entries = State().applied_index();
  tasks_.RunNow("accounting");
  EXPECT_TRUE(CheckHasSums(State()).ok());
  tasks_.RunNow("accounting");
  EXPECT_EQ(State().applied_index() - entries, 3u);

  v1::CheckSumsRequest request;
  v1::CheckSumsResponse check;
  while (!check.done()) {
    check = Ask<v1::CheckSumsResponse>(v1::ADMIN_CHECK_SUMS, request).value();
    request.set_check(check.check());
    std::this_thread::yield();
  }
  EXPECT_EQ(check.checked_inodes(), 601u);
  EXPECT_EQ(check.wrong_sums(), 0u);
}

TEST_F(BooksAdminTest, ASmallerLimitCutsTheFeedAndATinyOneIsRefused) {
  v1::SetFeedRequest set;
  set.set_limit_bytes(1u << 20);
  EXPECT_EQ(Ask<v1::FeedStatus>(v1::ADMIN_SET_FEED, set).error().code(), Code::kNotSupported);
  Finalize();
  tasks_.RunNow("accounting");
  uint64_t deepest = kRootInode.value;
  while (State().books().feed_bytes() < (3u << 20)) {
    deepest = books_.MakeDirectory(deepest, std::string(255, 'x'));
  }
  EXPECT_EQ(Ask<v1::FeedStatus>(v1::ADMIN_SET_FEED, set)->limit_bytes(), 1u << 20);
  tasks_.RunNow("accounting");
  EXPECT_LE(State().books().feed_bytes(), 1u << 20);
  set.set_limit_bytes(1000);
  EXPECT_EQ(Ask<v1::FeedStatus>(v1::ADMIN_SET_FEED, set).error().code(), Code::kInvalidArgument);
}

}  // namespace
}  // namespace cairn::testing
