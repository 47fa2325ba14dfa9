#include "namespace/operations/commands.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

TEST(CommandsTest, ARequestGoesIntoItsOwnFieldWithoutItsToken) {
  v1::ExtendRequest request;
  request.set_inode(7);
  request.set_token("secret");
  const v1::Command command = CommandOf(request);
  EXPECT_EQ(command.extend().inode(), 7u);
  EXPECT_EQ(command.extend().token(), "");
}

TEST(CommandsTest, ARenameNamesItsNewNameLast) {
  v1::RenameRequest request;
  request.set_parent(2);
  request.set_name("old");
  request.set_new_parent(3);
  request.set_new_name("new");
  request.set_closed(9);
  const v1::Command command = CommandOf(request);
  const CommandTargets targets = TargetsOf(command);
  ASSERT_EQ(targets.entries.size(), 2u);
  EXPECT_EQ(targets.entries[0].name, "old");
  EXPECT_EQ(targets.entries[1].directory, InodeId(3));
  EXPECT_EQ(targets.closed, InodeId(9));
}

TEST(CommandsTest, ACommandOfAnOperatorOrAnEmptyOneNamesNothing) {
  v1::Command command;
  command.mutable_break_lock()->set_inode(7);
  EXPECT_EQ(TargetsOf(command).inode, InodeId());
  command.mutable_end_extend();
  EXPECT_EQ(TargetsOf(command).inode, InodeId());
}

}  // namespace
}  // namespace cairn
