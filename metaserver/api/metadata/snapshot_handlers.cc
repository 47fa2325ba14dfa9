// The requests that take, list, compare, remove and schedule snapshots (decision 0050).
#include <memory>
#include <utility>

#include "cairn/v1/snapshots.pb.h"
#include "common/cluster_version.h"
#include "common/printable.h"
#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/leader/snapshots/snapshot_listing.h"
#include "metaserver/leader/snapshots/snapshots.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/snapshots/diff.h"
#include "metaserver/machine/snapshots/inherited_snapshots.h"
#include "metaserver/machine/snapshots/retention.h"
#include "metaserver/machine/usage/readiness.h"
#include "namespace/snapshot_ids.h"

namespace cairn {
namespace {

using CreateSnapshotCall = PendingRequest<v1::CreateSnapshotRequest, v1::SnapshotInfo>;
using RemoveSnapshotCall = PendingRequest<v1::RemoveSnapshotRequest, v1::RemoveSnapshotResponse>;
using DiffCall = PendingRequest<v1::DiffSnapshotsRequest, v1::DiffSnapshotsResponse>;
using ScheduleCall = PendingRequest<v1::ScheduleSnapshotsRequest, v1::ScheduleSnapshotsResponse>;

// Each snapshot makes every disk of the cluster flush.
constexpr uint64_t kLeastSecondsOfUsers = 60;

// The caller needs `rights` to the directory.
template <typename Request>
Status CheckSnapshotRequest(const ReadView& view, const Request& request, uint32_t rights) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  RETURN_IF_ERROR(CheckHasSums(state));
  const InodeId id(request.inode());
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, LoadDirectory(view, id));
  if (IsInSnapshot(id)) {
    return {ErrorCode::kInvalidArgument, "a directory in .snapshots has no snapshots of its own"};
  }
  return rights == 0 ? OkStatus() : CheckAccess(directory.attributes(), request.caller(), rights);
}

// A removal passes the pipeline as a query, because its dry run is one.
Status CheckExportIsWritable(const Principal& principal) {
  const v1::Export* rule = principal.export_rule();
  if (rule == nullptr || !rule->read_only()) return OkStatus();
  return Status::Error(ErrorCode::kReadOnly, "the export of \"{}\" is read-only", rule->name());
}

Status CheckCreateSnapshot(const ReadView& view, const CreateSnapshotCall& call) {
  const v1::CreateSnapshotRequest& request = call.request();
  RETURN_IF_ERROR(CheckSnapshotRequest(view, request, 0));
  if (request.has_name()) RETURN_IF_ERROR(CheckSnapshotName(request.name()));
  return CheckMayTakeSnapshot(view, InodeId(request.inode()), request.caller(),
                              call.principal().export_rule() != nullptr);
}

// Returns whether the caller is user 0, but not the cluster's administrator.
template <typename Call>
bool IsRestrictedRoot(const ReadView& view, const Call& call) {
  const v1::Caller& caller = call.request().caller();
  const Result<v1::StateRecord> state = LoadState(view);
  return caller.uid() == 0 && (!IsRoot(caller) || call.principal().export_rule() != nullptr) &&
         (!state || state->cluster_version() >= kSharedHostsClusterVersion);
}

// `made` is the origin of a snapshot, or a schedule.
template <typename Call, typename Made>
Status CheckNotOfAdministrator(const ReadView& view, const Call& call, const Made& made) {
  if (made.uid() != 0 || made.is_restricted() || !IsRestrictedRoot(view, call)) return OkStatus();
  return {ErrorCode::kPermission,
          "the snapshot or schedule belongs to the administrator; root cannot change it through an "
          "export or with reduced capabilities"};
}

