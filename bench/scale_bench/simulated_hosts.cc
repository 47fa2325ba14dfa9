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
      slots_.push_back({{number, host_count_, bytes_of_disk, bytes_}, channel});
      added.push_back(&slots_.back());
    }
    // Each host beats at a moment of its own.
    due_.emplace(Now() + std::chrono::milliseconds(MixBits(++host_count_) % 500), added);
  }
  for (Slot* slot : added) RETURN_IF_ERROR(Join(*slot, added.front()->disk.id()));
  return OkStatus();
}

Status SimulatedHosts::Join(Slot& slot, uint32_t first_disk_of_host) {
  ASSIGN_OR_RETURN(
      const auto response,
      slot.channel->Call<v1::JoinResponse>(v1::CLUSTER_JOIN, slot.disk.MakeJoin(first_disk_of_host),
                                           Deadline::After(kCallWait)));
  absl::MutexLock lock(&mu_);
  slot.disk.TakeJoin(response);
  slot.runs = true;
  by_id_.resize(std::max<size_t>(by_id_.size(), response.server() + 1));
  by_id_[response.server()] = &slot;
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
    auto due = due_.extract(due_.begin());
    const Host host = due.mapped();
    due.key() = now + timing::kChunkHeartbeat;
    due_.insert(std::move(due));
    lock.Release();
    SendBatch(host);
  }
}

void SimulatedHosts::SendBatch(const Host& host) {
  absl::ReleasableMutexLock lock(&mu_);
  const BootTime sent = Now();
  v1::HeartbeatsRequest request;
  std::vector<std::pair<Slot*, uint64_t>> senders;
  for (Slot* slot : host) {
    if (!slot->runs || std::exchange(slot->awaits_answer, true)) continue;
    *request.add_heartbeats() = slot->disk.MakeHeartbeat(sent);
    senders.emplace_back(slot, slot->disk.incarnation());
  }
  lock.Release();
  if (senders.empty()) return;
  const auto take = [this, senders, sent](const Result<RawReply>& reply) {
    const auto all = reply ? reply->Parse<v1::HeartbeatsResponse>() : Fail(reply.error());
    int place = 0;
    for (const auto& [slot, incarnation] : senders) {
      if (!all) {
        TakeHeartbeat(*slot, incarnation, sent, nullptr);
      } else if (place < all->answers_size() && all->answers(place).has_response()) {
        TakeHeartbeat(*slot, incarnation, sent, &all->answers(place).response());
      } else {
        SendAlone(*slot);
      }
      ++place;
    }
  };
  host.front()->channel->CallAsync(v1::CLUSTER_HEARTBEATS, request, {}, Deadline::After(kCallWait),
                                   take);
}

void SimulatedHosts::SendAlone(Slot& slot) {
  absl::ReleasableMutexLock lock(&mu_);
  const BootTime sent = Now();
  slot.awaits_answer = slot.runs;
  if (!slot.runs) return;
  const v1::HeartbeatRequest request = slot.disk.MakeHeartbeat(sent);
  lock.Release();
  const auto take = [this, &slot, start = request.incarnation(),
                     sent](const Result<RawReply>& reply) {
    const auto response = reply ? reply->Parse<v1::HeartbeatResponse>() : Fail(reply.error());
    TakeHeartbeat(slot, start, sent, response ? &*response : nullptr);
  };
  slot.channel->CallAsync(v1::CLUSTER_HEARTBEAT, request, {}, Deadline::After(kCallWait), take);
}

void SimulatedHosts::TakeHeartbeat(Slot& slot, uint64_t incarnation, BootTime sent,
                                   const v1::HeartbeatResponse* response) {
  absl::ReleasableMutexLock lock(&mu_);
  const BootTime now = Now();
  slot.awaits_answer = false;
  if (!slot.runs || incarnation != slot.disk.incarnation()) return;
  seen_.longest_call = std::max(seen_.longest_call, now - sent);
  if (response == nullptr) return (void)++seen_.failed_heartbeats;
  if (!response->changes().groups().empty()) {
    last_change_ = now;
    seen_.largest_answer_bytes =
        std::max<uint64_t>(seen_.largest_answer_bytes, response->ByteSizeLong());
  }
  if (!slot.disk.TakeHeartbeat(*response)) {
    lock.Release();
    return SendAlone(slot);
  }
  if (slot.lease_until != BootTime() && now > slot.lease_until) ++seen_.lapsed_leases;
  slot.lease_until = sent + timing::kChunkLease;
  const bool has_work = slot.disk.unsettled_groups() > 0;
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
    if (slot.runs) count += slot.disk.unsettled_groups() + (slot.lease_until < Now() ? 1 : 0);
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
    if (slot.runs) fills.push_back({slot.disk.stored_bytes(), slot.disk.total_bytes()});
  }
  return fills;
}

}  // namespace cairn::bench
