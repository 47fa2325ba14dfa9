// Tracks the servers that this mount cannot connect to, because of an unknown host name, a route or
// a firewall. The cluster cannot see such a failure, and calls merely wait. The mount logs it at
// once, and reports it to the metaserver if it lasts.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/status.h"
#include "rpc/address.h"

namespace cairn::client {

// Thread-safe.
class ConnectFailures {
 public:
  // A failure is reported after this long. A dead server, which is not this mount's problem, is
  // replaced sooner: an attempt to connect may take 5 s, and a second one may begin before the
  // mount learns of the change.
  static constexpr Duration kLasts = std::chrono::seconds(12);
  // A failure ends after this long without an attempt: the server may be gone, or may be back.
  static constexpr Duration kForgotten = std::chrono::minutes(1);

  explicit ConnectFailures(const Clock& clock) : clock_(clock) {}

  // The observer runs on any thread when the result of Lasting() changes, and must not block. Set
  // it before the first Note().
  void OnChange(std::function<void()> observer) { changed_ = std::move(observer); }

  // Records the outcome of an attempt to connect that started at `began`.
  void Note(const Address& address, const Status& outcome, BootTime began);
  // Ends the failure of an address that nobody will try again, because its server has another one.
  void Forget(const Address& address);
  // Returns one sentence for operators about each server with a lasting failure.
  std::vector<std::string> Lasting() const;

 private:
  struct FailureRecord {
    BootTime since;
    BootTime last;
    std::string cause;
    bool lasts = false;
  };

  bool NoteLocked(const std::string& server, const Status& outcome, BootTime began)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  std::function<void()> changed_;
  mutable absl::Mutex mu_;
  std::map<std::string, FailureRecord> failures_ ABSL_GUARDED_BY(mu_);  // The key is the address.
};

}  // namespace cairn::client
