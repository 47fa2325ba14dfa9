// The mount's standing with the metaserver: its id, kept alive by a thread of its own, and what it
// holds open, told again after a metaserver was restarted.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "client/cache/metadata_cache.h"
#include "client/metadata/connect_failures.h"
#include "client/metadata/leader_channel.h"
#include "client/metadata/near_full.h"
#include "client/metadata/open_registry.h"
#include "client/metadata/request_numbers.h"
#include "common/ids.h"
#include "common/rising_clock.h"
#include "rpc/tls.h"

namespace cairn::client {

struct SessionOptions {
  std::string client_id;
  std::string host;
  std::string mount_point;
  Duration renew_interval = timing::kSessionLife / 3;
  NearFull* near_full = nullptr;              // hears what the metaserver says of the disks
  MetadataCache* leases = nullptr;            // null: this mount takes none
  const ConnectFailures* troubles = nullptr;  // told with every renewal
  const TlsContext* tls = nullptr;            // its expiry is told with every renewal
};

// A session that the metaserver no longer knows is lost for good: what was open under it answers
// kIoError, new work gets a new one (rule L1). Thread-safe.
class Session {
 public:
  Session(LeaderChannel* link, SessionOptions options);
  ~Session();  // Stop()s without telling the metaserver

  // Opens the first session and starts the keeper.
  Status Start(Deadline deadline);
  // Ends the keeper and closes the session.
  void Stop(Deadline deadline);

  SessionId Current() const;  // 0 while there is none
  // Returns kIoError if `session`, under which `inode` was opened, has been lost (rule L1).
  Status CheckAlive(SessionId session, InodeId inode) const;
  Result<SessionId> Ensure(Deadline deadline);
  // Somebody answered kUnknownSession to `session`.
  void Lost(SessionId session);
  // Asks the metaserver soon whether it still knows us.
  void CheckSoon();

  // Names an inode as no longer open; batched and sent later.
  void Release(SessionId session, InodeId inode, IntentState intent = IntentState::kNone);
  OpenRegistry& opens() { return opens_; }
  RequestNumbers& numbers() { return numbers_; }
  // Stamps writes and reads. The metaserver stamps all else by its own clock, which this one
  // follows: a file that is made after another was written is younger, as on a local disk.
  RisingClock& file_clock() { return file_clock_; }
  std::string cluster_id() const;
  // What the newest session was confined to when it was opened.
  std::optional<v1::Export> export_rule() const;

 private:
  // Asks by leader_, which learns what time it is for the metaserver.
  template <typename Response, typename Request>
  Result<Response> AskTheTime(v1::Method method, const Request& request, Deadline deadline);
  // Does nothing when the session is no longer `known`.
  Status OpenAgain(Deadline deadline, SessionId known);
  Status SendOpen(Deadline deadline);
  void Keep();
  void Renew();
  // False: nobody took it, or there was nothing to send.
  bool SendCloses(SessionId session);

  LeaderChannel* const leader_;
  const SessionOptions options_;
  OpenRegistry opens_;
  RequestNumbers numbers_;
  const SystemClock clock_;
  RisingClock file_clock_{clock_};
  mutable absl::Mutex mu_;
  SessionId current_ ABSL_GUARDED_BY(mu_);
  std::string cluster_id_ ABSL_GUARDED_BY(mu_);
  std::optional<v1::Export> export_rule_ ABSL_GUARDED_BY(mu_);
  bool opening_ ABSL_GUARDED_BY(mu_) = false;  // an OpenSession is on its way; one at a time
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  bool check_soon_ ABSL_GUARDED_BY(mu_) = false;
  std::thread keeper_;
};

}  // namespace cairn::client
