// Keeps one Listen request waiting at the leading metaserver. Its reply renews the leases and
// delivers the events that other mounts cause: recalls and decided lock requests.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/cache/metadata_cache.h"
#include "client/metadata/leader_channel.h"
#include "client/metadata/near_full.h"
#include "client/metadata/session.h"

namespace cairn::client {

// Thread-safe. While no metaserver answers the leases run out by themselves.
class EventListener {
 public:
  struct Handlers {
    // Handlers run on the thread that reads replies and must not block. Each recall must be
    // completed with Answer().
    std::function<void(const v1::Recall&)> recalled;
    std::function<void(const std::vector<uint64_t>& sequences)> locks_decided;  // It may be null.
    // Runs before leases become valid again after a period in which recalls may have been missed.
    // It may be null.
    std::function<void()> missed_recalls;
    // Returns whether programs have the inode open, so that its lease is kept. It may be null.
    std::function<bool(InodeId)> is_in_use = nullptr;
    // Allowances are to be returned, and with `has_charges` writes to be committed. It may be null.
    std::function<void(bool has_charges)> allowances_recalled = nullptr;
    // These two get every request and reply. They may be null.
    std::function<void(v1::ListenRequest&)> before_request = nullptr;
    std::function<void(const v1::ListenResponse&)> replied = nullptr;
  };

  // The listener needs its own `channels`: on a shared connection its waiting request would keep
  // every other call from being the only one in flight (rpc/channel.h).
  EventListener(ChannelPool* channels, LeaderChannel* leader, Session* session,
                MetadataCache* leases, NearFull* near_full, Handlers handlers);
  ~EventListener() { Stop(); }

  // In between, the recalls of leases are only collected.
  void HoldRecalls();
  void ReleaseRecalls();
  void Start();
  void Stop();
  // Queues the answer to a recall. The listener's thread sends it at once.
  void Answer(v1::RecallAnswer answer);

 private:
  struct Sent {
    uint64_t serial = 0;
    SessionId session;
    BootTime at{};
    BootTime at_by_silence_clock{};
    std::vector<v1::RecallAnswer> answers;
  };

  void Run();
  // Waits until the next request is due. Returns false if Stop() was called.
  bool AwaitNextRequest();
  void Send(Sent sent, Duration wait);
  void AddEvicted(v1::ListenRequest& request);
  void OnReply(const Sent& sent, const Result<RawReply>& reply);
  void OnFailure(const Sent& sent, const Status& status);
  bool Hold(const v1::Recall& recall);
  void DispatchEvents(const v1::ListenResponse& response);

  ChannelPool* const channels_;
  LeaderChannel* const leader_;
  Session* const session_;
  MetadataCache* const leases_;
  NearFull* const near_full_;
  const Handlers handlers_;
  absl::Mutex mu_;
  std::optional<std::vector<v1::Recall>> held_recalls_ ABSL_GUARDED_BY(mu_);
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t serial_ ABSL_GUARDED_BY(mu_) = 0;   // It identifies the newest request.
  bool waiting_ ABSL_GUARDED_BY(mu_) = false;  // The newest request has no reply yet.
  bool hurry_ ABSL_GUARDED_BY(mu_) = true;     // The next request asks for a reply at once.
  int dispatching_ ABSL_GUARDED_BY(mu_) = 0;   // The answers to one reply leave together.
  int in_flight_ ABSL_GUARDED_BY(mu_) = 0;
  bool missed_ ABSL_GUARDED_BY(mu_) = false;  // Recalls may have been missed.
  BootTime retry_at_ ABSL_GUARDED_BY(mu_){};
  std::vector<v1::RecallAnswer> answers_ ABSL_GUARDED_BY(mu_);  // They are not sent yet.
  std::thread thread_;
};

}  // namespace cairn::client
