#include "tests/metaserver/machine/apply/groups.h"

namespace cairn::testing {

namespace {

class SetPoolTest : public GroupsTest {};
CAIRN_OVER_BOTH_STORES(SetPoolTest);

TEST_P(SetPoolTest, MinActiveStaysWithinTheCopies) {
  v1::Command command;
  command.mutable_set_pool()->set_pool(1);
  command.mutable_set_pool()->set_min_active(4);
  EXPECT_EQ(fs_.Run(command), Code::kInvalidArgument);
  command.mutable_set_pool()->set_min_active(1);
  EXPECT_EQ(fs_.Run(command), Code::kOk);
  EXPECT_EQ(fs_.Find<v1::Pool>(schema::PoolKey(PoolId(1)))->min_active(), 1u);
  command.mutable_set_pool()->set_pool(2);
  EXPECT_EQ(fs_.Run(command), Code::kNotFound);
}

TEST_P(SetPoolTest, TheMinimumFallsAtOnceAndRisesWhenAllCopiesAreThere) {
  const auto set = [&](uint32_t copies, uint32_t reached) {
    v1::Command command;
    command.mutable_set_pool()->set_pool(1);
    command.mutable_set_pool()->set_copies(copies);
    command.mutable_set_pool()->set_reached_copies(reached);
    EXPECT_EQ(fs_.Run(command), Code::kOk);
    return fs_.Find<v1::Pool>(schema::PoolKey(PoolId(1)))->min_active();
  };
  EXPECT_EQ(set(1, 0), 1u);
  EXPECT_EQ(set(3, 0), 1u);
  EXPECT_EQ(set(5, 0), 1u);
  EXPECT_EQ(set(0, 3), 1u) << "this was found before the last change";
  EXPECT_EQ(set(0, 5), 3u);
}

TEST_P(SetPoolTest, ADetectedClassYieldsToTheOperatorsAndOutlastsARestart) {
  Join("a", 1);
  const auto set = [&](const std::string& disk_class, bool is_detected) {
    v1::Command command;
    command.mutable_set_server()->set_server(1);
    command.mutable_set_server()->set_disk_class(disk_class);
    command.mutable_set_server()->set_is_detected(is_detected);
    return fs_.Run(command);
  };
  EXPECT_EQ(set("tape", false), Code::kInvalidArgument);
  EXPECT_EQ(set("hdd", true), Code::kOk);
  EXPECT_EQ(set("ssd", false), Code::kOk);
  Join("a", 2);
  EXPECT_EQ(set("hdd", true), Code::kOk);
  EXPECT_EQ(fs_.Find<v1::ServerRecord>(schema::ServerKey(ServerId(1)))->disk_class(), "ssd");
}

TEST_P(SetPoolTest, CopiesAndClassesWaitForClusterVersion4) {
  fs_.StartOverAt(3);
  std::array<v1::Command, 4> commands;
  commands[0].mutable_set_pool()->set_copies(2);
  commands[1].mutable_set_pool()->set_disk_class("");
  commands[2].mutable_set_server()->set_disk_class("ssd");
  commands[3].mutable_set_layout()->set_disk_class("ssd");
  for (const v1::Command& command : commands) EXPECT_EQ(fs_.Run(command), Code::kNotSupported);
}

TEST_P(SetPoolTest, AGenerationEndsOnceAndOnlyIfItHasGroups) {
  v1::Command command;
  command.mutable_set_pool()->set_pool(1);
  command.mutable_set_pool()->set_end_generation(1);
  const auto pool = [&] { return *fs_.Find<v1::Pool>(schema::PoolKey(PoolId(1))); };
  EXPECT_EQ(fs_.Run(command), Code::kOk);
  EXPECT_EQ(pool().generation(), 1u) << "it has none";
  Join("a", 1);
  ASSERT_EQ(Create({Group({1})}), Code::kOk);
  EXPECT_EQ(fs_.Run(command), Code::kOk);
  EXPECT_EQ(pool().generation(), 2u);
  ASSERT_EQ(Create({Group({1})}), Code::kOk);
  EXPECT_EQ(fs_.Run(command), Code::kOk) << "asked for again";
  EXPECT_EQ(pool().generation(), 2u);
  EXPECT_EQ(pool().earlier_size(), 1);
}

}  // namespace

}  // namespace cairn::testing
