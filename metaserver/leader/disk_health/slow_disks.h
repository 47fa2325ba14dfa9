// Decides which disks count as slow (decision 0036).
//
//   sound --callers wait for it--> suspect --three slow tests in a row--> slow
//     ^                               |                                    |
//     +------one test is not slow-----+---all tests of a trial are good----+
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cairn/v1/cluster.pb.h"
#include "common/clock.h"
#include "common/ids.h"
#include "metaserver/leader/disk_health/speed_comparison.h"
#include "metaserver/leader/disk_health/wait_times.h"

namespace cairn {

struct DiskSite {
  ServerId chunkserver;
  std::string host;
  std::string rack;
  std::string disk_class{};
};

// The whole cluster runs one test at a time, so tests neither disturb each other nor cost more in a
// larger cluster. Pure. Thread-compatible.
class SlowDisks {
 public:
  static constexpr int kSlowTestsInARow = 3;
  // A slow disk must test well for this long. Each relapse doubles that, and one in reading
  // makes it 16 times as long.
  static constexpr Duration kShortestTrial = std::chrono::seconds(15);
  static constexpr Duration kLongestTrial = std::chrono::hours(7 * 24);
  static constexpr uint32_t kMostRelapses = 5;
  static constexpr Duration kRelapseWithin = std::chrono::hours(1);
  // A disk that no test has shown slow for this long, and for its trial, is taken back in any case.
  static constexpr Duration kFindingLasts = std::chrono::minutes(10);

  // The first heartbeat of a disk also tells what an earlier leader has found.
  void NoteHeartbeat(const v1::HeartbeatRequest& request, const DiskSite& site, BootTime now);
  void NoteWaits(WaitTimes::Caller caller, const v1::ActivityReport& report, BootTime now);
  // Ends the current test if it is over, and begins the next one that is due.
  void Tick(BootTime now);

  // Adds the disk's order and its finding, if it has any.
  void Tell(ServerId disk, BootTime now, v1::HeartbeatResponse& response) const;
  std::optional<v1::SlowFinding> FindingOf(ServerId disk, BootTime now) const;
  std::set<ServerId> List() const;

 private:
  struct Slow {
    SpeedComparison shown;  // by the last slow test
    BootTime since;
    BootTime confirmed;
    std::optional<BootTime> good_since;
  };
  struct Disk {
    DiskSite site;
    BootTime heard;
    double suspicion = 0;  // as WaitTimes::Suspects() says
    BootTime first_suspected;
    BootTime suspected;
    bool serves_much = false;
    int slow_tests = 0;  // in a row
    BootTime next_test;  // It is not tested before this.
    Duration rest{0};    // after its last needless test
    std::optional<Slow> slow;
    uint32_t relapses = 0;
    std::optional<BootTime> taken_back;

    bool IsPresent(BootTime now) const;
    bool IsSuspect(BootTime now) const;
    void BecomeSlow(const SpeedComparison& shown, BootTime now);
  };
  struct Test {
    uint64_t number = 0;
    BootTime began;
    TestedDisk disk;
    std::array<TestedDisk, 2> peers;
    std::set<ServerId> awaited;
  };

  void TakeResult(ServerId disk, const v1::SpeedTestResult& result);
  bool IsOver(const Test& test, BootTime now) const;
  void JudgeSuspect(ServerId id, const std::vector<SpeedComparison>& comparisons, BootTime now);
  void JudgeSlow(ServerId id, const std::vector<SpeedComparison>& comparisons, BootTime now);
  // Returns the disk, and for a link the other disks of its chunkserver too.
  std::vector<ServerId> DisksThatShare(ServerId id, v1::SpeedMeasure measure) const;
  bool HasRoomForSlow(const std::vector<ServerId>& found, BootTime now) const;
  void TakeBack(ServerId id, BootTime now);
  std::optional<ServerId> ChooseDisk(BootTime now) const;
  std::optional<ServerId> ChoosePeer(const std::vector<ServerId>& chosen, BootTime now) const;
  void BeginTest(BootTime now);

  WaitTimes waits_;
  bool has_new_waits_ = false;
  std::map<ServerId, Disk> disks_;  // those that take tests
  std::optional<Test> test_;
  uint64_t last_number_ = 0;
  uint64_t link_speed_ = 0;  // Bytes per second in the last needless test.
  BootTime link_speed_until_;
  bool last_tested_was_slow_ = false;
};

}  // namespace cairn
