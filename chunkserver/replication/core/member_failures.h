// When a primary reports a member whose calls fail.
#pragma once

#include <map>
#include <optional>

#include "common/clock.h"
#include "common/ids.h"
#include "common/status.h"

namespace cairn {

// The members of one group that keep failing. Thread-compatible.
class MemberFailures {
 public:
  // A failure that may pass is reported only after this long. A member that has died falls silent
  // for the metaserver meanwhile, which then removes it without having to believe anybody.
  static constexpr Duration kReportAfter = std::chrono::seconds(2);
  static constexpr Duration kReportEvery = std::chrono::seconds(1);
  // A member that only says that it is busy is believed for this long.
  static constexpr Duration kExcusedFor = std::chrono::seconds(30);

  void NoteAnswer(ServerId member) { failing_.erase(member); }
  // Returns whether the member is to be reported now.
  bool NoteFailure(ServerId member, const Status& status, BootTime now);
  // Returns whether the member has failed for so long that being busy is no excuse.
  bool IsPastExcuse(ServerId member, BootTime now) const;

 private:
  struct Failing {
    BootTime since;
    std::optional<BootTime> reported;
  };
  std::map<ServerId, Failing> failing_;
};

}  // namespace cairn
