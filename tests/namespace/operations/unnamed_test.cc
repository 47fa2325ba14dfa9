#include "namespace/operations/unnamed.h"

#include "tests/metaserver/machine/apply/namespace.h"

namespace cairn::testing {

namespace {

class UnnamedTest : public NamespaceTest {
 protected:
  void SetUp() override {
    session_ = fs_.OpenSession("mount");
    fs_.MakeDirectory("/d", 0777);
  }
  v1::Command CreateIn(const std::string& directory, uint32_t flags = 0) {
    v1::Command command;
    v1::CreateRequest& request = *command.mutable_create();
    *request.mutable_caller() = User(7, 7);
    request.mutable_id()->set_session(session_);
    request.mutable_id()->set_sequence(++sequence_);
    request.set_parent(fs_.Resolve(directory).value);
    request.set_mode(0666);
    request.set_umask(0022);
    request.set_flags(O_TMPFILE | O_RDWR | flags);
    return command;
  }
  InodeId Make(uint32_t flags = 0) {
    return InodeId(fs_.Apply(fs_.Complete(CreateIn("/d", flags))).inode());
  }
  Code Link(InodeId inode, const std::string& name) {
    v1::Command command;
    command.mutable_link()->set_inode(inode.value);
    command.mutable_link()->set_new_parent(1);
    command.mutable_link()->set_new_name(name);
    return fs_.Run(std::move(command));
  }
  std::optional<v1::InodeRecord> Find(InodeId inode) {
    return fs_.Find<v1::InodeRecord>(schema::InodeKey(inode));
  }
  std::optional<v1::OrphanRecord> Orphan(InodeId inode) {
    return fs_.Find<v1::OrphanRecord>(schema::OrphanKey(inode));
  }
  uint64_t session_ = 0;
  uint64_t sequence_ = 0;
};
CAIRN_OVER_BOTH_STORES(UnnamedTest);

TEST_P(UnnamedTest, ItIsHeldByWhoMadeItAndGoesWithIt) {
  const v1::Attributes directory = fs_.Stat("/d");
  const InodeId inode = Make();
  EXPECT_EQ(Find(inode)->attributes().mode(), S_IFREG | 0644u);
  EXPECT_EQ(Find(inode)->attributes().links(), 0u);
  EXPECT_EQ(Find(inode)->attributes().uid(), 7u);
  ASSERT_TRUE(Orphan(inode));
  EXPECT_EQ(Orphan(inode)->holders(0), session_);
  EXPECT_EQ(fs_.Stat("/d").version(), directory.version());
  EXPECT_TRUE(fs_.List("/d").empty());
  fs_.CloseSession(session_);
  const auto left = Orphan(inode);  // chunks that were announced are looked for first
  EXPECT_TRUE(!left || left->holders().empty());
  session_ = fs_.OpenSession("another");
  EXPECT_EQ(Link(inode, "late"), Code::kNotFound);
}

TEST_P(UnnamedTest, LinkGivesItItsFirstName) {
  const InodeId inode = Make();
  EXPECT_EQ(Link(inode, "named"), Code::kOk);
  EXPECT_EQ(fs_.Stat("/named").links(), 1u);
  EXPECT_FALSE(Orphan(inode));
  fs_.CloseSession(session_);
  EXPECT_TRUE(fs_.Exists("/named"));
}

TEST_P(UnnamedTest, OnceUnlinkedItStaysWithoutAName) {
  const InodeId inode = Make();
  Link(inode, "named");
  fs_.HeldBy({session_});
  EXPECT_EQ(fs_.Unlink("/named"), Code::kOk);
  EXPECT_EQ(Link(inode, "again"), Code::kNotFound);
}

TEST_P(UnnamedTest, ExclusiveMeansThatItNeverGetsOne) {
  EXPECT_EQ(Link(Make(O_EXCL), "named"), Code::kNotFound);
}

TEST_P(UnnamedTest, TheDirectoryMustBeWritableAndTheRequestOfASession) {
  fs_.Chmod("/d", 0755);
  EXPECT_EQ(fs_.Run(CreateIn("/d")), Code::kAccessDenied);
  fs_.Chmod("/d", 0777);
  v1::Command named = CreateIn("/d");
  named.mutable_create()->set_name("x");
  EXPECT_EQ(fs_.Run(named), Code::kInvalidArgument);
  v1::Command of_nobody = CreateIn("/d");
  of_nobody.mutable_create()->clear_id();
  EXPECT_EQ(fs_.Run(of_nobody), Code::kInvalidArgument);
}

}  // namespace

}  // namespace cairn::testing
