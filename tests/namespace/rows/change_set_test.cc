#include "namespace/rows/change_set.h"

#include <algorithm>
#include <cstdio>

#include "tests/metaserver/machine/apply/namespace.h"
#include "tests/metaserver/store/memory_store.h"

namespace cairn::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class ChangeSetTest : public ::testing::Test {
 protected:
  // Returns the names of the last command, as "-old +new".
  std::vector<std::string> Names() {
    std::vector<std::string> names;
    for (const NameChange& name : Last().removed_names) names.push_back("-" + name.name);
    for (const NameChange& name : Last().added_names) names.push_back("+" + name.name);
    return names;
  }
  const InodeChange& ChangeOf(InodeId inode) {
    const auto found = std::ranges::find(Last().inodes, inode, &InodeChange::inode);
    CAIRN_REQUIRE(found != Last().inodes.end());
    return *found;
  }
  const ChangeSet& Last() {
    CAIRN_REQUIRE(fs_.last_changes().size() == 1);
    return fs_.last_changes().front();
  }

  Namespace fs_{MakeMemoryStore()};
};

TEST_F(ChangeSetTest, ACreateAddsAnInodeAndANameAndOpensTheFileForWriting) {
  fs_.InSession(fs_.OpenSession("mount"));
  ASSERT_EQ(fs_.MakeFile("/f"), Code::kOk);
  EXPECT_THAT(Names(), ElementsAre("+f"));
  const InodeChange& file = ChangeOf(fs_.Resolve("/f"));
  EXPECT_FALSE(file.before);
  EXPECT_EQ(file.after.value().parent, kRootInode);
  ASSERT_EQ(Last().uses.size(), 2u);
  EXPECT_EQ(Last().uses[0].kind, FileUse::Kind::kOpened);
  EXPECT_EQ(Last().uses[1].kind, FileUse::Kind::kBeganWriting);
  ASSERT_EQ(fs_.EndExtend("/f"), Code::kOk);
  ASSERT_EQ(Last().uses.size(), 1u);
  EXPECT_EQ(Last().uses[0].kind, FileUse::Kind::kEndedWriting);
}

TEST_F(ChangeSetTest, AChangedInodeIsShownBeforeAndAfter) {
  ASSERT_EQ(fs_.MakeFile("/f"), Code::kOk);
  ASSERT_EQ(fs_.Truncate("/f", 100), Code::kOk);
  ASSERT_EQ(fs_.Chown("/f", 5, std::nullopt), Code::kOk);
  const InodeChange& file = ChangeOf(fs_.Resolve("/f"));
  EXPECT_EQ(file.before.value().uid, 0u);
  EXPECT_EQ(file.before.value().size_bytes, 100u);
  EXPECT_EQ(file.after.value().uid, 5u);
  EXPECT_THAT(Names(), IsEmpty());
}

TEST_F(ChangeSetTest, ARenameRemovesTheNameThatItReplaces) {
  for (const char* path : {"/a", "/b"}) ASSERT_EQ(fs_.MakeDirectory(path), Code::kOk);
  ASSERT_EQ(fs_.Rename("/a", "/b", RENAME_EXCHANGE), Code::kOk);
  EXPECT_THAT(Names(), ElementsAre("-a", "-b", "+b", "+a"));
  const InodeId replaced = fs_.Resolve("/b");
  ASSERT_EQ(fs_.Rename("/a", "/b"), Code::kOk);
  EXPECT_THAT(Names(), ElementsAre("-b", "-a", "+b"));
  EXPECT_FALSE(ChangeOf(replaced).after);
  ASSERT_EQ(Last().vanished.size(), 1u);
  EXPECT_EQ(Last().vanished[0].inode(), replaced.value);
}

TEST_F(ChangeSetTest, ACommandThatFailsHasNone) {
  ASSERT_EQ(fs_.MakeDirectory("/d"), Code::kOk);
  ASSERT_EQ(fs_.MakeDirectory("/d"), Code::kExists);
  EXPECT_THAT(fs_.last_changes(), IsEmpty());
}

}  // namespace
}  // namespace cairn::testing
