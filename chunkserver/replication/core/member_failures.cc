#include "chunkserver/replication/core/member_failures.h"

namespace cairn {

bool IsUnreachable(const Status& status) {
  return status.code() == ErrorCode::kUnavailable ||
         status.code() == ErrorCode::kDeadlineExceeded || status.code() == ErrorCode::kCancelled;
}

bool OutcomeIsUnknown(const Status& status) {
  return IsUnreachable(status) || status.code() == ErrorCode::kNotLeader;
}

bool IsOnlyLate(const Status& status) {
  return status.code() == ErrorCode::kStaleEpoch || status.code() == ErrorCode::kNotPrimary ||
         status.code() == ErrorCode::kBusy;
}

bool MemberFailures::NoteFailure(ServerId member, const Status& status, BootTime now) {
  Failing& failing = failing_.try_emplace(member, Failing{now, {}}).first->second;
  // A full member may make room, because no new writes are admitted meanwhile.
  const bool may_pass =
      IsUnreachable(status) || IsOnlyLate(status) || status.code() == ErrorCode::kNoSpace;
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
