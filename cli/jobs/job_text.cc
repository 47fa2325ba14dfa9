#include "cli/jobs/job_text.h"

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "cli/output/quantities.h"
#include "common/printable.h"

namespace cairn {

std::string JobKindName(const v1::TreeJobInfo& job) {
  if (job.kind() == v1::TreeJobOrder::SNAPSHOT_RESTORE) return "restore";
  return job.kind() == v1::TreeJobOrder::TRASH_RESTORE ? "untrash" : "clone";
}

std::string JobStateName(const v1::TreeJobInfo& job) {
  if (job.code() == static_cast<uint32_t>(ErrorCode::kCancelled)) return "cancelled";
  if (job.has_ended() && job.code() == 0 && job.missing_inodes() + job.lost_files() > 0)
    return "incomplete";
  if (job.has_ended()) return job.code() == 0 ? "done" : "failed";
  return job.state() == v1::TreeJobRecord::WAITING ? "waiting" : "running";
}

std::string CauseOfJob(ErrorCode code, const std::string& message) {
  return (code == ErrorCode::kQuotaExceeded ? "quota exceeded: " : "") + Printable(message);
}

std::string JobProgressText(const v1::TreeJobInfo& job) {
  if (job.code() != 0) {
    const bool is_clean = job.state() == v1::TreeJobRecord::ENDED;
    return CauseOfJob(static_cast<ErrorCode>(job.code()), job.message()) +
           (is_clean ? "" : "; rolling back");
  }
  if (job.state() == v1::TreeJobRecord::WAITING) return "taking a snapshot of the source";
  if (job.missing_inodes() > 0) {
    return fmt::format("{}, {} missing", CountText(job.done_inodes(), "inode"),
                       job.missing_inodes());
  }
  if (job.has_ended() || job.total_inodes() == 0) return CountText(job.done_inodes(), "inode");
  const uint64_t percent = std::min<uint64_t>(100 * job.done_inodes() / job.total_inodes(), 99);
  return fmt::format("{} of {} inodes ({} %), {}", job.done_inodes(), job.total_inodes(), percent,
                     TimeLeft(job.seconds_left()));
}

std::string KeptPathOf(const v1::TreeJobInfo& job) {
  if (job.kept_name().empty()) return "";
  const std::filesystem::path target = job.target();
  return ((job.keeps_inside() ? target : target.parent_path()) / job.kept_name()).string();
}

Json JobJson(const v1::TreeJobInfo& job) {
  Json json = {{"id", std::to_string(job.id())},
               {"kind", JobKindName(job)},
               {"state", JobStateName(job)},
               {"uid", job.uid()},
               {"source", job.source()},
               {"target", job.target()},
               {"done_inodes", std::to_string(job.done_inodes())},
               {"total_inodes", std::to_string(job.total_inodes())},
               {"started", std::to_string(job.started().seconds())},
               {"is_cleaning", job.state() == v1::TreeJobRecord::CLEANING}};
  if (job.has_seconds_left()) json["seconds_left"] = std::to_string(job.seconds_left());
  if (job.has_ended()) json["ended"] = std::to_string(job.ended().seconds());
  if (job.code() != 0) json["cause"] = job.message();
  if (!job.kept_name().empty()) json["kept"] = KeptPathOf(job);
  if (job.is_kept_in_trash()) json["kept_in_trash"] = true;
  if (job.lost_files() > 0) json["lost_files"] = std::to_string(job.lost_files());
  if (job.missing_inodes() > 0) json["missing_inodes"] = std::to_string(job.missing_inodes());
  return json;
}

std::string LostFilesText(const v1::TreeJobInfo& job) {
  const std::string files =
      job.first_lost_file().empty()
          ? "it"
          : fmt::format("{} in it, including {},", CountText(job.lost_files(), "file"),
                        Printable(job.first_lost_file()));
  return files +
         " cannot be read completely, because the servers that stored the data were declared lost: "
         "see 'cairn copies --only unreadable'";
}

}  // namespace cairn
