// What a leader does as time goes by: lets sessions that fell silent end, about once a second,
// passes on the locks of those that were shut out, and has token keys made.
#pragma once

#include <functional>
#include <utility>

#include "common/periodic_thread.h"
#include "metaserver/cluster/lock_release.h"
#include "metaserver/service/metadata_service.h"
#include "metaserver/service/token_issuer.h"

namespace cairn {

// Thread-safe.
class SessionTicker {
 public:
  // `passed_fences` answers up to which one all have passed (cluster/fence_watch.h).
  SessionTicker(MetadataService& service, TokenIssuer& tokens, LockRelease& locks,
                std::function<uint64_t()> passed_fences)
      : service_(service),
        tokens_(tokens),
        locks_(locks),
        passed_fences_(std::move(passed_fences)) {}
  ~SessionTicker() { Stop(); }

  void Start(ReplicatedState& state);
  void Stop();

 private:
  void Tick();

  MetadataService& service_;
  TokenIssuer& tokens_;
  LockRelease& locks_;
  const std::function<uint64_t()> passed_fences_;
  int ticks_ = 0;  // confined to the thread
  PeriodicThread thread_;
};

}  // namespace cairn
