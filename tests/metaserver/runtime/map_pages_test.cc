#include "metaserver/runtime/map_pages.h"

#include <random>

#include "metaserver/placement/group_row.h"
#include "tests/common/rounds.h"
#include "tests/common/status_matchers.h"
#include "tests/common/test_seed.h"

namespace cairn {
namespace {

constexpr PageLimits kTinyPages = {.servers = 7, .routes = 5, .groups = 3};

// A map that changes at random.
class MapPagesTest : public ::testing::Test {
 protected:
  void Build(uint32_t disks, uint32_t groups) {
    map_.version = 1;
    map_.cluster_version = kMaxClusterVersion;
    map_.pools[PoolId(1)].set_id(1);
    for (uint32_t id = 1; id <= disks; ++id) Restart(id);
    for (uint32_t id = 1; id <= groups; ++id) Place(id);
  }
  void Restart(uint32_t id) {
    v1::ServerRecord record;
    record.set_id(id);
    record.set_incarnation(++map_.version);
    record.mutable_frames()->set_host(fmt::format("storage-{}.example.org", id));
    map_.PutServer(record);
  }
  void Place(uint32_t id) {
    v1::PlacementGroup group;
    group.set_id(id);
    group.set_epoch(++map_.version);
    group.set_changed_at(map_.version);
    const uint32_t first = Pick(map_.servers.size());
    for (uint32_t i = 0; i < 3; ++i) {
      v1::Member& member = *group.add_members();
      member.set_server((first + i) % static_cast<uint32_t>(map_.servers.size()) + 1);
      member.set_state(v1::MEMBER_ACTIVE);
      member.set_boot_id(std::string(36, 'b'));
    }
    map_.PutGroup(group);
  }
  void ChangeSomething() {
    if (Pick(3) == 1) return;
    Pick(4) == 1 ? Restart(Pick(map_.servers.size())) : Place(Pick(map_.groups.size()));
  }
  uint32_t Pick(size_t count) { return static_cast<uint32_t>(random_() % count) + 1; }

  // What a disk or a mount has kept.
  struct Receiver {
    std::map<uint32_t, v1::PlacementGroup> groups;
    std::map<uint32_t, uint64_t> incarnations;
    uint64_t version = 0;
    std::optional<uint64_t> first_version;
    v1::MapCursor cursor;

    // Returns whether the page was the only one.
    bool Take(const v1::ClusterMap& page) {
      for (const auto& group : page.groups()) groups[group.id()] = group;
      for (const auto& server : page.servers())
        incarnations[server.server()] = server.incarnation();
      const bool is_alone = !first_version && !page.has_next();
      first_version = first_version.value_or(page.version());
      cursor = page.next();
      if (!page.has_next()) version = *std::exchange(first_version, std::nullopt);
      return is_alone;
    }
  };

  static v1::HeartbeatRequest HeartbeatOf(uint32_t disk, const Receiver& receiver) {
    v1::HeartbeatRequest request;
    request.set_server(disk);
    request.set_map_version(receiver.version);
    request.mutable_own_groups()->set_after(receiver.cursor.group());
    for (const auto& [id, group] : receiver.groups) {
      if (FindMember(group, ServerId(disk)) != nullptr) request.mutable_own_groups()->add_held(id);
    }
    return request;
  }
  static v1::FetchMapRequest FetchOf(const Receiver& receiver) {
    v1::FetchMapRequest request;
    request.set_since(receiver.version);
    *request.mutable_after() = receiver.cursor;
    return request;
  }
  void ExpectKnows(Receiver& receiver, const v1::PlacementGroup& group) {
    EXPECT_EQ(receiver.groups[group.id()].epoch(), group.epoch());
    for (const v1::Member& member : group.members()) {
      EXPECT_EQ(receiver.incarnations[member.server()],
                map_.FindServer(ServerId(member.server()))->incarnation());
    }
  }

