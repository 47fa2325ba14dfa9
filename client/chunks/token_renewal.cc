#include "client/chunks/token_renewal.h"

#include <fcntl.h>

#include <string>
#include <utility>
#include <vector>

#include "cairn/v1/metadata.pb.h"
#include "common/backoff.h"
#include "common/logging.h"
#include "common/retry.h"

namespace cairn::client {

namespace {

constexpr size_t kMostTokens = 1000;  // One request carries at most this many.

// Returns the new tokens in the order of `old`. A token that was not renewed is empty. Fails
// only if no metaserver has answered.
Result<std::vector<std::string>> AskForNew(MetadataClient& metadata, SessionId session,
                                           const std::vector<std::string>& old, Deadline deadline) {
  v1::RenewTokensRequest request;
  request.set_session(session.value);
  for (const std::string& token : old) request.add_tokens(token);
  auto response =
      metadata.Query<v1::RenewTokensResponse>(v1::METADATA_RENEW_TOKENS, request, deadline);
  std::vector<std::string> renewed(old.size());
  if (!response.has_value()) {
    if (response.error().code() == ErrorCode::kUnknownSession) {
      metadata.session().Lost(session);
    }
    LOG_DEBUG("could not renew tokens count={} cause=\"{}\"", old.size(), response.error());
    if (IsTransient(response.error().code())) return Fail(response.error());
    return renewed;
  }
  for (size_t i = 0; i < old.size() && static_cast<int>(i) < response->tokens_size(); ++i) {
    renewed[i] = response->tokens(static_cast<int>(i));
  }
  return renewed;
}

Result<std::string> OpenAgain(MetadataClient& metadata, const ChunkFile& file, int flags,
                              const FileTokens::Right& right, Deadline deadline) {
  v1::OpenRequest request;
  *request.mutable_caller() = right.opener;
  request.set_is_deferred(right.token == kDeferredToken);
  request.set_inode(file.id().value);
  request.set_flags(static_cast<uint32_t>(flags));
  // A closed file is synced too. The hold keeps a Close from crossing this Open, then sends one.
  RETURN_IF_ERROR(metadata.session().opens().Begin(file.id(), deadline));
  auto entry =
      metadata.ChangeKeepingId<v1::EntryResponse>(v1::METADATA_OPEN, request, file.session());
  metadata.session().Release(file.session(), file.id());
  if (entry.has_value()) return entry->token();
  LOG_DEBUG("could not reopen file inode={} cause=\"{}\"", file.id(), entry.error());
  return Fail(entry.error());
}

// Holds tokens of one session, and the file and use that each belongs to.
struct Batch {
  std::vector<std::string> old;
  std::vector<std::pair<ChunkFilePtr, TokenUse>> owners;
};

void RenewBatch(MetadataClient& metadata, SessionId session, const Batch& batch,
                Deadline deadline) {
  const auto answer = AskForNew(metadata, session, batch.old, deadline);
  if (!answer) return;
  const std::vector<std::string>& renewed = *answer;
  for (size_t i = 0; i < renewed.size(); ++i) {
    const auto& [file, use] = batch.owners[i];
    if (!renewed[i].empty()) file->tokens().Replace(use, batch.old[i], renewed[i]);
  }
}

}  // namespace

void RenewAllTokens(MetadataClient& metadata, const std::vector<ChunkFilePtr>& files,
                    Duration patience) {
  const SessionId session = metadata.session().Current();
  Batch batch;
  for (const ChunkFilePtr& file : files) {
    if (file->session() != session) continue;
    for (const TokenUse use : {TokenUse::kRead, TokenUse::kWrite}) {
      const std::string token = file->tokens().For(use);
      if (token.empty() || token == kDeferredToken) continue;
      batch.old.push_back(token);
      batch.owners.emplace_back(file, use);
    }
    if (batch.old.size() + 2 <= kMostTokens) continue;
    RenewBatch(metadata, session, std::exchange(batch, {}), Deadline::After(patience));
  }
  if (!batch.old.empty()) RenewBatch(metadata, session, batch, Deadline::After(patience));
}

void RenewTokens(MetadataClient& metadata, ChunkFile& file, BootTime began, Deadline deadline) {
  std::optional<FileTokens::Rights> old = file.tokens().BeginRenewal(began, deadline);
  if (!old) return;
  FileTokens::Rights tokens = *std::move(old);
  const bool deferred = tokens.read.token == kDeferredToken || tokens.write.token == kDeferredToken;
  const Result<std::vector<std::string>> renewed =
      deferred
          ? std::vector<std::string>(2)
          : AskForNew(metadata, file.session(), {tokens.read.token, tokens.write.token}, deadline);
  const bool lost = metadata.session().Current() != file.session();
  bool was_answered = renewed.has_value();
  auto renew = [&](FileTokens::Right& right, const std::string& token, int flags) {
    if (!right.wanted || lost) return;
    const Result<std::string> next =
        token.empty() ? OpenAgain(metadata, file, flags, right, deadline) : token;
    right.token = next.value_or("");
    if (!next && MayRetryUnchanged(next.error().code())) was_answered = false;
    if (!next && next.error().code() == ErrorCode::kStaleHandle) tokens.is_gone = true;
  };
  if (renewed) {  // Otherwise an open would wait for the metaservers beyond the deadline.
    renew(tokens.read, (*renewed)[0], O_RDONLY);
    renew(tokens.write, (*renewed)[1], O_WRONLY);
  }
  file.tokens().EndRenewal(std::move(tokens), was_answered);
}

}  // namespace cairn::client
