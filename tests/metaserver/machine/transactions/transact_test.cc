// The conditions and the steps on names, and what a transaction leaves in the books.
#include <sys/stat.h>

#include "metaserver/machine/feed/feed_reader.h"
#include "namespace/quota_id.h"
#include "tests/metaserver/machine/transactions/transaction_test.h"

namespace cairn::testing {
namespace {

using TransactTest = TransactionTest;

v1::Step Symlink(const std::string& target, const std::string& path) {
  v1::Step step = Do(v1::Step::SYMLINK, path);
  step.set_data(target);
  return step;
}

TEST_F(TransactTest, EachStepSeesThoseBeforeItAndAllAreOneEntryOfTheLog) {
  const size_t before = CountEntries();
  Run({Mkdir("d"), Put("d/a", "1"), Put("d/b", "2"), From(v1::Step::LINK, "d/a", "l"),
       From(v1::Step::RENAME, "d/b", "b"), Symlink("d", "current"), Mkdir("e")});
  EXPECT_EQ(CountEntries(), before + 1);
  EXPECT_EQ(InodeAt("l"), InodeAt("d/a"));
  EXPECT_EQ(Read("current"), "d");
  Run({From(v1::Step::EXCHANGE, "l", "b"), Remove("d/a"), Remove("e"), Symlink("x", "current")});
  EXPECT_EQ(Read("l") + Read("b") + Read("current"), "21x");
  Run({From(v1::Step::PUT, "l", "b")});
  EXPECT_EQ(Read("b"), "2");
  EXPECT_FALSE(Exists("l") || Exists("e") || Exists("d/a"));
  EXPECT_EQ(CountEntries(), before + 3);
}

TEST_F(TransactTest, TheFeedHasAllOfATransactionAtItsRevision) {
  Run({Mkdir("d"), Put("d/a"), Put("b"), Symlink("d", "s"), From(v1::Step::LINK, "b", "l")});
  const auto last = Transact(RequestOf({Put("b", "2"), From(v1::Step::EXCHANGE, "d", "s"),
                                        From(v1::Step::PUT, "s/a", "l"), Sequential("s/")}));
  v1::ReadChangesRequest request;
  request.set_inode(kRootInode.value);
  request.set_after(0);
  const auto feed = ReadFeed(*group_->View(), request).value();
  PathTree tree;
  for (const v1::Change& change : feed.changes()) EXPECT_TRUE(Replay(change, tree));
  EXPECT_EQ(tree, BooksWalk::FindPaths(*group_->View()));
  EXPECT_EQ(feed.through(), last.value().revision());
}

TEST_F(TransactTest, AStepThatFailsUndoesTheOthersAndIsNamed) {
  Run({Put("a", "old")});
  const auto failed = Transact(RequestOf({Put("a", "new"), Mkdir("d"), Remove("none")}));
  ASSERT_EQ(CodeOf(failed), Code::kNotFound);
  EXPECT_THAT(failed.error().message(), HasSubstr("step 3 (remove none)"));
  EXPECT_EQ(Read("a"), "old");
  EXPECT_FALSE(Exists("d"));
}

TEST_F(TransactTest, RuleT3AConditionThatFailsIsAnAnswer) {
  const std::string tag = Run({Put("a", "1")}).tag();
  const Conditions all = {If(v1::Condition::EXISTS, "a"), If(v1::Condition::ABSENT, "no/b"),
                          IfTag("a", tag)};
  EXPECT_TRUE(Transact(RequestOf({Put("a", "2")}, all)).value().has_succeeded());
  const auto second = Transact(RequestOf({Put("a", "3")}, all)).value();
  EXPECT_FALSE(second.has_succeeded());
  EXPECT_EQ(second.failed_condition(), 2u);
  EXPECT_EQ(Read("a"), "2");
  EXPECT_FALSE(Holds(If(v1::Condition::ABSENT, "a")) || Holds(If(v1::Condition::EXISTS, "b")));
  EXPECT_FALSE(Holds(IfTag("b", tag)) || Holds(IfLocked("a", 1)));
}

TEST_F(TransactTest, StepsRefuseWhatSystemCallsWouldAndFollowNoLink) {
  Run({Mkdir("d"), Put("d/f"), Symlink("d", "s"), From(v1::Step::LINK, "d/f", "l")});
  EXPECT_EQ(Try({Put("s/x")}), Code::kLoop);
  EXPECT_EQ(Try({Put("d/f/x")}), Code::kNotDirectory);
  EXPECT_EQ(Try({Put("none/x")}), Code::kNotFound);
  EXPECT_EQ(Try({Put("d")}), Code::kIsDirectory);
  EXPECT_EQ(Try({Mkdir("d")}), Code::kExists);
  EXPECT_EQ(Try({Remove("d")}), Code::kNotEmpty);
  EXPECT_EQ(Try({From(v1::Step::PUT, "l", "x")}), Code::kInvalidArgument);
  EXPECT_EQ(Try({From(v1::Step::EXCHANGE, "l", "x")}), Code::kNotFound);
  v1::TransactRequest request = RequestOf({Put("d/x")});
  request.add_barriers(InodeAt("d"));
  EXPECT_EQ(CodeOf(Transact(request)), Code::kCrossDevice);
}

TEST_F(TransactTest, TheRightsOfTheCallerCountAndAReplacedFileStaysPrivate) {
  v1::Step secret = Put("open/secret", "x");
  secret.set_mode(0600);
  Run({Mkdir("open", 0777), Mkdir("sticky", 01777), Mkdir("shut", 0700), secret, Put("sticky/f")});
  uid_ = 1000;
  EXPECT_FALSE(Run({Get("open/secret")}).has_data());
  EXPECT_EQ(Try({Get("shut/f")}), Code::kAccessDenied);
  EXPECT_EQ(Try({Put("f")}), Code::kAccessDenied);
  EXPECT_EQ(Try({Put("sticky/f")}), Code::kPermission);
  EXPECT_EQ(Try({Do(v1::Step::KEEP, "sticky/f", 1)}), Code::kPermission);
  EXPECT_EQ(Try({From(v1::Step::LINK, "open/secret", "open/l")}), Code::kPermission);
  EXPECT_EQ(Run({Put("open/secret", "y")}).mode(), S_IFREG | 0600u);
  EXPECT_EQ(Run({Put("open/new")}).mode(), S_IFREG | 0644u);
}

TEST_F(TransactTest, SequentialNamesRise) {
  std::vector<std::string> names;
  for (int i = 0; i < 3; ++i) {
    const auto response = Transact(RequestOf({Sequential("n-"), Sequential("n-")})).value();
    for (const v1::StepResult& result : response.results()) names.push_back(result.name());
    Run({Remove(names.back())});
  }
  EXPECT_EQ(std::ranges::adjacent_find(names, std::greater_equal()), names.end());
  EXPECT_EQ(names.at(5).size(), 22u);
}

TEST_F(TransactTest, SequentialNamesRisePastThoseThatAreTaken) {
  const uint64_t start = std::stoull(Run({Sequential("n-")}).name().substr(2));
  Run({Mkdir("d")});
  // Each file adds two revisions, so these names are the next ones after the loop.
  for (uint64_t n = 0; n < 40; ++n) Run({Put(fmt::format("d/{:020}", start + 70 + n))});
  std::vector<std::string> names{fmt::format("{:020}", start + 109)};
  for (int i = 0; i < 30; ++i) {
    const auto response = Transact(RequestOf({Sequential("d/"), Sequential("d/")}));
    ASSERT_EQ(CodeOf(response), Code::kOk);
    for (const v1::StepResult& result : response->results()) names.push_back(result.name());
  }
  EXPECT_EQ(std::ranges::adjacent_find(names, std::greater_equal()), names.end());
}

TEST_F(TransactTest, AQuotaRefusesTheWholeAndAllowsAReplacement) {
  Run({Mkdir("d"), Put("d/a")});
  v1::Command command;
  command.mutable_set_quota()->set_quota(QuotaId::OfDirectory(InodeId(InodeAt("d"))).value);
  command.mutable_set_quota()->mutable_change()->set_inodes(3);
  Commit(command);
  EXPECT_EQ(Try({Put("d/b"), Put("d/c"), Put("d/e")}), Code::kQuotaExceeded);
  EXPECT_FALSE(Exists("d/b"));
  EXPECT_EQ(Try({Put("d/b")}), Code::kOk);
  EXPECT_EQ(Try({Put("d/a", "again")}), Code::kOk);
}

TEST_F(TransactTest, RuleT6TokensRiseAndEndWithTheirSession) {
  Run({Put("lock")});
  const auto token_of = [&](uint64_t owner) {
    v1::TestLockRequest request;
    request.set_session(session_);
    request.set_inode(InodeAt("lock"));
    request.set_owner(owner);
    request.set_wants_token(true);
    return Ask<v1::TestLockResponse>(v1::METADATA_TEST_LOCK, request).value().token();
  };
  ASSERT_TRUE(Flock("lock", v1::LOCK_EXCLUSIVE, 1));
  const uint64_t first = token_of(1);
  EXPECT_TRUE(Holds(IfLocked("lock", first)));
  ASSERT_TRUE(Flock("lock", v1::LOCK_NONE, 1));
  ChangeLeader();
  ASSERT_TRUE(Flock("lock", v1::LOCK_EXCLUSIVE, 2));
  const uint64_t second = token_of(2);
  EXPECT_GT(second, first);
  EXPECT_EQ(token_of(1), 0u);
  EXPECT_FALSE(Holds(IfLocked("lock", first), {Put("x")}));
  Evict(std::exchange(session_, OpenSession("next")));
  EXPECT_FALSE(Holds(IfLocked("lock", second), {Put("x")}));
}

}  // namespace
}  // namespace cairn::testing
