#include "metaserver/machine/trash/trash_reader.h"

#include "tests/metaserver/machine/trash/trash_test.h"

namespace cairn::testing {
namespace {

TEST_F(TrashTest, AUserSeesOnlyWhatItCouldListBelowItsDirectory) {
  for (const char* path : {"/top", "/top/open", "/other"}) fs_.MakeDirectory(path);
  fs_.MakeDirectory("/top/closed", 0711);
  fs_.MakeDirectory("/top/closed/inner");
  for (const char* path : {"/top/open/f", "/top/closed/inner/f", "/other/f"}) MakeAndRemove(path);
  EXPECT_EQ(Listed("/top", User(7, 7)), Paths{"open/f"});
  fs_.RemoveDirectory("/top/closed/inner");
  fs_.RemoveDirectory("/top/closed");
  EXPECT_EQ(Listed("/top", User(7, 7)), (Paths{"closed", "open/f"}));
  EXPECT_EQ(Listed("/top").size(), 4u);
}

TEST_F(TrashTest, APathNeitherLeavesItsDirectoryNorPassesAnotherMount) {
  fs_.MakeDirectory("/covered");
  v1::ListTrashRequest request;
  request.set_inode(kRootInode.value);
  request.add_barriers(fs_.Resolve("/covered").value);
  const std::unique_ptr<ReadView> view = fs_.store().View();
  TrashReader reader(*view, request);
  EXPECT_EQ(reader.FindDirectories("..").error().code(), Code::kInvalidArgument);
  EXPECT_EQ(reader.FindDirectories("/covered").error().code(), Code::kInvalidArgument);
  EXPECT_EQ(reader.FindDirectories("covered").error().code(), Code::kCrossDevice);
  request.set_cursor("short");
  EXPECT_EQ(reader.List(request, {}).error().code(), Code::kInvalidArgument);
}

TEST_F(TrashTest, PagesTellEachEntryOnce) {
  std::string directory;  // Long paths make pages short.
  for (int depth = 0; depth < 16; ++depth) {
    directory += "/" + std::string(255, 'x');
    fs_.MakeDirectory(directory);
  }
  Paths removed;
  for (int number = 10; number < 50; ++number) {
    removed.push_back(directory.substr(1) + "/" + std::to_string(number));
    MakeAndRemove("/" + removed.back());
  }
  EXPECT_EQ(Listed(), removed);
}

}  // namespace
}  // namespace cairn::testing
