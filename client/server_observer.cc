#include "client/server_observer.h"

#include <algorithm>
#include <functional>
#include <set>
#include <thread>
#include <tuple>
#include <utility>

#include "common/printable.h"

namespace cairn::client {
namespace {

constexpr Duration kLinkSamplePeriod = std::chrono::milliseconds(40);
// Replies without file data stay below this in each period.
constexpr uint64_t kMinBulkBytesPerSample = 4096;
constexpr int kMaxReportedLeases = 8;

uint64_t GrowthOf(uint64_t before, uint64_t now) {
  return now >= before ? now - before : now;
}

}  // namespace

Result<v1::ExplainWaitsResponse> ServerObserver::AskLeader(v1::ExplainWaitsRequest request,
                                                           Duration timeout) {
  request.set_session(mount_.session.Current().value);
  ASSIGN_OR_RETURN(const RawReply reply,
                   leader_.Call(v1::FILES_EXPLAIN_WAITS, request, Deadline::After(timeout)).reply);
  return reply.Parse<v1::ExplainWaitsResponse>();
}

void ServerObserver::StartProbes(ServerProbes& probes) {
  for (const Address& address : leader_.MemberAddresses()) probes.Start(address);
  v1::ExplainWaitsRequest request;
  request.set_lists_chunkservers(true);
  if (const auto cluster = AskLeader(request, std::chrono::milliseconds(1500))) {
    for (const v1::Endpoint& server : cluster->chunkservers())
      probes.Start(ChooseAddress(server, mount_.options.transport.allow_unix));
  } else {
    for (const std::shared_ptr<Channel>& channel : channels_.All())
      probes.Start(channel->address());
  }
}

bool ServerObserver::SampleLinks(double share) {
  std::set<v1::ServerContact*> waiting;
  std::set<v1::ServerContact*> transferring;
  for (const std::shared_ptr<Channel>& channel : channels_.All()) {
    const LinkState now = channel->link_state();
    const LinkState before = std::exchange(last_states_[channel.get()], now);
    const uint64_t sent = GrowthOf(before.sent_bytes, now.sent_bytes);
    const uint64_t received = GrowthOf(before.received_bytes, now.received_bytes);
    if (share == 0 || (!now.has_calls && sent + received == 0)) continue;
    v1::ServerContact& server = servers_[channel->address().ToString()];
    server.set_sent_bytes(server.sent_bytes() + sent);
    server.set_received_bytes(server.received_bytes() + received);
    server.set_round_trip_us(WholeMicroseconds(now.round_trip));
    if (now.has_calls) waiting.insert(&server);
    const bool is_receiving = now.has_calls && now.is_receive_queue_short && now.is_inside_frame &&
                              received >= kMinBulkBytesPerSample;
    if (now.is_sending || is_receiving) transferring.insert(&server);
  }
  for (auto* server : waiting) server->set_waiting_share(server->waiting_share() + share);
  for (auto* server : transferring) server->set_transfer_share(server->transfer_share() + share);
  return !transferring.empty();
}

void ServerObserver::AddBackoffs(v1::ExplainWaitsResponse& waits) const {
  auto& leases = *waits.mutable_leases();
  for (const auto& [inode, share] : backoff_shares_) {
    const auto known = std::ranges::find(leases, inode.value, &v1::Blocker::inode);
    v1::Blocker& lease = known != leases.end() ? *known : *leases.Add();
    lease.set_inode(inode.value);
    lease.set_time_share(std::min(lease.time_share() + share, 1.0));
  }
  std::ranges::stable_sort(leases, std::greater(), &v1::Blocker::time_share);
  while (leases.size() > kMaxReportedLeases) leases.RemoveLast();
}

void ServerObserver::ReportServers(ServerProbes& probes, v1::MountReport& report) {
  for (const auto& [address, round_trip] : probes.Await()) {
    round_trip ? servers_[address].set_round_trip_us(WholeMicroseconds(*round_trip))
               : servers_[address].set_error(Printable(round_trip.error().message(), 300));
  }
  const std::vector<Address> metaservers = leader_.MemberAddresses();
  for (auto& [address, server] : servers_) {
    server.set_address(Printable(address));
    server.set_is_metaserver(std::ranges::count(metaservers, address, &Address::ToString) > 0);
    *report.add_servers() = server;
  }
  const auto rank = [](const v1::ServerContact& server) {
    return std::tuple(server.error().empty(), -server.waiting_share());
  };
  std::stable_sort(report.mutable_servers()->begin(), report.mutable_servers()->end(),
                   [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
}

void ServerObserver::Run(const MountedFileSystem::Observation& observation,
                         v1::MountReport& report) {
  const std::shared_ptr<const TlsContext>& tls = mount_.options.transport.tls;
  if (tls != nullptr) *report.mutable_certificate() = tls->expiry();
  ServerProbes probes(tls);
  if (observation.probes_servers) StartProbes(probes);

  observation.on_begin();
  const uint64_t retries = mount_.chunks.write_retries();
  const int64_t samples = std::max<int64_t>(observation.interval / kLinkSamplePeriod, 1);
  const double share = 1.0 / static_cast<double>(samples);
  const auto began = std::chrono::steady_clock::now();
  SampleLinks(0);
  for (int64_t sample = 1; sample <= samples; ++sample) {
    std::this_thread::sleep_until(began + observation.interval * sample / samples);
    if (SampleLinks(share)) report.set_transfer_share(report.transfer_share() + share);
    for (const InodeId inode : backoffs_.Files()) backoff_shares_[inode] += share;
  }
  report.set_write_back_retries(mount_.chunks.write_retries() - retries);
  report.set_interval_ms(static_cast<uint32_t>((std::chrono::steady_clock::now() - began) /
                                               std::chrono::milliseconds(1)));

  v1::ExplainWaitsRequest request;
  request.set_interval_ms(report.interval_ms());
  for (const InodeId inode : observation.on_end()) request.add_locked_inodes(inode.value);
  if (auto cluster = AskLeader(request, std::chrono::seconds(2))) {
    *report.mutable_cluster() = *std::move(cluster);
    AddBackoffs(*report.mutable_cluster());
  } else if (IsTransient(cluster.error().code()) ||
             cluster.error().code() == ErrorCode::kAccessDenied) {
    report.set_leader_error(Printable(cluster.error().message(), 300));
  }
  report.set_leader(Printable(leader_.LeaderAddress().ToString()));
  ReportServers(probes, report);
}

}  // namespace cairn::client
