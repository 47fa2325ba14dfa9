#include "metaserver/machine/queues/job_access.h"

#include "metaserver/machine/queues/jobs.h"
#include "permissions/access.h"

namespace cairn {

bool MayTakeJob(const v1::Attributes& directory, const v1::Attributes& job,
                const v1::Caller& caller) {
  return CheckAccess(job, caller, kMayRead).ok() && CheckSticky(directory, job, caller).ok();
}

Result<InodeId> FindJobFor(const ReadView& view, const v1::Attributes& directory,
                           const v1::QueueRecord& queue, const v1::Caller& caller) {
  constexpr int kMaxJobsExamined = 4096;  // The thread that applies the log reads them.
  const auto may_take = [&](InodeId job) {
    const Result<v1::InodeRecord> file = LoadInode(view, job);
    return !file ||
           MayTakeJob(directory, file->attributes(), caller);  // The caller reports errors.
  };
  const InodeId id(directory.inode());
  ASSIGN_OR_RETURN(const InodeId oldest, FindNextJob(view, id, queue));
  if (oldest == InodeId() || may_take(oldest)) return oldest;
  InodeId found;
  int examined = 0;
  const auto look = [&](std::string_view, std::string_view row) {
    const InodeId job(row.size() == sizeof(uint64_t) ? schema::KeyNumber(row) : 0);
    if (may_take(job)) found = job;
    return found == InodeId() && ++examined < kMaxJobsExamined;
  };
  RETURN_IF_ERROR(
      view.Scan(schema::ReadyJobPrefix(id), schema::ReadyJobKey(id, queue.head()), look));
  return found;
}

}  // namespace cairn
