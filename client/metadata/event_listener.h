// Keeps one Listen call waiting at the metaserver that leads: it renews the leases, and brings what
// others cause: recalls, locks that are decided.
#pragma once

#include <cstdint>
#include <functional>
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
    // Run on the thread that reads answers: must not block. A recall ends with Answer().
    std::function<void(const v1::Recall&)> recalled;
    std::function<void(const std::vector<uint64_t>& sequences)> locks_decided;  // may be null
    // Leases are about to be good again after a time in which nothing was recalled. May be null.
    std::function<void()> missed_recalls;
  };

  // `channels` are its own: on a connection where a call waits for long, others would not be alone
  // (rpc/channel.h).
  EventListener(ChannelPool* channels, LeaderChannel* link, Session* session, MetadataCache* leases,
                NearFull* near_full, Handlers handlers);
  ~EventListener() { Stop(); }

  void Start();
  void Stop();
  // Committed at once.
  void Answer(v1::RecallAnswer answer);

 private:
  struct Sent {
    uint64_t serial = 0;
    SessionId session;
    BootTime at{};
    std::vector<v1::RecallAnswer> answers;
  };

  void Run();
  // Until there is a reason to call again. False: Stop() was called.
  bool AwaitReason();
  void Send(Sent sent, Duration wait);
  void Heard(const Sent& sent, const Result<RawReply>& reply);
  void Failed(const Sent& sent, const Status& status);
  void Take(const v1::ListenResponse& news);

  ChannelPool* const channels_;
  LeaderChannel* const leader_;
  Session* const session_;
  MetadataCache* const leases_;
  NearFull* const near_full_;
  const Handlers handlers_;
  absl::Mutex mu_;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t serial_ ABSL_GUARDED_BY(mu_) = 0;   // of the newest call
  bool waiting_ ABSL_GUARDED_BY(mu_) = false;  // that one is not answered
  bool hurry_ ABSL_GUARDED_BY(mu_) = true;     // the next answer should come at once
  int under_way_ ABSL_GUARDED_BY(mu_) = 0;
  bool missed_ ABSL_GUARDED_BY(mu_) = false;  // recalls, maybe
  BootTime rest_until_ ABSL_GUARDED_BY(mu_){};
  std::vector<v1::RecallAnswer> answers_ ABSL_GUARDED_BY(mu_);  // not told yet
  std::thread thread_;
};

}  // namespace cairn::client
