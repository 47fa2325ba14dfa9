// The requests that add, list, advance and remove mirrors (decision 0069).
#include <algorithm>
#include <memory>
#include <utility>

#include "cairn/v1/mirrors.pb.h"
#include "common/cluster_version.h"
#include "common/hash.h"
#include "common/printable.h"
#include "common/shown_inode.h"
#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/leader/snapshots/mirror_status.h"
#include "metaserver/leader/snapshots/snapshot_listing.h"
#include "metaserver/leader/snapshots/snapshots.h"
#include "metaserver/machine/usage/readiness.h"
#include "permissions/access.h"

namespace cairn {
namespace {

using SetMirrorCall = PendingRequest<v1::SetMirrorRequest, v1::SetMirrorResponse>;
using AdvanceCall = PendingRequest<v1::AdvanceMirrorRequest, v1::AdvanceMirrorResponse>;

constexpr size_t kMaxMirrorTextBytes = 300;

template <typename Request>
Status CheckMirrorRequest(const ReadView& view, const Request& request) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  if (state.cluster_version() < kMirrorsClusterVersion) {
    return {ErrorCode::kNotSupported,
            "mirrors need cluster version 4: run 'cairn upgrade finalize'"};
  }
  RETURN_IF_ERROR(CheckHasSums(state));
  const InodeId id(request.inode());
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, LoadDirectory(view, id));
  if (IsInSnapshot(id)) return {ErrorCode::kInvalidArgument, "a snapshot cannot have mirrors"};
  return CheckAccess(directory.attributes(), request.caller(), kMayRead | kMayExecute);
}

template <typename Call>
bool IsAdministrator(const Call& call) {
  return IsRoot(call.request().caller()) && call.principal().export_rule() == nullptr;
}

template <typename Call>
Status CheckOwnsMirror(const Call& call, const Mirror& mirror) {
  const v1::Export* rule = call.principal().export_rule();
  if (rule != nullptr && rule->read_only()) {
    return Status::Error(ErrorCode::kReadOnly,
                         "the export of \"{}\" is read-only, and the mirror was not added with "
                         "'--export {}'",
                         rule->name(), rule->name());
  }
  const v1::MirrorRow& row = mirror.row;
  const v1::Caller& caller = call.request().caller();
  const bool is_of_administrator = row.uid() == 0 && !row.is_restricted();
  if (is_of_administrator ? IsAdministrator(call) : IsRoot(caller) || caller.uid() == row.uid())
    return OkStatus();
  return Status::Error(
      ErrorCode::kPermission, "mirror {} belongs to {}", mirror.name,
      is_of_administrator
          ? "the administrator, who is root without an export or reduced capabilities"
          : fmt::format("user {}", row.uid()));
}

v1::Command MirrorCommand(InodeId directory, const std::string& name) {
  v1::Command command;
  v1::SnapshotCommand::Step& step = *command.mutable_snapshot()->add_steps();
  step.set_kind(v1::SnapshotCommand::MIRROR);
  step.set_directory(directory.value);
  step.mutable_origin()->set_mirror(name);
  return command;
}

template <typename Call>
void ProposeMirrorCommand(const HandlerParts& parts, const Call& call,
                          Result<v1::Command> command) {
  if (!command) return call.Fail(command.error());
  parts.proposer.Propose(*std::move(command), [call](const Result<v1::Outcome>& outcome) {
    outcome ? call.Reply({}) : call.Fail(outcome.error());
  });
}

// ---- Adding and removing ----