void HandleCreateSnapshot(const HandlerParts& parts, const CreateSnapshotCall& call) {
  const Status may = CheckCreateSnapshot(*parts.state.View(), call);
  if (!may.ok()) return call.Fail(may);
  v1::SnapshotOrigin origin;
  origin.set_name(call.request().name());
  origin.set_uid(call.request().caller().uid());
  origin.set_is_restricted(IsRestrictedRoot(*parts.state.View(), call));
  origin.set_nonce(call.request().nonce());
  parts.snapshots.taker().Take(InodeId(call.request().inode()), std::move(origin),
                               [call](const Result<v1::SnapshotRow>& taken) {
                                 call.Finish(taken.transform(DescribeSnapshot));
                               });
}

bool SupportsCalendar(const ReadView& view) {
  const Result<v1::StateRecord> state = LoadState(view);
  return state && state->cluster_version() >= kCalendarClusterVersion;
}

Result<v1::ListSnapshotsResponse> ListSnapshots(const HandlerParts& parts,
                                                const v1::ListSnapshotsRequest& request,
                                                const v1::Export* rule) {
  const std::unique_ptr<ReadView> view = parts.state.View();
  RETURN_IF_ERROR(CheckSnapshotRequest(*view, request, kMayRead));
  if (request.is_recursive()) {
    return ListSnapshotsBelow(*view, request, parts.snapshots.held_space());
  }
  const InodeId directory(request.inode());
  ASSIGN_OR_RETURN(const std::vector<v1::SnapshotRow> snapshots, FindSnapshots(*view, directory));
  v1::ListSnapshotsResponse response;
  response.set_supports_calendar(request.asks_for_calendar() && SupportsCalendar(*view));
  for (const v1::SnapshotRow& snapshot : snapshots) {
    if (IsShown(snapshot)) *response.add_snapshots() = DescribeSnapshot(snapshot);
    if (snapshot.state() == v1::SnapshotRow::REMOVING)
      response.set_removing(response.removing() + 1);
  }
  ASSIGN_OR_RETURN(auto inherited,
                   InheritedView(*view, request.caller(), rule).FindInherited(directory));
  std::ranges::sort(inherited, {}, [](const InheritedSnapshot& each) { return each.row.era(); });
  for (const InheritedSnapshot& snapshot : inherited) {
    (*response.add_inherited() = DescribeSnapshot(snapshot.row)).clear_sums();
  }
  ASSIGN_OR_RETURN(auto schedule,
                   LoadRow<v1::SnapshotSchedule>(*view, schema::ScheduleKey(directory)));
  if (!schedule) return response;
  *response.mutable_schedule() = *std::move(schedule);
  response.set_schedule_trouble(parts.snapshots.schedules().Troubles()[directory]);
  return response;
}

void HandleListSnapshots(
    const HandlerParts& parts,
    const PendingRequest<v1::ListSnapshotsRequest, v1::ListSnapshotsResponse>& call) {
  call.Finish(ListSnapshots(parts, call.request(), call.principal().export_rule()));
}

Result<v1::SnapshotRow> FindSnapshotToRemove(const ReadView& view, const RemoveSnapshotCall& call) {
  const v1::RemoveSnapshotRequest& request = call.request();
  if (!request.dry_run()) RETURN_IF_ERROR(CheckExportIsWritable(call.principal()));
  RETURN_IF_ERROR(CheckSnapshotRequest(view, request, kMayExecute));
  RETURN_IF_ERROR(CheckSnapshotName(request.name()));
  ASSIGN_OR_RETURN(v1::SnapshotRow snapshot,
                   LoadShownSnapshot(view, InodeId(request.inode()), request.name()));
  RETURN_IF_ERROR(CheckNotOfAdministrator(view, call, snapshot.origin()));
  if (!snapshot.origin().mirror().empty() && !request.force() && !request.dry_run()) {
    return Fail(ErrorCode::kTextBusy,
                "mirror {} holds this snapshot: remove the mirror, or use --force, after which its "
                "next pass compares all data",
                snapshot.origin().mirror());
  }
  const uint32_t taker = snapshot.origin().uid();
  if (IsRoot(request.caller()) || request.caller().uid() == taker) return snapshot;
  return Fail(ErrorCode::kPermission,
              "user {} created snapshot {}; only that user or root can remove it", taker,
              Printable(request.name()));
}

