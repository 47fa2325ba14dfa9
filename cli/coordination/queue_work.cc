// `cairn queue work` runs a command for each job of a queue (docs/operations/queues.md).
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <nlohmann/json.hpp>
#include <set>
#include <thread>
#include <utility>

#include "cli/coordination/contents.h"
#include "cli/coordination/guarded_command.h"
#include "cli/coordination/job_failure.h"
#include "cli/coordination/transaction_caller.h"
#include "cli/coordination/transaction_text.h"
#include "cli/coordination/worker_backoff.h"
#include "cli/coordination/worker_pool.h"
#include "cli/files/mount_sync.h"
#include "cli/verb.h"
#include "common/backoff.h"
#include "common/barriers.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr int kMaxParallelJobs = 1024;
constexpr uint64_t kJobsVisibleToWorker = 4096;  // As in FindJobFor().
constexpr size_t kMaxNumberedNameBytes = 234;    // A dot and 20 digits follow.
constexpr uint64_t kMinOversizedBytes = 1U << 20;
constexpr size_t kMaxOversizedJobs = 3;
constexpr uint32_t kIdleWorkerWaitMs = 15'000;
// Another worker may take the delayed job that this one waits for, and nothing tells of that.
constexpr uint32_t kLastJobsWaitMs = 1000;
constexpr Duration kWorkerPauseAfterError = std::chrono::milliseconds(200);
constexpr Duration kWaitForSpoolSpace = std::chrono::seconds(5);

struct WorkOptions {
  std::string path;
  std::string command;
  std::optional<std::string> results;
  std::optional<std::string> timeout;
  bool once = false;
  bool until_empty = false;
  bool no_sync = false;
  bool sync_mount = false;
  bool graceful = false;
  bool json = false;
  uint32_t jobs = 1;

  bool outlasts_outages() const { return !once && !until_empty; }
};

struct JobAttempt {
  ExitCode code = ExitCode::kOk;
  std::string failure{};    // It is empty if the job is done.
  bool is_last = false;     // The worker was asked to end, or its command cannot be started.
  std::string output{};     // Only its end.
  bool is_cut_off = false;  // An outage has ended the command.
};

class QueueWorker {
 public:
  QueueWorker(const WorkOptions& options, const Console& console, WorkerBackoff backoff)
      : options_(options), console_(console), backoff_(std::move(backoff)) {}

  // Whatever an earlier descriptor had taken goes back into the queue.
  Status Open() {
    if (options_.timeout) {
      ASSIGN_OR_RETURN(timeout_seconds_, ParseStepSeconds(*options_.timeout));
    }
    ASSIGN_OR_RETURN(queue_, TransactionCaller::Open(options_.path));
    RETURN_IF_ERROR(queue_.FetchQueue());
    // The paths of sequential files may end with a slash, and so can stand for directories.
    v1::TransactRequest places;
    const auto add = [&](const TransactionCaller& directory) {
      v1::Step& step = *places.add_steps() = StepAt(v1::Step::PUT, directory.directory() / "");
      step.set_is_sequential(true);
    };
    add(queue_);
    if (options_.results) {
      ASSIGN_OR_RETURN(const TransactionCaller results, TransactionCaller::Open(*options_.results));
      if (results.directory() == queue_.directory()) {
        return {ErrorCode::kInvalidArgument,
                "--results must not be the queue itself: each result would become a job"};
      }
      if (::eaccess(options_.results->c_str(), W_OK | X_OK) != 0)
        return Status::FromErrno(errno, Printable(*options_.results));
      add(results);
      are_results_jobs_ = results.CheckIsQueue().ok();
    }
    ASSIGN_OR_RETURN(owner_, TransactionCaller::OpenAbove(places));
    if (options_.results && AreOwnMountsUnknown(options_.path))
      return UnknownMountsError(*options_.results);
    queue_prefix_ = places.steps(0).path();
    results_prefix_ = places.steps(places.steps_size() - 1).path();
    return OkStatus();
  }

