#include "permissions/confinement.h"

#include <gmock/gmock.h>

#include <vector>

namespace cairn {
namespace {

using ::testing::ElementsAre;

v1::Confinement Squashing(v1::SquashMode mode) {
  v1::Confinement confinement;
  v1::Export& rule = *confinement.mutable_export_rule();
  rule.set_squash(mode);
  rule.set_anonymous_uid(70);
  rule.set_anonymous_gid(80);
  return confinement;
}

v1::Caller CallerOf(uint32_t uid, uint32_t gid, const std::vector<uint32_t>& groups = {}) {
  v1::Caller caller;
  caller.set_uid(uid);
  caller.set_gid(gid);
  caller.mutable_groups()->Add(groups.begin(), groups.end());
  return caller;
}

TEST(ConfinementTest, SquashingReplacesUsersAndGroups) {
  const auto squashed = [](v1::SquashMode mode, uint32_t uid) {
    v1::Caller caller = CallerOf(uid, 0, {0, 9});
    SquashCaller(Squashing(mode).export_rule(), caller);
    std::vector<uint32_t> ids{caller.uid(), caller.gid()};
    for (const uint32_t group : caller.groups()) ids.push_back(group);
    return ids;
  };
  EXPECT_THAT(squashed(v1::SQUASH_NONE, 0), ElementsAre(0, 0, 0, 9));
  EXPECT_THAT(squashed(v1::SQUASH_ROOT, 0), ElementsAre(70, 80));
  EXPECT_THAT(squashed(v1::SQUASH_ROOT, 5), ElementsAre(5, 80, 80, 9));
  EXPECT_THAT(squashed(v1::SQUASH_ALL, 5), ElementsAre(70, 80));
}

TEST(ConfinementTest, AnExportSpeaksForWhomItWouldNotSquash) {
  EXPECT_TRUE(SpeaksFor(Squashing(v1::SQUASH_NONE), CallerOf(0, 0)));
  EXPECT_TRUE(SpeaksFor(Squashing(v1::SQUASH_ROOT), CallerOf(5, 6, {7})));
  EXPECT_FALSE(SpeaksFor(Squashing(v1::SQUASH_ROOT), CallerOf(0, 6)));
  EXPECT_FALSE(SpeaksFor(Squashing(v1::SQUASH_ROOT), CallerOf(5, 6, {0})));
  EXPECT_TRUE(SpeaksFor(Squashing(v1::SQUASH_ALL), CallerOf(70, 80)));
  EXPECT_FALSE(SpeaksFor(Squashing(v1::SQUASH_ALL), CallerOf(70, 80, {9})));
}

TEST(ConfinementTest, AUserSpeaksOnlyForItselfAndItsGroups) {
  v1::Confinement confinement;
  *confinement.mutable_user() = CallerOf(5, 6, {7});
  EXPECT_TRUE(SpeaksFor(confinement, CallerOf(5, 7, {6})));
  EXPECT_FALSE(SpeaksFor(confinement, CallerOf(0, 6)));
  EXPECT_FALSE(SpeaksFor(confinement, CallerOf(5, 8)));
  EXPECT_FALSE(SpeaksFor(confinement, CallerOf(5, 6, {8})));
}

}  // namespace
}  // namespace cairn