void HandleRemoveSnapshot(const HandlerParts& parts, const RemoveSnapshotCall& call) {
  const Result<v1::SnapshotRow> snapshot = FindSnapshotToRemove(*parts.state.View(), call);
  if (!snapshot) return call.Fail(snapshot.error());
  if (!call.request().dry_run()) {
    return parts.snapshots.taker().Remove(*snapshot, [call](const Status& removed) {
      removed.ok() ? call.Reply({}) : call.Fail(removed);
    });
  }
  RemovalMeter* meter = parts.snapshots.removal_meter();
  if (meter == nullptr) {
    return call.Fail({ErrorCode::kNotSupported, "this metaserver cannot query disks"});
  }
  meter->Measure(*snapshot, call.request().cursor(),
                 [call](const auto& page) { call.Finish(page); });
}

Result<v1::SnapshotRow> LoadOlderSide(const ReadView& view,
                                      const v1::DiffSnapshotsRequest& request) {
  RETURN_IF_ERROR(CheckSnapshotRequest(view, request, kMayRead | kMayExecute));
  return LoadShownSnapshot(view, InodeId(request.inode()), request.from());
}

Result<v1::DiffSnapshotsResponse> ReadDiffPage(const ReadView& view,
                                               const v1::DiffSnapshotsRequest& request) {
  ASSIGN_OR_RETURN(const v1::SnapshotRow from, LoadOlderSide(view, request));
  DiffPage page{from, nullptr, request.caller(), request.cursor()};
  page.is_detailed = request.is_detailed();
  if (!request.has_to()) return DiffSnapshots(view, page);
  ASSIGN_OR_RETURN(const v1::SnapshotRow to,
                   LoadShownSnapshot(view, InodeId(request.inode()), request.to()));
  page.to = &to;
  return DiffSnapshots(view, page);
}

// The live tree is to show every call that had returned before the first page was asked for.
void HandleDiffSnapshots(const HandlerParts& parts, const DiffCall& call) {
  const v1::DiffSnapshotsRequest& request = call.request();
  if (request.has_to() || !request.cursor().empty()) {
    return call.Finish(ReadDiffPage(*parts.state.View(), request));
  }
  const Result<v1::SnapshotRow> from = LoadOlderSide(*parts.state.View(), request);
  if (!from) return call.Fail(from.error());
  PauseWriters(parts.snapshots.parts(), {InodeId(request.inode())}, kPausePatience,
               [&parts, call](Result<QuietScope> quiet) {
                 if (!quiet) return call.Fail(quiet.error());
                 const std::unique_ptr<ReadView> view = parts.state.View();
                 *quiet = {};
                 call.Finish(ReadDiffPage(*view, call.request()));
               });
}

// Another retention would prune the snapshots of the one before.
Status CheckScheduleRequest(const ReadView& view, const ScheduleCall& call) {
  const v1::ScheduleSnapshotsRequest& request = call.request();
  const InodeId directory(request.inode());
  const uint32_t uid = request.caller().uid();
  RETURN_IF_ERROR(CheckSnapshotRequest(view, request, 0));
  ASSIGN_OR_RETURN(const auto before,
                   LoadRow<v1::SnapshotSchedule>(view, schema::ScheduleKey(directory)));
  if (before) RETURN_IF_ERROR(CheckNotOfAdministrator(view, call, *before));
  if (before && !IsRoot(request.caller()) && uid != before->uid()) {
    return Status::Error(ErrorCode::kPermission,
                         "user {} set the schedule; only that user or root can change it",
                         before->uid());
  }
  if (before && !request.has_schedule()) return OkStatus();
  const bool is_of_export = call.principal().export_rule() != nullptr;
  // A user who has got a quota since can still prune. Each round checks the right to take more.
  if (!before || uid == 0) {
    RETURN_IF_ERROR(CheckMayTakeSnapshot(view, directory, request.caller(), is_of_export));
  }
  if (!request.has_schedule()) return OkStatus();
  RETURN_IF_ERROR(CheckSchedule(request.schedule()));
  if ((IsRoot(request.caller()) && !is_of_export) ||
      request.schedule().every_seconds() >= kLeastSecondsOfUsers) {
    return OkStatus();
  }
  return {ErrorCode::kPermission, "only root can schedule snapshots less than a minute apart"};
}

