// Turns what mounts report as lost into events of the cluster (decision 0028).
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "cairn/v1/metadata.pb.h"
#include "cairn/v1/records.pb.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn {

inline constexpr char kWritesLostCode[] = "WRITES_LOST";
inline constexpr int kMaxPathsOfLoss = 16;

// Everybody may read the subject and the text, so the text has no word of the mount's own. The
// paths are printable and bounded, and are left out below kFaultRecordsClusterVersion.
v1::EventRecord DescribeMountLoss(const v1::MountLoss& loss, const v1::SessionRecord& session,
                                  uint32_t cluster_version);

// Decides which reports become events. It is soft state, so a report that is repeated to a new
// leader may be recorded twice. Thread-safe.
class LossReports {
 public:
  enum class Verdict {
    kRecord,    // OnOutcome() must follow.
    kRecorded,  // It is an event already.
    kLater,     // The mount is to send it again.
  };

  // `user` is set for an ordinary user of this host, who gets one event a minute.
  Verdict Admit(SessionId session, std::optional<uint32_t> user, uint64_t number, BootTime now);
  void OnOutcome(SessionId session, bool recorded);

 private:
  struct Report {
    uint64_t number = 0;
    bool recorded = false;
  };

  absl::Mutex mu_;
  std::map<SessionId, Report> latest_ ABSL_GUARDED_BY(mu_);
  std::map<uint32_t, BootTime> last_of_user_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
