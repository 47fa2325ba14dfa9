#include "rpc/channel_pool.h"

#include <algorithm>
#include <thread>

namespace cairn {

namespace {
// Metaservers are sent little at a time. One whose host acknowledges none of it for so long is cut
// off, while a chunkserver may only be slow to take what it is sent.
constexpr Duration kMetaserverSilence = std::chrono::seconds(2);
// A mount or a disk may speak to thousands of disks, and to most of them seldom.
constexpr Duration kIdleDiskConnection = std::chrono::minutes(5);
}  // namespace

size_t DefaultBulkThreads() {
  return std::min(std::thread::hardware_concurrency() / 4, 16u);
}

ChannelPool::ChannelPool(ChannelOptions options, std::string thread_name, size_t bulk_threads)
    : thread_name_(std::move(thread_name)),
      bulk_threads_(bulk_threads),
      poller_(Poller::Start(thread_name_)),
      options_(std::move(options)) {}

void ChannelPool::Close() {
  Channels channels;
  std::vector<std::shared_ptr<Poller>> pollers;
  {
    absl::MutexLock lock(&mu_);
    is_closed_ = true;
    channels.swap(channels_);
    pollers = bulk_pollers_;
  }
  for (auto& [name, channel] : channels) channel->Close();
  // A connection that is in use keeps its poller's thread alive beyond the pool's end.
  pollers.push_back(poller_);
  for (const std::shared_ptr<Poller>& poller : pollers) poller->Drain();
}

std::shared_ptr<Channel> ChannelPool::Get(const Address& address, ServerId wanted,
                                          Traffic traffic) {
  absl::MutexLock lock(&mu_);
  std::shared_ptr<Channel>& channel = channels_[{address.ToString(), wanted.value, traffic}];
  if (channel != nullptr) return channel;
  ChannelOptions options = options_;
  options.hello.set_wanted_server(wanted.value);
  if (wanted == ServerId(0)) options.silence = std::min(options.silence, kMetaserverSilence);
  // The callers of a metaserver ask the next one if they cannot connect.
  if (wanted == ServerId(0)) options.connects_in_background = false;
  if (wanted != ServerId(0)) options.idle_life = kIdleDiskConnection;
  channel = MakeChannel(address, std::move(options),
                        traffic == Traffic::kSmall ? poller_ : NextBulkPoller());
  if (is_closed_) channel->Close();  // A callback of a cancelled call tries again.
  return channel;
}

std::vector<std::shared_ptr<Channel>> ChannelPool::All() {
  absl::MutexLock lock(&mu_);
  std::vector<std::shared_ptr<Channel>> all;
  for (const auto& [name, channel] : channels_) all.push_back(channel);
  return all;
}

std::shared_ptr<Poller> ChannelPool::NextBulkPoller() {
  if (bulk_threads_ == 0) return poller_;
  if (bulk_pollers_.size() < bulk_threads_) bulk_pollers_.push_back(Poller::Start(thread_name_));
  return bulk_pollers_[bulk_channels_++ % bulk_threads_];
}

void ChannelPool::SetHello(const v1::Hello& hello) {
  absl::MutexLock lock(&mu_);
  options_.hello = hello;
  for (const auto& [name, channel] : channels_) channel->PinCluster(hello.cluster_id());
}

}  // namespace cairn
