#include "metaserver/api/backup/backup_service.h"

#include <algorithm>
#include <vector>

#include "common/cluster_version.h"
#include "metaserver/runtime/outcome.h"

namespace cairn {
namespace {

constexpr size_t kMaxJobIdBytes = 64;

enum class PageKind { kNotYet, kMore, kLast };

PageKind KindOfPage(const v1::SaveSnapshotResponse& page) {
  if (!page.has_record()) return PageKind::kNotYet;
  return page.record().has_end() ? PageKind::kLast : PageKind::kMore;
}

PageKind KindOfPage(const v1::CheckRestoreResponse& page) {
  return page.end() ? PageKind::kLast : PageKind::kMore;
}

}  // namespace

template <typename Source, typename Page, typename Make>
Result<Page> BackupService::ServePage(std::map<std::string, Job<Source, Page>>& jobs,
                                      const std::string& id, uint64_t page, const Make& make) {
  if (id.empty() || id.size() > kMaxJobIdBytes) {
    return Fail(ErrorCode::kInvalidArgument, "invalid job id: must be 1 to {} bytes long",
                kMaxJobIdBytes);
  }
  if (!jobs.contains(id)) {
    if (!parts_.state->Serves()) {
      return Fail(NotLeaderError());
    }
    if (page != 0) {
      return Fail(ErrorCode::kNotFound,
                  "the leader has changed, or the command paused for too long; run it again");
    }
    if (jobs.size() >= kMostJobs) {
      std::erase_if(jobs, [](const auto& entry) { return entry.second.source == nullptr; });
    }
    if (jobs.size() >= kMostJobs) {
      return Fail(ErrorCode::kBusy,
                  "{} backup or restore commands are already running; try again later", kMostJobs);
    }
    std::unique_ptr<Source> source = make();
    RETURN_IF_ERROR(source->Begin());
    jobs[id].source = std::move(source);
  }
  Job<Source, Page>& job = jobs.at(id);
  if (job.next_page > 0 && page == job.next_page - 1) return job.last;
  if (page != job.next_page || job.source == nullptr) {
    return Fail(ErrorCode::kInvalidArgument, "page {} is out of order", page);
  }
  Result<Page> result = job.source->Next();
  const PageKind kind = result.has_value() ? KindOfPage(*result) : PageKind::kLast;
  job.last = result;
  job.used = parts_.clock->Now();
  if (kind != PageKind::kNotYet) ++job.next_page;
  if (kind == PageKind::kLast) job.source.reset();
  if (!result.has_value() && page == 0) jobs.erase(id);  // A repeated request begins again.
  return result;
}

Result<v1::SaveSnapshotResponse> BackupService::Save(const v1::SaveSnapshotRequest& request) {
  return ServePage(saves_, request.id(), request.position(), [&] {
    return std::make_unique<BackupSource>(*parts_.state, *parts_.maps, *parts_.guard, *parts_.clock,
                                          request.id());
  });
}

Result<v1::CheckRestoreResponse> BackupService::Check(const v1::CheckRestoreRequest& request) {
  return ServePage(scans_, request.id(), request.page(), [&] {
    // What other scans have listed stops being true when a confirmation sets chunks aside.
    if (request.confirm()) scans_.clear();
    return std::make_unique<RestoreScan>(parts_, request);
  });
}

Result<v1::LoadSnapshotResponse> BackupService::Load(const v1::LoadSnapshotRequest& request) {
  const Group group = group_();
  if (group.cluster_id.empty()) {
    return Fail(ErrorCode::kNotLeader, "this metaserver has not joined a group yet");
  }
  // A cluster in service may have older members, which must not find this command in their log.
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts_.maps->Get());
  if (group.cluster_id != request.cluster_id() || (!map->cluster_id.empty() && !map->restoring)) {
    return Fail(ErrorCode::kWrongCluster,
                "these metaservers belong to cluster {}; a restore needs empty ones",
                group.cluster_id);
  }
  if (request.record().header().state().cluster_version() > kMaxClusterVersion) {
    return Fail(ErrorCode::kNotSupported,
                "the backup was created by a newer release; upgrade first");
  }
  v1::Command command;
  v1::RestoreCommand::Load& load = *command.mutable_restore()->mutable_load();
  *load.mutable_request() = request;
  load.set_membership(raft::Encode(group.members));
  const std::vector<ServerId> ids = group.members.All();
  load.set_last_metaserver(ids.empty() ? 0 : ids.back().value);
  RETURN_IF_ERROR(StatusOfOutcome(parts_.state->ProposeAndWait(std::move(command))));
  return v1::LoadSnapshotResponse();
}

void BackupService::ForgetIdleJobs() {
  const auto is_idle = [now = parts_.clock->Now()](const auto& entry) {
    return now - entry.second.used > kJobIdleTime;
  };
  std::erase_if(saves_, is_idle);
  std::erase_if(scans_, is_idle);
  has_jobs_ = !saves_.empty() || !scans_.empty();
}

void BackupService::Tick() {
  if (!has_jobs_) return;
  executor_.Submit([this] { ForgetIdleJobs(); });
}

template <typename Request, typename Response>
void BackupService::Handle(Dispatcher& dispatcher, v1::Method method,
                           Result<Response> (BackupService::*serve)(const Request&)) {
  dispatcher.Handle<Request, Response>(method, [this, serve](const Call<Request, Response>& call) {
    executor_.Submit([this, serve, call] {
      has_jobs_ = true;
      call.Finish((this->*serve)(call.request()));
    });
  });
}

void BackupService::Register(Dispatcher& dispatcher) {
  Handle(dispatcher, v1::ADMIN_SAVE_SNAPSHOT, &BackupService::Save);
  Handle(dispatcher, v1::ADMIN_LOAD_SNAPSHOT, &BackupService::Load);
  Handle(dispatcher, v1::ADMIN_CHECK_RESTORE, &BackupService::Check);
}

}  // namespace cairn
