// A cluster whose disks keep stamps as a chunkserver does. A test takes an image of a
// disk or of the metaservers by copying it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "metaserver/reports/health/health.h"
#include "namespace/rows/schema.h"
#include "tests/common/require.h"
#include "tests/metaserver/leader/disks/cluster_fixture.h"

namespace cairn {

class StampedCluster : public ClusterFixture {
 protected:
  // The directory of a disk and the process that runs on it, as the join that it would send.
  using Disk = v1::JoinRequest;
  using Rows = std::map<std::string, std::string>;

  void BuildStamped(uint32_t copies) {
    RequireOk(StatusOfPropose(FoundingOf({.id = "c1", .copies = copies})));
    for (uint32_t number = 1; number <= 3; ++number) {
      disks_[number] = JoinRequestOf(number);
      disks_[number].set_incarnation(0);
      RequireOk(Start(disks_[number]));
    }
    Run(7s);
    RequireOk(Ensure());
  }

  void Offer(Disk& disk) {
    if (disk.stamp().offer() == 0) disk.mutable_stamp()->set_offer(++last_token_);
  }
  // Begins a new process without joining.
  void Open(Disk& disk) {
    disk.set_incarnation(disk.incarnation() + 1);
    disk.set_first_of_process(true);
    Offer(disk);
  }
  Result<v1::JoinResponse> Send(const Disk& disk) {
    Result<v1::JoinResponse> answer = Fail(ErrorCode::kInternal, "no answer");
    membership_->Join(disk, [&](Result<v1::JoinResponse> result) { answer = std::move(result); });
    return answer;
  }
  Status Ask(Disk& disk) {
    Result<v1::JoinResponse> answer = Send(disk);
    if (answer.has_value() && answer->required_incarnation() != 0) {
      disk.set_incarnation(answer->required_incarnation());
      answer = Send(disk);
    }
    RETURN_IF_ERROR(answer);
    disk.set_cluster_id(answer->cluster_id());
    disk.set_server(answer->server());
    disk.set_first_of_process(false);
    *disk.mutable_stamp() = answer->stamp();
    if (answer->damage_recorded()) disk.clear_damage();
    return OkStatus();
  }
  Status Start(Disk& disk) {
    Open(disk);
    return Ask(disk);
  }
  Status Renew(Disk& disk) {
    Offer(disk);
    disk.set_renewal(true);
    Status renewed = Ask(disk);
    disk.set_renewal(false);
    return renewed;
  }
  static void Reboot(Disk& disk) {
    disk.set_boot_id(disk.boot_id() + "+");
    disk.mutable_frames()->set_boot_id(disk.boot_id());
  }
  static Disk CloneOf(Disk disk) {
    disk.mutable_frames()->set_host("clone");
    Reboot(disk);
    return disk;
  }

  Result<v1::HeartbeatResponse> Heartbeat(const Disk& disk) {
    v1::HeartbeatRequest request;
    request.set_server(disk.server());
    request.set_incarnation(disk.incarnation());
    request.set_max_cluster_version(kMaxClusterVersion);
    *request.mutable_stamp() = disk.stamp();
    return membership_->Heartbeat(request);
  }
  // Time goes by. The disks in `disks_` send heartbeats, or ask to join if they have not.
  void Run(Duration time) {
    for (Duration passed{0}; passed < time; passed += 200ms) {
      clock_.Advance(200ms);
      for (auto& [number, disk] : disks_) {
        if (disk.first_of_process() || !Heartbeat(disk).has_value()) (void)Ask(disk).ok();
      }
      for (auto& [number, server] : servers_) {
        server.running = disks_.contains(number) && !disks_[number].first_of_process();
      }
      RequireOk(membership_->metadata_guard().Tick());
      Look();
      Serve();
    }
  }
  // The primaries make all syncing members that are up equal to themselves.
  void CatchUp() {
    for (const auto& [number, disk] : disks_) {
      const std::shared_ptr<const MapSnapshot> map = Map();
      for (const auto& [id, group] : map->groups) {
        if (PrimaryOf(group) == nullptr) continue;
        v1::MemberSyncedRequest request;
        request.set_reporter(PrimaryOf(group)->server());
        request.set_group(id.value);
        request.set_epoch(group.epoch());
        request.set_member(disk.server());
        request.set_member_incarnation(disk.incarnation());
        (void)Synced(request).ok();
      }
    }
    Run(1s);
  }
  Disk SwitchOff(uint32_t number) { return disks_.extract(number).mapped(); }
  // All hosts lose power and start again. The disks have not joined yet.
  void CutPower() {
    for (auto& [number, disk] : disks_) {
      Reboot(disk);
      Open(disk);
    }
    StartMetaserver();
  }
  void StartMetaserver() {
    RestartMetaserver();
    membership_->BeginTerm();
  }

  Rows ImageOfMetadata() {
    Rows rows;
    RequireOk(state_.View()->Scan("", "", [&](std::string_view key, std::string_view row) {
      rows.emplace(key, row);
      return true;
    }));
    return rows;
  }
  void StartMetaserverOn(const Rows& image) {
    for (const auto& [key, row] : ImageOfMetadata()) state_.Erase(key);
    for (const auto& [key, row] : image) state_.PutBytes(key, row);
    StartMetaserver();
  }

  // Returns "CODE severity subject: text" for the items with this code.
  std::string Health(const std::string& code) {
    const auto map = Map();
    std::string text;
    for (const v1::HealthItem& item : DiagnoseCluster(*map, LookAtServers(*map, *registry_),
                                                      LookAtShape(*map, *registry_, {}))) {
      if (item.code() != code) continue;
      text += fmt::format("{} {} {}: {}", code, item.severity(), item.subject(), item.text());
    }
    return text;
  }
  int CountEvents(const std::string& code) {
    int count = 0;
    for (const auto& [key, row] : ImageOfMetadata()) {
      v1::EventRecord event;
      if (!key.starts_with(schema::kEventPrefix) || !event.ParseFromString(row)) continue;
      count += event.code() == code ? 1 : 0;
    }
    return count;
  }
  // Counts the groups in which the disk is active as its latest process.
  int CountActive(uint32_t server) {
    const auto map = Map();
    const ServerView view = registry_->View(*map->FindServer(ServerId(server)));
    int count = 0;
    for (const auto& [id, group] : map->groups) {
      const v1::Member* member = FindMember(group, ServerId(server));
      count += member != nullptr && MayServe(*member, view) ? 1 : 0;
    }
    return count;
  }

  std::map<uint32_t, Disk> disks_;
  uint64_t last_token_ = 0;
};

}  // namespace cairn