  std::mt19937 random_{TestSeed()};
  MapSnapshot map_;
};
using RuleC1Pages = MapPagesTest;

TEST_F(RuleC1Pages, ADiskThatGetsALeaseKnowsAllItsGroupsAndHasNoOthers) {
  Build(12, 40);
  Receiver disk;
  int leases = 0;
  for (int step = 0; step < Rounds(3000) && !HasFailure(); ++step) {
    for (uint32_t changes = Pick(step % 50 == 0 ? 60 : 3); changes > 0; --changes)
      ChangeSomething();
    if (!disk.Take(MapForDisk(map_, HeartbeatOf(5, disk), kTinyPages))) continue;
    ++leases;
    for (const auto& [id, group] : std::as_const(map_).groups) {
      if (FindMember(group, ServerId(5)) != nullptr) ExpectKnows(disk, group);
      EXPECT_EQ(FindMember(disk.groups[id.value], ServerId(5)) != nullptr,
                FindMember(group, ServerId(5)) != nullptr);
    }
  }
  EXPECT_GT(leases, Rounds(3000) / 2);
}

TEST_F(MapPagesTest, AMountThatTakesPagesWhileTheMapChangesMissesNothing) {
  Build(12, 40);
  Receiver mount;
  int whole = 0;
  for (int step = 0; step < Rounds(1000) && !HasFailure(); ++step) {
    for (uint32_t changes = Pick(step % 50 == 0 ? 60 : 3); changes > 0; --changes)
      ChangeSomething();
    const v1::ClusterMap page = *MapForMount(map_, FetchOf(mount), kTinyPages);
    EXPECT_EQ(page.pools().empty(), page.has_next());
    if (!mount.Take(page)) continue;
    ++whole;
    for (const auto& [id, group] : std::as_const(map_).groups) ExpectKnows(mount, group);
  }
  EXPECT_GT(whole, Rounds(1000) / 2);
}

TEST_F(MapPagesTest, ADiskIsSentOnlyWhatConcernsItAndWhatItWants) {
  Build(300, 6400);
  Receiver disk;
  const v1::ClusterMap first = MapForDisk(map_, HeartbeatOf(5, disk));
  EXPECT_EQ(static_cast<size_t>(first.groups_size()), map_.GroupsOfDisk(ServerId(5)).size());
  EXPECT_EQ(first.servers_size(), 5);
  EXPECT_TRUE(disk.Take(first));
  Restart(200);
  v1::HeartbeatRequest request = HeartbeatOf(5, disk);
  EXPECT_EQ(MapForDisk(map_, request).servers_size(), 0);
  request.mutable_own_groups()->add_wanted(map_.GroupsOfDisk(ServerId(200)).front().value);
  request.mutable_own_groups()->add_wanted(999'999);
  EXPECT_EQ(MapForDisk(map_, request).groups_size(), 1);
  EXPECT_EQ(MapForDisk(map_, request).servers_size(), 3);
}

TEST_F(MapPagesTest, OlderReleasesGetOneMessage) {
  Build(12, 40);
  v1::HeartbeatRequest beat;
  beat.set_map_version(map_.version);
  EXPECT_EQ(MapForDisk(map_, beat).ByteSizeLong(), 2u);
  beat.set_map_version(map_.version - 1);
  EXPECT_EQ(MapForDisk(map_, beat).groups_size(), 1);
  EXPECT_EQ(MapForDisk(map_, beat).servers_size(), 12);
  beat.set_map_version(1u << 30);
  EXPECT_EQ(MapForDisk(map_, beat, kTinyPages).groups_size(), 40) << "a version from nowhere";
  EXPECT_EQ(MapForMount(map_, {}, kTinyPages)->groups_size(), 40);
}

TEST_F(MapPagesTest, AMountCanTellARetiredGroupFromALostOne) {
  Build(3, 1);
  v1::PlacementGroup group = *map_.FindGroup(PgId(1));
  group.set_lost(true);
  group.set_is_retired(true);
  group.set_changed_at(++map_.version);
  map_.PutGroup(group);
  EXPECT_TRUE(MapForMount(map_, {})->groups(0).is_retired());
}

TEST_F(MapPagesTest, NothingIsAddedThatTheClusterCouldNotCarry) {
  Build(3, 10);
  map_.cluster_version = kLargeMapClusterVersion - 1;
  EXPECT_THAT(CheckRoomForGroups(map_, 13'000, 3), IsOk());
  EXPECT_THAT(CheckRoomForGroups(map_, 14'200, 3), StatusIs(ErrorCode::kTooLarge));
  map_.cluster_version = kLargeMapClusterVersion;
  EXPECT_THAT(CheckRoomForGroups(map_, 1'000'000, 3), IsOk());
  EXPECT_THAT(CheckRoomForGroups(map_, 2'000'000, 3), StatusIs(ErrorCode::kTooLarge));
  for (uint32_t id = 4; id < 12'000; ++id) map_.servers[ServerId(id)];
  EXPECT_THAT(CheckRoomForDisk(map_), IsOk());
  map_.servers[ServerId(12'000)];
  EXPECT_THAT(CheckRoomForDisk(map_), StatusIs(ErrorCode::kTooLarge));
}

TEST_F(MapPagesTest, AnOlderMountIsToldWhenTheMapHasOutgrownIt) {
  Build(3, 10);
  v1::ServerRecord record;
  record.mutable_frames()->set_host(std::string(4000, 'h'));
  for (uint32_t id = 4; id < 1100; ++id) {
    record.set_id(id);
    map_.PutServer(record);
  }
  const auto whole = MapForMount(map_, {});
  ASSERT_THAT(whole, StatusIs(ErrorCode::kTooLarge));
  EXPECT_THAT(whole.error().message(), ::testing::HasSubstr("upgrade it to 0.3"));
}

}  // namespace
}  // namespace cairn
