// What an ordinary user of a host gets at when he speaks to the metaserver himself.
#include "metaserver/machine/rows/reach.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "tests/metaserver/api/metadata/service_test.h"

namespace cairn::testing {

namespace {

class UserOnTheSocketTest : public ServiceTest {
 protected:
  static constexpr uint32_t kUser = 54321;

  void SpeakAs(uint32_t uid) {
    peer_.kind = PeerIdentity::Kind::kUnixSocket;
    peer_.uid = uid;
  }
  void SetUp() override {
    SpeakAs(0);
    v1::MakeDirectoryRequest make;
    make.set_parent(1);
    make.set_name("closed");
    make.set_mode(0700);
    directory_ = Ask<v1::EntryResponse>(v1::METADATA_MAKE_DIRECTORY, make)->attributes().inode();
    v1::CreateRequest create = CreateOf("file", 0);
    create.set_parent(directory_);
    create.set_mode(0666);
    file_ = Ask<v1::EntryResponse>(v1::METADATA_CREATE, create)->attributes().inode();
    SpeakAs(kUser);
    session_ = OpenSession("user's");
  }
  Code Open(uint64_t inode, int flags = O_RDONLY) {
    v1::OpenRequest open;
    *open.mutable_id() = NextId(session_);
    open.mutable_caller()->set_uid(kUser);
    open.set_inode(inode);
    open.set_flags(static_cast<uint32_t>(flags));
    return CodeOf(Ask<v1::EntryResponse>(v1::METADATA_OPEN, open));
  }
  Code Stat(uint64_t inode) {
    v1::GetAttributesRequest request;
    request.set_inode(inode);
    request.set_session(session_);
    return CodeOf(Ask<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request));
  }
  Code Lock(uint64_t inode) {
    v1::LockRequest request;
    *request.mutable_id() = NextId(session_);
    request.set_inode(inode);
    request.set_type(v1::LOCK_EXCLUSIVE);
    request.set_last(10);
    return CodeOf(Ask<v1::LockResponse>(v1::METADATA_LOCK, request));
  }
  void Link(uint64_t inode, const std::string& name) {
    SpeakAs(0);
    v1::LinkRequest link;
    link.set_inode(inode);
    link.set_new_parent(1);
    link.set_new_name(name);
    EXPECT_EQ(CodeOf(Ask<v1::EntryResponse>(v1::METADATA_LINK, link)), Code::kOk);
    SpeakAs(kUser);
  }
  void ChangeMode(uint64_t inode, uint32_t mode) {
    SpeakAs(0);
    v1::SetAttributesRequest change;
    change.set_inode(inode);
    change.set_mode(mode);
    EXPECT_EQ(CodeOf(Ask<v1::EntryResponse>(v1::METADATA_SET_ATTRIBUTES, change)), Code::kOk);
    SpeakAs(kUser);
  }
  // A small file of root's, still root's to speak of.
  uint64_t MakeSecret() {
    SpeakAs(0);
    const uint64_t inode = Create("secret", 0).attributes().inode();
    v1::CommitWriteRequest commit;
    commit.set_inode(inode);
    commit.set_end(6);
    commit.set_inline_data("secret");
    EXPECT_EQ(CodeOf(Ask<v1::EntryResponse>(v1::METADATA_COMMIT_WRITE, commit)), Code::kOk);
    return inode;
  }
  uint64_t directory_ = 0;
  uint64_t file_ = 0;
  uint64_t session_ = 0;
};

TEST_F(UserOnTheSocketTest, GetsAtNothingBelowAClosedDirectoryByItsNumber) {
  v1::LookupRequest lookup;
  lookup.mutable_caller()->set_uid(kUser);
  lookup.set_parent(directory_);
  lookup.set_name("file");
  EXPECT_EQ(CodeOf(Ask<v1::EntryResponse>(v1::METADATA_LOOKUP, lookup)), Code::kAccessDenied);
  EXPECT_EQ(Stat(directory_), Code::kOk);
  EXPECT_EQ(Stat(file_), Code::kAccessDenied);
  EXPECT_EQ(Open(file_), Code::kAccessDenied);
  ChangeMode(directory_, 0755);
  EXPECT_EQ(Stat(file_), Code::kOk);
  EXPECT_EQ(Open(file_), Code::kOk);
  ChangeMode(directory_, 0700);
  EXPECT_EQ(Stat(file_), Code::kOk) << "it has it open";
}

TEST_F(UserOnTheSocketTest, OneOpenWayToAFileIsEnough) {
  Link(file_, "beside");
  EXPECT_EQ(Open(file_), Code::kOk);
}

TEST_F(UserOnTheSocketTest, IsNotBelievedToHaveOpenWhatItCouldNotOpen) {
  Restart();
  EXPECT_EQ(Stat(1), Code::kUnavailable) << "it has to say first what it has open";
  EXPECT_EQ(OpenSession("user's", {file_}), session_);
  EXPECT_EQ(Stat(file_), Code::kAccessDenied);
  EXPECT_EQ(Lock(file_), Code::kAccessDenied);
  Link(file_, "beside");
  EXPECT_EQ(Lock(file_), Code::kPermission);
  EXPECT_EQ(OpenSession("user's", {file_}), session_);
  EXPECT_EQ(Lock(file_), Code::kOk);
}

TEST_F(UserOnTheSocketTest, SeesNoContentsOfWhatItMayNotRead) {
  const uint64_t inode = MakeSecret();
  v1::GetAttributesRequest request;
  request.set_inode(inode);
  auto contents = [&] {
    return Ask<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request)->file().inline_data();
  };
  EXPECT_EQ(contents(), "secret");
  ChangeMode(inode, 0711);
  EXPECT_EQ(contents(), "");
}

