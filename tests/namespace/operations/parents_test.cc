#include "namespace/operations/parents.h"

#include <linux/fs.h>

#include <map>
#include <random>
#include <set>

#include "tests/metaserver/machine/apply/namespace.h"
#include "tests/metaserver/seed.h"

namespace cairn::testing {

namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class ParentsTest : public NamespaceTest {
 protected:
  // By inode, from its row and from the names that there are.
  using Parents = std::map<uint64_t, std::multiset<uint64_t>>;
  Parents Told(const std::string& directory) {
    Parents told;
    for (const std::string& name : fs_.List(directory)) {
      const v1::InodeRecord inode = fs_.Inode(directory + "/" + name);
      std::multiset<uint64_t>& parents = told[inode.attributes().inode()];
      parents = {inode.other_parents().begin(), inode.other_parents().end()};
      parents.insert(inode.parent());
    }
    return told;
  }
};
CAIRN_OVER_BOTH_STORES(ParentsTest);

TEST_P(ParentsTest, AreThoseOfAllNames) {
  std::mt19937_64 random(TestSeed());
  const std::vector<std::string> directories = {"/a", "/b", "/c"};
  for (const std::string& directory : directories) fs_.MakeDirectory(directory);
  auto any = [&] {
    return fmt::format("{}/{}", directories[random() % directories.size()], random() % 5);
  };
  for (int i = 0; i < 1000; ++i) {
    const std::string name = any();
    switch (random() % 7) {
      case 0:
        fs_.MakeFile(name);
        break;
      case 1:
        fs_.MakeDirectory(name);
        break;
      case 2:
        fs_.Unlink(name);
        break;
      case 3:
        fs_.RemoveDirectory(name);
        break;
      case 4:
        if (fs_.Exists(name)) fs_.Link(name, any());
        break;
      case 5:
        fs_.Rename(name, any());
        break;
      case 6:
        fs_.Rename(name, any(), RENAME_EXCHANGE);
        break;
    }
  }
  Parents told;
  Parents found;
  for (const std::string& directory : directories) {
    told.merge(Told(directory));
    for (const std::string& name : fs_.List(directory)) {
      found[fs_.Resolve(directory + "/" + name).value].insert(fs_.Resolve(directory).value);
    }
  }
  EXPECT_EQ(told, found);
}

TEST_P(ParentsTest, OfManyNamesSomeAreNotKnown) {
  v1::InodeRecord inode;
  for (uint64_t parent = 10; parent < 200; ++parent) AddParent(InodeId(parent), inode);
  EXPECT_EQ(inode.other_parents_size(), kMostOtherParents);
  for (uint64_t parent = 10; parent < 199; ++parent) RemoveParent(InodeId(parent), "f", inode);
  EXPECT_THAT(inode.other_parents(), IsEmpty());
  EXPECT_EQ(inode.parent(), 0u);
  AddParent(InodeId(7), inode);
  AddParent(InodeId(8), inode);
  RemoveParent(InodeId(7), "f", inode);
  EXPECT_EQ(inode.parent(), 8u);
  EXPECT_THAT(inode.other_parents(), ElementsAre());
}

}  // namespace

}  // namespace cairn::testing
