#include "common/cluster_version.h"
#include "tests/metaserver/machine/apply/namespace.h"

namespace cairn::testing {

namespace {

class CloseSessionTest : public NamespaceTest {};
CAIRN_OVER_BOTH_STORES(CloseSessionTest);

TEST_P(CloseSessionTest, LeavesNoRowAndMayComeTwice) {
  const AllRows before = RowsOf(fs_.store());
  const uint64_t session = fs_.OpenSession("mount");
  v1::Command command;
  command.mutable_close_session()->set_session(session);
  EXPECT_EQ(fs_.Run(command), Code::kOk);
  EXPECT_EQ(fs_.Run(command), Code::kOk);
  EXPECT_EQ(RowsOf(fs_.store()).size(), before.size());
  EXPECT_NE(fs_.OpenSession("mount"), session);
}

TEST_P(CloseSessionTest, RuleC11LetsGoOfEveryOrphanItHeld) {
  const uint64_t session = fs_.OpenSession("mount");
  const uint64_t other = fs_.OpenSession("other");
  fs_.MakeFile("/mine");
  fs_.MakeFile("/ours");
  const InodeId mine = fs_.Resolve("/mine");
  const InodeId ours = fs_.Resolve("/ours");
  fs_.HeldBy({session});
  fs_.Unlink("/mine");
  fs_.HeldBy({session, other});
  fs_.Unlink("/ours");
  v1::Command command;
  command.mutable_close_session()->set_session(session);
  EXPECT_EQ(fs_.Run(command), Code::kOk);
  EXPECT_FALSE(fs_.Find<v1::InodeRecord>(schema::InodeKey(mine)).has_value());
  EXPECT_THAT(fs_.Find<v1::OrphanRecord>(schema::OrphanKey(ours))->holders(),
              ::testing::ElementsAre(other));
}

TEST_P(CloseSessionTest, RuleL1OneThatWasSilentIsShutOutOnce) {
  const uint64_t session = fs_.OpenSession("mount");
  fs_.InSession(session);
  fs_.MakeFile("/written");
  v1::Command command;
  command.mutable_close_session()->set_session(session);
  command.mutable_close_session()->set_fence(true);
  command = fs_.Complete(command);
  EXPECT_EQ(Namespace::CodeOf(fs_.Apply(command)), Code::kOk);
  EXPECT_EQ(Namespace::CodeOf(fs_.Apply(command)), Code::kOk);  // closed before
  const auto fence = fs_.Find<v1::Fence>(schema::FenceKey(1));
  ASSERT_TRUE(fence.has_value());
  EXPECT_EQ(fence->sequence(), 1u);
  EXPECT_EQ(fence->session(), session);
  EXPECT_THAT(fence->written(), ::testing::ElementsAre(fs_.Resolve("/written").value));
  EXPECT_EQ(fence->time().seconds(), command.time().seconds());
  EXPECT_EQ(fs_.State().next_fence(), 1u);
  EXPECT_EQ(fs_.Find<v1::EventRecord>(schema::EventKey(1))->code(), "SESSION_SHUT_OUT");
  EXPECT_EQ(fs_.State().next_event(), 1u);
}

TEST_P(CloseSessionTest, TheEventNamesTheFirstFilesThatWereBeingWritten) {
  const uint64_t session = fs_.OpenSession("mount");
  fs_.InSession(session);
  for (int i = 0; i < 20; ++i) fs_.MakeFile(fmt::format("/file{}", i));
  v1::Command command;
  command.mutable_close_session()->set_session(session);
  command.mutable_close_session()->set_fence(true);
  ASSERT_EQ(fs_.Run(command), Code::kOk);
  const v1::EventRecord event =
      fs_.Find<v1::EventRecord>(schema::EventKey(1)).value_or(v1::EventRecord());
  const bool has_paths = fs_.State().cluster_version() >= kSharedHostsClusterVersion;
  EXPECT_EQ(event.text().ends_with("it was writing 20 files"), has_paths);
  EXPECT_EQ(event.paths_size(), has_paths ? 16 : 0);
}

TEST_P(CloseSessionTest, TheEventNamesFilesThatWereOnlyOpenForWriting) {
  fs_.MakeFile("/mapped");
  const uint64_t session = fs_.OpenSession("dead");
  fs_.InSession(session);
  fs_.MakeFile("/written");
  v1::Command command;
  v1::CloseSessionCommand& close = *command.mutable_close_session();
  close.set_session(session);
  close.set_fence(true);
  const bool has_paths = fs_.State().cluster_version() >= kSharedHostsClusterVersion;
  if (has_paths) {
    for (const char* path : {"/mapped", "/written", "/mapped"})
      close.add_writable_files(fs_.Resolve(path).value);
    close.add_writable_files(987654321);  // It does not exist.
  }
  ASSERT_EQ(fs_.Run(command), Code::kOk);
  const v1::EventRecord event =
      fs_.Find<v1::EventRecord>(schema::EventKey(1)).value_or(v1::EventRecord());
  EXPECT_EQ(event.text().ends_with("1 file; it had at least 1 more file open for writing"),
            has_paths);
  if (has_paths) {
    EXPECT_THAT(event.paths(), ::testing::ElementsAre("/written", "/mapped"));
  }
}

TEST_P(CloseSessionTest, OneThatEndsItselfNeedsNoFence) {
  v1::Command command;
  command.mutable_close_session()->set_session(fs_.OpenSession("mount"));
  EXPECT_EQ(fs_.Run(command), Code::kOk);
  EXPECT_EQ(fs_.State().next_fence(), 0u);
}

}  // namespace

}  // namespace cairn::testing
