// Messages as the kernel sends them, and what libfuse 3.14 is given to read. That both understand
// each other on a real mount is seen in mount_session_test.cc.
#include "fuse_client/kernel_link.h"

#include <gtest/gtest.h>

#include <cstring>
#include <vector>

#include "fuse_client/kernel_messages.h"
#include "fuse_client/statx.h"

namespace cairn::fuse {
namespace {

constexpr InodeId kMounted{77};

template <typename Body>
struct Message {
  fuse_in_header header{};
  Body body{};

  Message(uint32_t opcode, uint64_t node) {
    header.len = sizeof(Message);
    header.opcode = opcode;
    header.unique = 8;
    header.nodeid = node;
    header.uid = 1000;
    header.gid = 1000;
    header.pid = 5;
  }
  std::span<std::byte> bytes() { return std::as_writable_bytes(std::span(this, 1)); }
};

class KernelLinkTest : public testing::Test {
 protected:
  // Answers INIT as libfuse does, and tells what the kernel gets to read.
  fuse_init_out Negotiate(uint32_t offered, uint32_t offered2) {
    Message<fuse_init_in> init(FUSE_INIT, 0);
    init.body.flags = offered;
    init.body.flags2 = offered2;
    link_.AdaptRequest(init.bytes());
    fuse_out_header header{};
    header.unique = init.header.unique;
    fuse_init_out answer{};
    answer.flags = FUSE_ASYNC_READ | (offered & FUSE_INIT_EXT);
    const iovec pieces[] = {{&header, sizeof(header)}, {&answer, sizeof(answer)}};
    link_.AdaptReply(pieces);
    return answer;
  }