TEST_F(UserOnTheSocketTest, WritesNothingThatRunsWithAnothersRights) {
  Link(file_, "beside");
  ChangeMode(file_, S_ISUID | 0777);
  EXPECT_EQ(Open(file_, O_WRONLY), Code::kPermission);
  EXPECT_EQ(Open(file_, O_RDONLY), Code::kOk);
  ChangeMode(file_, 0777);
  EXPECT_EQ(Open(file_, O_WRONLY), Code::kOk);
  ChangeMode(file_, S_ISUID | 0777);
  EXPECT_EQ(Open(file_, O_WRONLY | O_TRUNC), Code::kOk) << "it takes the bit away";
  EXPECT_EQ(Open(file_, O_WRONLY), Code::kOk);
}

TEST_F(UserOnTheSocketTest, WritesNoProgramOfHisOwnThatRunsWithMoreThanHisRights) {
  Link(file_, "beside");
  SpeakAs(0);
  v1::SetAttributesRequest give;
  give.set_inode(file_);
  give.set_uid(kUser);
  give.set_gid(kUser);
  ASSERT_EQ(CodeOf(Ask<v1::EntryResponse>(v1::METADATA_SET_ATTRIBUTES, give)), Code::kOk);
  ChangeMode(file_, S_ISUID | 0700);
  EXPECT_EQ(Open(file_, O_WRONLY), Code::kOk) << "his rights are his";
  ChangeMode(file_, S_ISGID | 0710);
  EXPECT_EQ(Open(file_, O_WRONLY), Code::kPermission) << "of a group he is not in";
  ChangeMode(file_, 0700);
  EXPECT_EQ(Open(file_, O_WRONLY), Code::kOk);
  SpeakAs(0);
  v1::SetXattrRequest capability;
  capability.set_inode(file_);
  capability.set_name("security.capability");
  capability.set_value(std::string(20, 'c'));
  ASSERT_EQ(CodeOf(Ask<v1::EntryResponse>(v1::METADATA_SET_XATTR, capability)), Code::kOk);
  SpeakAs(kUser);
  EXPECT_EQ(Open(file_, O_WRONLY), Code::kPermission);
}

TEST_F(UserOnTheSocketTest, SeesNoContentsInTheAnswerToAnotherRequestOfTheSameNumber) {
  const uint64_t inode = MakeSecret();
  ChangeMode(inode, 0711);
  ChangeMode(1, 0777);
  v1::SetAttributesRequest nothing;
  *nothing.mutable_id() = NextId(session_);
  nothing.mutable_caller()->set_uid(kUser);
  nothing.set_inode(inode);
  EXPECT_EQ(Ask<v1::EntryResponse>(v1::METADATA_SET_ATTRIBUTES, nothing)->file().inline_data(), "");
  v1::MakeSymlinkRequest make;
  *make.mutable_id() = nothing.id();
  make.mutable_caller()->set_uid(kUser);
  make.set_parent(1);
  make.set_name("link");
  make.set_target("there");
  const auto answer = Ask<v1::EntryResponse>(v1::METADATA_MAKE_SYMLINK, make);
  ASSERT_EQ(answer->attributes().inode(), inode) << "the outcome that was kept";
  EXPECT_EQ(answer->file().inline_data(), "");
}

TEST_F(UserOnTheSocketTest, IsToldNoAttributesInADirectoryHeMayReadButNotSearch) {
  ChangeMode(directory_, 0744);
  v1::ReadDirectoryRequest list;
  list.mutable_caller()->set_uid(kUser);
  list.set_inode(directory_);
  list.set_attributes(true);
  auto listed = [&] { return *Ask<v1::ReadDirectoryResponse>(v1::METADATA_READ_DIRECTORY, list); };
  ASSERT_EQ(listed().entries_size(), 1);
  EXPECT_FALSE(listed().entries(0).entry().has_attributes());
  ChangeMode(directory_, 0755);
  EXPECT_TRUE(listed().entries(0).entry().has_attributes());
}

TEST_F(UserOnTheSocketTest, LooksUpAgainWhatWasReplacedMeanwhile) {
  Link(file_, "beside");
  SpeakAs(0);
  const uint64_t another = OpenSession("another");
  v1::OpenRequest open;
  *open.mutable_id() = NextId(another);
  open.set_inode(file_);
  ASSERT_EQ(CodeOf(Ask<v1::EntryResponse>(v1::METADATA_OPEN, open)), Code::kOk);
  v1::UnlinkRequest unlink = UnlinkOf("file", 0);
  unlink.set_parent(directory_);
  ASSERT_EQ(CodeOf(Ask<v1::RemovedResponse>(v1::METADATA_UNLINK, unlink)), Code::kOk);
  ASSERT_TRUE(Unlink("beside", 0).has_value());
  SpeakAs(kUser);
  EXPECT_EQ(Open(file_), Code::kStaleHandle);
}

TEST_F(UserOnTheSocketTest, ReadsExtendedAttributesOfWhatItHasOpenWithoutAWayThere) {
  Link(file_, "beside");
  ASSERT_EQ(Open(file_), Code::kOk);
  SpeakAs(0);
  ASSERT_TRUE(Unlink("beside", 0).has_value());
  SpeakAs(kUser);
  v1::ListXattrsRequest list;
  list.mutable_caller()->set_uid(kUser);
  list.set_inode(file_);
  EXPECT_EQ(CodeOf(Ask<v1::ListXattrsResponse>(v1::METADATA_LIST_XATTRS, list)),
            Code::kAccessDenied);
  list.set_session(session_);
  EXPECT_EQ(CodeOf(Ask<v1::ListXattrsResponse>(v1::METADATA_LIST_XATTRS, list)), Code::kOk);
}

}  // namespace

}  // namespace cairn::testing
