#include "metaserver/machine/queues/queue_status.h"

#include <algorithm>
#include <utility>

#include "metaserver/machine/queues/jobs.h"
#include "metaserver/machine/quotas/quota_status.h"
#include "metaserver/machine/rows/timers.h"

namespace cairn {
namespace {

constexpr int kMostQueuesShown = 200;

Result<uint64_t> CountDeadLetters(const ReadView& view, InodeId directory) {
  ASSIGN_OR_RETURN(const auto entry, FindEntry(view, directory, kDeadLetters));
  if (!entry) return 0;
  ASSIGN_OR_RETURN(
      const auto sums,
      LoadRow<v1::Sums>(view, schema::TreeSumsKey(directory, InodeId(entry->inode()))));
  return sums ? sums->files() : 0;
}

}  // namespace

Result<v1::QueueRecord> LoadQueue(const ReadView& view, InodeId directory) {
  ASSIGN_OR_RETURN(auto queue, LoadRow<v1::QueueRecord>(view, schema::QueueKey(directory)));
  if (queue) return *std::move(queue);
  return Fail(ErrorCode::kInvalidArgument,
              "the directory is not a queue: run 'cairn queue create' first");
}

Result<v1::QueueStatus> DescribeQueue(const ReadView& view, InodeId directory,
                                      const v1::Time& now) {
  ASSIGN_OR_RETURN(const v1::QueueRecord queue, LoadQueue(view, directory));
  ASSIGN_OR_RETURN(const uint64_t dead_letters, CountDeadLetters(view, directory));
  v1::QueueStatus status;
  status.set_inode(directory.value);
  *status.mutable_settings() = queue.settings();
  status.set_ready(CountJobs(queue, v1::JobRecord::READY));
  status.set_taken(CountJobs(queue, v1::JobRecord::TAKEN) +
                   CountJobs(queue, v1::JobRecord::LOCKED));
  status.set_delayed(CountJobs(queue, v1::JobRecord::DELAYED));
  status.set_writing(CountJobs(queue, v1::JobRecord::WRITING));
  status.set_dead(CountJobs(queue, v1::JobRecord::DEAD) + dead_letters);
  status.set_ignored(CountJobs(queue, v1::JobRecord::IGNORED));
  ASSIGN_OR_RETURN(const InodeId next, FindNextJob(view, directory, queue));
  if (const std::optional<v1::JobRecord> job = FindJob(view, next)) {
    const uint64_t now_ms = std::max(MillisecondsAfter(now), job->since_ms());
    status.set_oldest_seconds(static_cast<double>(now_ms - job->since_ms()) / 1000);
  }
  return status;
}

// The overview goes on without what cannot be read.
void AddQueues(const ReadView& view, const v1::Time& now, v1::Overview& overview) {
  const uint64_t count = LoadState(view).value_or(v1::StateRecord()).books().queue_count();
  overview.set_queue_count(count);
  if (count == 0) return;
  const auto add = [&](std::string_view key, std::string_view) {
    v1::QuotaSubject directory;
    directory.set_id(schema::KeyNumber(key.substr(1)));
    if (Result<v1::QueueStatus> status = DescribeQueue(view, InodeId(directory.id()), now)) {
      AddSubjectPath(view, directory);
      status->set_path(directory.path());
      *overview.add_queues() = *std::move(status);
    }
    return overview.queues_size() < kMostQueuesShown;
  };
  (void)view.Scan(schema::kQueuePrefix, schema::kQueuePrefix, add).ok();
}

}  // namespace cairn
