// The channels of one process: one for each server, which is an address and, where several listen
// behind it, an id.
#pragma once

#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "common/ids.h"
#include "rpc/channel.h"
#include "rpc/poller.h"

namespace cairn {

// A connection sends its frames in order. Bulk data has connections of its own, so that small calls
// do not wait behind it. Two disks that both send and fetch it would have data in each direction,
// before which every request and every answer had to wait. So a disk fetches over a third one.
enum class Traffic { kSmall, kBulk, kFetch };

// Returns the traffic of a call that carries or fetches so many bytes.
constexpr Traffic TrafficOf(size_t bytes) {
  return bytes > (128u << 10) ? Traffic::kBulk : Traffic::kSmall;
}

// Returns how many threads for bulk data suit this host: one for every four cores.
size_t DefaultBulkThreads();

// Thread-safe.
class ChannelPool {
 public:
  // The bulk channels share `bulk_threads` pollers, or use that of the others if there are none.
  explicit ChannelPool(ChannelOptions options, std::string thread_name = "rpc-poller",
                       size_t bulk_threads = 0);
  ~ChannelPool() { Close(); }

  // Closes all channels, and waits for the callbacks of their calls. Later calls fail at once.
  void Close();

  // The channel to `address`, made when first asked for; connects when first used.
  // `wanted`: who must answer there; 0: whoever does. The disks of a chunkserver share an address.
  std::shared_ptr<Channel> Get(const Address& address, ServerId wanted = ServerId(0),
                               Traffic traffic = Traffic::kSmall);
  // New channels send this hello, and existing ones are pinned to its cluster.
  void SetHello(const v1::Hello& hello);
  std::vector<std::shared_ptr<Channel>> All();
  const std::shared_ptr<Poller>& poller() const { return poller_; }

 private:
  using Channels =
      absl::flat_hash_map<std::tuple<std::string, uint32_t, Traffic>, std::shared_ptr<Channel>>;

  std::shared_ptr<Poller> NextBulkPoller() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const std::string thread_name_;
  const size_t bulk_threads_;
  std::shared_ptr<Poller> poller_;
  absl::Mutex mu_;
  ChannelOptions options_ ABSL_GUARDED_BY(mu_);
  Channels channels_ ABSL_GUARDED_BY(mu_);
  std::vector<std::shared_ptr<Poller>> bulk_pollers_ ABSL_GUARDED_BY(mu_);  // started when needed
  size_t bulk_channels_ ABSL_GUARDED_BY(mu_) = 0;
  bool is_closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn
