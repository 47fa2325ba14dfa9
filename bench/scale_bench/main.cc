// What a cluster of many disks costs its leader. The metaserver is real, and the disks are
// simulated. It prints one figure in each line; bench/scale makes a table of them.
//   scale_bench --disks N --directory D
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cmath>
#include <csignal>
#include <thread>

#include "bench/scale_bench/leader_process.h"
#include "bench/scale_bench/simulated_hosts.h"
#include "cairn/v1/admin.pb.h"
#include "cairn/v1/metadata.pb.h"
#include "common/mutex_checks.h"
#include "metaserver/placement/plan_groups.h"
#include "tests/support/test_certificates.h"

namespace cairn::bench {
namespace {

using namespace std::chrono_literals;

constexpr uint64_t kLargeDiskBytes = 20'000'000'000'000;
constexpr double kFill = 0.6;
constexpr double kDiskBytesPerSecond = 100e6;
constexpr uint32_t kPools = 3;  // The first has three copies, the second one, and the third two.
constexpr Duration kWait = 60s;
constexpr Duration kLongestPhase = 15min;

double SecondsOf(Duration time) {
  return std::chrono::duration<double>(time).count();
}

void Print(std::string_view name, double value) {
  fmt::print("{} {}\n", name, value);
  (void)std::fflush(stdout);
}

// Every third host has disks of half the size.
uint64_t DiskBytesOfHost(uint32_t host) {
  return host % 3 == 2 ? kLargeDiskBytes / 2 : kLargeDiskBytes;
}

GroupBytes BytesThatFill(uint32_t disks) {
  double room = 0;
  for (uint32_t disk = 0; disk < disks; ++disk) {
    room += static_cast<double>(DiskBytesOfHost(disk / kDisksPerHost));
  }
  double memberships = 0;
  for (uint32_t copies = 1; copies <= kPools; ++copies) {
    memberships += copies * GroupCountFor(copies, disks);
  }
  return GroupBytes(static_cast<uint64_t>(kFill * room / memberships));
}

double Largest(const std::map<uint32_t, uint64_t>& bytes) {
  uint64_t largest = 0;
  for (const auto& [disk, each] : bytes) largest = std::max(largest, each);
  return static_cast<double>(largest);
}

double Sum(const std::map<uint32_t, uint64_t>& bytes) {
  double sum = 0;
  for (const auto& [disk, each] : bytes) sum += static_cast<double>(each);
  return sum;
}

double MeanShare(const std::vector<DiskFill>& fills) {
  double stored = 0;
  double room = 0;
  for (const DiskFill& fill : fills) {
    stored += static_cast<double>(fill.stored_bytes);
    room += static_cast<double>(fill.total_bytes);
  }
  return stored / room;
}

// Returns how far the worst disk is from the mean share, in percent of that.
double Imbalance(const std::vector<DiskFill>& fills) {
  const double mean = MeanShare(fills);
  double worst = 0;
  for (const DiskFill& fill : fills) {
    const double share =
        static_cast<double>(fill.stored_bytes) / static_cast<double>(fill.total_bytes);
    worst = std::max(worst, std::abs(share / mean - 1));
  }
  return 100 * worst;
}

class ScaleBench {
 public:
  ScaleBench(uint32_t disks, LeaderProcess& leader, const std::shared_ptr<const TlsContext>& tls)
      : disks_(disks), leader_(leader), hosts_(leader.address(), tls, BytesThatFill(disks)) {
    ChannelOptions options;
    options.tls = tls;
    options.hello.set_role(v1::ROLE_ADMIN);
    admin_ = MakeChannel(leader.address(), options, Poller::Start("admin"));
  }

  Status Run() {
    const BootTime began = clock_.Now();
    RETURN_IF_ERROR(Found());
    RETURN_IF_ERROR(Build());
    RETURN_IF_ERROR(Rest());
    RETURN_IF_ERROR(Mount());
    RETURN_IF_ERROR(RestartDisk());
    RETURN_IF_ERROR(Grow());
    RETURN_IF_ERROR(LoseHost());
    Print("whole_run_s", SecondsOf(clock_.Now() - began));
    Print("leader_memory_mib", most_memory_);
    return OkStatus();
  }

 private:
  template <typename Response>
  Result<Response> Ask(v1::Method method, const google::protobuf::MessageLite& request) {
    const Deadline deadline = Deadline::After(kWait);
    while (true) {
      Result<Response> response = admin_->Call<Response>(method, request, deadline);
      if (response || response.error().code() != ErrorCode::kNotLeader) return response;
      std::this_thread::sleep_for(20ms);
    }
  }

