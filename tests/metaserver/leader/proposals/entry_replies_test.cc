#include <sys/stat.h>

#include <algorithm>

#include "tests/common/rounds.h"
#include "tests/metaserver/api/metadata/service_test.h"

namespace cairn::testing {

namespace {

// Two mounts that take leases, and answer recalls only when told to.
class MetadataLeasesTest : public ServiceTest {
 protected:
  using ServiceTest::ServiceTest;

  uint64_t Mount(const std::string& client) {
    v1::OpenSessionRequest request;
    request.set_client_id(client);
    request.set_leases(true);
    return Ask<v1::OpenSessionResponse>(v1::METADATA_OPEN_SESSION, request)->session();
  }
  std::shared_ptr<RecordedCall> Listen(uint64_t session,
                                       const std::vector<v1::RecallAnswer>& answers = {}) {
    v1::ListenRequest request;
    request.set_session(session);
    request.set_wait_ms(1000);
    for (const v1::RecallAnswer& answer : answers) *request.add_answers() = answer;
    return Send(v1::METADATA_LISTEN, request);
  }
  static std::vector<v1::Recall> Recalls(const std::shared_ptr<RecordedCall>& listen) {
    const auto news = listen->Answer<v1::ListenResponse>();
    if (!news) return {};
    return {news->recalls().begin(), news->recalls().end()};
  }
  static v1::RecallAnswer AnswerTo(const v1::Recall& recall, uint64_t size = 0) {
    v1::RecallAnswer answer;
    answer.set_number(recall.number());
    answer.set_size(size);
    return answer;
  }
  Result<v1::EntryResponse> LookupFor(uint64_t session, const std::string& name) {
    v1::LookupRequest request;
    request.set_parent(1);
    request.set_name(name);
    request.set_session(session);
    request.set_may_be_absent(true);
    return Ask<v1::EntryResponse>(v1::METADATA_LOOKUP, request);
  }
  v1::SetAttributesRequest ChmodOf(uint64_t inode, uint64_t session) {
    v1::SetAttributesRequest request;
    *request.mutable_id() = NextId(session);
    request.set_inode(inode);
    request.set_mode(0600);
    return request;
  }