  // Returns an exit code if the worker is to end.
  Result<std::optional<ExitCode>> TakeAndWork() {
    backoff_.Wait([&] { return AreOthersWorking(); });
    v1::Step take = StepAt(v1::Step::TAKE, queue_prefix_);
    take.set_seconds(timeout_seconds_);
    ASSIGN_OR_RETURN(const v1::StepResult job, owner_.Run(take));
    if (job.inode() == 0) {
      ASSIGN_OR_RETURN(const bool has_job, AwaitJob());
      if (options_.outlasts_outages())
        backoff_.Yield([&] { return queue_.FetchQueue().value_or(v1::QueueStatus()).ready() > 0; });
      return has_job ? std::nullopt : std::optional(ExitCode::kOk);
    }
    const HeldSignals signals;
    history_.clear();
    if (options_.results && job.attempts() > 1) RemoveEarlierResult(job);
    const Result<JobAttempt> ended = Attempt(job, signals);
    if (!ended && ended.error().code() != ErrorCode::kOutcomeUnknown)
      RecordFailure(job, {ExitCodeOf(ended.error()), ended.error().message()});
    ASSIGN_OR_RETURN(const JobAttempt attempt, ended);
    Tell(job, attempt);
    attempt.failure.empty() ? backoff_.OnSuccess() : backoff_.OnFailure();
    if (!attempt.failure.empty()) RETURN_IF_ERROR(Release(job, attempt));
    return attempt.is_last || options_.once ? std::optional(attempt.code) : std::nullopt;
  }

  bool is_asked_to_end() const { return is_asked_to_end_; }

 private:
  bool AreOthersWorking() const {
    const Result<v1::QueueStatus> queue = queue_.FetchQueue();
    return queue && queue->taken() > 0 && queue->ready() + queue->delayed() > 0;
  }

  // Returns false if the worker is to end at an empty queue, and this one is empty.
  Result<bool> AwaitJob() {
    for (uint32_t wait_ms = 0;;) {
      // With a prefix, jobs are taken by path, and another queue may have that path by now.
      if (!queue_prefix_.empty()) {
        ASSIGN_OR_RETURN(queue_, owner_.OpenBelow(queue_prefix_));
      }
      const Result<v1::QueueStatus> queue = queue_.FetchQueue(wait_ms);
      if (!queue && wait_ms > 0 && IsTransient(queue.error().code())) {
        wait_ms = 0;  // The mount then looks for the leader, up to its timeout.
        std::this_thread::sleep_for(kWorkerPauseAfterError);
        continue;
      }
      RETURN_IF_ERROR(queue);
      if (queue->ready() > 0 && !queue->is_blocked()) return true;
      if (queue->is_blocked() && options_.until_empty && queue->ready() > kJobsVisibleToWorker) {
        return Fail(ErrorCode::kAccessDenied,
                    "no permission to take the oldest {} jobs in {}, which block the later jobs",
                    kJobsVisibleToWorker, Printable(options_.path));
      }
      if (queue->is_blocked() && !std::exchange(has_reported_blocked_, true)) {
        console_.err << fmt::format("cairn: skipping {} that this user may not read or remove\n",
                                    CountText(queue->ready(), "job"));
      }
      // A job that `cp` has just closed on another host still counts as being written.
      const bool may_come = queue->delayed() > 0 || (queue->writing() > 0 && wait_ms == 0);
      if (options_.until_empty && !may_come) return false;
      wait_ms = options_.until_empty ? kLastJobsWaitMs : kIdleWorkerWaitMs;
    }
  }

  // A killed worker leaves its partial result behind.
  void RemoveEarlierResult(const v1::StepResult& job) const {
    const std::string path =
        fmt::format("{}{}{}.{}", results_prefix_, kStagedPrefix, job.inode(), job.attempts() - 1);
    ::unlinkat(owner_.descriptor(), path.c_str(), 0);
  }

  Result<WriteScope> BeginScope(const v1::StepResult& job, const Descriptor& input) {
    const bool is_retry = job.has_xattrs() || job.attempts() > 1;
    const std::string earlier = is_retry ? LoadJobHistory(input.get(), job.attempts()) : "";
    history_ = earlier.empty() ? kUnknownHistory : earlier;  // Until a sync knows better.
    if (options_.no_sync) return WriteScope();
    return WriteScope::Begin(input.get(), owner_.mount_point(),
                             {options_.sync_mount, job.inode(), earlier});
  }

