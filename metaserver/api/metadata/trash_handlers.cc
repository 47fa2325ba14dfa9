// The requests of the service Files that list, restore and empty the trash, and set a retention.
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/api/metadata/queued_removals.h"
#include "metaserver/leader/jobs/tree_job_runner.h"
#include "metaserver/leader/sessions/eras.h"
#include "metaserver/leader/snapshots/snapshots.h"
#include "metaserver/leader/snapshots/sync_wait.h"
#include "metaserver/machine/jobs/trash_source.h"
#include "metaserver/machine/jobs/tree_job_info.h"
#include "metaserver/machine/rows/tree_job_rows.h"
#include "metaserver/machine/trash/trash_reader.h"
#include "metaserver/machine/trash/trash_steps.h"
#include "permissions/access.h"

namespace cairn {
namespace {

using ListTrashCall = PendingRequest<v1::ListTrashRequest, v1::ListTrashResponse>;
using EmptyTrashCall = PendingRequest<v1::EmptyTrashRequest, v1::EmptyTrashResponse>;
using SetTrashCall = PendingRequest<v1::SetTrashRequest, v1::SetTrashResponse>;
using RestoreTrashCall = PendingRequest<v1::RestoreTrashRequest, v1::TreeJobInfo>;

constexpr Duration kEraOfRestoreSyncsWithin = std::chrono::seconds(20);
constexpr Duration kGroupsActivateWithin = std::chrono::seconds(2);

Status CheckServesTrash(const ReadView& view) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  return CheckHasTrash(state);
}

template <typename Call>
TrashReader ReaderFor(const ReadView& view, const Call& call) {
  return TrashReader(view, call.request(), call.principal().export_rule() != nullptr);
}

// Runs `go` once the rows have every removal at the path that has returned on any mount.
template <typename Call>
void AfterRemovalsAt(const HandlerParts& parts, const Call& call, std::string_view path,
                     bool is_tree, const std::function<void()>& go) {
  if (!call.request().cursor().empty()) return go();
  const std::unique_ptr<ReadView> view = parts.state.View();
  const auto [directory, is_reached] =
      TrashReader(*view, call.request()).FindLastLiveDirectory(path);
  const Status status =
      AwaitQueuedRemovals(*view, parts.leases, directory, is_tree && is_reached, go);
  if (!status.ok()) call.Fail(status);
}

void ListTrashPage(const HandlerParts& parts, const ListTrashCall& call) {
  const std::unique_ptr<ReadView> view = parts.state.View();
  if (const Status serves = CheckServesTrash(*view); !serves.ok()) return call.Fail(serves);
  call.Finish(ReaderFor(*view, call).List(call.request(), parts.state.Now()));
}

void ListTrash(const HandlerParts& parts, const ListTrashCall& call) {
  const v1::ListTrashRequest& request = call.request();
  if (request.only_written()) return ListTrashPage(parts, call);
  AfterRemovalsAt(parts, call, request.below() + "/" + request.name(),
                  request.depth() != v1::ListTrashRequest::DIRECTORY,
                  [&parts, call] { ListTrashPage(parts, call); });
}

void EmptyTrashPage(const HandlerParts& parts, const EmptyTrashCall& call) {
  const std::unique_ptr<ReadView> view = parts.state.View();
  if (const Status serves = CheckServesTrash(*view); !serves.ok()) return call.Fail(serves);
  v1::Command command;
  v1::TrashCommand::Erase& erase = *command.mutable_trash()->mutable_erase();
  const Result<v1::EmptyTrashResponse> page =
      ReaderFor(*view, call).PlanEmptying(call.request(), parts.state.Now(), erase);
  if (!page || erase.entries().empty()) return call.Finish(page);
  parts.proposer.Propose(std::move(command), [call, page = *page](const auto& outcome) {
    if (!outcome) return call.Fail(outcome.error());
    v1::EmptyTrashResponse response = page;
    response.set_entries(outcome->purged().entries());
    call.Reply(response);
  });
}

void HandleEmptyTrash(const HandlerParts& parts, const EmptyTrashCall& call) {
  AfterRemovalsAt(parts, call, call.request().below(), /*is_tree=*/true,
                  [&parts, call] { EmptyTrashPage(parts, call); });
}

void ProposeRetention(const HandlerParts& parts, const SetTrashCall& call) {
  const v1::SetTrashRequest& request = call.request();
  if (const Status serves = CheckServesTrash(*parts.state.View()); !serves.ok()) {
    return call.Fail(serves);
  }
  v1::Command command;
  v1::TrashCommand::Set& set = *command.mutable_trash()->mutable_set();
  *set.mutable_caller() = request.caller();
  set.set_directory(request.inode());
  if (request.has_seconds()) set.set_seconds(request.seconds());
  command.DiscardUnknownFields();
  parts.proposer.RecallAndPropose(
      SessionId(), std::move(command), [&parts, call](const auto& done) {
        if (!done) return call.Fail(done.error());
        const std::unique_ptr<ReadView> view = parts.state.View();
        const Result<v1::StateRecord> state = LoadState(*view);
        if (!state) return call.Fail(state.error());
        v1::SetTrashResponse response;
        response.set_keep_seconds(
            FindRetention(*view, state->books().trash(), InodeId(call.request().inode())));
        call.Reply(response);
      });
}

// A removal that has returned keeps the old retention.
void HandleSetTrash(const HandlerParts& parts, const SetTrashCall& call) {
  const std::unique_ptr<ReadView> view = parts.state.View();
  const Result<v1::InodeRecord> directory = LoadDirectory(*view, InodeId(call.request().inode()));
  // The command refuses anyone else, who must not stall the mounts that work below.
  const bool is_owner = !directory || IsOwner(directory->attributes(), call.request().caller());
  const Status status =
      AwaitQueuedRemovals(*view, parts.leases, InodeId(call.request().inode()),
                          /*is_tree=*/is_owner, [&parts, call] { ProposeRetention(parts, call); });
  if (!status.ok()) call.Fail(status);
}

void HandleListTrash(const HandlerParts& parts,
                     const PendingRequest<v1::ListTrashRequest, v1::ListTrashResponse>& call) {
  AfterLossMarks(parts.snapshots.parts(), [&parts, call] { ListTrash(parts, call); });
}

// Returns the job that an earlier try has started. Its entry may have left the trash since.
std::optional<v1::TreeJobRecord> FindEarlierRestore(const ReadView& view,
                                                    const v1::RestoreTrashRequest& request) {
  if (request.nonce() == 0) return std::nullopt;
  for (v1::TreeJobRecord& job : FindTreeJobs(view).value_or(std::vector<v1::TreeJobRecord>())) {
    const v1::TreeJobOrder& order = job.order();
    if (order.nonce() == request.nonce() && order.caller().uid() == request.caller().uid()) {
      return std::move(job);
    }
  }
  return std::nullopt;
}

void RestoreFromTrash(const HandlerParts& parts, const RestoreTrashCall& call, bool has_new_era);

// A power loss becomes known only when the groups of the returned disks are activated.
void RestoreAfterFlush(const HandlerParts& parts, const RestoreTrashCall& call, uint64_t era) {
  const auto restore = [&parts, call] { RestoreFromTrash(parts, call, /*has_new_era=*/true); };
  parts.snapshots.parts().eras->Await(
      Eras::Stage::kSynced, era, Deadline::After(kGroupsActivateWithin),
      [&parts, restore](const Status&) { AfterLossMarks(parts.snapshots.parts(), restore); });
}

// It does not wait for groups that are down: a restored file is as safe there as the removed one.
void SyncEraForRestore(const HandlerParts& parts, const RestoreTrashCall& call) {
  v1::Command command;
  command.mutable_layer()->add_steps()->set_kind(v1::LayerCommand::RAISE_ERA);
  command.mutable_layer()->set_with_sync(true);
  parts.proposer.Propose(std::move(command), [&parts, call](const Result<v1::Outcome>& outcome) {
    if (!outcome) return call.Fail(outcome.error());
    parts.snapshots.parts().eras->Await(Eras::Stage::kFlushed, outcome->era(),
                                        Deadline::After(kEraOfRestoreSyncsWithin),
                                        [&parts, call, era = outcome->era()](const Status& synced) {
                                          if (!synced.ok())
                                            return call.Fail(AsFinalFailure(synced));
                                          RestoreAfterFlush(parts, call, era);
                                        });
  });
}

void RestoreFromTrash(const HandlerParts& parts, const RestoreTrashCall& call, bool has_new_era) {
  const auto answer = [&parts, call](const Result<v1::TreeJobRecord>& job) {
    job ? call.Reply(DescribeTreeJob(*job, parts.state.Now())) : call.Fail(job.error());
  };
  const std::unique_ptr<ReadView> view = parts.state.View();
  if (const auto earlier = FindEarlierRestore(*view, call.request())) return answer(*earlier);
  Result<TrashRestorePlan> plan = PlanTrashRestore(
      *view, call.request(), parts.snapshots.parts().eras->Reached(Eras::Stage::kFlushed),
      call.principal().export_rule() != nullptr);
  if (!plan) return call.Fail(plan.error());
  if (plan->needs_era && !has_new_era) return SyncEraForRestore(parts, call);
  if (const v1::Export* rule = call.principal().export_rule()) {
    plan->order.set_export_serial(rule->serial());
  }
  parts.tree_jobs.StartJob(std::move(plan->order), answer);
}

void HandleRestoreTrash(const HandlerParts& parts, const RestoreTrashCall& call) {
  Status serves = CheckServesTrash(*parts.state.View());
  if (parts.snapshots.parts().eras == nullptr)
    serves = {ErrorCode::kNotSupported, "there are no disks"};
  if (!serves.ok()) return call.Fail(serves);
  AfterLossMarks(parts.snapshots.parts(),
                 [&parts, call] { RestoreFromTrash(parts, call, /*has_new_era=*/false); });
}

}  // namespace

void RegisterTrashHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::FILES_LIST_TRASH, Effect::kQuery, HandleListTrash);
  pipeline.Serve(v1::FILES_RESTORE_TRASH, Effect::kWrite, HandleRestoreTrash);
  pipeline.Serve(v1::FILES_EMPTY_TRASH, Effect::kWrite, HandleEmptyTrash);
  pipeline.Serve(v1::FILES_SET_TRASH, Effect::kWrite, HandleSetTrash);
}

}  // namespace cairn
