// What the leader has to tell mounts. Each keeps one Listen call waiting here, which is answered as
// soon as there is something. Soft state: who listens has to bear that a word is lost with its
// connection or its leader. Recalls are repeated until they are answered; locks are asked for
// again.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/metadata.pb.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn {

// Thread-safe. Answers run without its lock, on the thread whose call caused them.
class Notices {
 public:
  struct Listener {
    std::function<void(v1::ListenResponse)> answer;  // once
    std::function<bool()> has_hung_up;
  };

  explicit Notices(const Clock& clock) : clock_(clock) {}

  // The observer gets the delay after which Tick() will have work, and must not block.
  // REQUIRES: no other thread uses this object while the observer is set.
  void OnDue(std::function<void(Duration)> observer) { on_due_ = std::move(observer); }

  // The session waits for news, at most for `patience`. One that waited before is answered.
  void Listen(SessionId session, Duration patience, Listener listener);

  // Told now, and once a second again until Answered or Forget.
  void Recall(SessionId session, const v1::Recall& recall);
  void Answered(SessionId session, uint64_t recall);
  // A Lock request of the session that waited is decided.
  void LockDecided(SessionId session, uint64_t sequence);
  void RecallAllowance(SessionId session, uint64_t quota);
  // Returns whether such a recall has not been delivered yet.
  bool IsRecallingAllowance(SessionId session) const;
  // Something has changed that every reply tells, so the next one is not to wait.
  void Announce(SessionId session);
  void AnnounceToAll();
  // Counts the sessions that still listen, and have not asked again since such a reply.
  size_t CountUnaware() const;
  std::vector<SessionId> Listeners() const;

  // Since the session last listened; nullopt: it never did.
  std::optional<Duration> SilentFor(SessionId session) const;
  // Since it was seen that the call that waited had hung up, unless there is another one.
  std::optional<Duration> GoneFor(SessionId session) const;

  void Forget(SessionId session);
  // This metaserver leads no more, or anew: everybody has to look round. They are answered by the
  // next Tick(), for this is told by the thread that applies.
  void ForgetAll();
  // Answers the listeners whose time is up, and repeats recalls.
  void Tick();
  // Returns the time until a listener's time is up, at most `longest`.
  Duration TimeUntilDue(Duration longest) const;

 private:
  struct Told {
    v1::Recall recall;
    BootTime at{};
  };
  enum class Announcement : uint8_t { kHeard, kDue, kSent };
  struct Mailbox {
    std::optional<Listener> listener;
    BootTime until{};  // of the listener
    BootTime last_heard{};
    std::optional<BootTime> gone_since;
    std::map<uint64_t, Told> recalls;  // by number
    std::vector<uint64_t> locks;
    std::set<uint64_t> allowances;
    Announcement announcement = Announcement::kHeard;
  };
  using Delivery = std::pair<Listener, v1::ListenResponse>;

  // Takes the listener out together with all that is to be told now. Nothing: it goes on waiting.
  std::optional<Delivery> Deliver(Mailbox& mailbox, bool anyhow) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  std::function<void(Duration)> on_due_ = [](Duration) {};
  mutable absl::Mutex mu_;
  absl::flat_hash_map<SessionId, Mailbox> mailboxes_ ABSL_GUARDED_BY(mu_);
  std::vector<Delivery> left_over_ ABSL_GUARDED_BY(mu_);  // of an earlier term
};

}  // namespace cairn
