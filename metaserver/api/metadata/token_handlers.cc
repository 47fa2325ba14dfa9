// RenewTokens gives a session its rights once more. A file that it is writing is first prepared for
// the present era (rule S3).
#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/machine/apply/apply.h"
#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/layers/file_layers.h"
#include "rpc/chunk_token.h"

namespace cairn {
namespace {

using RenewCall = PendingRequest<v1::RenewTokensRequest, v1::RenewTokensResponse>;

constexpr int64_t kFreshTokenSeconds = 10;

v1::RenewTokensResponse RenewAll(const HandlerParts& parts, const RenewCall& call) {
  v1::RenewTokensResponse response;
  const std::unique_ptr<ReadView> view = parts.state.View();
  for (const std::string& token : call.request().tokens()) {
    response.add_tokens(parts.tokens.Renew(*view, call.principal(), call.session(), token));
  }
  return response;
}

// A mount also renews the tokens of idle files, which are not worth a new layer. One that writes
// without a lease that is known here shows it by bringing back the token that it has just got.
bool IsNeededToWrite(const HandlerParts& parts, const v1::TokenClaims& old,
                     const v1::TokenClaims& renewed) {
  if ((renewed.rights() & kTokenWrite) == 0) return false;
  return parts.leases.Writes(SessionId(renewed.session()), InodeId(renewed.inode())) ||
         (old.era() == renewed.era() && old.generation() == renewed.generation() &&
          renewed.expires() - old.expires() <= kFreshTokenSeconds);
}

Result<std::vector<InodeId>> FindUnprepared(const HandlerParts& parts, const RenewCall& call,
                                            const v1::RenewTokensResponse& response) {
  std::vector<InodeId> files;
  const std::unique_ptr<ReadView> view = parts.state.View();
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*view));
  for (int i = 0; i < response.tokens_size() && state.books().era() > 0; ++i) {
    const auto old = UncheckedToken::Parse(call.request().tokens(i));
    const auto renewed = UncheckedToken::Parse(response.tokens(i));
    if (!old || !renewed || !IsNeededToWrite(parts, old->claims(), renewed->claims())) continue;
    const InodeId inode(renewed->claims().inode());
    const Result<v1::InodeRecord> file = LoadRegularFile(*view, inode);
    if (!file || IsPreparedForWrite(inode, file->file(), state.books())) continue;
    if (CheckNotFrozen(*view, *file).ok()) files.push_back(inode);
  }
  return files;
}

void AddPreparation(InodeId file, v1::Command& command) {
  v1::LayerCommand::Step& step = *command.mutable_layer()->add_steps();
  step.set_kind(v1::LayerCommand::PREPARE_WRITE);
  step.set_id(file.value);
}

// Only the observers know whether a snapshot holds the file, so the command is tried on a view.
Result<bool> WouldGetNewTop(const HandlerParts& parts, InodeId file) {
  const std::unique_ptr<ReadView> view = parts.state.View();
  ASSIGN_OR_RETURN(MetadataTransaction txn, MetadataTransaction::Begin(*view));
  ASSIGN_OR_RETURN(const v1::InodeRecord before, LoadRegularFile(txn, file));
  v1::Command command;
  AddPreparation(file, command);
  ApplyCommand(command, txn);
  ASSIGN_OR_RETURN(const v1::InodeRecord after, LoadRegularFile(txn, file));
  return after.file().generation() != before.file().generation();
}

// A delegate computes generations by itself, so not even the asker may be one. The asker may be
// flushing for a recall, and so goes ahead like a commit (rule L4).
void PrepareNewTop(const HandlerParts& parts, SessionId session, InodeId file,
                   const Proposer::Done& done) {
  const auto again = [&parts, session, file, done] { PrepareNewTop(parts, session, file, done); };
  if (parts.leases.DeferIfDelegated(SessionId(), {file}, again)) return;
  parts.leases.BeginCommit(session, file, [&parts, file, done](LeaseTable::Change change) {
    v1::Command command;
    AddPreparation(file, command);
    parts.proposer.Propose(std::move(command), done, std::move(change));
  });
}

// A file that could not be prepared gets a token that writes nothing, and its mount asks again.
void PrepareAndReply(const HandlerParts& parts, const RenewCall& call,
                     const std::vector<InodeId>& files) {
  const auto left = std::make_shared<std::atomic<size_t>>(1);
  const auto count_down = [&parts, call, left, undelegable = parts.leases.BarDelegation(files)](
                              const Result<v1::Outcome>&) {
    if (left->fetch_sub(1) == 1) call.Reply(RenewAll(parts, call));
  };
  v1::Command plain;
  for (const InodeId file : files) {
    if (!WouldGetNewTop(parts, file).value_or(true)) {
      AddPreparation(file, plain);
      continue;
    }
    left->fetch_add(1);
    PrepareNewTop(parts, call.session(), file, count_down);
  }
  plain.has_layer() ? parts.proposer.Propose(std::move(plain), count_down)
                    : count_down(v1::Outcome());
}

void HandleRenewTokens(const HandlerParts& parts, const RenewCall& call) {
  if (call.request().tokens_size() > kMostTokens) {
    return call.Fail(Status::Error(ErrorCode::kTooLarge,
                                   "too many tokens in one request: {} (limit {})",
                                   call.request().tokens_size(), kMostTokens));
  }
  const v1::RenewTokensResponse response = RenewAll(parts, call);
  const Result<std::vector<InodeId>> unprepared = FindUnprepared(parts, call, response);
  if (!unprepared) return call.Fail(unprepared.error());
  unprepared->empty() ? call.Reply(response) : PrepareAndReply(parts, call, *unprepared);
}

}  // namespace

void RegisterTokenHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::METADATA_RENEW_TOKENS, Effect::kSession, HandleRenewTokens);
}

}  // namespace cairn