  Result<JobAttempt> Attempt(const v1::StepResult& job, const HeldSignals& signals) {
    const Deadline timeout = Deadline::After(std::chrono::seconds(job.seconds()));
    const std::string path = queue_prefix_ + job.name();
    const Descriptor input(
        ::openat(owner_.descriptor(), path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
    struct stat opened{};
    if (!input.is_open() || ::fstat(input.get(), &opened) != 0) {
      return JobAttempt{ExitCode::kFailed,
                        Status::FromErrno(errno, "cannot read the job file").message()};
    }
    if (opened.st_ino != job.inode())
      return JobAttempt{ExitCode::kLockLost, "the job file was replaced"};
    ASSIGN_OR_RETURN(const Descriptor output,
                     options_.results ? OpenSpoolFile() : Result<Descriptor>(Descriptor()));
    OutputTail tail;
    RETURN_IF_ERROR(tail.Open(output.get()));
    const GuardedCommand command{
        .words = SplitCommandWords(options_.command),
        .environment = {{"CAIRN_JOB", (owner_.directory() / path).string()},
                        {"CAIRN_JOB_NAME", job.name()},
                        {"CAIRN_JOB_ATTEMPT", std::to_string(job.attempts())},
                        {"CAIRN_JOB_TOKEN", std::to_string(job.token())}},
        .input = input.get(),
        .tail = &tail,
        .timeout = timeout,
        .is_held = [&] { return owner_.IsLocked(path, job.token()); }};
    ASSIGN_OR_RETURN(WriteScope scope, BeginScope(job, input));
    ASSIGN_OR_RETURN(const CommandEnd end, RunGuarded(command, signals, witness_));
    is_asked_to_end_ = end.stop_signal != 0;
    if (const Status stored = tail.Finish(); !stored.ok()) {
      if (tail.is_log_refused()) return Fail(stored);
      if (!IsOversized(job, output, {ErrorCode::kNoSpace, ""}) && !WasCrowdedOut(output, signals))
        return Fail(stored);
      return JobAttempt{ExitCode::kFailed, stored.message(), is_asked_to_end_};
    }
    JobAttempt attempt{static_cast<ExitCode>(end.exit_code), CommandEndText(command, end),
                       is_asked_to_end_ || end.start_error != 0, tail.text()};
    if (end.cause != CommandEnd::Cause::kExited) {
      attempt.code = ExitCode::kLockLost;
    } else if (end.exit_code == 0 && end.stop_signal != 0 && !options_.graceful) {
      attempt.failure =
          "the command was interrupted, so its exit code 0 is not trusted (see --graceful)";
    } else if (end.exit_code == 0) {
      return SyncAndFinish(job, output, scope, command, signals, std::move(attempt));
    } else if (attempt.failure.empty()) {
      attempt.failure = fmt::format("the command failed with exit code {}", end.exit_code);
    }
    attempt.is_cut_off = end.cause == CommandEnd::Cause::kUnconfirmed;
    // The next attempt may keep what this one has written.
    if (attempt.is_last || attempt.is_cut_off || !scope.is_recorded()) return attempt;
    if (const Result<SyncAnswer> synced = scope.Sync()) {
      history_ = scope.history();
      if (synced->lost_files > 0) attempt.failure += "; " + StatusOfSync(*synced).message();
    }
    return attempt;
  }

  Result<JobAttempt> SyncAndFinish(const v1::StepResult& job, const Descriptor& output,
                                   WriteScope& scope, const GuardedCommand& command,
                                   const HeldSignals& signals, JobAttempt attempt) {
    ASSIGN_OR_RETURN(attempt.failure, SyncOutput(scope, command, signals));
    if (attempt.failure.empty() && output.is_open())
      attempt.failure = CheckSpoolFile(output.get()).message();
    if (attempt.failure.empty())
      return Finish(job, output, AcknowledgeThroughOutage(job, output, command, signals), attempt);
    attempt.code = ExitCode::kFailed;
    return attempt;
  }

  Result<JobAttempt> Finish(const v1::StepResult& job, const Descriptor& output,
                            const Result<bool>& is_done, JobAttempt attempt) {
    attempt.is_last |= is_asked_to_end_;
    if (is_done == true) {
      oversized_jobs_.clear();
      return attempt;
    }
    if (!is_done && !IsFaultOfJob(job, is_done.error()) &&
        !IsOversized(job, output, is_done.error())) {
      return Fail(is_done.error().code(), "cannot complete job {}: {}", Printable(job.name()),
                  is_done.error().message());
    }
    attempt.code = is_done ? ExitCode::kLockLost : ExitCodeOf(is_done.error());
    attempt.failure = is_done ? "the worker no longer held the job when the command exited"
                              : "cannot complete the job: " + is_done.error().message();
    return attempt;
  }

  // A job that is frozen through another link, or whose name is taken, must not end the worker.
  bool IsFaultOfJob(const v1::StepResult& job, const Status& error) const {
    const auto count_links = [&](const std::string& prefix) {
      struct stat file{};
      ::fstatat(owner_.descriptor(), (prefix + job.name()).c_str(), &file, AT_SYMLINK_NOFOLLOW);
      return file.st_nlink;
    };
    const ErrorCode code = error.code();
    return (code == ErrorCode::kPermission || code == ErrorCode::kAccessDenied ||
            code == ErrorCode::kIsDirectory) &&
           (count_links(queue_prefix_) > 1 ||
            (options_.results && count_links(results_prefix_) > 0));
  }

  // One user's results must not end a shared worker, and a full disk must not fail every job. So a
  // worker that runs as a service slows down, and any other gives up.
  bool IsOversized(const v1::StepResult& job, const Descriptor& output, const Status& error) {
    struct stat result{};
    struct statvfs space{};
    if (!options_.results || ::fstat(output.get(), &result) != 0) return false;
    const auto size = static_cast<uint64_t>(result.st_size);
    if (::statvfs(options_.results->c_str(), &space) == 0 && space.f_blocks > 0 &&
        size > space.f_blocks * space.f_frsize)
      return true;
    const bool is_full =
        error.code() == ErrorCode::kQuotaExceeded || error.code() == ErrorCode::kNoSpace;
    if (is_full && options_.outlasts_outages()) {
      backoff_.OnShortage();
      return true;
    }
    if (!is_full || size < kMinOversizedBytes) return false;
    oversized_jobs_.insert(job.inode());
    return oversized_jobs_.size() <= kMaxOversizedJobs;
  }

  // Another job's oversized result fills $TMPDIR only until that job has failed.
  bool WasCrowdedOut(const Descriptor& output, const HeldSignals& signals) {
    if (!output.is_open() ||
        std::cmp_greater_equal(::lseek(output.get(), 0, SEEK_END), kMinOversizedBytes))
      return false;
    const Deadline deadline = Deadline::After(kWaitForSpoolSpace);
    while (::posix_fallocate(output.get(), 0, kMinOversizedBytes) != 0) {
      is_asked_to_end_ |= signals.Take(kWorkerPauseAfterError).has_value();
      if (is_asked_to_end_ || deadline.Passed()) return false;
    }
    return true;
  }

  // Returns what the job has lost, or "". An outage costs it no attempt while its time lasts.
  Result<std::string> SyncOutput(WriteScope& scope, const GuardedCommand& command,
                                 const HeldSignals& signals) {
    while (!options_.no_sync) {
      ASSIGN_OR_RETURN(const SyncAnswer answer, scope.Sync());
      history_ = scope.history();
      const Status synced = StatusOfSync(answer);
      if (answer.unfinished == 0 && answer.halted == 0) return synced.message();
      is_asked_to_end_ |= signals.Take(kWorkerPauseAfterError).has_value();
      if (answer.halted != 0 || is_asked_to_end_ || !options_.outlasts_outages() ||
          !command.is_held().value_or(true))
        return Fail(synced);
      console_.err << fmt::format("cairn: {}; the worker keeps the job\n", synced.message());
    }
    return "";
  }

  // A cluster before version 4 refuses the record.
  void RecordFailure(const v1::StepResult& job, const JobAttempt& attempt) {
    v1::Step record = StepAt(v1::Step::RECORD_FAILURE, queue_prefix_);
    record.set_inode(job.inode());
    record.set_data(DescribeJobFailure(job.attempts(), static_cast<int>(attempt.code),
                                       attempt.failure, attempt.output, history_));
    (void)owner_.Run(record).has_value();
  }

  Status Release(const v1::StepResult& job, const JobAttempt& attempt) {
    RecordFailure(job, attempt);
    if (attempt.is_cut_off)
      return Open();  // The mount gives the job back once its files are checked.
    v1::Step release = StepAt(v1::Step::RELEASE, "");
    release.set_inode(job.inode());
    return internal::StatusOf(owner_.Run(release));
  }

  // The spool file still has the result if an outage or a power loss hits its copy.
  Result<bool> AcknowledgeThroughOutage(const v1::StepResult& job, const Descriptor& output,
                                        const GuardedCommand& command, const HeldSignals& signals) {
    constexpr int kMaxWriteFailures = 8;
    for (int failures = 0;;) {
      Result<bool> is_done = Acknowledge(job, output);
      if (is_done || !output.is_open()) return is_done;
      const ErrorCode code = is_done.error().code();
      // Another job's oversized result takes all space for a moment.
      const bool is_crowded_out =
          (code == ErrorCode::kNoSpace || code == ErrorCode::kQuotaExceeded) &&
          std::cmp_less(::lseek(output.get(), 0, SEEK_END), kMinOversizedBytes);
      const bool may_pass = code == ErrorCode::kIoError || is_crowded_out
                                ? ++failures < kMaxWriteFailures
                                : IsTransient(code) && options_.outlasts_outages();
      if (!may_pass) return is_done;
      is_asked_to_end_ |= signals.Take(kWorkerPauseAfterError * (1 + 2 * failures)).has_value();
      if (is_asked_to_end_ || !command.is_held().value_or(true)) return is_done;
      console_.err << fmt::format("cairn: {}; the worker keeps the job\n",
                                  is_done.error().message());
    }
  }

  Result<bool> Acknowledge(const v1::StepResult& job, const Descriptor& output) {
    v1::TransactRequest publication;
    StagedContents result(owner_.descriptor(), fmt::format("{}.{}", job.inode(), job.attempts()));
    if (output.is_open()) {
      v1::Step& put = *publication.add_steps() =
          StepAt(v1::Step::PUT, results_prefix_ + job.name());
      ::lseek(output.get(), 0, SEEK_SET);
      RETURN_IF_ERROR(result.FillFromDescriptor(output.get(), put));
      if (are_results_jobs_) {
        v1::TransactRequest if_absent = publication;
        *if_absent.add_conditions() = ConditionAt(v1::Condition::ABSENT, put.path());
        Result<bool> is_done = owner_.RemoveLocked(queue_prefix_ + job.name(), job, if_absent);
        if (is_done != false) return is_done;
        // A job of that name is still waiting there.
        put.set_path(results_prefix_ + job.name().substr(0, kMaxNumberedNameBytes) + ".");
        put.set_is_sequential(true);
      }
    }
    return owner_.RemoveLocked(queue_prefix_ + job.name(), job, std::move(publication));
  }

  void Tell(const v1::StepResult& job, const JobAttempt& attempt) const {
    if (!attempt.failure.empty()) {
      console_.err << fmt::format("cairn: job {}, attempt {}: {}\n", Printable(job.name()),
                                  job.attempts(), attempt.failure);
    }
    if (!options_.json) return;
    PrintJson({{"job", job.name()},
               {"attempt", job.attempts()},
               {"done", attempt.failure.empty()},
               {"exit_code", static_cast<int>(attempt.code)}},
              console_);
    console_.out.flush();
  }

  const WorkOptions& options_;
  const Console& console_;
  uint32_t timeout_seconds_ = 0;
  bool is_asked_to_end_ = false;
  bool has_reported_blocked_ = false;
  bool are_results_jobs_ = false;
  std::set<uint64_t> oversized_jobs_;  // Since the last success.
  std::string history_;                // Of the current job, for its next attempt.
  WorkerBackoff backoff_;
  const GroupWitness witness_;
  TransactionCaller queue_;
  TransactionCaller owner_;   // Its directory has the queue and the results at or below it.
  std::string queue_prefix_;  // These begin there, and are empty or end with a slash.
  std::string results_prefix_;
};

Result<ExitCode> RunOneWorker(const WorkOptions& options, const Console& console,
                              const WorkerBackoff& backoff) {
  QueueWorker worker(options, console, backoff);
  RETURN_IF_ERROR(worker.Open());
  for (Status status;;) {
    if (status.ok()) {
      const Result<std::optional<ExitCode>> end = worker.TakeAndWork();
      if (end && *end) return **end;
      status = internal::StatusOf(end);
      if (status.ok()) continue;
    }
    // An unknown outcome does no harm here: the job is either done or comes again.
    const bool goes_on = status.code() == ErrorCode::kOutcomeUnknown
                             ? !options.once
                             : options.outlasts_outages() && IsTransient(status.code());
    if (!goes_on || worker.is_asked_to_end()) return Fail(status);
    console.err << fmt::format("cairn: {}; the worker will retry\n", status.message());
    std::this_thread::sleep_for(kWorkerPauseAfterError);
    status = worker.Open();
  }
}

Result<ExitCode> RunQueueWork(const WorkOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const WorkerBackoff backoff, WorkerBackoff::Create());
  if (options.jobs == 1) return RunOneWorker(options, console, backoff);
  // A wrong option is reported once.
  RETURN_IF_ERROR(QueueWorker(options, console, backoff).Open());
  return RunWorkerProcesses(options.jobs, [&] {
    const Result<ExitCode> code = RunOneWorker(options, console, backoff);
    if (!code) PrintFailure(code.error(), ExitCodeOf(code.error()), options.json, console);
    console.out.flush();
    return code ? *code : ExitCodeOf(code.error());
  });
}

}  // namespace

