// How far one ordered write has come at the other members, and when it is complete (rule C7).
#pragma once

#include <cstdint>
#include <vector>

#include "common/ids.h"

namespace cairn {

// Thread-compatible. Calls that name a server which is no target do nothing.
class WriteProgress {
 public:
  struct Verdict {
    bool complete = true;  // Every required member has the write.
    bool synced = true;    // Those that have it have also done the sync that it asks for.
    // These have become required since the write was ordered. They are now failed targets.
    std::vector<ServerId> joined;
  };

  // The write is about to be sent to `server` for the first time.
  void AddTarget(ServerId server) { targets_.push_back({.server = server}); }
  std::vector<ServerId> Targets() const;
  // These have to be sent the write again.
  std::vector<ServerId> FailedTargets() const;
  bool HasFailedAt(ServerId server) const;
  // Returns whether `server` is a target and has not confirmed the write.
  bool IsUnconfirmedAt(ServerId server) const;
  int AttemptsAt(ServerId server) const;

  // The attempt that is in flight reaches `server` through another member.
  void NoteRelayed(ServerId server);
  bool IsRelayedTo(ServerId server) const;
  // Each of these two ends an attempt.
  void NoteConfirmed(ServerId server, bool synced);
  void NoteFailed(ServerId server);
  // Begins another attempt. Returns false if the last one has not failed.
  bool BeginResend(ServerId server);

  // From now on a member's confirmation counts only if it has made the trim of this generation.
  // Returns the members besides `source` that have confirmed already, and so need a resend.
  std::vector<ServerId> RequireTrim(uint64_t generation, ServerId source);
  bool IsTrimSufficient(uint64_t generation) const { return generation >= required_trim_; }

  Verdict Judge(const std::vector<ServerId>& required);

 private:
  enum class Send { kInFlight, kRelayed, kFailed, kConfirmed };
  struct Target {
    ServerId server;
    Send send = Send::kInFlight;
    int attempts = 0;
    bool synced = false;
  };

  Target* Find(ServerId server);
  const Target* Find(ServerId server) const;

  std::vector<Target> targets_;
  uint64_t required_trim_ = 0;
};

}  // namespace cairn