  KernelLink link_{kMounted, Squash()};
};

TEST_F(KernelLinkTest, AcceptsWhatLibfuseDoesNotKnowIfTheKernelOffersIt) {
  const fuse_init_out all = Negotiate(~0u, ~0u);
  EXPECT_EQ(all.flags & FUSE_HANDLE_KILLPRIV_V2, FUSE_HANDLE_KILLPRIV_V2);
  EXPECT_EQ(all.flags & FUSE_PARALLEL_DIROPS, FUSE_PARALLEL_DIROPS);
  EXPECT_EQ(all.flags2, kDirectIoAllowMmap);
}

TEST_F(KernelLinkTest, AnOlderKernelGetsWhatLibfuseAnswered) {
  const fuse_init_out none = Negotiate(FUSE_ASYNC_READ, ~0u);
  EXPECT_EQ(none.flags, static_cast<uint32_t>(FUSE_ASYNC_READ));
  EXPECT_EQ(none.flags2, 0u);
}

TEST_F(KernelLinkTest, TheKernelsRootIsTheMountedDirectory) {
  Message<fuse_rename_in> rename(FUSE_RENAME2, FUSE_ROOT_ID);
  rename.body.newdir = FUSE_ROOT_ID;
  link_.AdaptRequest(rename.bytes());
  EXPECT_EQ(rename.header.nodeid, kMounted.value);
  EXPECT_EQ(rename.body.newdir, kMounted.value);

  Message<fuse_rename_in> elsewhere(FUSE_RENAME, 9);
  elsewhere.body.newdir = 10;
  link_.AdaptRequest(elsewhere.bytes());
  EXPECT_EQ(elsewhere.header.nodeid, 9u);
  EXPECT_EQ(elsewhere.body.newdir, 10u);
}

TEST_F(KernelLinkTest, AnAnnouncementNamesTheRootAsTheKernelDoes) {
  fuse_out_header header{};
  header.error = FUSE_NOTIFY_INVAL_INODE;
  fuse_notify_inval_inode_out body{};
  body.ino = kMounted.value;
  const iovec pieces[] = {{&header, sizeof(header)}, {&body, sizeof(body)}};
  link_.AdaptReply(pieces);
  EXPECT_EQ(body.ino, static_cast<uint64_t>(FUSE_ROOT_ID));
}

TEST_F(KernelLinkTest, AFileWithoutANameIsCreatedUnderNoName) {
  Message<fuse_create_in> create(FUSE_TMPFILE, 9);
  link_.AdaptRequest(create.bytes());
  EXPECT_EQ(create.header.opcode, static_cast<uint32_t>(FUSE_CREATE));
}

TEST_F(KernelLinkTest, TheTimeOfBirthIsAskedForWithTheAttributes) {
  Message<StatxIn> statx(kStatxRequest, 9);
  link_.AdaptRequest(statx.bytes());
  EXPECT_EQ(statx.header.opcode, static_cast<uint32_t>(FUSE_GETATTR));
  EXPECT_EQ(statx.body.getattr_flags, static_cast<uint32_t>(FUSE_GETATTR_FH));
  EXPECT_EQ(statx.body.handle, kBirthTimeWanted);
}

TEST_F(KernelLinkTest, TheKernelKnowsWhatItHasAskedAboutUntilItForgets) {
  EXPECT_FALSE(link_.KernelKnows(InodeId(9)));
  link_.AdaptRequest(Message<fuse_getattr_in>(FUSE_GETATTR, 9).bytes());
  link_.AdaptRequest(Message<fuse_getattr_in>(FUSE_GETATTR, 10).bytes());
  EXPECT_TRUE(link_.KernelKnows(InodeId(9)));
  link_.AdaptRequest(Message<fuse_forget_in>(FUSE_FORGET, 9).bytes());
  EXPECT_FALSE(link_.KernelKnows(InodeId(9)));
  struct Two {
    fuse_batch_forget_in head{5, 0};  // more than there are
    fuse_forget_one list[2]{{10, 1}, {11, 1}};
  };
  link_.AdaptRequest(Message<Two>(FUSE_BATCH_FORGET, 0).bytes());
  EXPECT_FALSE(link_.KernelKnows(InodeId(10)));
}

TEST_F(KernelLinkTest, AMessageThatIsTooShortIsLeftAlone) {
  Message<uint32_t> statx(kStatxRequest, 9);
  link_.AdaptRequest(statx.bytes().first(sizeof(fuse_in_header)));
  EXPECT_EQ(statx.header.opcode, kStatxRequest);
}

TEST(KernelLinkSquashTest, RootIsSomebodyWithoutGroupsAndOthersAreThemselves) {
  KernelLink link(kRootInode, {Squash::Whom::kRoot, 99, 98});
  Message<uint64_t> root(FUSE_LOOKUP, 1);
  root.header.uid = 0;
  root.header.gid = 0;
  link.AdaptRequest(root.bytes());
  EXPECT_EQ(root.header.uid, 99u);
  EXPECT_EQ(root.header.gid, 98u);
  EXPECT_EQ(root.header.pid, 0u);
  EXPECT_EQ(KernelLink::CallingUser(), 0u);

  Message<uint64_t> ann(FUSE_LOOKUP, 1);
  ann.header.gid = 0;
  link.AdaptRequest(ann.bytes());
  EXPECT_EQ(ann.header.uid, 1000u);
  EXPECT_EQ(ann.header.gid, 98u);
  EXPECT_EQ(ann.header.pid, 5u);
  EXPECT_EQ(KernelLink::CallingUser(), 1000u);
}

TEST(StatxTest, TellsTheTimeOfBirthBesideTheOtherAttributes) {
  Entry entry;
  entry.attributes.st_ino = 9;
  entry.attributes.st_mode = S_IFREG | 0640;
  entry.attributes.st_size = 5;
  entry.attributes.st_mtim = {100, 7};
  entry.birth_time = {42, 8};
  const StatxOut answer = StatxFrom(entry, 1.5);
  EXPECT_EQ(answer.valid_seconds, 1u);
  EXPECT_EQ(answer.valid_nanoseconds, 500'000'000u);
  EXPECT_NE(answer.attributes.mask & STATX_BTIME, 0u);
  EXPECT_EQ(answer.attributes.birth_time.seconds, 42);
  EXPECT_EQ(answer.attributes.birth_time.nanoseconds, 8u);
  EXPECT_EQ(answer.attributes.modify_time.nanoseconds, 7u);
  EXPECT_EQ(answer.attributes.mode, S_IFREG | 0640);
}

}  // namespace
}  // namespace cairn::fuse