// Fills in what the leader decides.
Result<v1::ScheduleSnapshotsResponse> CompleteSchedule(const ReadView& view,
                                                       const v1::ScheduleSnapshotsRequest& request,
                                                       const v1::Time& now,
                                                       v1::SnapshotSchedule& schedule) {
  const InodeId directory(request.inode());
  schedule.DiscardUnknownFields();  // A later release would apply them otherwise (rule M7).
  schedule.set_uid(request.caller().uid());
  schedule.clear_spared_era();
  schedule.clear_spared_until_seconds();
  if (!SupportsCalendar(view) && !schedule.time_zone().empty()) {
    return Fail(ErrorCode::kNotSupported,
                "this needs cluster version 4: run 'cairn upgrade finalize'");
  }
  ASSIGN_OR_RETURN(const auto snapshots, FindSnapshots(view, directory));
  ASSIGN_OR_RETURN(const auto before,
                   LoadRow<v1::SnapshotSchedule>(view, schema::ScheduleKey(directory)));
  if (SupportsCalendar(view) && !request.skips_grace()) {
    SpareExisting(snapshots, before.value_or(v1::SnapshotSchedule()), now, schedule);
  }
  v1::ScheduleSnapshotsResponse response;
  response.set_unkept_snapshots(static_cast<uint32_t>(ChooseToPrune(snapshots, schedule).size()));
  response.set_trouble(CheckScheduleMayRun(view, directory, schedule).message());
  return response;
}

void HandleScheduleSnapshots(const HandlerParts& parts, const ScheduleCall& call) {
  const Status may = CheckScheduleRequest(*parts.state.View(), call);
  if (!may.ok()) return call.Fail(may);
  const v1::ScheduleSnapshotsRequest& request = call.request();
  v1::Command command;
  v1::SnapshotCommand::Step& step = *command.mutable_snapshot()->add_steps();
  step.set_kind(v1::SnapshotCommand::SCHEDULE);
  step.set_directory(request.inode());
  Result<v1::ScheduleSnapshotsResponse> response = v1::ScheduleSnapshotsResponse();
  if (request.has_schedule()) {
    *step.mutable_schedule() = request.schedule();
    step.mutable_schedule()->set_is_restricted(IsRestrictedRoot(*parts.state.View(), call));
    response =
        CompleteSchedule(*parts.state.View(), request, parts.state.Now(), *step.mutable_schedule());
    if (!response) return call.Fail(response.error());
  }
  parts.proposer.Propose(std::move(command), [&parts, call, response](const auto& outcome) {
    if (!outcome) return call.Fail(outcome.error());
    parts.snapshots.schedules().NoteChange(InodeId(call.request().inode()));
    call.Finish(response);
  });
}

}  // namespace

void RegisterSnapshotHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::FILES_CREATE_SNAPSHOT, Effect::kWrite, HandleCreateSnapshot);
  pipeline.Serve(v1::FILES_LIST_SNAPSHOTS, Effect::kQuery, HandleListSnapshots);
  pipeline.Serve(v1::FILES_REMOVE_SNAPSHOT, Effect::kQuery, HandleRemoveSnapshot);
  pipeline.Serve(v1::FILES_DIFF_SNAPSHOTS, Effect::kQuery, HandleDiffSnapshots);
  pipeline.Serve(v1::FILES_SCHEDULE_SNAPSHOTS, Effect::kWrite, HandleScheduleSnapshots);
}

}  // namespace cairn