  uint64_t a_ = Mount("a");
  uint64_t b_ = Mount("b");
};

TEST_F(MetadataLeasesTest, AnswersBringLeases) {
  const v1::EntryResponse made = Create("x", a_);
  EXPECT_EQ(made.lease(), v1::LEASE_WRITE);
  ASSERT_EQ(made.also_size(), 1);
  EXPECT_EQ(made.also(0).attributes().inode(), 1u);
  EXPECT_EQ(made.also(0).lease(), v1::LEASE_READ);
  const auto absent = LookupFor(a_, "absent");
  ASSERT_TRUE(absent.has_value());
  EXPECT_FALSE(absent->has_attributes());
  EXPECT_EQ(absent->also(0).lease(), v1::LEASE_READ);
  EXPECT_EQ(CodeOf(Lookup("absent")), Code::kNotFound);  // whoever does not expect that
}

TEST_F(MetadataLeasesTest, AChangeWaitsUntilOthersHaveForgotten) {
  const uint64_t inode = Create("x", a_).attributes().inode();
  ASSERT_EQ(Close(inode, a_), Code::kOk);
  ASSERT_EQ(LookupFor(b_, "x")->lease(), v1::LEASE_READ);
  const auto listen_a = Listen(a_);
  const auto listen_b = Listen(b_);
  const auto chmod = Send(v1::METADATA_SET_ATTRIBUTES, ChmodOf(inode, a_));
  EXPECT_FALSE(chmod->answered());
  EXPECT_TRUE(Recalls(listen_a).empty());
  ASSERT_EQ(Recalls(listen_b).size(), 1u);
  Listen(b_, {AnswerTo(Recalls(listen_b)[0])});
  ASSERT_TRUE(chmod->Answer<v1::EntryResponse>().has_value());
  EXPECT_EQ(LookupFor(b_, "x")->attributes().mode(), S_IFREG | 0600u);
}

TEST_F(MetadataLeasesTest, AnExchangeTellsOfBothItMoved) {
  Create("x", a_);
  const uint64_t other = Create("y", a_).attributes().inode();
  v1::RenameRequest request;
  *request.mutable_id() = NextId(a_);
  request.set_parent(1);
  request.set_name("x");
  request.set_new_parent(1);
  request.set_new_name("y");
  request.set_flags(2);  // RENAME_EXCHANGE
  const auto removed = Ask<v1::RemovedResponse>(v1::METADATA_RENAME, request);
  ASSERT_TRUE(removed.has_value());
  EXPECT_TRUE(std::ranges::any_of(removed->also(), [&](const v1::Witness& witness) {
    return witness.attributes().inode() == other;
  }));
}

TEST_F(MetadataLeasesTest, ARenameRecallsTheInodeThatHasTheNameWhenItsTurnComes) {
  Create("x", b_);
  const uint64_t newer = Create("y", b_).attributes().inode();
  ASSERT_TRUE(LookupFor(a_, "absent").has_value());
  const auto listen = Listen(a_);
  const auto rename = [&](const std::string& from, const std::string& to) {
    v1::RenameRequest request;
    *request.mutable_id() = NextId(b_);
    request.set_parent(1);
    request.set_name(from);
    request.set_new_parent(1);
    request.set_new_name(to);
    return Send(v1::METADATA_RENAME, request);
  };
  // Both wait for the directory, and the first one puts another inode under "x".
  const auto first = rename("y", "x");
  const auto second = rename("x", "z");
  ASSERT_EQ(Recalls(listen).size(), 1u);
  Listen(a_, {AnswerTo(Recalls(listen)[0])});
  const auto removed = second->Answer<v1::RemovedResponse>();
  ASSERT_TRUE(removed.has_value());
  EXPECT_TRUE(std::ranges::any_of(removed->also(), [&](const v1::Witness& witness) {
    return witness.attributes().inode() == newer;
  }));
}

TEST_F(MetadataLeasesTest, AnUnlinkRecallsAFileThatIsCreatedJustAheadOfIt) {
  Create("first", 0);  // The leader has inode ids from then on.
  log_->Hold();
  const auto create = Send(v1::METADATA_CREATE, CreateOf("x", a_));
  const auto unlink = Send(v1::METADATA_UNLINK, UnlinkOf("x", b_));
  log_->Release();
  ASSERT_EQ(create->Answer<v1::EntryResponse>()->lease(), v1::LEASE_WRITE);
  EXPECT_FALSE(unlink->answered());
  const std::vector<v1::Recall> recalls = Recalls(Listen(a_));
  ASSERT_EQ(recalls.size(), 1u);
  EXPECT_EQ(recalls[0].inode(), create->Answer<v1::EntryResponse>()->attributes().inode());
  Listen(a_, {AnswerTo(recalls[0])});
  EXPECT_EQ(CodeOf(unlink->Answer<v1::RemovedResponse>()), Code::kOk);
}

TEST_F(MetadataLeasesTest, NamesAreRecalledWithTheirDirectory) {
  ASSERT_TRUE(LookupFor(b_, "x").has_value());
  const auto listen = Listen(b_);
  const auto create = Send(v1::METADATA_CREATE, CreateOf("x", a_));
  EXPECT_FALSE(create->answered());
  ASSERT_EQ(Recalls(listen).size(), 1u);
  EXPECT_EQ(Recalls(listen)[0].inode(), 1u);
  Listen(b_, {AnswerTo(Recalls(listen)[0])});
  EXPECT_TRUE(create->Answer<v1::EntryResponse>().has_value());
}

TEST_F(MetadataLeasesTest, StatShowsWhatAnotherHasWrittenAndNotTold) {
  Create("x", a_);
  const auto listen = Listen(a_);
  v1::LookupRequest request;
  request.set_parent(1);
  request.set_name("x");
  request.set_session(b_);
  const auto lookup = Send(v1::METADATA_LOOKUP, request);
  ASSERT_EQ(Recalls(listen).size(), 1u);
  EXPECT_EQ(Recalls(listen)[0].keep(), v1::LEASE_WRITE);
  Listen(a_, {AnswerTo(Recalls(listen)[0], 1234)});
  ASSERT_TRUE(lookup->Answer<v1::EntryResponse>().has_value());
  EXPECT_EQ(lookup->Answer<v1::EntryResponse>()->attributes().size(), 1234u);
  EXPECT_EQ(lookup->Answer<v1::EntryResponse>()->lease(), v1::LEASE_NONE);
}

TEST_F(MetadataLeasesTest, AnOpenWaitsForWhatAnotherBuffers) {
  const uint64_t inode = Create("x", a_).attributes().inode();
  const auto listen = Listen(a_);
  v1::OpenRequest request;
  *request.mutable_id() = NextId(b_);
  request.set_inode(inode);
  const auto open = Send(v1::METADATA_OPEN, request);
  EXPECT_FALSE(open->answered());
  Commit(inode, a_, 100);  // the writer flushes
  Listen(a_, {AnswerTo(Recalls(listen).at(0))});
  ASSERT_TRUE(open->Answer<v1::EntryResponse>().has_value());
  EXPECT_EQ(open->Answer<v1::EntryResponse>()->attributes().size(), 100u);
  EXPECT_EQ(open->Answer<v1::EntryResponse>()->lease(), v1::LEASE_READ);
}

TEST_F(MetadataLeasesTest, RuleL1AWriterThatDoesNotAnswerIsFencedFirst) {
  const uint64_t inode = Create("x", a_).attributes().inode();
  Listen(a_);
  const auto chmod = Send(v1::METADATA_SET_ATTRIBUTES, ChmodOf(inode, b_));
  clock_.Advance(timing::kRecall);
  service_->keeper().TendLeases(0);
  EXPECT_FALSE(chmod->answered());
  EXPECT_TRUE(service_->keeper().AwaitsFences());
  service_->keeper().TendLeases(0);
  EXPECT_FALSE(chmod->answered());
  service_->keeper().TendLeases(1);  // every chunkserver has said that it has ended
  EXPECT_TRUE(chmod->Answer<v1::EntryResponse>().has_value());
}

TEST_F(MetadataLeasesTest, RuleL1ANewLeaderWaitsForTheFencesOfTheLast) {
  const uint64_t inode = Create("x", a_).attributes().inode();
  Listen(a_);
  const auto chmod = Send(v1::METADATA_SET_ATTRIBUTES, ChmodOf(inode, b_));
  clock_.Advance(timing::kRecall);
  service_->keeper().TendLeases(0);
  Restart();
  b_ = Mount("b");
  clock_.Advance(timing::kMountLeaseEnded);
  service_->keeper().TendLeases(0);
  const auto again = Send(v1::METADATA_SET_ATTRIBUTES, ChmodOf(inode, b_));
  EXPECT_FALSE(again->answered());
  Create("y", b_);  // the rest goes on
  service_->keeper().TendLeases(1);
  EXPECT_TRUE(again->Answer<v1::EntryResponse>().has_value());
  EXPECT_EQ(LookupFor(b_, "x")->lease(), v1::LEASE_READ);
}

TEST_F(MetadataLeasesTest, APrefetchAsksNoWriterAndLeavesItsFileOut) {
  Create("x", a_);
  const auto listen = Listen(a_);
  v1::ReadDirectoryRequest request;
  request.set_inode(1);
  request.set_attributes(true);
  request.set_wants_tokens(true);
  request.set_session(b_);
  const auto list = Send(v1::METADATA_READ_DIRECTORY, request);
  ASSERT_TRUE(list->answered());
  EXPECT_FALSE(list->Answer<v1::ReadDirectoryResponse>()->entries(0).has_entry());
  EXPECT_FALSE(listen->answered());
}

TEST_F(MetadataLeasesTest, AListingAsksAllWritersAtOnce) {
  Create("x", a_);
  Create("y", a_);
  const auto listen = Listen(a_);
  v1::ReadDirectoryRequest request;
  request.set_inode(1);
  request.set_attributes(true);
  request.set_session(b_);
  const auto list = Send(v1::METADATA_READ_DIRECTORY, request);
  EXPECT_FALSE(list->answered());
  // The first is told at once, the other to the call that answers it.
  std::vector<v1::Recall> recalls = Recalls(listen);
  while (!recalls.empty()) {
    std::vector<v1::RecallAnswer> answers;
    for (const v1::Recall& recall : recalls) answers.push_back(AnswerTo(recall, 7));
    recalls = Recalls(Listen(a_, answers));
  }
  const auto listed = list->Answer<v1::ReadDirectoryResponse>();
  ASSERT_TRUE(listed.has_value());
  ASSERT_EQ(listed->entries_size(), 2);
  for (const v1::DirectoryEntry& entry : listed->entries()) {
    EXPECT_EQ(entry.entry().attributes().size(), 7u);
  }
  EXPECT_EQ(listed->directory().lease(), v1::LEASE_READ);
}

TEST_F(MetadataLeasesTest, AnUnlinkMaySayThatTheFileIsClosed) {
  const uint64_t inode = Create("x", a_).attributes().inode();
  v1::UnlinkRequest request = UnlinkOf("x", a_);
  request.set_closed(inode);
  const auto removed = Ask<v1::RemovedResponse>(v1::METADATA_UNLINK, request);
  ASSERT_TRUE(removed.has_value());
  EXPECT_FALSE(removed->still_open());
  EXPECT_EQ(removed->also(0).attributes().inode(), 1u);
}

// Its answer took long, and it was sent twice: others have the file by now.
TEST_F(MetadataLeasesTest, ACreateThatComesAgainMakesNoSecondWriter) {
  const v1::CreateRequest create = CreateOf("x", a_);
  const uint64_t inode = Ask<v1::EntryResponse>(v1::METADATA_CREATE, create)->attributes().inode();
  const auto listen = Listen(a_);
  v1::ExtendRequest extend;
  *extend.mutable_id() = NextId(b_);
  extend.set_inode(inode);
  const auto extended = Send(v1::METADATA_EXTEND, extend);
  Listen(a_, {AnswerTo(Recalls(listen).at(0))});
  ASSERT_TRUE(extended->answered());
  ASSERT_TRUE(Ask<v1::EntryResponse>(v1::METADATA_CREATE, create).has_value());
  EXPECT_NE(leases_->ModeOf(SessionId(a_), InodeId(inode)), v1::LEASE_WRITE);
}

TEST_F(MetadataLeasesTest, WhatIsRemovedAndHeldOpenByNobodyHasNoLease) {
  constexpr int kFiles = Rounds(10000);
  keeps_replies_ = false;
  v1::Command short_feed;  // The store in memory copies all its rows for each change.
  short_feed.mutable_keep_books()->set_feed_limit(200);
  ASSERT_EQ(state_->ProposeAndWait(short_feed)->code(), 0u);
  v1::MakeDirectoryRequest make;
  make.set_parent(1);
  make.set_name("d");
  v1::RemoveDirectoryRequest remove;
  remove.set_parent(1);
  remove.set_name("d");
  for (int i = 0; i < kFiles; ++i) {
    const uint64_t inode = Create("x", a_).attributes().inode();
    if (i < 10) Commit(inode, a_, 100);  // its chunks are still to be removed
    const bool open = i % 2 == 0;
    if (!open) {
      ASSERT_EQ(Close(inode, a_), Code::kOk);
    }
    ASSERT_EQ(Unlink("x", a_)->still_open(), open);
    EXPECT_EQ(leases_->ModeOf(SessionId(a_), InodeId(inode)) != v1::LEASE_NONE, open);
    if (open) {
      ASSERT_EQ(Close(inode, a_), Code::kOk);
    }
    if (i % 10 != 0) continue;
    *make.mutable_id() = NextId(a_);
    *remove.mutable_id() = NextId(a_);
    ASSERT_TRUE(Ask<v1::EntryResponse>(v1::METADATA_MAKE_DIRECTORY, make).has_value());
    ASSERT_TRUE(Ask<v1::RemovedResponse>(v1::METADATA_REMOVE_DIRECTORY, remove).has_value());
  }
  EXPECT_EQ(leases_->LeasesOf(SessionId(a_)), 1u);  // on the root
}

// Programs that have it open, or work in it, may ask for a long time.
TEST_F(MetadataLeasesTest, NobodyGetsALeaseOnWhatIsGone) {
  const uint64_t inode = Create("x", a_).attributes().inode();
  ASSERT_EQ(Close(inode, a_), Code::kOk);
  ASSERT_TRUE(Unlink("x", a_).has_value());
  const size_t before = leases_->LeasesOf(SessionId(a_));
  v1::GetAttributesRequest attributes;
  attributes.set_inode(inode);
  attributes.set_session(a_);
  EXPECT_FALSE(Ask<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, attributes).has_value());
  v1::LookupRequest lookup;
  lookup.set_parent(inode);
  lookup.set_name("y");
  lookup.set_session(a_);
  EXPECT_FALSE(Ask<v1::EntryResponse>(v1::METADATA_LOOKUP, lookup).has_value());
  v1::ReadDirectoryRequest list;
  list.set_inode(inode);
  list.set_session(a_);
  EXPECT_TRUE(Ask<v1::ReadDirectoryResponse>(v1::METADATA_READ_DIRECTORY, list).has_value());
  EXPECT_EQ(leases_->LeasesOf(SessionId(a_)), before);
}

TEST_F(MetadataLeasesTest, AMountThatHasSeenMoreThanItMayKeepIsServedOnAndGivesBackTheOldest) {
  constexpr uint64_t kMost = 100;
  std::vector<std::string> names;
  for (uint64_t i = 0; i < 5 * kMost; ++i) {
    names.push_back(std::to_string(i));
    Create(names.back(), 0);
  }
  most_leases_ = kMost;
  Restart();
  a_ = Mount("a");
  b_ = Mount("b");
  auto listen = Listen(a_);
  for (const std::string& name : names) {
    EXPECT_EQ(LookupFor(a_, name)->lease(), v1::LEASE_READ) << name;
    while (listen->answered()) {
      std::vector<v1::RecallAnswer> answers;
      for (const v1::Recall& recall : Recalls(listen)) answers.push_back(AnswerTo(recall));
      listen = Listen(a_, answers);
    }
    EXPECT_LE(leases_->LeasesOf(SessionId(a_)), kMost);
  }
  EXPECT_NE(leases_->ModeOf(SessionId(a_), kRootInode), v1::LEASE_NONE) << "used all the time";
}

TEST_F(MetadataLeasesTest, RuleM8ANewLeaderKnowsWhoWrites) {
  const uint64_t inode = Create("x", a_).attributes().inode();
  Restart();
  EXPECT_EQ(leases_->ModeOf(SessionId(a_), InodeId(inode)), v1::LEASE_WRITE);
  Mount("a");
  Mount("b");
  EXPECT_FALSE(Listen(a_)->answered());
}

TEST_F(MetadataLeasesTest, RuleM8OfTwoWhoWroteANewLeaderKnowsTheLast) {
  const uint64_t inode = Create("x", a_).attributes().inode();
  const auto listen = Listen(a_);
  v1::ExtendRequest extend;
  *extend.mutable_id() = NextId(b_);
  extend.set_inode(inode);
  const auto extended = Send(v1::METADATA_EXTEND, extend);
  Listen(a_, {AnswerTo(Recalls(listen).at(0))});
  ASSERT_TRUE(extended->Answer<v1::EntryResponse>().has_value());
  Restart();
  EXPECT_EQ(leases_->ModeOf(SessionId(b_), InodeId(inode)), v1::LEASE_WRITE);
  EXPECT_NE(leases_->ModeOf(SessionId(a_), InodeId(inode)), v1::LEASE_WRITE);
}

class MetadataLeasesAtVersion1Test : public MetadataLeasesTest {
 protected:
  MetadataLeasesAtVersion1Test() : MetadataLeasesTest(/*cluster_version=*/1) {}
};

TEST_F(MetadataLeasesAtVersion1Test, NobodyOpensUnderLeaseBeforeClusterVersion3) {
  const auto first = Listen(a_);
  Listen(a_);
  EXPECT_EQ(first->Answer<v1::ListenResponse>()->cluster_version(), 1u);
  EXPECT_FALSE(first->Answer<v1::ListenResponse>()->may_open_under_lease());
}

// Mount a has looked up a file that only root may read, and has got a token with it.
class OpenUnderLeaseServiceTest : public MetadataLeasesTest {
 protected:
  void SetUp() override {
    tokens_->RotateIfDue();
    v1::MakeNodeRequest make;
    make.set_parent(1);
    make.set_name("file");
    make.set_mode(S_IFREG | 0600);
    inode_ = Ask<v1::EntryResponse>(v1::METADATA_MAKE_NODE, make)->attributes().inode();
    const auto first = Listen(a_);
    listen_ = Listen(a_);
    ASSERT_TRUE(first->Answer<v1::ListenResponse>()->may_open_under_lease());
    token_ = TokensFor(0).front();
  }
  // Returns those of a lookup, of a request for attributes and of a listing.
  std::vector<std::string> TokensFor(uint32_t user) {
    v1::LookupRequest lookup;
    lookup.set_parent(1);
    lookup.set_name("file");
    lookup.set_wants_token(true);
    v1::GetAttributesRequest stat;
    stat.set_inode(inode_);
    stat.set_wants_token(true);
    v1::ReadDirectoryRequest list;
    list.set_inode(1);
    list.set_attributes(true);
    list.set_wants_tokens(true);
    const auto by_user = [&](auto request) {
      request.set_session(a_);
      request.mutable_caller()->set_uid(user);
      request.mutable_caller()->set_gid(user);
      return request;
    };
    const auto listing = Ask<v1::ReadDirectoryResponse>(v1::METADATA_READ_DIRECTORY, by_user(list));
    return {Ask<v1::EntryResponse>(v1::METADATA_LOOKUP, by_user(lookup))->token(),
            Ask<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, by_user(stat))->token(),
            listing->entries(0).entry().token()};
  }
  void Report(uint64_t session, uint64_t inode) {
    v1::CloseRequest request;
    request.set_session(session);
    v1::OpenedFile& file = *request.add_opened();
    file.set_inode(inode);
    file.set_token(token_);
    EXPECT_TRUE(Ask<v1::CloseResponse>(v1::METADATA_CLOSE, request).has_value());
  }
  // Returns the answer that mount a owes.
  v1::RecallAnswer UnlinkWhileTheReaderIsSilent() {
    const auto unlink = Send(v1::METADATA_UNLINK, UnlinkOf("file", b_));
    for (int i = 0; i < 2; ++i) {  // The directory is recalled first.
      clock_.Advance(timing::kMountLeaseEnded);
      service_->keeper().TendLeases(0);
    }
    EXPECT_TRUE(unlink->Answer<v1::RemovedResponse>().value().still_open());
    for (const v1::Recall& recall : Recalls(Listen(a_))) {
      if (recall.inode() == inode_) return AnswerTo(recall);
    }
    ADD_FAILURE() << "the recall was not repeated";
    return {};
  }

