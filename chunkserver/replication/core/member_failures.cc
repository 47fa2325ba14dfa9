#include "chunkserver/replication/core/member_failures.h"

#include "common/retry.h"

namespace cairn {

bool MemberFailures::NoteFailure(ServerId member, const Status& status, BootTime now) {
  Failing& failing = failing_.try_emplace(member, Failing{now, {}}).first->second;
  // A full member may make room, because no new writes are admitted meanwhile.
  const bool may_pass = IsPeerUnreachable(status.code()) || IsPeerLagging(status.code()) ||
                        status.code() == ErrorCode::kNoSpace;
  if (may_pass && now - failing.since < kReportAfter) return false;
  if (failing.reported.has_value() && now - *failing.reported < kReportEvery) return false;
  failing.reported = now;
  return true;
}

bool MemberFailures::IsPastExcuse(ServerId member, BootTime now) const {
  const auto found = failing_.find(member);
  return found != failing_.end() && now - found->second.since >= kExcusedFor;
}

}  // namespace cairn