Result<v1::Command> PlanSetMirror(const ReadView& view, const SetMirrorCall& call) {
  const v1::SetMirrorRequest& request = call.request();
  const v1::MirrorSettings& settings = request.settings();
  const InodeId directory(request.inode());
  RETURN_IF_ERROR(CheckMirrorRequest(view, request));
  const Result<Mirror> before = LoadMirror(view, directory, request.name());
  if (before || before.error().code() != ErrorCode::kNotFound) {
    RETURN_IF_ERROR(before);
    RETURN_IF_ERROR(CheckOwnsMirror(call, *before));
  }
  RETURN_IF_ERROR(CheckMayTakeSnapshot(view, directory, request.caller(),
                                       call.principal().export_rule() != nullptr));
  if (settings.every_seconds() == 0 || settings.max_lag_seconds() == 0 ||
      settings.export_name().size() > kMaxMirrorTextBytes) {
    return Fail(ErrorCode::kInvalidArgument, "invalid interval, lag or export of a mirror");
  }
  if (!settings.export_name().empty() && !IsAdministrator(call))
    return Fail(ErrorCode::kPermission, "only the administrator can let an export run a mirror");
  v1::Command command = MirrorCommand(directory, request.name());
  v1::SnapshotCommand::Step& step = *command.mutable_snapshot()->mutable_steps(0);
  step.mutable_origin()->set_uid(request.caller().uid());
  step.mutable_origin()->set_is_restricted(request.caller().uid() == 0 && !IsAdministrator(call));
  *step.mutable_mirror_settings() = settings;
  step.DiscardUnknownFields();  // A later release would apply them otherwise (rule M7).
  return command;
}

// The mirror of a removed directory can be named through any directory.
Result<Mirror> FindMirrorToRemove(const ReadView& view, const SetMirrorCall& call) {
  const v1::SetMirrorRequest& request = call.request();
  RETURN_IF_ERROR(CheckMirrorRequest(view, request));
  ASSIGN_OR_RETURN(const std::vector<Mirror> all, FindMirrors(view));
  for (const Mirror& mirror : all) {
    const bool is_orphan = mirror.name == request.name() && !LoadDirectory(view, mirror.directory);
    if (is_orphan && CheckOwnsMirror(call, mirror).ok() &&
        !LoadMirror(view, InodeId(request.inode()), request.name())) {
      return mirror;
    }
  }
  ASSIGN_OR_RETURN(Mirror mirror, LoadMirror(view, InodeId(request.inode()), request.name()));
  RETURN_IF_ERROR(CheckOwnsMirror(call, mirror));
  return mirror;
}

void RemoveMirror(const HandlerParts& parts, const SetMirrorCall& call, const Mirror& mirror) {
  const auto held = FindHeldSnapshots(*parts.state.View(), mirror);
  if (!held) return call.Fail(held.error());
  if (held->empty())
    return ProposeMirrorCommand(parts, call, MirrorCommand(mirror.directory, mirror.name));
  parts.snapshots.taker().Remove(held->front(), [&parts, call, mirror](const Status& removed) {
    removed.ok() ? RemoveMirror(parts, call, mirror) : call.Fail(removed);
  });
}

void HandleSetMirror(const HandlerParts& parts, const SetMirrorCall& call) {
  if (call.request().has_settings())
    return ProposeMirrorCommand(parts, call, PlanSetMirror(*parts.state.View(), call));
  const Result<Mirror> mirror = FindMirrorToRemove(*parts.state.View(), call);
  mirror ? RemoveMirror(parts, call, *mirror) : call.Fail(mirror.error());
}

void HandleListMirrors(
    const HandlerParts& parts,
    const PendingRequest<v1::ListMirrorsRequest, v1::ListMirrorsResponse>& call) {
  const std::unique_ptr<ReadView> view = parts.state.View();
  const Status may = CheckMirrorRequest(*view, call.request());
  if (!may.ok()) return call.Fail(may);
  call.Finish(ListMirrors(*view, call.request(), parts.state.Now()));
}

// ---- Passes ----

Result<Mirror> FindMirrorToAdvance(const ReadView& view, const AdvanceCall& call) {
  const v1::AdvanceMirrorRequest& request = call.request();
  RETURN_IF_ERROR(CheckMirrorRequest(view, request));
  ASSIGN_OR_RETURN(Mirror mirror, LoadMirror(view, InodeId(request.inode()), request.name()));
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, LoadDirectory(view, mirror.directory));
  const v1::Export* rule = call.principal().export_rule();
  if (rule == nullptr || rule->name() != mirror.row.settings().export_name()) {
    RETURN_IF_ERROR(CheckOwnsMirror(call, mirror));
  } else if (!IsOwner(directory.attributes(), request.caller())) {
    return Fail(ErrorCode::kPermission, "only root or the directory's owner can run this mirror");
  }
  return mirror;
}

