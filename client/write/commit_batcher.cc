#include "client/write/commit_batcher.h"

#include <utility>

#include "common/await.h"
#include "common/cluster_version.h"
#include "common/retry.h"

namespace cairn::client {
namespace {

// Only a stream of files is delayed. A mount that is alone has a delegation by then.
constexpr uint64_t kClosesBeforeBatching = 8;
// An fsync that needs no metaserver must not fail because of other files.
constexpr Duration kMaxBatchWait = std::chrono::seconds(1);

}  // namespace

void CommitBatcher::Flush(FileWriter& file) {
  Session& session = metadata_.session();
  const bool may_wait = session.cluster_version() >= kFewerCommitsClusterVersion &&
                        file.MayJoinBatch() && !metadata_.delegation().AnswersAtOnce(file.id()) &&
                        !session.names().IsJob(file.id());
  if (!may_wait || !TryAdd(file)) file.StartFlush();
}

bool CommitBatcher::TryAdd(FileWriter& file) {
  const BootTime now = SystemClock().Now();
  const absl::MutexLock lock(&mu_);
  if (now - std::exchange(last_close_, now) > delay_) streak_ = 0;
  if (++streak_ <= kClosesBeforeBatching) return false;
  waiting_.push_back(file.Shared());
  if (waiting_.size() == 1) {
    pool_.RunAfter(delay_, [this, batch = batches_] {
      const absl::MutexLock later(&mu_);
      if (batch == batches_) SubmitWaiting();
    });
  }
  if (waiting_.size() == kMaxBatchedCommits) SubmitWaiting();
  return true;
}

void CommitBatcher::SendNow() {
  const absl::MutexLock lock(&mu_);
  streak_ = 0;
  if (!waiting_.empty()) SubmitWaiting();
}

void CommitBatcher::SendAndAwait() {
  SendNow();
  const absl::MutexLock lock(&mu_);
  const auto answered = [this, newest = batches_]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return in_flight_.empty() || *in_flight_.begin() > newest;
  };
  // After a timeout, later calls do not wait for the same batches again.
  if (!answered() && !AwaitUntil(mu_, answered, Deadline::After(kMaxBatchWait))) in_flight_.clear();
}

void CommitBatcher::SubmitWaiting() {
  in_flight_.insert(++batches_);
  pool_.Submit([this, batch = batches_, files = std::exchange(waiting_, {})] {
    Send(files);
    const absl::MutexLock lock(&mu_);
    in_flight_.erase(batch);
  });
}

void CommitBatcher::Send(const Files& files) {
  const SessionId session = metadata_.session().Current();
  v1::CommitWritesRequest request;
  Files sent;
  for (const std::shared_ptr<FileWriter>& file : files) {
    if (file->session() != session) {
      file->StartFlush();
    } else if (std::optional<v1::CommitWriteRequest> commit = file->BeginBatchedCommit()) {
      *request.add_commits() = *std::move(commit);
      sent.push_back(file);
    }
  }
  if (sent.empty()) return;
  const Result<v1::CommitWritesResponse> reply = metadata_.CommitWrites(request, session);
  for (int i = 0; i < request.commits_size(); ++i) {
    const std::shared_ptr<FileWriter>& file = sent[static_cast<size_t>(i)];
    const v1::CommitWriteRequest& commit = request.commits(i);
    if (reply && reply->entries(i).has_attributes()) {
      file->EndCommit(commit, reply->entries(i));
    } else if (reply) {
      file->EndCommit(commit, Fail(ErrorCode::kStaleHandle, "the file was removed"));
    } else if (MayRetryUnchanged(reply.error().code())) {
      file->EndCommit(commit, Fail(reply.error()));
    } else {  // One file may have failed the batch, so each gets its own answer.
      pool_.Submit([file, commit] { file->Commit(commit); });
    }
  }
}

}  // namespace cairn::client
