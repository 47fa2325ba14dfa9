#include "cli/diagnosis/findings.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/files/owner_names.h"
#include "cli/output/output.h"
#include "common/printable.h"
#include "rpc/certificate.h"

namespace cairn {
namespace {

using DoctorFindings = std::vector<DoctorFinding>;

constexpr uint64_t kLongWaitUs = 1'000'000;
constexpr uint64_t kStalledCallUs = 5'000'000;
constexpr uint64_t kTrickleBytes = 1 << 20;
constexpr double kIdleShare = 0.1;
constexpr double kSaturatedShare = 0.6;
constexpr double kSlowLinkMbit = 150;  // A faster link that is saturated is just busy.
constexpr uint64_t kLongRoundTripUs = 10'000;
constexpr double kContendedShare = 0.2;
constexpr uint32_t kContendedWaitsPerSecond = 10;
constexpr uint64_t kSlowDiskUs = 100'000;
constexpr uint64_t kSlowDiskAmongPeersUs = 40'000;
constexpr uint64_t kSlowDiskFactor = 8;  // Relative to the median disk.

std::string HolderText(const v1::Blocker& blocker) {
  if (blocker.host().empty()) return "another mount";
  const std::string mount = Printable(blocker.host() + ":" + blocker.mount_point());
  return blocker.pid() == 0 ? mount : fmt::format("pid {} on {}", blocker.pid(), mount);
}

std::string ContactText(const v1::ServerContact& server) {
  return (server.is_metaserver() ? "metaserver " : "chunkserver ") + server.address();
}

std::string WaitText(const v1::WaitingCall& call) {
  return fmt::format("{} (pid {}) has waited {} in {} on {} for {}", call.program(), call.pid(),
                     FormatMicroseconds(call.waited_us()), call.operation(), call.path(),
                     call.detail());
}

double LinkMbit(const v1::MountReport& report) {
  uint64_t sent = 0;
  uint64_t received = 0;
  for (const v1::ServerContact& server : report.servers()) {
    sent += server.sent_bytes();
    received += server.received_bytes();
  }
  return static_cast<double>(std::max(sent, received)) * 8 / 1000 / report.interval_ms();
}

bool IsLinkSaturated(const v1::MountReport& report) {
  return report.transfer_share() >= kSaturatedShare && LinkMbit(report) >= 0.1;
}

// With traffic to only one server, the bottleneck may be at either end.
std::string LinkText(const v1::MountReport& report) {
  std::vector<std::string> busy;
  for (const v1::ServerContact& server : report.servers()) {
    if (server.transfer_share() >= report.transfer_share() / 4) busy.push_back(ContactText(server));
  }
  return busy.size() == 1 ? "the network between this host and " + busy[0]
                          : "this host's network link";
}

uint64_t DiskDelayUs(const v1::DiskActivity& disk) {
  return std::max(disk.latency().mean_us(), disk.latency().oldest_wait_us() / 4);
}

const v1::DiskActivity* FindSlowDisk(const v1::MountReport& report) {
  const auto& disks = report.cluster().slowest_disks();
  const auto slowest = std::ranges::max_element(disks, {}, DiskDelayUs);
  const uint64_t median = report.cluster().median_disk_latency_us();
  const uint64_t limit =
      median == 0 ? kSlowDiskUs
                  : std::clamp(kSlowDiskFactor * median, kSlowDiskAmongPeersUs, kLongWaitUs);
  return slowest != disks.end() && DiskDelayUs(*slowest) >= limit ? &*slowest : nullptr;
}

std::string SlowDiskName(const v1::DiskActivity& disk) {
  return fmt::format("disk {} on {}", disk.disk(), Printable(disk.host()));
}

// Each handover also costs a flush and a cold cache, which the time share omits.
bool IsContended(const v1::MountReport& report, const v1::Blocker& lease) {
  return lease.time_share() >= kContendedShare ||
         1000 * lease.waits() >= kContendedWaitsPerSecond * report.interval_ms();
}

bool AreChunkserversIdle(const v1::MountReport& report) {
  return std::ranges::none_of(report.servers(), [](const v1::ServerContact& server) {
    return !server.is_metaserver() && server.waiting_share() >= kIdleShare;
  });
}

void ExplainServerWait(const v1::MountReport& report, v1::WaitingCall& call) {
  const bool is_data = call.cause() == v1::WaitingCall::CHUNKSERVER;
  const auto lease = std::ranges::find_if(report.cluster().leases(), [&](const v1::Blocker& each) {
    // A lookup names only the directory of the file that it waits for.
    return each.inode() == call.inode() ? IsContended(report, each)
                                        : !is_data && each.time_share() >= kSaturatedShare;
  });
  const auto server = std::ranges::find_if(report.servers(), [](const v1::ServerContact& each) {
    return !each.is_metaserver() && each.waiting_share() > 0;
  });
  if (lease != report.cluster().leases().end()) {
    call.set_cause(v1::WaitingCall::LEASE);
    call.set_detail("a lease held by " + HolderText(*lease));
  } else if (IsLinkSaturated(report)) {
    call.set_cause(v1::WaitingCall::LINK);
    call.set_detail(fmt::format("{} ({:.1f} Mbit/s)", LinkText(report), LinkMbit(report)));
  } else if (const v1::DiskActivity* disk = FindSlowDisk(report); is_data && disk != nullptr) {
    call.set_detail(SlowDiskName(*disk));
  } else if (is_data && report.leader_error().empty() && !AreChunkserversIdle(report)) {
    call.set_detail(ContactText(*server));
  } else {
    call.set_cause(v1::WaitingCall::METASERVER);
    call.set_detail("metaserver " + report.leader());
  }
}

// Reports either the servers that requests are waiting for, or the others.
void DiagnoseReachability(const v1::MountReport& report, bool awaited, DoctorFindings& findings) {
  // A saturated link can delay a probe beyond its timeout.
  const bool is_congested = IsLinkSaturated(report) && LinkMbit(report) < kSlowLinkMbit;
  if (awaited && !report.leader_error().empty() && !is_congested) {
    findings.push_back({"NO_LEADER",
                        "No metaserver leader serves this mount: " + report.leader_error(),
                        "Check this host's network. On a server, 'cairn meta ls' shows the quorum, "
                        "and 'cairn export ls' which clients are allowed."});
  }
  for (const v1::ServerContact& server : report.servers()) {
    if (awaited != (!server.is_metaserver() && server.waiting_share() > 0)) continue;
    if (server.error().empty() ||
        (is_congested && server.sent_bytes() + server.received_bytes() > 0))
      continue;
    findings.push_back(
        {"SERVER_UNREACHABLE",
         fmt::format("This host cannot reach {}: {}", ContactText(server), server.error()),
         "If 'cairn status' shows the server as up, check firewalls, routes and name resolution "
         "for that address. Otherwise start the server."});
  }
}

void DiagnoseHardware(const v1::MountReport& report, DoctorFindings& findings) {
  const auto leader =
      std::ranges::find(report.servers(), report.leader(), &v1::ServerContact::address);
  if (IsLinkSaturated(report) && LinkMbit(report) < kSlowLinkMbit) {
    findings.push_back(
        {"SLOW_LINK",
         fmt::format("Throughput is limited by {}, which is saturated at {:.1f} Mbit/s.",
                     LinkText(report), LinkMbit(report)),
         "Check the link speed (ethtool), traffic shaping (tc qdisc), VPNs and competing "
         "traffic."});
  } else if (leader != report.servers().end() && !IsLinkSaturated(report) &&
             leader->sent_bytes() > 0 && leader->round_trip_us() >= kLongRoundTripUs &&
             leader->waiting_share() >= kSaturatedShare) {
    findings.push_back({"HIGH_LATENCY",
                        fmt::format("Each round trip to {} takes {}.", ContactText(*leader),
                                    FormatMicroseconds(leader->round_trip_us())),
                        "Work on several files in parallel, or use a host closer to the servers."});
  }
  if (const v1::DiskActivity* disk = FindSlowDisk(report)) {
    const uint64_t delay = std::max(disk->latency().mean_us(), disk->latency().oldest_wait_us());
    findings.push_back(
        {"SLOW_DISK",
         fmt::format("Operations on {} take {}.", SlowDiskName(*disk), FormatMicroseconds(delay)),
         "Compare the disks with 'cairn top', and check this one with iostat, smartctl and dmesg. "
         "'cairn disk drain' moves its data away."});
  }
}

const v1::WaitingCall* FindLongWait(const v1::MountReport& report, v1::WaitingCall::Cause cause) {
  const auto call = std::ranges::find_if(report.waiting(), [&](const v1::WaitingCall& each) {
    return each.cause() == cause && each.waited_us() >= kLongWaitUs;
  });
  return call == report.waiting().end() ? nullptr : &*call;
}

void DiagnoseContention(const v1::MountReport& report, DoctorFindings& findings) {
  if (const v1::WaitingCall* call = FindLongWait(report, v1::WaitingCall::LOCK)) {
    findings.push_back({"LOCK_HELD", WaitText(*call) + ".",
                        "Wait for the holder or stop it. An administrator can use 'cairn lock ls' "
                        "and 'cairn lock break'."});
  }
  const auto& leases = report.cluster().leases();
  double share = 0;
  for (const v1::Blocker& lease : leases) share += lease.time_share();
  if (share >= kContendedShare || (share > 0 && IsContended(report, leases[0]))) {
    const v1::Blocker& worst = leases[0];
    findings.push_back(
        {"LEASE_CONTENTION",
         fmt::format("This mount waits {:.0f} % of the time for leases, most of all for {}, which "
                     "{} also uses.",
                     100 * std::min(share, 1.0), worst.path().empty() ? "a file" : worst.path(),
                     HolderText(worst)),
         "Give each host its own file or directory, or use this one from a single host. If the "
         "other mount is stuck, run 'cairn doctor' there."});
    return;  // The contending program would also look like a flood.
  }
  if (!report.has_flooder()) return;
  const v1::CallerStats& flooder = report.flooder();
  if (flooder.program().empty()) {
    findings.push_back({"REQUEST_FLOOD",
                        "Another user's program is flooding the mount with requests.",
                        "Root can identify it with 'cairn doctor' on this host."});
    return;
  }
  findings.push_back(
      {"REQUEST_FLOOD",
       fmt::format("{} (pid {}, user {}) is flooding the mount with {} small requests per second.",
                   flooder.program(), flooder.pid(), OwnerName(flooder.uid(), true),
                   1000 * flooder.stats().requests() / report.interval_ms()),
       "'cairn stats' shows which operations. Make it poll less often (see 'cairn watch'), buffer "
       "its writes, or use fewer threads."});
}

// Large transfers may take long, so only a trickle counts. REQUIRES: nothing else explains it.
void DiagnoseSlowServers(const v1::MountReport& report, DoctorFindings& findings) {
  const auto slow = std::ranges::find_if(report.operations(), [](const v1::OperationStats& each) {
    return each.operation() != "setlkw" && each.stats().p50_us() >= kLongWaitUs / 2;
  });
  const bool is_metadata = AreChunkserversIdle(report);
  const auto server = std::ranges::find_if(report.servers(), [&](const v1::ServerContact& each) {
    return each.is_metaserver() == is_metadata && each.waiting_share() >= kSaturatedShare;
  });
  if (slow == report.operations().end() || server == report.servers().end()) return;
  const std::string text =
      fmt::format("Each {} waits about {} for {}", slow->operation(),
                  FormatMicroseconds(slow->stats().p50_us()), ContactText(*server));
  const uint64_t bytes = report.total().read_bytes() + report.total().written_bytes();
  if (is_metadata) {
    findings.push_back(
        {"SLOW_METASERVER", text + ".",
         "Check the disks and the load of all metaservers, and run 'cairn meta ls'."});
  } else if (slow->stats().requests() > 1 && bytes < kTrickleBytes) {
    findings.push_back({"SLOW_CHUNKSERVER", text + " or its replicas.",
                        "'cairn where FILE' lists them. Check their CPU, memory and network."});
  }
}

void DiagnoseRefusals(const v1::MountReport& report, DoctorFindings& findings) {
  if (report.is_halted()) {
    findings.push_back(
        {"MOUNT_HALTED", "The mount rejects changes because it lost writes with its session.",
         "Its log names the files. Check them, then run 'cairn resume' on the mount point."});
  }
  if (report.total().quota_errors() > 0 ||
      (FindLongWait(report, v1::WaitingCall::QUOTA) != nullptr && report.leader_error().empty())) {
    findings.push_back(
        {"QUOTA_LIMIT", "A write has hit a quota within the last minute.",
         "Run 'cairn quota show' on the directory, then free space or have the limit raised."});
  }
  if (report.total().no_space_errors() > 0) {
    findings.push_back({"NO_SPACE", "A write has failed for lack of space within the last minute.",
                        "Run 'cairn df' and 'cairn health', then free space or add disks."});
  }
}

}  // namespace

void ExplainWaitingCalls(v1::MountReport& report) {
  for (v1::WaitingCall& call : *report.mutable_waiting()) {
    if (call.cause() == v1::WaitingCall::LOCK) {
      const auto& locks = report.cluster().locks();
      const auto lock = std::ranges::find_if(locks, [&](const v1::Blocker& each) {
        return each.inode() == call.inode() && (each.pid() != call.pid() || each.pid() == 0);
      });
      call.set_detail(lock == locks.end() ? "a lock" : "a lock held by " + HolderText(*lock));
    } else if (call.cause() == v1::WaitingCall::QUOTA && report.leader_error().empty()) {
      call.set_detail("a quota reservation");
    } else {
      ExplainServerWait(report, call);
    }
  }
}

std::vector<DoctorFinding> DiagnoseMount(const v1::MountReport& report, int64_t now_seconds) {
  DoctorFindings findings;
  DiagnoseRefusals(report, findings);
  DiagnoseReachability(report, /*awaited=*/true, findings);
  DiagnoseHardware(report, findings);
  DiagnoseContention(report, findings);
  if (findings.empty()) DiagnoseSlowServers(report, findings);
  DiagnoseReachability(report, /*awaited=*/false, findings);
  if (findings.empty() && report.waiting_size() > 0 &&
      report.waiting(0).waited_us() >= kStalledCallUs && !IsLinkSaturated(report)) {
    findings.push_back({"CALL_STALLED", WaitText(report.waiting(0)) + ".",
                        "Check the mount's log, the network (MTU) and that server's load, and run "
                        "'cairn health' and 'cairn top'."});
  }
  const int64_t not_after = report.certificate().not_after();
  if (not_after != 0 && not_after < now_seconds + kExpiryWarningSeconds) {
    const bool has_expired = not_after < now_seconds;
    findings.insert(
        has_expired ? findings.begin() : findings.end(),
        {"CERTIFICATE",
         fmt::format("The certificate {} {} {}.", Printable(report.certificate().file()),
                     has_expired ? "expired on" : "expires on", CertificateTimeText(not_after)),
         "Renew it with 'cairn tls renew'. The mount reloads it automatically."});
  }
  return findings;
}

}  // namespace cairn
