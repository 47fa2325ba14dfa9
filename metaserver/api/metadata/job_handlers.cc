// The requests that start a clone, and those that list and cancel jobs.
#include <sys/stat.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/barriers.h"
#include "common/cluster_version.h"
#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/leader/jobs/tree_job_runner.h"
#include "metaserver/machine/jobs/job_target.h"
#include "metaserver/machine/jobs/kept_directories.h"
#include "metaserver/machine/jobs/tree_job_info.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/rows/tree_job_rows.h"
#include "metaserver/machine/snapshots/inherited_snapshots.h"
#include "metaserver/machine/usage/readiness.h"
#include "namespace/names.h"
#include "namespace/snapshot_ids.h"
#include "permissions/access.h"

namespace cairn {
namespace {

using CloneCall = PendingRequest<v1::CloneRequest, v1::TreeJobInfo>;

constexpr size_t kMostClonePathBytes = 4096;
constexpr int64_t kSecondsThatEndedJobsShow = int64_t{24} * 3600;
constexpr int kMostJobsListed = 64;
constexpr int kMaxWorkingDirectories = 64;

struct ClonePlace {
  InodeId directory;  // It is 0 for the directory of the request itself.
  std::string name;
  std::optional<v1::InodeRecord> inode;
};

bool IsLiveSubdirectory(const ClonePlace& place) {
  return place.directory != InodeId() && place.inode && IsDirectory(*place.inode) &&
         !IsInSnapshot(InodeId(place.inode->attributes().inode()));
}

// Every inode on the way is added to `passed`.
Result<ClonePlace> FollowClonePath(const ReadView& view, const v1::CloneRequest& request,
                                   std::string_view path, std::vector<InodeId>& passed) {
  if (path.size() > kMostClonePathBytes || path.starts_with('/')) {
    return Fail(ErrorCode::kInvalidArgument, "a path is too long, or is not relative");
  }
  ClonePlace place;
  ASSIGN_OR_RETURN(place.inode, LoadInode(view, InodeId(request.inode())));
  for (const std::string_view name : NamesOnPath(path)) {
    RETURN_IF_ERROR(CheckName(name));
    if (!place.inode || !IsDirectory(*place.inode)) {
      return Fail(place.inode ? ErrorCode::kNotDirectory : ErrorCode::kNotFound,
                  "directory {} does not exist", Printable(place.name));
    }
    RETURN_IF_ERROR(CheckAccess(place.inode->attributes(), request.caller(), kMayExecute));
    if (HasUnknownBarriers(request.barriers()) && IsLiveSubdirectory(place))
      return Fail(UnknownMountsError(path));
    place = {InodeId(place.inode->attributes().inode()), std::string(name), std::nullopt};
    ASSIGN_OR_RETURN(const auto entry, FindEntry(view, place.directory, name));
    if (!entry) continue;
    if (std::ranges::count(request.barriers(), entry->inode()) > 0) {
      return Fail(ErrorCode::kCrossDevice, "{} is another mount point", Printable(name));
    }
    ASSIGN_OR_RETURN(place.inode, LoadInode(view, passed.emplace_back(entry->inode())));
  }
  return place;
}

// What another mount covers for the caller must be neither copied nor moved.
Status CheckNoMountBelow(const ReadView& view, const v1::CloneRequest& request,
                         const ClonePlace& place) {
  if (!place.inode || !IsDirectory(*place.inode)) return OkStatus();
  const InodeId top(place.inode->attributes().inode());
  if (HasUnknownBarriers(request.barriers())) {
    const bool has_subdirectories = !IsInSnapshot(top) && place.inode->attributes().links() > 2;
    return has_subdirectories || IsLiveSubdirectory(place) ? UnknownMountsError(place.name)
                                                           : OkStatus();
  }
  for (const uint64_t barrier : request.barriers()) {
    const InodeId covered = InodeInSlot(SlotOf(top), LiveInodeOf(InodeId(barrier)));
    ASSIGN_OR_RETURN(const bool is_below, LiesInTree(view, covered, top));
    if (!is_below || covered == top) continue;
    return Status::Error(ErrorCode::kCrossDevice, "{} contains another mount point",
                         place.name.empty() ? "the directory" : Printable(place.name));
  }
  return OkStatus();
}

// Returns whether the source had the target's name, in the same directory.
bool IsOriginalPlace(const ReadView& view, const ClonePlace& source, const ClonePlace& target) {
  if (!source.inode) return false;
  const auto was = [](const v1::InodeRecord& now, InodeId past) {
    const uint64_t id = LiveInodeOf(past).value;
    return now.attributes().inode() == id || std::ranges::count(now.former_inodes(), id) > 0;
  };
  if (target.inode && was(*target.inode, InodeId(source.inode->attributes().inode()))) return true;
  const Result<v1::InodeRecord> parent = LoadDirectory(view, target.directory);
  return source.name == target.name && parent && was(*parent, source.directory);
}

// What is replaced is kept inside the target if that has snapshots, or if it cannot go beside it.
Status SetCloneTarget(const ReadView& view, const ClonePlace& target, v1::TreeJobOrder& order) {
  const InodeId old(target.inode ? target.inode->attributes().inode() : 0);
  if (IsInSnapshot(target.directory) || IsInSnapshot(old)) {
    return {ErrorCode::kReadOnly, "the target is in a snapshot"};
  }
  const bool has_name = target.directory != InodeId();
  if (!has_name && !order.replaces()) return {ErrorCode::kExists, "the target exists"};
  const bool has_snapshots = target.inode && target.inode->attributes().snapshots() > 0;
  bool stays = order.replaces() && (!has_name || has_snapshots);
  if (!stays && order.is_in_place() && target.inode && IsDirectory(*target.inode)) {
    ASSIGN_OR_RETURN(const v1::InodeRecord parent, LoadDirectory(view, target.directory));
    stays = !CheckAccess(parent.attributes(), order.caller(), kMayWrite).ok();
  }
  order.set_directory(stays ? old.value : target.directory.value);
  if (!stays) order.set_name(target.name);
  return OkStatus();
}

Result<v1::TreeJobOrder> OrderOfClone(const ReadView& view, const v1::CloneRequest& request,
                                      std::vector<InodeId>& passed) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  RETURN_IF_ERROR(CheckHasSums(state));
  const bool without_entries = !request.directory_source().empty();
  if (without_entries && (state.cluster_version() < kInPlaceRestoreClusterVersion ||
                          !request.is_restore() || request.replaces())) {
    return Fail(ErrorCode::kInvalidArgument, "cannot restore a directory without its entries");
  }
  const std::string& source_path = without_entries ? request.directory_source() : request.source();
  ASSIGN_OR_RETURN(const auto source, FollowClonePath(view, request, source_path, passed));
  ASSIGN_OR_RETURN(const auto target, FollowClonePath(view, request, request.target(), passed));
  if (!source.inode) return Fail(ErrorCode::kNotFound, "{} does not exist", Printable(source.name));
  const v1::Attributes& attributes = source.inode->attributes();
  const InodeId inode(attributes.inode());
  if (SlotOf(inode) == kListingSlot) {
    return Fail(ErrorCode::kInvalidArgument, "specify one of the snapshots in {}", kSnapshotsName);
  }
  if (request.is_restore() ? !IsInSnapshot(inode) : request.replaces()) {
    return Fail(ErrorCode::kInvalidArgument, "the source is not in a snapshot");
  }
  RETURN_IF_ERROR(CheckNoMountBelow(view, request, source));
  if (request.replaces()) RETURN_IF_ERROR(CheckNoMountBelow(view, request, target));
  v1::TreeJobOrder order;
  order.set_kind(request.is_restore() ? v1::TreeJobOrder::SNAPSHOT_RESTORE
                                      : v1::TreeJobOrder::CLONE);
  *order.mutable_caller() = request.caller();
  order.set_nonce(request.nonce());
  order.set_inode(inode.value);
  order.set_replaces(request.replaces());
  order.set_without_entries(without_entries);
  // Copies in another place would use up the quotas of users who may be unable to reach them.
  order.set_keeps_owners(request.is_restore() && IsOwner(attributes, request.caller()) &&
                         IsOriginalPlace(view, source, target));
  order.set_shown_source(request.shown_source().substr(0, kMostClonePathBytes));
  order.set_shown_target(request.shown_target().substr(0, kMostClonePathBytes));
  if (order.shown_source().empty()) order.set_shown_source(source_path);
  if (order.shown_target().empty()) order.set_shown_target(request.target());
  if (request.is_restore() && state.cluster_version() >= kInPlaceRestoreClusterVersion) {
    order.set_is_in_place(request.replaces() && target.inode);
    order.set_relinks(IsOriginalPlace(view, source, target));
  }
  RETURN_IF_ERROR(SetCloneTarget(view, target, order));
  return order;
}

void AddMountedDirectories(const ReadView& view, const SessionTable& sessions,
                           v1::TreeJobOrder& order) {
  const auto child = [&](InodeId directory, std::string_view name) {
    const Result<v1::DentryRecord> entry = LoadEntry(view, directory, name);
    return InodeId(entry && S_ISDIR(entry->mode()) ? entry->inode() : 0);
  };
  const InodeId top = LiveTargetOf(view, order);
  if (top == InodeId()) return;
  for (const std::string& path : sessions.MountedPaths()) {
    InodeId mounted = kRootInode;
    for (const std::string_view name : NamesOnPath(path)) mounted = child(mounted, name);
    if (LiesInTree(view, mounted, top).value_or(false))
      order.add_mounted_directories(mounted.value);
  }
}

void AddWorkingDirectories(const ReadView& view, const v1::CloneRequest& request,
                           v1::TreeJobOrder& order) {
  for (int i = 0; i < std::min(request.working_directories_size(), kMaxWorkingDirectories); ++i) {
    const InodeId directory(request.working_directories(i));
    if (CanKeepUnnoticed(view, order, directory)) order.add_mounted_directories(directory.value);
  }
}

uint64_t ExportSerialOf(const Principal& principal) {
  return principal.export_rule() == nullptr ? 0 : principal.export_rule()->serial();
}

template <typename Call>
TreeJobRunner::Done ReplyWithJob(const HandlerParts& parts, const Call& call) {
  return [&parts, call](const Result<v1::TreeJobRecord>& job) {
    job ? call.Reply(DescribeTreeJob(*job, parts.state.Now())) : call.Fail(job.error());
  };
}

void HandleClone(const HandlerParts& parts, const CloneCall& call) {
  if (call.IsOverdue()) return call.Fail({ErrorCode::kDeadlineExceeded, "the paths keep changing"});
  std::vector<InodeId> passed{InodeId(call.request().inode())};
  Result<v1::TreeJobOrder> order = OrderOfClone(
      InheritedView(*parts.state.View(), call.request().caller(), call.principal().export_rule()),
      call.request(), passed);
  const auto again = [&parts, call] { HandleClone(parts, call); };
  if (parts.leases.DeferIfDelegated(SessionId(), passed, again)) return;
  if (!order) return call.Fail(order.error());
  order->set_export_serial(ExportSerialOf(call.principal()));
  if (order->is_in_place()) {
    AddMountedDirectories(*parts.state.View(), parts.sessions, *order);
    AddWorkingDirectories(*parts.state.View(), call.request(), *order);
  }
  parts.tree_jobs.StartJob(*std::move(order), ReplyWithJob(parts, call));
}

bool SeesTreeJob(const Principal& principal, const v1::Caller& caller,
                 const v1::TreeJobRecord& job) {
  const uint64_t serial = ExportSerialOf(principal);
  if (serial != 0 && serial != job.order().export_serial()) return false;
  return IsRoot(caller) || caller.uid() == job.order().caller().uid();
}

void HandleListTreeJobs(
    const HandlerParts& parts,
    const PendingRequest<v1::ListTreeJobsRequest, v1::ListTreeJobsResponse>& call) {
  const v1::ListTreeJobsRequest& request = call.request();
  const Result<std::vector<v1::TreeJobRecord>> jobs = FindTreeJobs(*parts.state.View());
  if (!jobs) return call.Fail(jobs.error());
  const v1::Time now = parts.state.Now();
  v1::ListTreeJobsResponse response;
  for (const v1::TreeJobRecord& job : *jobs) {
    const bool is_past =
        job.state() == v1::TreeJobRecord::ENDED &&
        (job.is_instant() || now.seconds() - job.ended().seconds() > kSecondsThatEndedJobsShow);
    const bool is_asked =
        request.job() == 0 ? job.id() > request.after() && !is_past : job.id() == request.job();
    if (!is_asked || !SeesTreeJob(call.principal(), request.caller(), job)) continue;
    response.set_has_more(response.jobs_size() == kMostJobsListed);
    if (response.has_more()) break;
    *response.add_jobs() = DescribeTreeJob(job, now);
  }
  call.Reply(response);
}

void HandleCancelTreeJob(const HandlerParts& parts,
                         const PendingRequest<v1::CancelTreeJobRequest, v1::TreeJobInfo>& call) {
  const uint64_t id = call.request().job();
  const Result<v1::TreeJobRecord> job = LoadTreeJob(*parts.state.View(), id);
  if (!job) return call.Fail(job.error());
  if (!SeesTreeJob(call.principal(), call.request().caller(), *job)) {
    return call.Fail(Status::Error(ErrorCode::kNotFound, "job {} does not exist", id));
  }
  parts.tree_jobs.Cancel(id, ReplyWithJob(parts, call));
}

}  // namespace

void RegisterJobHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::FILES_CLONE, Effect::kWrite, HandleClone);
  pipeline.Serve(v1::FILES_LIST_TREE_JOBS, Effect::kQuery, HandleListTreeJobs);
  pipeline.Serve(v1::FILES_CANCEL_TREE_JOB, Effect::kWrite, HandleCancelTreeJob);
}

}  // namespace cairn
