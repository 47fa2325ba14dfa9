#include "bench/scale_bench/simulated_hosts.h"

#include <algorithm>
#include <utility>

#include "absl/synchronization/notification.h"
#include "common/hash.h"

namespace cairn::bench {
namespace {

constexpr Duration kCallWait = std::chrono::seconds(30);
constexpr Duration kSendEvery = std::chrono::milliseconds(1);
// A copy takes no real time worth speaking of. Its bytes are counted instead.
constexpr Duration kCopyTime = std::chrono::milliseconds(400);

BootTime Now() {
  return SystemClock().Now();
}

}  // namespace

SimulatedHosts::SimulatedHosts(Address leader, std::shared_ptr<const TlsContext> tls,
                               GroupBytes bytes)
    : leader_(std::move(leader)), tls_(std::move(tls)), bytes_(bytes) {
  thread_.Start("heartbeats", kSendEvery, [this] { SendDueHeartbeats(); });
}

// Closing a channel runs its callbacks on the poller, which must be done before the slots go.
SimulatedHosts::~SimulatedHosts() {
  thread_.Stop();
  std::vector<std::shared_ptr<Channel>> channels;
  {
    absl::MutexLock lock(&mu_);
    for (const Slot& slot : slots_) channels.push_back(slot.channel);
  }
  for (const auto& channel : channels) channel->Close();
  absl::Notification is_idle;
  poller_->RunAt(Now(), [&] { is_idle.Notify(); });
  is_idle.WaitForNotification();
}

Status SimulatedHosts::AddHost(uint32_t disks, uint64_t bytes_of_disk) {
  ChannelOptions options;
  options.hello.set_role(v1::ROLE_CHUNKSERVER);
  options.tls = tls_;
  const std::shared_ptr<Channel> channel = MakeChannel(leader_, options, poller_);
  std::vector<Slot*> added;
  {
    absl::MutexLock lock(&mu_);
    for (uint32_t i = 0; i < disks; ++i) {
      const auto number = static_cast<uint32_t>(slots_.size());
      slots_.push_back({SimulatedDisk(number, host_count_, bytes_of_disk), channel, false, {}});
      added.push_back(&slots_.back());
    }
    ++host_count_;
  }
  for (Slot* slot : added) RETURN_IF_ERROR(Join(*slot, added.front()->disk.id()));
  return OkStatus();
}

// Each disk beats at a moment of its own, as the threads of real ones do.
Status SimulatedHosts::Join(Slot& slot, uint32_t first_disk_of_host) {
  ASSIGN_OR_RETURN(
      const auto response,
      slot.channel->Call<v1::JoinResponse>(v1::CLUSTER_JOIN, slot.disk.MakeJoin(first_disk_of_host),
                                           Deadline::After(kCallWait)));
  absl::MutexLock lock(&mu_);
  const bool is_new = slot.disk.id() == 0;
  slot.disk.TakeJoin(response);
  slot.runs = true;
  by_id_.resize(std::max<size_t>(by_id_.size(), response.server() + 1));
  by_id_[response.server()] = &slot;
  const auto offset = std::chrono::milliseconds(MixBits(response.server()) % 500);
  if (is_new) due_.emplace(Now() + offset, &slot);
  return OkStatus();
}

void SimulatedHosts::KillHost(uint32_t host) {
  absl::MutexLock lock(&mu_);
  for (Slot& slot : slots_) slot.runs = slot.runs && slot.disk.host() != host;
}

Status SimulatedHosts::RestartDisk(uint32_t host) {
  Slot* slot = nullptr;
  {
    absl::MutexLock lock(&mu_);
    slot = &*std::ranges::find(slots_, host, [](const Slot& each) { return each.disk.host(); });
    slot->runs = false;
    slot->lease_until = {};
    slot->disk.Restart();
  }
  return Join(*slot, 0);
}

void SimulatedHosts::SendDueHeartbeats() {
  const BootTime now = Now();
  while (true) {
    absl::ReleasableMutexLock lock(&mu_);
    if (due_.empty() || due_.begin()->first > now) return;
    Slot& slot = *due_.extract(due_.begin()).mapped();
    lock.Release();
    SendHeartbeat(slot);
  }
}

void SimulatedHosts::SendHeartbeat(Slot& slot) {
  absl::ReleasableMutexLock lock(&mu_);
  const BootTime sent = Now();
  if (!slot.runs) return (void)due_.emplace(sent + timing::kChunkHeartbeat, &slot);
  const v1::HeartbeatRequest request = slot.disk.MakeHeartbeat(bytes_);
  lock.Release();
  slot.channel->CallAsync(v1::CLUSTER_HEARTBEAT, request, {}, Deadline::After(kCallWait),
                          [this, &slot, start = request.incarnation(), sent](const auto& reply) {
                            TakeHeartbeat(slot, start, sent, reply);
                          });
}

void SimulatedHosts::TakeHeartbeat(Slot& slot, uint64_t incarnation, BootTime sent,
                                   const Result<RawReply>& reply) {
  const auto response = reply ? reply->Parse<v1::HeartbeatResponse>() : Fail(reply.error());
  absl::ReleasableMutexLock lock(&mu_);
  const BootTime now = Now();
  const bool counts = slot.runs && incarnation == slot.disk.incarnation();
  const bool is_lease = counts && response && slot.disk.TakeHeartbeat(*response);
  due_.emplace(is_lease || !response ? now + timing::kChunkHeartbeat : now, &slot);
  if (!counts) return;
  seen_.longest_call = std::max(seen_.longest_call, now - sent);
  if (!response) return (void)++seen_.failed_heartbeats;
  seen_.largest_answer_bytes = std::max<uint64_t>(seen_.largest_answer_bytes, reply->body.size());
  if (!response->changes().groups().empty()) last_change_ = now;
  if (!is_lease) return;
  if (slot.lease_until != BootTime() && now > slot.lease_until) ++seen_.lapsed_leases;
  slot.lease_until = sent + timing::kChunkLease;
  const bool has_work = slot.disk.CountUnsettled() > 0;
  lock.Release();
  if (has_work) Report(slot);
}

void SimulatedHosts::Report(Slot& slot) {
  absl::ReleasableMutexLock lock(&mu_);
  const v1::ActivateGroupsRequest activations = slot.disk.MakeActivations();
  const auto syncs = slot.disk.MakeSyncs(Now() + -kCopyTime, [this](uint32_t id) -> uint64_t {
    mu_.AssertHeld();
    return id < by_id_.size() && by_id_[id]->runs ? by_id_[id]->disk.incarnation() : 0;
  });
  lock.Release();
  for (const v1::MemberSyncedRequest& request : syncs) ReportSync(slot, request);
  if (activations.groups().empty()) return;
  slot.channel->CallAsync(v1::CLUSTER_ACTIVATE_GROUPS, activations, {}, Deadline::After(kCallWait),
                          [this, sent = Now()](const Result<RawReply>&) {
                            absl::MutexLock held(&mu_);
                            seen_.longest_call = std::max(seen_.longest_call, Now() - sent);
                          });
}

void SimulatedHosts::ReportSync(Slot& slot, const v1::MemberSyncedRequest& request) {
  slot.channel->CallAsync(v1::CLUSTER_MEMBER_SYNCED, request, {}, Deadline::After(kCallWait),
                          [this, &slot, request, sent = Now()](const Result<RawReply>& reply) {
                            const auto response = reply ? reply->Parse<v1::MemberSyncedResponse>()
                                                        : Fail(reply.error());
                            absl::MutexLock lock(&mu_);
                            seen_.longest_call = std::max(seen_.longest_call, Now() - sent);
                            if (!response) return;
                            slot.disk.TakeRows(response->changes(), Now());
                            seen_.received[request.member()] += bytes_.Of(request.group());
                            seen_.sent[request.reporter()] += bytes_.Of(request.group());
                          });
}

Observations SimulatedHosts::TakeObservations() {
  absl::MutexLock lock(&mu_);
  return std::exchange(seen_, {});
}

int SimulatedHosts::CountUnsettled() const {
  absl::MutexLock lock(&mu_);
  int count = 0;
  for (const Slot& slot : slots_) {
    if (slot.runs) count += slot.disk.CountUnsettled() + (slot.lease_until < Now() ? 1 : 0);
  }
  return count;
}

BootTime SimulatedHosts::last_change() const {
  absl::MutexLock lock(&mu_);
  return last_change_;
}

std::vector<DiskFill> SimulatedHosts::ListFills() const {
  absl::MutexLock lock(&mu_);
  std::vector<DiskFill> fills;
  for (const Slot& slot : slots_) {
    if (slot.runs) fills.push_back({slot.disk.StoredBytes(bytes_), slot.disk.total_bytes()});
  }
  return fills;
}

}  // namespace cairn::bench
