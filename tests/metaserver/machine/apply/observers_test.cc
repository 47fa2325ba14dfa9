#include "metaserver/machine/apply/observers.h"

#include <cstdio>
#include <cstdlib>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/machine/usage/readiness.h"
#include "namespace/operations/parents.h"
#include "tests/metaserver/machine/apply/books_test.h"

namespace cairn::testing {
namespace {

// Makes random changes, while the cluster is upgraded and counted.
class RandomBooks {
 public:
  explicit RandomBooks(uint64_t seed) : random_(seed), session_(fs_.OpenSession("first")) {}

  void Run() {
    for (uint64_t steps = random_() % 60; steps > 0; --steps) Change();
    fs_.Finalize();
    for (int step = 0; step < 150 && !::testing::Test::HasFailure(); ++step) {
      const uint64_t choice = random_() % 100;
      if (choice < 30) fs_.Count(static_cast<uint32_t>(random_() % 8));
      if (choice == 30) Recount();
      Change();
      if (CheckHasSums(fs_.State()).ok()) {
        ASSERT_EQ(fs_.Fault(), "");
      }
      if (CheckHasFeed(fs_.State()).ok()) FollowFeed();
    }
    fs_.Count(UINT32_MAX);
    ASSERT_EQ(fs_.Fault(), "");
  }

 private:
  void Recount() {
    v1::KeepBooksCommand keep;
    keep.set_recount(true);
    fs_.Keep(keep);
  }

  PathTree Walk() {
    PathTree tree;
    directories_ = {""};
    for (size_t i = 0; i < directories_.size(); ++i) {
      for (const std::string& name : fs_.List(directories_[i] + "/")) {
        const std::string path = directories_[i] + "/" + name;
        const v1::Attributes attributes = fs_.Stat(path);
        tree[path] = attributes.inode();
        if (S_ISDIR(attributes.mode())) directories_.push_back(path);
      }
    }
    return tree;
  }

  void FollowFeed() {
    if (!request_.has_after()) rebuilt_ = Walk();
    request_.set_inode(kRootInode.value);
    const v1::ReadChangesResponse page = ValueOf(ReadFeed(*fs_.store().View(), request_));
    request_.set_after(page.through());
    for (const v1::Change& change : page.changes()) ASSERT_TRUE(Replay(change, rebuilt_));
    ASSERT_EQ(rebuilt_, Walk());
  }

  // Many of these fail, which must change nothing.
  void Change() {
    const PathTree tree = Walk();
    const auto any = [&](size_t count) { return static_cast<uint32_t>(random_() % count); };
    const std::string fresh = directories_[any(directories_.size())] + "/" + "abc"[any(3)];
    const std::string old = tree.empty() ? fresh : std::next(tree.begin(), any(tree.size()))->first;
    fs_.InSession(session_);
    fs_.HeldBy(any(3) == 0 ? std::vector{session_} : std::vector<uint64_t>());
    switch (tree.empty() ? 0 : any(13)) {
      case 0:
        return (void)fs_.MakeDirectory(fresh);
      case 1:
        return (void)fs_.MakeFile(fresh);
      case 2:
        return (void)fs_.MakeSymlink(fresh, "target");
      case 3:
        return (void)fs_.Link(old, fresh);
      case 4:
        return (void)fs_.Unlink(old);
      case 5:
        return (void)fs_.RemoveDirectory(old);
      case 6:
        return (void)fs_.Rename(old, fresh);
      case 7:
        return (void)fs_.Rename(old, fresh, RENAME_EXCHANGE);
      case 8:
        return (void)fs_.Chown(old, any(3), any(3));
      case 9:
        return (void)fs_.Truncate(old, any(3u << 20));
      case 10:
        return (void)fs_.CommitInline(old, std::string(any(100), 'x'), 0);
      case 11:
        return (void)fs_.CommitLast(old, any(3u << 20), {{any(2), 1}},
                                    fs_.Inode(old).file().generation());
      default:
        (void)fs_.CloseSession(session_);
        session_ = fs_.OpenSession(std::to_string(random_()));
    }
  }