  Status Found() {
    v1::AdoptMetaserverRequest adopt;
    adopt.set_cluster_id("scale");
    adopt.set_server(1);
    v1::MetaserverMember& self = *adopt.add_founders();
    self.set_server(1);
    self.mutable_address()->mutable_frames()->set_host(leader_.address().host);
    self.mutable_address()->mutable_frames()->set_port(leader_.address().port);
    *self.mutable_address()->mutable_grpc() = self.address().frames();
    RETURN_IF_ERROR(Ask<v1::AdoptMetaserverResponse>(v1::ADMIN_ADOPT_METASERVER, adopt));
    v1::FoundClusterRequest found;
    found.set_cluster_id("scale");
    found.set_copies(3);
    RETURN_IF_ERROR(Ask<v1::FoundClusterResponse>(v1::ADMIN_FOUND_CLUSTER, found));
    v1::SetSettingsRequest settings;
    settings.mutable_settings()->set_grace_seconds(5);
    return internal::StatusOf(Ask<v1::SetSettingsResponse>(v1::ADMIN_SET_SETTINGS, settings));
  }

  Status AddHost(uint32_t disks) { return hosts_.AddHost(disks, DiskBytesOfHost(host_count_++)); }

  Status Build() {
    const BootTime began = clock_.Now();
    for (uint32_t added = 0; added < disks_; added += kDisksPerHost) {
      RETURN_IF_ERROR(AddHost(std::min(kDisksPerHost, disks_ - added)));
    }
    Print("join_s", SecondsOf(clock_.Now() - began));
    RETURN_IF_ERROR(Settle(1s));
    Duration longest{};
    for (uint32_t pool = 1; pool <= kPools; ++pool) {
      v1::SetLayoutRequest layout;
      layout.set_inode(kRootInode.value);
      layout.set_copies(pool == 1 ? kPools : pool - 1);
      RETURN_IF_ERROR(Ask<v1::SetLayoutResponse>(v1::ADMIN_SET_LAYOUT, layout));
      v1::FetchMapRequest fetch;
      fetch.set_pool(pool);
      fetch.set_since(UINT64_MAX);
      fetch.mutable_after();
      const BootTime asked = clock_.Now();
      RETURN_IF_ERROR(Ask<v1::ClusterMap>(v1::METADATA_FETCH_MAP, fetch));
      longest = std::max(longest, clock_.Now() - asked);
      RETURN_IF_ERROR(Settle(2s));
    }
    Print("new_pool_s", SecondsOf(longest));
    RETURN_IF_ERROR(Settle());
    Print("lapsed_leases_at_start", static_cast<double>(hosts_.TakeObservations().lapsed_leases));
    Print("imbalance_percent", Imbalance(hosts_.ListFills()));
    return OkStatus();
  }

  Status Rest() {
    constexpr Duration kTime = 10s;
    const double before = leader_.CpuSeconds();
    std::this_thread::sleep_for(kTime);
    Print("rest_cores", (leader_.CpuSeconds() - before) / SecondsOf(kTime));
    const BootTime asked = clock_.Now();
    ASSIGN_OR_RETURN(const auto status,
                     Ask<v1::GetStatusResponse>(v1::ADMIN_GET_STATUS, v1::GetStatusRequest()));
    Print("status_s", SecondsOf(clock_.Now() - asked));
    Print("groups", status.groups());
    group_count_ = status.groups();
    return OkStatus();
  }

  Status Mount() {
    const BootTime began = clock_.Now();
    v1::FetchMapRequest request;
    request.mutable_after();
    double bytes = 0;
    uint32_t groups = 0;
    for (bool goes_on = true; goes_on;) {
      ASSIGN_OR_RETURN(const auto page, Ask<v1::ClusterMap>(v1::METADATA_FETCH_MAP, request));
      bytes += static_cast<double>(page.ByteSizeLong());
      groups += static_cast<uint32_t>(page.groups_size());
      *request.mutable_after() = page.next();
      goes_on = page.has_next();
    }
    if (groups != group_count_) {
      return Status::Error(ErrorCode::kInternal, "a mount got {} of {} groups", groups,
                           group_count_);
    }
    Print("mount_s", SecondsOf(clock_.Now() - began));
    Print("mount_map_kib", bytes / 1024);
    return OkStatus();
  }

  Status RestartDisk() {
    const BootTime began = clock_.Now();
    RETURN_IF_ERROR(hosts_.RestartDisk(0));
    RETURN_IF_ERROR(Settle());
    Print("restart_s", SecondsOf(hosts_.last_change() - began));
    Print("disk_map_kib",
          static_cast<double>(hosts_.TakeObservations().largest_answer_bytes) / 1024);
    return OkStatus();
  }

