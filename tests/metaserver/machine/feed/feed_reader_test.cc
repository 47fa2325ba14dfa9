#include "metaserver/machine/feed/feed_reader.h"

#include <cstdio>
#include <random>
#include <string>

#include "metaserver/machine/feed/feed_writer.h"
#include "tests/metaserver/machine/apply/books_test.h"

namespace cairn::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class FeedTest : public BooksTest {
 protected:
  FeedTest() {
    for (const char* path : {"/in", "/in/sub", "/out"}) {
      CAIRN_REQUIRE(fs_.MakeDirectory(path) == Code::kOk);
    }
    Watch("/in");
  }
};

TEST_F(FeedTest, PathsAreThoseOfTheTimeAndBelowTheDirectory) {
  ASSERT_EQ(fs_.MakeFile("/in/sub/f"), Code::kOk);
  ASSERT_EQ(fs_.MakeFile("/out/f"), Code::kOk);
  ASSERT_EQ(fs_.Rename("/in/sub", "/in/new"), Code::kOk);
  ASSERT_EQ(fs_.Chmod("/in/new/f", 0600), Code::kOk);
  ASSERT_EQ(fs_.Rename("/out/f", "/in/g"), Code::kOk);
  ASSERT_EQ(fs_.Rename("/in/new", "/out/new"), Code::kOk);
  EXPECT_THAT(Told(), ElementsAre("created sub/f", "renamed sub new", "changed new/f", "created g",
                                  "removed new"));
}

TEST_F(FeedTest, AChangeOfAFileIsToldUnderEachOfItsNames) {
  ASSERT_EQ(fs_.MakeFile("/out/f"), Code::kOk);
  ASSERT_EQ(fs_.Link("/out/f", "/in/link"), Code::kOk);
  ASSERT_EQ(fs_.Truncate("/out/f", 5), Code::kOk);
  EXPECT_THAT(Told(), ElementsAre("created link", "modified link"));
}

TEST_F(FeedTest, AFileIsWrittenWhenItsLastWriterIsDoneAndAbandonedWhenOneIsGone) {
  const uint64_t first = fs_.OpenSession("first");
  const uint64_t second = fs_.OpenSession("second");
  fs_.InSession(first);
  ASSERT_EQ(fs_.MakeFile("/in/f"), Code::kOk);
  ASSERT_EQ(fs_.MakeFile("/in/g"), Code::kOk);
  fs_.InSession(second);
  ASSERT_EQ(fs_.BeginWriting("/in/f"), Code::kOk);
  ASSERT_EQ(fs_.EndExtend("/in/f"), Code::kOk);
  EXPECT_THAT(Told(), ElementsAre("created f", "created g"));
  fs_.InSession(first);
  ASSERT_EQ(fs_.CommitLast("/in/f", 10, {{0, 1}}, 0), Code::kOk);
  ASSERT_EQ(fs_.CloseSession(first), Code::kOk);
  EXPECT_THAT(Told(), ElementsAre("written f", "abandoned g"));
}

TEST_F(FeedTest, TheWatchFollowsItsDirectoryAndEndsAfterIt) {
  ASSERT_EQ(fs_.Rename("/in", "/out/in"), Code::kOk);
  ASSERT_EQ(fs_.RemoveDirectory("/out/in/sub"), Code::kOk);
  ASSERT_EQ(fs_.MakeDirectory("/other"), Code::kOk);
  ASSERT_EQ(fs_.Rename("/other", "/out/in"), Code::kOk);
  EXPECT_THAT(Told(), ElementsAre("renamed .", "removed sub", "removed ."));
  EXPECT_EQ(Refusal(), Code::kNotFound);
}

TEST_F(FeedTest, RuleM13AUserSeesOnlyNamesThatItCouldListThenAndCanNow) {
  Watch("/in", User(7, 7));
  ASSERT_EQ(fs_.Chmod("/in/sub", 0711), Code::kOk);
  ASSERT_EQ(fs_.MakeDirectory("/in/sub/secret"), Code::kOk);
  ASSERT_EQ(fs_.MakeFile("/in/sub/secret/f"), Code::kOk);
  ASSERT_EQ(fs_.Rename("/in/sub/secret/f", "/in/f"), Code::kOk);
  ASSERT_EQ(fs_.Chmod("/in/sub", 0755), Code::kOk);
  EXPECT_THAT(Told(), ElementsAre("changed sub", "created f", "changed sub"));
  ASSERT_EQ(fs_.MakeFile("/in/sub/early"), Code::kOk);
  ASSERT_EQ(fs_.Chmod("/in/sub", 0700), Code::kOk);
  EXPECT_THAT(Told(), ElementsAre("changed sub"));
  ASSERT_EQ(fs_.Chmod("/in", 0700), Code::kOk);
  EXPECT_EQ(Refusal(), Code::kAccessDenied);
}