  BooksNamespace fs_{kBooksClusterVersion - 1};  // The initial scan of an upgrade is under test.
  std::mt19937_64 random_;
  uint64_t session_;
  std::vector<std::string> directories_;
  v1::ReadChangesRequest request_;
  PathTree rebuilt_;
};

TEST(CommandObservers, RuleM11SumsEqualAWalkAndTheFeedRebuildsTheTree) {
  const char* const seed = std::getenv("CAIRN_SEED");
  const char* const seeds = std::getenv("CAIRN_SEEDS");
  const uint64_t first = seed == nullptr ? 1 : std::strtoull(seed, nullptr, 10);
  const uint64_t count = seeds == nullptr ? 10 : std::strtoull(seeds, nullptr, 10);
  std::printf("%lu seeds from %lu\n", count, first);
  for (uint64_t each = first; each < first + count && !HasFailure(); ++each) {
    SCOPED_TRACE(fmt::format("CAIRN_SEED={}", each));
    RandomBooks(each).Run();
  }
}

TEST(CommandObservers, WritesNothingBeforeTheUpgradeAndTellsHowFarTheCountIs) {
  BooksNamespace fs(kBooksClusterVersion - 1);
  for (const char* path : {"/a", "/b", "/c"}) ASSERT_EQ(fs.MakeFile(path), Code::kOk);
  EXPECT_EQ(fs.Inode("/a").name(), "");
  EXPECT_THAT(CheckHasSums(fs.State()).message(), ::testing::HasSubstr("upgrade finalize"));
  const uint64_t version = fs.Stat("/a").version();
  fs.Finalize();
  fs.Count(2);
  EXPECT_THAT(CheckHasFeed(fs.State()).message(), ::testing::HasSubstr("50 % done"));
  fs.Count(2);
  EXPECT_TRUE(CheckHasFeed(fs.State()).ok());
  EXPECT_THAT(CheckHasSums(fs.State()).message(), ::testing::HasSubstr("50 % done"));
  fs.Count(100);
  EXPECT_EQ(fs.Fault(), "");
  EXPECT_EQ(fs.Stat("/a").version(), version);
}

TEST_F(BooksTest, AFileWithMoreNamesThanItsRowKnowsCountsUntilTheLastIsGone) {
  constexpr int kNames = kMostOtherParents + 5;
  const auto path = [](int number) { return fmt::format("/{}/f", number); };
  for (int i = 0; i < kNames; ++i) {
    ASSERT_EQ(fs_.MakeDirectory(fmt::format("/{}", i)), Code::kOk);
    ASSERT_EQ(i == 0 ? fs_.MakeFile(path(0)) : fs_.Link(path(0), path(i)), Code::kOk);
  }
  for (int i = 0; i < kNames; ++i) {
    ASSERT_EQ(fs_.Unlink(path(i)), Code::kOk);
    ASSERT_EQ(fs_.Fault(), "") << i;
  }
}

TEST_F(BooksTest, WrongSumsAreFoundAndCountedAnew) {
  ASSERT_EQ(fs_.MakeDirectory("/d"), Code::kOk);
  ASSERT_EQ(fs_.MakeFile("/d/f"), Code::kOk);
  const RowChanges damage = {{schema::TreeSumsKey(kRootInode, fs_.Resolve("/d")), "\xff"},
                             {schema::TreeSumsKey(kRootInode, InodeId(99)), "\x08\x01"},
                             {schema::OwnerSumsKey(schema::GroupOwner(0)), std::nullopt}};
  RequireOk(fs_.store().Write(damage, /*sync=*/false));
  EXPECT_EQ(CheckSums(*fs_.store().View())->count, 3u);
  EXPECT_EQ(fs_.Unlink("/d/f"), Code::kOk);
  v1::KeepBooksCommand keep;
  keep.set_recount(true);
  fs_.Keep(keep);
  fs_.Count(100);
  EXPECT_EQ(fs_.Fault(), "");
}

}  // namespace
}  // namespace cairn::testing
