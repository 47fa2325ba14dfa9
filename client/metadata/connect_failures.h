// Servers that this mount cannot connect to: a name that its host does not know, a route or a
// firewall in between. The cluster does not see that, and calls only wait. Committed at once in the
// mount's log, and to the metaserver when it lasts.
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
  // A server that died is replaced before that, which is no trouble of this mount: an attempt to
  // connect to its host may take 5 s, and a second one may have begun before the change was known.
  static constexpr Duration kLasts = std::chrono::seconds(12);
  // Nobody tried to connect since: it may be gone for good.
  static constexpr Duration kForgotten = std::chrono::minutes(1);

  explicit ConnectFailures(const Clock& clock) : clock_(clock) {}

  // Called, on any thread, when Lasting() answers something else. Set before the first Note(); must
  // not block.
  void OnChange(std::function<void()> observer) { changed_ = std::move(observer); }

  // How an attempt to connect, begun at `began`, has ended.
  void Note(const Address& address, const Status& outcome, BootTime began);
  // One sentence for each server, for people.
  std::vector<std::string> Lasting() const;

 private:
  struct Trouble {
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
  std::map<std::string, Trouble> troubles_ ABSL_GUARDED_BY(mu_);  // by address
};

}  // namespace cairn::client