TEST_F(FeedTest, RuleM13ADirectoryDoesNotTellWhatItHeldInAPrivatePlace) {
  ASSERT_EQ(fs_.Chmod("/in", 0700), Code::kOk);
  Watch("/in/sub", User(7, 7));
  const uint64_t began = request_.after();
  const auto all = [&](FeedScope scope) {
    scope_ = scope;
    request_.set_after(began);
    return Told();
  };
  ASSERT_EQ(fs_.MakeFile("/in/sub/private"), Code::kOk);
  EXPECT_THAT(all({}), ElementsAre("created private")) << "as through a bind mount";
  EXPECT_THAT(all({.is_vouched = false}), IsEmpty());
  ASSERT_EQ(fs_.Rename("/in/sub", "/out/sub"), Code::kOk);
  ASSERT_EQ(fs_.MakeFile("/out/sub/public"), Code::kOk);
  EXPECT_THAT(all({}), ElementsAre("renamed .", "created public"));
  request_.clear_caller();
  EXPECT_THAT(all({.top = fs_.Resolve("/out")}), ElementsAre("renamed .", "created public"));
}

TEST_F(FeedTest, EachCommitOfAFileThatIsStillWrittenIsTold) {
  const uint64_t holder = fs_.OpenSession("holder");
  const uint64_t visitor = fs_.OpenSession("visitor");
  fs_.InSession(holder);
  ASSERT_EQ(fs_.MakeFile("/in/f"), Code::kOk);
  fs_.InSession(visitor);
  ASSERT_EQ(fs_.BeginWriting("/in/f"), Code::kOk);
  v1::Command command;
  v1::CommitWriteRequest& commit = *command.mutable_commit_write();
  commit.set_inode(fs_.Resolve("/in/f").value);
  commit.mutable_modify_time()->set_seconds(1);
  ASSERT_EQ(fs_.Run(command), Code::kOk);
  commit.set_last(true);
  commit.mutable_id()->set_sequence(100);
  for (const uint64_t session : {visitor, holder}) {
    commit.mutable_id()->set_session(session);
    ASSERT_EQ(fs_.Run(command), Code::kOk);
  }
  EXPECT_THAT(Told(), ElementsAre("created f", "modified f", "modified f", "written f"));
}

TEST_F(FeedTest, RuleM12AReaderThatComesTooLateIsToldSoAndAnotherOneLosesNothing) {
  constexpr uint64_t kLimit = 2000;
  v1::KeepBooksCommand keep;
  keep.set_feed_limit(kLimit);
  fs_.Keep(keep);
  const uint64_t began = request_.after();
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(fs_.MakeFile(fmt::format("/in/{}", i)), Code::kOk);
    ASSERT_THAT(Told(), ElementsAre(fmt::format("created {}", i)));
    ASSERT_LE(fs_.State().books().feed_bytes(), kLimit);
  }
  const uint64_t floor = fs_.State().books().feed_floor();
  request_.set_after(floor);
  EXPECT_EQ(Told().size(), fs_.Revision() - floor);
  for (const uint64_t late : {began, floor - 1}) {
    request_.set_after(late);
    EXPECT_EQ(Refusal(), Code::kRange);
  }
}

TEST_F(FeedTest, RuleM12AMissingBlockIsAnErrorAndARevisionOfAnotherClusterToo) {
  for (const char* path : {"/in/a", "/in/b", "/in/c"}) ASSERT_EQ(fs_.MakeFile(path), Code::kOk);
  RequireOk(fs_.store().Write({{schema::FeedKey(fs_.Revision() - 1), std::nullopt}}, false));
  EXPECT_EQ(Refusal(), Code::kCorruption);
  request_.set_cluster_id("another");
  EXPECT_EQ(Refusal(), Code::kWrongCluster);
}

TEST_F(FeedTest, ARestoreLeavesNoOldRevisionValid) {
  v1::Books books = fs_.State().books();
  v1::Time time;
  time.set_seconds(1000);
  RestartFeed(time, books);
  EXPECT_EQ(books.feed_floor(), 1'000'000'000u);
  EXPECT_EQ(books.revision(), books.feed_floor());
}

TEST_F(FeedTest, OnlySomeKindsAreToldIfAskedFor) {
  request_.add_only(v1::CHANGE_REMOVED);
  ASSERT_EQ(fs_.MakeFile("/in/f"), Code::kOk);
  EXPECT_THAT(Told(), IsEmpty());
  ASSERT_EQ(fs_.Unlink("/in/f"), Code::kOk);
  EXPECT_THAT(Told(), ElementsAre("removed f"));
}

TEST_F(FeedTest, ADamagedBlockEndsTheReadingInAnyCase) {
  constexpr uint64_t kSeed = 45;
  std::printf("seed %lu\n", kSeed);
  std::mt19937_64 random(kSeed);
  ASSERT_EQ(fs_.MakeFile("/in/sub/f"), Code::kOk);
  const std::string key = schema::FeedKey(fs_.Revision());
  const std::string block = ValueOf(fs_.store().View()->Get(key)).value_or("");
  for (int i = 0; i < 2000; ++i) {
    std::string damaged = block;
    damaged[random() % damaged.size()] = static_cast<char>(random() % 8);
    RequireOk(fs_.store().Write({{key, damaged}}, /*sync=*/false));
    EXPECT_THAT(Refusal(), ::testing::AnyOf(Code::kOk, Code::kCorruption));
  }
}

}  // namespace
}  // namespace cairn::testing
