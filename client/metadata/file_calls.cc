#include "client/metadata/file_calls.h"

#include <algorithm>
#include <utility>

#include "cairn/v1/files.pb.h"
#include "common/backoff.h"

namespace cairn::client {
namespace {

constexpr uint32_t kLongestWaitMs = 20'000;
// A follower takes up to 3 s to say that it hears no leader.
constexpr Duration kTimeAfterWait = std::chrono::seconds(5);
constexpr int kChangeThreads = 8;

struct PreparedCall {
  std::shared_ptr<const google::protobuf::MessageLite> request;
  bool changes = false;
  uint32_t wait_ms = 0;
};

template <typename Request, bool kChanges>
Result<PreparedCall> PrepareCall(const v1::Caller& caller, const CallOrigin& origin,
                                 std::string_view bytes) {
  const auto request = std::make_shared<Request>();
  if (!request->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return Fail(ErrorCode::kInvalidArgument, "the request does not parse as {}",
                request->GetTypeName());
  }
  request->DiscardUnknownFields();  // A later release may have one that names another file.
  if constexpr (requires { request->clear_path(); }) request->clear_path();
  request->set_inode(origin.inode.value);
  *request->mutable_caller() = caller;
  if constexpr (requires { request->barriers(); }) {
    ASSIGN_OR_RETURN(const std::vector<uint64_t> barriers, origin.find_barriers());
    request->mutable_barriers()->Assign(barriers.begin(), barriers.end());
  }
  PreparedCall call{.request = request, .changes = kChanges};
  if constexpr (requires { request->dry_run(); }) call.changes = kChanges && !request->dry_run();
  if constexpr (requires { request->wait_ms(); }) call.wait_ms = request->wait_ms();
  return call;
}

struct FileCall {
  v1::Method method;
  Result<PreparedCall> (*prepare)(const v1::Caller&, const CallOrigin&, std::string_view);
};

template <typename Request>
constexpr FileCall Reading(v1::Method method) {
  return {method, PrepareCall<Request, false>};
}

template <typename Request>
constexpr FileCall Changing(v1::Method method) {
  return {method, PrepareCall<Request, true>};
}

constexpr FileCall kFileCalls[] = {
    Reading<v1::ReadChangesRequest>(v1::FILES_READ_CHANGES),
    Reading<v1::GetUsageRequest>(v1::FILES_GET_USAGE),
    Reading<v1::GetQuotasRequest>(v1::FILES_GET_QUOTAS),
    Reading<v1::GetQueueRequest>(v1::FILES_GET_QUEUE),
    Reading<v1::LocateRequest>(v1::FILES_LOCATE),
    Changing<v1::CreateSnapshotRequest>(v1::FILES_CREATE_SNAPSHOT),
    Reading<v1::ListSnapshotsRequest>(v1::FILES_LIST_SNAPSHOTS),
    Changing<v1::RemoveSnapshotRequest>(v1::FILES_REMOVE_SNAPSHOT),
    Reading<v1::DiffSnapshotsRequest>(v1::FILES_DIFF_SNAPSHOTS),
    Changing<v1::ScheduleSnapshotsRequest>(v1::FILES_SCHEDULE_SNAPSHOTS),
    Changing<v1::CloneRequest>(v1::FILES_CLONE),
    Reading<v1::ListTreeJobsRequest>(v1::FILES_LIST_TREE_JOBS),
    Changing<v1::CancelTreeJobRequest>(v1::FILES_CANCEL_TREE_JOB),
    Reading<v1::ListTrashRequest>(v1::FILES_LIST_TRASH),
    Changing<v1::RestoreTrashRequest>(v1::FILES_RESTORE_TRASH),
    Changing<v1::EmptyTrashRequest>(v1::FILES_EMPTY_TRASH),
    Changing<v1::SetTrashRequest>(v1::FILES_SET_TRASH),
};

Result<PreparedCall> PrepareFileCall(v1::Method method, const v1::Caller& caller,
                                     const CallOrigin& origin, std::string_view bytes) {
  for (const FileCall& call : kFileCalls) {
    if (call.method == method) return call.prepare(caller, origin, bytes);
  }
  return Fail(ErrorCode::kUnimplemented, "this mount does not make the call {}",
              static_cast<int>(method));
}

Result<std::string> BodyOf(Result<RawReply> reply) {
  RETURN_IF_ERROR(reply);
  return std::move(reply->body);
}

}  // namespace

void FileCalls::Call(ChannelPool& channels, v1::Method method, const v1::Caller& caller,
                     const CallOrigin& origin, std::string_view request,
                     const std::function<Status()>& admit, const Done& done) {
  const Result<PreparedCall> call = PrepareFileCall(method, caller, origin, request);
  if (!call) return done(Fail(call.error()));
  if (!call->changes && call->wait_ms == 0) return done(Read(method, *call->request));
  if (!call->changes) {
    const std::chrono::milliseconds wait(std::min(call->wait_ms, kLongestWaitMs));
    const auto finish = [done](Result<RawReply> reply) { done(BodyOf(std::move(reply))); };
    return channels.Get(leader_.LeaderAddress())
        ->CallAsync(method, *call->request, {}, Deadline::After(wait + kTimeAfterWait), finish);
  }
  if (!origin.may_change) {
    return done(Fail(ErrorCode::kReadOnly, "no changes are allowed through this descriptor"));
  }
  if (Status admitted = admit(); !admitted.ok()) return done(Fail(std::move(admitted)));
  const Deadline deadline = Deadline::After(timeout_);
  const absl::MutexLock lock(&mu_);
  if (pool_ == nullptr) pool_ = std::make_unique<ThreadPool>("client-calls", kChangeThreads);
  pool_->Submit([this, method, deadline, done, request = call->request] {
    done(Change(method, *request, deadline));
  });
}

void FileCalls::Stop() {
  absl::ReleasableMutexLock lock(&mu_);
  ThreadPool* const pool = pool_.get();
  lock.Release();
  if (pool != nullptr) pool->Stop();
}

bool FileCalls::IsBehindBacklog(const Status& error) const {
  return error.code() == ErrorCode::kDeadlineExceeded && session_.AwaitsBacklog();
}

Result<std::string> FileCalls::Read(v1::Method method, const Message& request) {
  const Deadline deadline = Deadline::After(timeout_);
  RETURN_IF_ERROR(delegation_.Flush(deadline));
  Result<RawReply> reply = leader_.Call(method, request, deadline).reply;
  while (!reply && IsBehindBacklog(reply.error())) {
    reply = leader_.Call(method, request, Deadline::After(timeout_)).reply;
  }
  return BodyOf(std::move(reply));
}

Result<std::string> FileCalls::Change(v1::Method method, const Message& request,
                                      Deadline deadline) {
  RETURN_IF_ERROR(delegation_.Flush(deadline));
  bool is_repeated = false;
  for (Backoff backoff;;) {
    LeaderChannel::Answer answer = leader_.CallPatiently(method, request, deadline);
    if (answer.reply) return std::move(answer.reply->body);
    is_repeated = is_repeated || answer.repeated;
    const Status& error = answer.reply.error();
    if (error.code() == ErrorCode::kBusy && backoff.Sleep(deadline)) continue;
    if (IsBehindBacklog(error)) {
      is_repeated = true;
      deadline = Deadline::After(timeout_);
      continue;
    }
    // An earlier try may have made what exists now, or have removed what is missing.
    const bool may_have_run = error.code() == ErrorCode::kNotFound ||
                              error.code() == ErrorCode::kExists || IsTransient(error.code());
    if (!is_repeated || !may_have_run) return Fail(error);
    return Fail(ErrorCode::kOutcomeUnknown, "an earlier try may have succeeded: {}",
                error.message());
  }
}

}  // namespace cairn::client
