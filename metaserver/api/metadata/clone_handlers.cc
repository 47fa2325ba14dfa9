// CloneFile lets a new file share the chunks of another, in place of a copy (decision 0049).
#include <memory>
#include <utility>

#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/leader/snapshots/snapshots.h"
#include "metaserver/machine/apply/command_table.h"
#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/snapshots/clone_file.h"
#include "metaserver/machine/usage/readiness.h"

namespace cairn {
namespace {

using CloneFileCall = PendingRequest<v1::CloneFileRequest, v1::EntryResponse>;

// A source of this size is always worth a new era.
constexpr uint64_t kWorthAnEraBytes = uint64_t{1} << 30;

// The command checks the files again, but a refusal from here disturbs no mount and no disk.
Status CheckWorthCloning(const HandlerParts& parts, const CloneFileCall& call) {
  const v1::CloneFileRequest& request = call.request();
  const InodeId id(request.inode());
  const std::unique_ptr<ReadView> view = parts.state.View();
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*view));
  RETURN_IF_ERROR(CheckHasSums(state));
  ASSIGN_OR_RETURN(const v1::InodeRecord target, LoadRegularFile(*view, id));
  RETURN_IF_ERROR(CheckNotFrozen(*view, target));
  // A delegate may not have committed the source yet.
  const Result<v1::InodeRecord> source = LoadRegularFile(*view, InodeId(request.source()));
  if (!source) return MustBeCopied(source.error().message());
  RETURN_IF_ERROR(CheckCloneable(*view, *source, target, request.length()));
  if (parts.sessions.OthersMayHold(call.session(), id)) {
    return MustBeCopied("another mount has the target open");
  }
  ColdFiles& cold_files = parts.snapshots.cold_files();
  if (cold_files.IsCold(*source) || source->attributes().size() >= kWorthAnEraBytes ||
      cold_files.TakeSpareEra()) {
    return OkStatus();
  }
  return MustBeCopied("the source is small, and may not be on disk yet");
}

void FinishClone(const HandlerParts& parts, const CloneFileCall& call,
                 const Result<v1::EntryResponse>& result) {
  parts.snapshots.clone_tries().Finish(call.request().id(), result);
}

void ProposeClone(const HandlerParts& parts, const CloneFileCall& call, v1::Command command,
                  LeaseTable::Change change) {
  const auto reply = [&parts, call](const Result<v1::Outcome>& outcome) {
    if (!outcome) return FinishClone(parts, call, Fail(outcome.error()));
    FinishClone(parts, call, parts.replies.LeasedEntry(call.session(), InodeId(outcome->inode())));
  };
  parts.proposer.Propose(std::move(command), reply, std::move(change));
}

void BeginClone(const HandlerParts& parts, const CloneFileCall& call) {
  const v1::CloneFileRequest& request = call.request();
  v1::Command command = CommandOf(request);
  command.DiscardUnknownFields();  // A later release would apply them otherwise (rule M7).
  if (HasReply(*parts.state.View(), command)) return ProposeClone(parts, call, command, nullptr);
  const Status worth = CheckWorthCloning(parts, call);
  if (!worth.ok()) return FinishClone(parts, call, Fail(worth));

  command.set_only_in_term(parts.state.ServingTerm().value);
  const auto propose = [&parts, call, command](Result<ColdHold> hold) mutable {
    if (!hold) {
      const Status& cause = hold.error();
      const bool tries_again =
          cause.code() == ErrorCode::kNotLeader || cause.code() == ErrorCode::kUnavailable;
      return FinishClone(parts, call, Fail(tries_again ? cause : MustBeCopied(cause.message())));
    }
    command.mutable_clone_file()->set_synced_era(hold->synced_era);
    ProposeClone(parts, call, std::move(command), std::move(hold->change));
  };
  parts.snapshots.cold_files().Hold(InodeId(request.source()), {InodeId(request.inode())}, propose,
                                    call.session());
}

void HandleCloneFile(const HandlerParts& parts, const CloneFileCall& call) {
  const v1::CloneFileRequest& request = call.request();
  const SessionId session = call.session();
  const InodeId target(request.inode());
  if (session == SessionId()) {
    return call.Fail({ErrorCode::kInvalidArgument, "the request requires a session"});
  }
  Status status = parts.authorizer.CheckWriter(call.principal(), session, target, request.token());
  if (status.ok()) {
    status = parts.authorizer.CheckReader(call.principal(), session, InodeId(request.source()),
                                          request.source_token());
  }
  if (!status.ok()) return call.Fail(status);
  const auto reply = [call, target](const Result<v1::EntryResponse>& entry) {
    call.Finish(CheckEntryIsOf(target, call.request().id(), entry));
  };
  if (parts.snapshots.clone_tries().Join(request.id(), reply)) BeginClone(parts, call);
}

}  // namespace

void RegisterCloneHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::METADATA_CLONE_FILE, Effect::kWrite, HandleCloneFile);
}

}  // namespace cairn
