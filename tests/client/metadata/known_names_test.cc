#include "client/metadata/known_names.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace cairn::client {
namespace {

using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

class KnownNamesTest : public ::testing::Test {
 protected:
  using Kind = KnownNames::Kind;
  static constexpr InodeId kTop{10};
  static constexpr InodeId kSub{11};
  static constexpr InodeId kOther{12};
  static constexpr InodeId kFile{20};

  KnownNamesTest() {
    names_.Note(kTop, kRootInode, "top", Kind::kDirectory);
    names_.Note(kSub, kTop, "sub", Kind::kDirectory);
    names_.Note(kOther, kRootInode, "other", Kind::kDirectory);
    names_.Note(kFile, kSub, "file", Kind::kFile);
    names_.Mark(kFile);
  }

  KnownNames names_{/*capacity=*/100};
};

TEST_F(KnownNamesTest, AMarkedFileIsBelowItsAncestorsOnly) {
  for (const InodeId above : {kRootInode, kTop, kSub}) {
    EXPECT_THAT(names_.MarkedBelow(above), UnorderedElementsAre(kFile));
  }
  EXPECT_THAT(names_.MarkedBelow(kOther), IsEmpty());
  names_.Unmark(kFile);
  EXPECT_THAT(names_.MarkedBelow(kRootInode), IsEmpty());
}

TEST_F(KnownNamesTest, MarksFollowARenameAndAnExchange) {
  names_.NoteRename(kTop, "sub", kOther, "moved", /*exchange=*/false);
  EXPECT_EQ(names_.PathOf(kFile), "/other/moved/file");
  EXPECT_THAT(names_.MarkedBelow(kTop), IsEmpty());
  names_.NoteRename(kRootInode, "top", kOther, "moved", /*exchange=*/true);
  EXPECT_EQ(names_.PathOf(kFile), "/top/file");
  EXPECT_THAT(names_.MarkedBelow(kOther), IsEmpty());
  EXPECT_THAT(names_.MarkedBelow(kRootInode), UnorderedElementsAre(kFile));
}

TEST_F(KnownNamesTest, AFileWithSeveralNamesOrAnUnknownPlaceIsBelowEveryDirectory) {
  names_.Note(kFile, kSub, "file", Kind::kFileWithLinks);
  names_.Mark(InodeId(30));
  names_.Note(InodeId(31), InodeId(99), "stray", Kind::kFile);
  names_.Mark(InodeId(31));
  for (const InodeId directory : {kOther, InodeId(99)}) {
    EXPECT_THAT(names_.MarkedBelow(directory),
                UnorderedElementsAre(kFile, InodeId(30), InodeId(31)));
  }
  EXPECT_EQ(names_.PathOf(InodeId(31)), "<inode 99>/stray");
}

TEST_F(KnownNamesTest, ATreeThatAnotherMountHasTurnedAroundFormsNoLoop) {
  names_.Note(kTop, kSub, "top", Kind::kDirectory);
  EXPECT_EQ(names_.PathOf(kTop), "<inode 11>/top");
  EXPECT_THAT(names_.MarkedBelow(kRootInode), UnorderedElementsAre(kFile));
}

TEST_F(KnownNamesTest, OldNamesGoButThoseOfMarkedFilesAndOfAncestorsStay) {
  for (uint64_t i = 1000; i < 3000; ++i) {
    names_.Note(InodeId(i), kOther, std::to_string(i), Kind::kFile);
  }
  EXPECT_LE(names_.size(), 210U);
  EXPECT_EQ(names_.PathOf(kFile), "/top/sub/file");
  EXPECT_EQ(names_.PathOf(InodeId(2999)), "/other/2999");
}

}  // namespace
}  // namespace cairn::client