// The snapshot is taken with the rights that the mirror's owner has now.
Result<v1::SnapshotOrigin> PlanMirrorSnapshot(const ReadView& view, const Mirror& mirror,
                                              const v1::AdvanceMirrorRequest::Take& take) {
  if (take.id() == 0) return Fail(ErrorCode::kInvalidArgument, "the snapshot needs an id");
  const Status may =
      CheckMayTakeAs(view, mirror.directory, mirror.row.uid(), mirror.row.is_restricted());
  if (may.code() == ErrorCode::kPermission) {
    return Fail(may.code(),
                "user {} has added mirror {}, and can no longer take its snapshots, so the "
                "administrator must remove it and add it again: {}",
                mirror.row.uid(), mirror.name, may.message());
  }
  RETURN_IF_ERROR(may);
  v1::SnapshotOrigin origin;
  origin.set_maker(v1::SnapshotOrigin::MIRROR);
  origin.set_mirror(mirror.name);
  origin.set_uid(mirror.row.uid());
  origin.set_is_restricted(mirror.row.is_restricted());
  origin.set_nonce(take.id());
  origin.set_name("mirror-" + mirror.name + (take.suffix().empty() ? "" : "-" + take.suffix()));
  if (take.suffix().empty()) {
    const uint64_t hash = NameHash(schema::MirrorKey(mirror.directory, mirror.name));
    origin.set_inode_series(static_cast<uint32_t>(1 + hash % kMaxInodeSeries));
  }
  return origin;
}

void TakeForMirror(const HandlerParts& parts, const AdvanceCall& call, const Mirror& mirror) {
  const auto origin = PlanMirrorSnapshot(*parts.state.View(), mirror, call.request().take());
  if (!origin) return call.Fail(origin.error());
  parts.snapshots.taker().Take(mirror.directory, *origin, [call](const auto& taken) {
    if (!taken) return call.Fail(taken.error());
    v1::AdvanceMirrorResponse response;
    *response.mutable_snapshot() = DescribeSnapshot(*taken);
    call.Reply(response);
  });
}

void ReleaseForMirror(const HandlerParts& parts, const AdvanceCall& call, const Mirror& mirror) {
  const auto held = FindHeldSnapshots(*parts.state.View(), mirror);
  if (!held) return call.Fail(held.error());
  const auto snapshot = std::ranges::find(*held, call.request().release(),
                                          [](const auto& row) { return row.origin().nonce(); });
  if (snapshot == held->end()) return call.Reply({});
  parts.snapshots.taker().Remove(*snapshot, [call](const Status& removed) {
    removed.ok() ? call.Reply({}) : call.Fail(removed);
  });
}

void HandleAdvanceMirror(const HandlerParts& parts, const AdvanceCall& call) {
  const Result<Mirror> mirror = FindMirrorToAdvance(*parts.state.View(), call);
  if (!mirror) return call.Fail(mirror.error());
  if (call.request().has_take()) return TakeForMirror(parts, call, *mirror);
  if (call.request().has_release()) return ReleaseForMirror(parts, call, *mirror);
  v1::Command command = MirrorCommand(mirror->directory, mirror->name);
  v1::MirrorReport& report = *command.mutable_snapshot()->mutable_steps(0)->mutable_mirror_report();
  report = call.request().report();
  report.DiscardUnknownFields();
  if (report.has_error()) report.set_error(Printable(report.error(), kMaxMirrorTextBytes));
  ProposeMirrorCommand(parts, call, std::move(command));
}

}  // namespace

void RegisterMirrorHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::FILES_LIST_MIRRORS, Effect::kQuery, HandleListMirrors);
  pipeline.Serve(v1::FILES_SET_MIRROR, Effect::kWrite, HandleSetMirror);
  // It passes the pipeline as a query, because it may come through a read-only export.
  pipeline.Serve(v1::FILES_ADVANCE_MIRROR, Effect::kQuery, HandleAdvanceMirror);
}

}  // namespace cairn