void AddQueueWorkVerb(CLI::App& queue, Action& chosen) {
  CLI::App& verb = *queue.add_subcommand("work", "Run a command for each job, oldest first");
  verb.footer(
      "The command receives the job on standard input, and CAIRN_JOB, CAIRN_JOB_NAME,\n"
      "CAIRN_JOB_ATTEMPT and CAIRN_JOB_TOKEN in its environment. If it exits with 0, the job is\n"
      "removed. Otherwise the job is retried, and becomes a dead letter after its last attempt.");
  auto options = std::make_shared<WorkOptions>();
  verb.add_option("directory", options->path, "Queue directory")->required();
  verb.add_option("command", options->command, "The command and its arguments, after --")
      ->required();
  AddTextOption(
      verb, "--results", options->results,
      "Save the command's output here under the job's name, atomically with the job's removal")
      ->type_name("DIRECTORY");
  AddTextOption(verb, "--timeout", options->timeout,
                "Kill the command after this time (default: the queue's timeout)")
      ->type_name("DURATION");
  verb.add_flag("--once", options->once, "Exit after one job, with the command's exit code");
  verb.add_flag("--until-empty", options->until_empty, "Exit when no job is ready or delayed");
  verb.add_flag("--no-sync", options->no_sync, "Remove a job without syncing what it has written");
  verb.add_flag("--sync-mount", options->sync_mount,
                "Also sync other processes' writes, such as a daemon's")
      ->excludes("--no-sync");
  verb.add_flag("--graceful", options->graceful,
                "Trust exit code 0 after a termination signal: the command finishes its job first");
  verb.add_option("-j,--jobs", options->jobs, "Run up to this many jobs at once")
      ->check(CLI::Range(1, kMaxParallelJobs))
      ->excludes("--once");
  verb.add_flag("--json", options->json, "Print one line of JSON per attempt");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunQueueWork(*options, console); };
  });
}

}  // namespace cairn