  uint64_t inode_ = 0;
  std::string token_;
  std::shared_ptr<RecordedCall> listen_;
};

TEST_F(OpenUnderLeaseServiceTest, OnlyACallerWhoMayReadGetsATokenAndItOnlyReads) {
  for (const std::string& token : TokensFor(0)) {
    EXPECT_EQ(tokens_->ClaimsOf(token, SessionId(a_)).value().rights(), TokenRights(O_RDONLY));
  }
  EXPECT_THAT(TokensFor(1000), ::testing::Each(::testing::IsEmpty()));
}

TEST_F(OpenUnderLeaseServiceTest, AReportNeedsTheSessionsOwnTokenForThatFile) {
  Report(b_, inode_);
  Report(a_, 1);
  EXPECT_FALSE(sessions_->MayHold(SessionId(b_), InodeId(inode_)));
  EXPECT_FALSE(sessions_->MayHold(SessionId(a_), InodeId(1)));
  Report(a_, inode_);
  EXPECT_TRUE(sessions_->MayHold(SessionId(a_), InodeId(inode_)));
}

TEST_F(OpenUnderLeaseServiceTest, RuleC11AFileThatASilentMountHasOpenedOutlivesItsName) {
  const v1::RecallAnswer answer = UnlinkWhileTheReaderIsSilent();
  Report(a_, inode_);
  Listen(a_, {answer});
  EXPECT_TRUE(Exists(inode_));
  EXPECT_EQ(Close(inode_, a_), Code::kOk);
  EXPECT_FALSE(Exists(inode_));
}

TEST_F(OpenUnderLeaseServiceTest, AFileThatASilentMountHasNotOpenedGoesWithItsAnswer) {
  const v1::RecallAnswer answer = UnlinkWhileTheReaderIsSilent();
  EXPECT_TRUE(Exists(inode_));
  Listen(a_, {answer});
  EXPECT_FALSE(Exists(inode_));
}

}  // namespace

}  // namespace cairn::testing
