#include "cli/coordination/transaction_caller.h"

#include <sys/stat.h>

#include <algorithm>
#include <set>
#include <utility>

#include "cli/coordination/transaction_paths.h"
#include "cli/files/mount_sync.h"
#include "cli/files/resolved_path.h"
#include "common/mount_table.h"
#include "common/printable.h"

namespace cairn {

Result<TransactionCaller> TransactionCaller::Open(const std::string& directory,
                                                  const std::string& near) {
  TransactionCaller caller;
  // With the slash, this follows a symbolic link.
  const Result<LocalFile> typed = FindLocalFile(directory.empty() ? "" : directory + "/");
  if (!typed && typed.error().code() == ErrorCode::kUnavailable) return Fail(typed.error());
  std::error_code error;
  caller.directory_ = ResolveExistingPath(directory, error);
  if (error) return Fail(Status::FromErrno(error.value(), Printable(directory)));
  const std::string place = caller.directory_.string();
  const std::vector<MountEntry> mounts = ListMounts();
  const MountEntry* mount =
      MountOf(mounts, place.starts_with('/') ? place : RealPathOf(place, error).string());
  if (mount == nullptr || mount->type != kCairnMountType) {
    return Fail(ErrorCode::kInvalidArgument, "{} is not on a Cairn mount", Printable(place));
  }
  caller.mount_point_ = mount->mount_point;
  const LocalFile opened{.inode = 0, .mode = S_IFDIR, .mount_source = mount->source};
  ASSIGN_OR_RETURN(caller.mount_, MountCaller::Open(place, opened, near));
  caller.mount_.set_shown_path(directory);
  return caller;
}

Result<TransactionCaller> TransactionCaller::OpenAbove(v1::TransactRequest& request) {
  ASSIGN_OR_RETURN(const std::filesystem::path directory, MovePathsBelowOneDirectory(request));
  const std::string near = request.steps().empty() ? "" : request.steps(0).path();
  return Open(directory.string(), (directory / near).string());
}

Result<TransactionCaller> TransactionCaller::OpenBelow(const std::string& path) const {
  TransactionCaller caller;
  ASSIGN_OR_RETURN(caller.mount_, mount_.OpenBelow(path));
  caller.directory_ = directory_ / path;
  caller.mount_point_ = mount_point_;
  return caller;
}

Result<v1::TransactResponse> TransactionCaller::Transact(v1::TransactRequest request) {
  const auto changes = [](const v1::Step& step) { return step.kind() != v1::Step::GET; };
  if (!may_change_ && std::ranges::any_of(request.steps(), changes)) {
    RETURN_IF_ERROR(mount_.AllowChanges(Printable(directory_.string())));
    may_change_ = true;
  }
  if (request.steps_size() > 0) {
    const mode_t mask = ::umask(0);
    ::umask(mask);
    request.set_umask(mask);
  }
  v1::TransactResponse response;
  RETURN_IF_ERROR(mount_.Call(v1::FILES_TRANSACT, request, response));
  const bool fits = response.has_succeeded()
                        ? response.results_size() == request.steps_size()
                        : std::cmp_less(response.failed_condition(), request.conditions_size());
  if (fits) return response;
  return Fail(ErrorCode::kOutcomeUnknown,
              "the outcome is unknown: the reply does not match the transaction");
}

Result<v1::StepResult> TransactionCaller::Run(const v1::Step& step) {
  v1::TransactRequest request;
  *request.add_steps() = step;
  ASSIGN_OR_RETURN(const v1::TransactResponse response, Transact(std::move(request)));
  return response.results(0);
}

Result<bool> TransactionCaller::IsLocked(const std::string& path, uint64_t token) {
  v1::TransactRequest request;
  *request.add_conditions() = ConditionAt(v1::Condition::LOCKED, path);
  request.mutable_conditions(0)->set_token(token);
  const Result<v1::TransactResponse> response = Transact(std::move(request));
  if (response) return response->has_succeeded();
  // The outcome of a mere question is unknown only if the mount has died, and its locks go with it.
  const ErrorCode code = response.error().code();
  if (code == ErrorCode::kNotFound || code == ErrorCode::kOutcomeUnknown) return false;
  return Fail(response.error());
}

Result<bool> TransactionCaller::RemoveLocked(const std::string& path, const v1::StepResult& locked,
                                             v1::TransactRequest more) {
  v1::Condition& held = *more.add_conditions() = ConditionAt(v1::Condition::LOCKED, path);
  held.set_token(locked.token());
  *more.add_steps() = StepAt(v1::Step::REMOVE, path);
  v1::Step& release = *more.add_steps() = StepAt(v1::Step::RELEASE, "");
  release.set_inode(locked.inode());
  ASSIGN_OR_RETURN(const v1::TransactResponse response, Transact(std::move(more)));
  return response.has_succeeded();
}

Result<v1::QueueStatus> TransactionCaller::FetchQueue(uint32_t wait_ms) const {
  v1::GetQueueRequest request;
  request.set_wait_ms(wait_ms);
  v1::QueueStatus queue;
  const Status called = mount_.Call(v1::FILES_GET_QUEUE, request, queue);
  if (called.ok()) return queue;
  return Fail(PrefixWithPath(mount_.shown_path(), called));
}

Status TransactionCaller::CheckIsQueue() const {
  v1::GetQueueRequest request;
  request.set_only_settings(true);
  v1::QueueStatus queue;
  return PrefixWithPath(mount_.shown_path(), mount_.Call(v1::FILES_GET_QUEUE, request, queue));
}

Status TransactionCaller::SyncSourcesOf(const v1::TransactRequest& request) const {
  std::set<std::filesystem::path> paths;
  for (const v1::Step& step : request.steps()) {
    const std::filesystem::path target = directory_ / step.path();
    if (!step.source().empty()) paths.insert(directory_ / step.source());
    if (step.kind() == v1::Step::EXCHANGE) paths.insert(target);
    if (step.kind() == v1::Step::SYMLINK) {
      // An earlier step may make the link's directory, and `..` may follow another link.
      const std::filesystem::path named = target.parent_path() / step.data();
      std::error_code error;
      paths.insert(std::filesystem::exists(named, error) ? named : named.lexically_normal());
    }
  }
  for (const std::filesystem::path& path : paths) RETURN_IF_ERROR(SyncAtOrBelow(path.string()));
  return OkStatus();
}

v1::Step StepAt(v1::Step::Kind kind, const std::string& path) {
  v1::Step step;
  step.set_kind(kind);
  step.set_path(path);
  return step;
}

v1::Condition ConditionAt(v1::Condition::Kind kind, const std::string& path) {
  v1::Condition condition;
  condition.set_kind(kind);
  condition.set_path(path);
  return condition;
}

std::string PathOfResult(const v1::Step& step, const v1::StepResult& result) {
  if (!step.is_sequential()) return step.path();
  const std::filesystem::path path = step.path();
  const bool is_directory = path.filename() == "." || path.filename() == "..";
  return ((is_directory ? path : path.parent_path()) / result.name()).string();
}

ExitCode ReportFailedCondition(const v1::Condition& condition, bool json, const Console& console) {
  std::string fact = condition.kind() == v1::Condition::ABSENT ? "exists" : "does not exist";
  if (condition.kind() == v1::Condition::TAG) {
    fact = "does not have the tag " + Printable(condition.tag());
  } else if (condition.kind() == v1::Condition::LOCKED) {
    fact = fmt::format("has no lock with the token {}", condition.token());
  }
  return ReportWithCode(
      ExitCode::kConditionFailed,
      fmt::format("{} {}, so nothing was changed", Printable(condition.path()), fact), json,
      console);
}

ExitCode ReportWithCode(ExitCode code, const std::string& cause, bool json,
                        const Console& console) {
  PrintFailure({ErrorCode::kCancelled, cause}, code, json, console);
  return code;
}

}  // namespace cairn
