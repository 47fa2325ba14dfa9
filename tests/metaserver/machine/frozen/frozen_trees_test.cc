// Freezing and thawing, and the reads that take no leases.
#include "metaserver/machine/frozen/frozen_trees.h"

#include "metaserver/leader/transactions/leader_query.h"
#include "tests/metaserver/machine/transactions/transaction_test.h"

namespace cairn::testing {
namespace {

class FrozenTreesTest : public TransactionTest {
 protected:
  FrozenTreesTest() {
    Run({Mkdir("t"), Mkdir("t/d"), Put("t/d/f", "old"), Put("t/g"), Put("free"),
         From(v1::Step::LINK, "t/g", "link")});
  }

  static v1::Step Freeze(uint32_t notice = 10) { return Do(v1::Step::FREEZE, "t", notice); }
  static v1::Step Thaw() { return Do(v1::Step::THAW, "t"); }
  // Returns how long changes are refused from now on, up to a minute.
  Duration TimeFrozen() {
    group_->Tend();
    Duration time = 0s;
    for (; Try({Put("t/new")}) == Code::kPermission && time < 60s; time += 1s) RunFor(1s);
    return time;
  }
  v1::ConfirmResponse Confirm() {
    v1::ConfirmRequest request;
    request.add_tops(InodeAt("t"));
    return Ask<v1::ConfirmResponse>(v1::METADATA_CONFIRM, request).value();
  }
  v1::PeekRequest PeekOf(const std::string& directory, const std::string& name) {
    v1::PeekRequest request;
    request.set_inode(InodeAt(directory));
    request.set_name(name);
    request.set_wants_contents(true);
    request.mutable_caller()->set_uid(uid_);
    return request;
  }
  Result<v1::PeekResponse> Peek(const v1::PeekRequest& request) {
    return Ask<v1::PeekResponse>(v1::METADATA_PEEK, request);
  }
};

TEST_F(FrozenTreesTest, ALinkToAnotherUsersFileThatRacesWithAFreezeIsNoticed) {
  v1::Step shared = Mkdir("shared");
  v1::Step file = Put("shared/foreign");
  shared.set_mode(0777);
  file.set_mode(0666);
  Run({shared, file});
  uid_ = 7;
  Run({Mkdir("shared/own"), Mkdir("shared/own/d")});
  const CallPtr link = Begin(
      v1::FILES_TRANSACT, RequestOf({From(v1::Step::LINK, "shared/foreign", "shared/own/d/link")}));
  EXPECT_EQ(Try({Do(v1::Step::FREEZE, "shared/own", 10)}), Code::kPermission);
  EXPECT_TRUE(AnswerTo(link));
}

TEST_F(FrozenTreesTest, RuleF1NoStepChangesAFrozenTreeNotEvenThroughAHardLink) {
  EXPECT_TRUE(Run({Freeze()}).is_frozen());
  for (const v1::Step& step :
       {Put("t/new"), Put("t/d/f"), Mkdir("t/d/e"), Remove("t/d/f"), Remove("link"), Put("link"),
        From(v1::Step::LINK, "t/d/f", "out"), From(v1::Step::RENAME, "t/d", "out"),
        From(v1::Step::RENAME, "free", "t/in"), From(v1::Step::RENAME, "link", "out"),
        From(v1::Step::EXCHANGE, "free", "t/g"), Do(v1::Step::KEEP, "t/d/f", 1),
        Do(v1::Step::MAKE_QUEUE, "t/d"), Do(v1::Step::FREEZE, "t/d", 1)}) {
    EXPECT_EQ(Try({step}), Code::kPermission) << step.ShortDebugString();
  }
  EXPECT_EQ(Try({Put("free"), From(v1::Step::RENAME, "t", "renamed")}), Code::kOk);
  EXPECT_EQ(Read("renamed/d/f"), "old");
}

TEST_F(FrozenTreesTest, RuleF1NoRequestOfAMountDoesEither) {
  Run({Freeze()});
  for (const char* path : {"t", "t/d", "t/d/f", "link"}) {
    v1::SetAttributesRequest chmod;
    chmod.set_inode(InodeAt(path));
    chmod.set_mode(0700);
    EXPECT_EQ(CodeOf(v1::METADATA_SET_ATTRIBUTES, chmod), Code::kPermission) << path;
    v1::SetXattrRequest xattr;
    xattr.set_inode(InodeAt(path));
    xattr.set_name("user.a");
    EXPECT_EQ(CodeOf(v1::METADATA_SET_XATTR, xattr), Code::kPermission) << path;
  }
  for (const int flags : {O_WRONLY, O_RDONLY | O_TRUNC, O_RDONLY}) {
    const Code wanted = flags == O_RDONLY ? Code::kOk : Code::kPermission;
    v1::OpenRequest open;
    *open.mutable_id() = NextId(session_);
    open.set_inode(InodeAt("t/d/f"));
    open.set_flags(flags);
    EXPECT_EQ(CodeOf(v1::METADATA_OPEN, open), wanted) << flags;
    v1::CreateRequest create;
    *create.mutable_id() = NextId(session_);
    create.set_parent(InodeAt("t/d"));
    create.set_name("f");
    create.set_flags(flags);
    EXPECT_EQ(CodeOf(v1::METADATA_CREATE, create), wanted) << flags;
  }
  EXPECT_EQ(BeginWriting(InodeAt("link"), session_), Code::kPermission);
  EXPECT_TRUE(Flock("t/g", v1::LOCK_EXCLUSIVE));
}

TEST_F(FrozenTreesTest, RuleF1ADelegationEndsFirstAndNoneIsGivenAfterwards) {
  const uint64_t mount = OpenSession("mount", /*leases=*/true);
  const uint64_t id = Acquire("t/d", mount).first_inode();
  const CallPtr freeze = Send(v1::FILES_TRANSACT, RequestOf({Freeze()}));
  EXPECT_FALSE(freeze->answered());
  ASSERT_EQ(ReturnWith("t/d", "queued", id, mount), Code::kOk);
  AnswerRecalls(mount);
  EXPECT_TRUE(AnswerTo(freeze).value().has_succeeded());
  EXPECT_EQ(Acquire("t/d", mount).granted_size(), 0);
}

TEST_F(FrozenTreesTest, RuleF1WhatIsBeingWrittenCannotBeFrozen) {
  const uint64_t inode = Create("t/d", "busy", session_);
  const auto refused = Transact(RequestOf({Freeze()}));
  ASSERT_EQ(CodeOf(refused), Code::kTextBusy);
  EXPECT_THAT(refused.error().message(), HasSubstr("busy in the tree is being written"));
  ASSERT_EQ(CommitWrite(inode, session_, /*last=*/true), Code::kOk);
  EXPECT_EQ(Try({Freeze()}), Code::kOk);
}

TEST_F(FrozenTreesTest, RuleF1ATimeToLiveEndsWithoutItsFile) {
  Run({Do(v1::Step::KEEP, "t/d/f", 1), Freeze()});
  RunFor(40s);
  EXPECT_TRUE(Exists("t/d/f"));
  EXPECT_EQ(LoadState(*group_->View())->books().life_count(), 0u);
}

TEST_F(FrozenTreesTest, OnlyTheOwnerFreezesAndThawsAndTheNoticeOnlyGrows) {
  uid_ = 1000;
  EXPECT_EQ(Try({Freeze()}), Code::kPermission);
  uid_ = 0;
  EXPECT_EQ(Try({Thaw()}), Code::kInvalidArgument);
  Run({Freeze()});
  EXPECT_EQ(Try({Freeze(9)}), Code::kInvalidArgument);
  uid_ = 1000;
  EXPECT_EQ(Try({Thaw()}), Code::kPermission);
}

TEST_F(FrozenTreesTest, RuleF2AThawEndsThePromisesAndOutlastsThem) {
  Run({Freeze()});
  const v1::FrozenTree promise = Confirm().promises(0);
  EXPECT_EQ(promise.notice_seconds(), 10u);
  EXPECT_TRUE(Run({Thaw()}).is_thawing());
  EXPECT_EQ(Confirm().promises_size(), 0);
  EXPECT_EQ(TimeFrozen(), 15s);
  Run({Freeze()});
  EXPECT_GT(Confirm().promises(0).serial(), promise.serial());
}

TEST_F(FrozenTreesTest, RuleF2NeitherANewLeaderNorTheWallClockShortensAThaw) {
  Run({Freeze(), Thaw()});
  RunFor(14s);
  ChangeLeader();
  group_->clock().Step(1h);
  EXPECT_EQ(TimeFrozen(), 15s);
}

TEST_F(FrozenTreesTest, RuleF2FreezingAgainCancelsAThaw) {
  Run({Freeze(), Thaw()});
  RunFor(14s);
  Run({Freeze()});
  EXPECT_EQ(TimeFrozen(), 60s);
}

TEST_F(FrozenTreesTest, AFollowerWithoutALeaderShowsWhatIsFrozenAndNothingElse) {
  Run({Freeze()});
  const uint64_t serial = Confirm().promises(0).serial();
  asks_follower_ = true;
  EXPECT_EQ(CodeOf(v1::METADATA_CONFIRM, v1::ConfirmRequest()), Code::kNotLeader);
  group_->CatchUp();
  group_->Depose();
  const v1::PeekResponse peeked = Peek(PeekOf("t/d", "f")).value();
  EXPECT_EQ(peeked.child().file().inline_data(), "old");
  EXPECT_EQ(peeked.trees(0).serial(), serial);
  EXPECT_FALSE(Peek(PeekOf("t/d", "none")).value().has_child());
  EXPECT_FALSE(Peek(PeekOf("", "free")).value().has_entry());
  v1::PeekRequest list = PeekOf("t", "");
  list.mutable_listing()->set_limit(10);
  EXPECT_EQ(Peek(list).value().listing().entries_size(), 2);
}

TEST_F(FrozenTreesTest, APeekShowsOnlyWhatTheCallerMayRead) {
  v1::Step secret = Put("t/secret", "x");
  secret.set_mode(0600);
  Run({secret, Mkdir("t/shut", 0700), Freeze()});
  uid_ = 1000;
  EXPECT_EQ(Peek(PeekOf("t", "secret")).value().child().file().inline_data(), "");
  EXPECT_EQ(Peek(PeekOf("t/shut", "f")).value().refusal().code(),
            static_cast<uint32_t>(Code::kAccessDenied));
}

TEST_F(FrozenTreesTest, RuleF3TheAgeOfAFollowerCountsFromTheLastWordThatItHasReached) {
  v1::PeekRequest request = PeekOf("t/d", "f");
  request.set_max_age_ms(5000);
  group_->CatchUp();
  RunFor(1s);
  asks_follower_ = true;
  EXPECT_EQ(Peek(request).value().age_ms(), 0u);
  asks_follower_ = false;
  Run({Put("t/d/f", "new")});
  RunFor(4s);
  asks_follower_ = true;
  EXPECT_EQ(Peek(request).value().age_ms(), 4000u);
  RunFor(2s);
  EXPECT_EQ(CodeOf(Peek(request)), Code::kUnavailable);
  group_->CatchUp();
  const v1::PeekResponse fresh = Peek(request).value();
  EXPECT_EQ(fresh.child().file().inline_data(), "new");
  EXPECT_EQ(fresh.quiet_ms(), 0u);
  request.set_min_index(fresh.index() + 1);
  EXPECT_EQ(CodeOf(Peek(request)), Code::kUnavailable);
}

TEST_F(FrozenTreesTest, RuleF3OnlyALeaderThatServesMountsVouchesForItsOwnIndex) {
  const auto ask = [](ReplicatedState& state, const Status& serves) {
    Result<uint64_t> index = 0;
    const Freshness::LeaderQuery query =
        MakeLeaderQuery(state, [&] { return serves; }, [] { return std::shared_ptr<Channel>(); });
    query([&](const Result<uint64_t>& answer) { index = answer; });
    return index;
  };
  ReplicatedState& leader = *group_->leader().state;
  EXPECT_EQ(ask(leader, OkStatus()).value(), LoadState(*group_->View())->applied_index());
  EXPECT_EQ(CodeOf(ask(leader, {Code::kUnavailable, "it is held back"})), Code::kUnavailable);
  EXPECT_EQ(CodeOf(ask(*group_->follower().state, OkStatus())), Code::kNotLeader);
}

}  // namespace
}  // namespace cairn::testing
