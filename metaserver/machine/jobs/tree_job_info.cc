#include "metaserver/machine/jobs/tree_job_info.h"

#include <algorithm>
#include <cmath>

namespace cairn {

v1::TreeJobInfo DescribeTreeJob(const v1::TreeJobRecord& job, const v1::Time& now) {
  v1::TreeJobInfo info;
  info.set_id(job.id());
  info.set_kind(job.order().kind());
  info.set_state(job.state());
  info.set_uid(job.order().caller().uid());
  info.set_source(job.order().shown_source());
  info.set_target(job.order().shown_target());
  info.set_done_inodes(job.done_inodes());
  // A guess that has proved too low tells nothing.
  if (job.total_inodes() >= job.done_inodes()) info.set_total_inodes(job.total_inodes());
  *info.mutable_started() = job.started();
  if (job.has_ended()) *info.mutable_ended() = job.ended();
  info.set_code(job.code());
  info.set_message(job.message());
  info.set_kept_name(job.kept_name());
  info.set_is_kept_in_trash(job.is_kept_in_trash());
  info.set_lost_files(job.lost_files());
  info.set_first_lost_file(job.first_lost_file());
  if (job.has_ended() && job.code() == 0 && job.done_inodes() < job.order().planned_inodes()) {
    info.set_missing_inodes(job.order().planned_inodes() - job.done_inodes());
  }
  info.set_keeps_inside(job.order().name().empty());
  if (job.state() != v1::TreeJobRecord::BUILDING || job.done_inodes() <= 1) return info;
  if (info.total_inodes() == 0) return info;
  const auto seconds_of = [](const v1::Time& time) {
    return static_cast<double>(time.seconds()) + time.nanoseconds() / 1e9;
  };
  const double spent = std::max(seconds_of(now) - seconds_of(job.began_building()), 0.0);
  const auto done = static_cast<double>(job.done_inodes());
  const double left = spent * (static_cast<double>(job.total_inodes()) - done) / done;
  info.set_seconds_left(static_cast<uint64_t>(std::clamp(std::ceil(left), 1.0, 1e9)));
  return info;
}

}  // namespace cairn