  Status Grow() {
    const double before = leader_.CpuSeconds();
    const size_t old_disks = hosts_.ListFills().size();
    RETURN_IF_ERROR(AddHost(kDisksPerHost));
    RETURN_IF_ERROR(Settle());
    const std::vector<DiskFill> fills = hosts_.ListFills();
    double least = 0;
    for (size_t i = old_disks; i < fills.size(); ++i) {
      least += MeanShare(fills) * static_cast<double>(fills[i].total_bytes);
    }
    const Observations seen = hosts_.TakeObservations();
    Print("growth_moved_over_least", Sum(seen.received) / least);
    Print("growth_imbalance_percent", Imbalance(fills));
    Print("growth_cpu_s", leader_.CpuSeconds() - before);
    return OkStatus();
  }

  // The groups of one copy on that host stay away.
  Status LoseHost() {
    const BootTime began = clock_.Now();
    const double before = leader_.CpuSeconds();
    longest_change_ = {};
    hosts_.KillHost(1);
    RETURN_IF_ERROR(Settle(10s));
    const Observations seen = hosts_.TakeObservations();
    Print("loss_cores", (leader_.CpuSeconds() - before) / SecondsOf(clock_.Now() - began));
    Print("loss_longest_call_s", SecondsOf(std::max(seen.longest_call, longest_change_)));
    Print("loss_lapsed_leases", static_cast<double>(seen.lapsed_leases + seen.failed_heartbeats));
    Print("loss_planned_s", SecondsOf(hosts_.last_change() - began));
    const double busiest = std::max(Largest(seen.received), Largest(seen.sent));
    Print("rebuild_hours", busiest / kDiskBytesPerSecond / 3600);
    return OkStatus();
  }

  // Waits until no row has changed for so long. Meanwhile it times what a mount would ask: a
  // change that goes through the log, and the news of the map.
  Status Settle(Duration quiet = 6s) {
    const Deadline deadline = Deadline::After(kLongestPhase);
    const BootTime began = clock_.Now();
    v1::SetPoolRequest change;
    change.set_min_active(2);
    v1::FetchMapRequest news;
    news.set_since(UINT64_MAX);
    news.mutable_after();
    while (clock_.Now() - std::max(began, hosts_.last_change()) < quiet ||
           hosts_.CountUnsettled() > 0) {
      if (deadline.Passed())
        return Status(ErrorCode::kDeadlineExceeded, "it does not come to rest");
      const BootTime asked = clock_.Now();
      RETURN_IF_ERROR(Ask<v1::SetPoolResponse>(v1::ADMIN_SET_POOL, change));
      ASSIGN_OR_RETURN(const auto map, Ask<v1::ClusterMap>(v1::METADATA_FETCH_MAP, news));
      news.set_since(map.version());
      longest_change_ = std::max(longest_change_, clock_.Now() - asked);
      most_memory_ = std::max(most_memory_, leader_.MemoryMebibytes());
      std::this_thread::sleep_for(100ms);
    }
    return OkStatus();
  }

  const uint32_t disks_;
  LeaderProcess& leader_;
  SystemClock clock_;
  SimulatedHosts hosts_;
  std::shared_ptr<Channel> admin_;
  uint32_t host_count_ = 0;
  uint32_t group_count_ = 0;
  Duration longest_change_{};
  double most_memory_ = 0;
};

Status Measure(uint32_t disks, const std::string& directory) {
  TestAuthority authority("scale");
  ASSIGN_OR_RETURN(
      const auto leader,
      LeaderProcess::Start(directory,
                           authority.Issue("leader", "DNS:cairn,URI:cairn://metaserver/leader")));
  return ScaleBench(disks, *leader, authority.Context("disks")).Run();
}

}  // namespace
}  // namespace cairn::bench

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape)
  uint32_t disks = 100;
  std::string directory;
  CLI::App app("Measures a real leader against simulated disks");
  app.add_option("--disks", disks, "How many there are, in hosts of 12")
      ->check(CLI::Range(48, 11'988));
  app.add_option("--directory", directory, "An empty directory for the metaserver")
      ->required()
      ->check(CLI::ExistingDirectory);
  CLI11_PARSE(app, argc, argv);
  cairn::SkipLockOrderChecks();
  (void)std::signal(SIGPIPE, SIG_IGN);
  const cairn::Status status = cairn::bench::Measure(disks, directory);
  if (!status.ok()) fmt::print(stderr, "scale_bench: {}\n", status);
  return status.ok() ? 0 : 1;
}
