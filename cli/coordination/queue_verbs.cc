// `cairn queue create`, `put` and `ls` (docs/operations/queues.md).
#include <nlohmann/json.hpp>

#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "cli/coordination/contents.h"
#include "cli/coordination/transaction_caller.h"
#include "cli/coordination/transaction_text.h"
#include "cli/verb.h"
#include "common/printable.h"
#include "common/units.h"

namespace cairn {
namespace {

constexpr size_t kJobsInOneTransaction = 128;
constexpr size_t kMostBytesOfJobLines = 256u << 20;

struct QueueOptions {
  std::string path;
  std::vector<std::string> paths;
  std::optional<uint32_t> attempts;
  std::optional<std::string> timeout;
  std::optional<std::string> delay;
  std::optional<std::string> text;
  std::optional<std::string> name;
  bool lines = false;
  bool json = false;
};

Json QueueJson(const std::string& path, const v1::QueueStatus& queue) {
  return {{"path", path},
          {"ready", std::to_string(queue.ready())},
          {"taken", std::to_string(queue.taken())},
          {"delayed", std::to_string(queue.delayed())},
          {"writing", std::to_string(queue.writing())},
          {"dead", std::to_string(queue.dead())},
          {"ignored", std::to_string(queue.ignored())},
          {"oldest_seconds", queue.oldest_seconds()},
          {"attempts", queue.settings().attempts()},
          {"timeout_seconds", queue.settings().timeout_seconds()},
          {"delay_ms", queue.settings().delay_ms()}};
}

Result<v1::Step> PlanQueue(const QueueOptions& options) {
  v1::Step step = StepAt(v1::Step::MAKE_QUEUE, "");
  v1::QueueSettings& settings = *step.mutable_queue();
  if (options.attempts) settings.set_attempts(*options.attempts);
  if (options.timeout) {
    ASSIGN_OR_RETURN(const uint32_t seconds, ParseStepSeconds(*options.timeout));
    settings.set_timeout_seconds(seconds);
  }
  if (options.delay) {
    ASSIGN_OR_RETURN(const uint32_t seconds, ParseStepSeconds(*options.delay, /*least=*/0));
    if (seconds > 86'400) return Fail(ErrorCode::kInvalidArgument, "--delay must be at most 1 day");
    settings.set_delay_ms(seconds * 1000);
  }
  return step;
}

// A directory that is missing is made in the same transaction.
Status MakeQueueAt(const std::string& path, v1::Step make) {
  v1::TransactRequest request;
  std::error_code error;
  if (std::filesystem::exists(path, error)) {
    ASSIGN_OR_RETURN(TransactionCaller caller, TransactionCaller::Open(path));
    return internal::StatusOf(caller.Run(make));
  }
  *request.add_conditions() = ConditionAt(v1::Condition::ABSENT, path);
  *request.add_steps() = StepAt(v1::Step::MKDIR, path);
  make.set_path(path);
  *request.add_steps() = make;
  ASSIGN_OR_RETURN(TransactionCaller above, TransactionCaller::OpenAbove(request));
  ASSIGN_OR_RETURN(const v1::TransactResponse response, above.Transact(request));
  // Several workers may create their queue at the same time.
  return response.has_succeeded() ? OkStatus() : internal::StatusOf(above.Run(request.steps(1)));
}

Result<ExitCode> RunQueueCreate(const QueueOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const v1::Step make, PlanQueue(options));
  RETURN_IF_ERROR(MakeQueueAt(options.path, make));
  ASSIGN_OR_RETURN(const TransactionCaller caller, TransactionCaller::Open(options.path));
  ASSIGN_OR_RETURN(const v1::QueueStatus queue, caller.FetchQueue());
  if (options.json) {
    PrintJson(QueueJson(options.path, queue), console);
  } else {
    console.out << fmt::format("{} is a queue. Each job gets {} of up to {}.\n",
                               Printable(options.path),
                               CountText(queue.settings().attempts(), "attempt"),
                               DurationInWords(queue.settings().timeout_seconds()));
  }
  return ExitCode::kOk;
}

// All lines are checked before the first becomes a job.
Result<std::vector<std::string>> ReadJobLines() {
  ASSIGN_OR_RETURN(const std::string input, ReadAtMost(STDIN_FILENO, kMostBytesOfJobLines + 1));
  RETURN_IF_ERROR(CheckInputIsComplete());
  if (input.size() > kMostBytesOfJobLines) {
    return Fail(ErrorCode::kTooLarge, "the input exceeds {}: submit it in smaller batches",
                FormatBytes(kMostBytesOfJobLines));
  }
  if (input.find('\0') != std::string::npos) {
    return Fail(ErrorCode::kInvalidArgument, "the input contains NUL bytes: convert it to UTF-8");
  }
  std::vector<std::string> jobs;
  size_t number = 0;
  for (absl::string_view line : absl::StrSplit(absl::StripPrefix(input, "\xef\xbb\xbf"), '\n')) {
    line = absl::StripSuffix(line, "\r");
    ++number;
    if (line.size() >= kMostStepBytes) {
      return Fail(ErrorCode::kTooLarge, "line {} exceeds 4 KiB; no jobs were submitted", number);
    }
    if (!line.empty()) jobs.push_back(std::string(line) + "\n");
  }
  return jobs;
}

Result<ExitCode> PutJobLines(TransactionCaller& caller, bool json, const Console& console) {
  ASSIGN_OR_RETURN(const std::vector<std::string> jobs, ReadJobLines());
  for (size_t done = 0; done < jobs.size(); done += kJobsInOneTransaction) {
    v1::TransactRequest request;
    for (size_t i = done; i < std::min(jobs.size(), done + kJobsInOneTransaction); ++i) {
      v1::Step& put = *request.add_steps() = StepAt(v1::Step::PUT, "");
      put.set_is_sequential(true);
      put.set_data(jobs[i]);
    }
    const Result<v1::TransactResponse> put = caller.Transact(std::move(request));
    if (!put)
      return Fail(put.error().code(), "failed after {} jobs: {}", done, put.error().message());
  }
  if (json) PrintJson({{"jobs", std::to_string(jobs.size())}}, console);
  if (!json) console.out << CountText(jobs.size(), "job") << "\n";
  return ExitCode::kOk;
}

Result<ExitCode> RunQueuePut(const QueueOptions& options, const Console& console) {
  const std::string name = options.name.value_or("");
  if (options.name && (name.empty() || name[0] == '.' || name.find('/') != std::string::npos)) {
    return Fail(ErrorCode::kInvalidArgument,
                "invalid job name '{}': it must not be empty, contain a slash or start with a dot",
                Printable(name));
  }
  ASSIGN_OR_RETURN(TransactionCaller caller, TransactionCaller::Open(options.path));
  RETURN_IF_ERROR(caller.CheckIsQueue());
  if (options.lines) return PutJobLines(caller, options.json, console);
  v1::TransactRequest request;
  if (options.name) *request.add_conditions() = ConditionAt(v1::Condition::ABSENT, name);
  v1::Step& put = *request.add_steps() = StepAt(v1::Step::PUT, name);
  put.set_is_sequential(!options.name);
  StagedContents contents(caller.descriptor());
  RETURN_IF_ERROR(options.text ? contents.FillFromText(*options.text, put)
                               : contents.FillFromDescriptor(STDIN_FILENO, put));
  if (!options.text) RETURN_IF_ERROR(CheckInputIsComplete());
  ASSIGN_OR_RETURN(const v1::TransactResponse response, caller.Transact(request));
  if (!response.has_succeeded()) {
    return ReportFailedCondition(request.conditions(0), options.json, console);
  }
  const std::string path =
      (std::filesystem::path(options.path) / PathOfResult(put, response.results(0))).string();
  if (options.json) PrintJson({{"path", path}}, console);
  if (!options.json) console.out << WithoutControls(path) << "\n";
  return ExitCode::kOk;
}

Result<ExitCode> RunQueueLs(const QueueOptions& options, const Console& console) {
  Table table({"QUEUE", "READY", "TAKEN", "DELAYED", "WRITING", "DEAD", "IGNORED", "OLDEST"});
  Json queues = Json::array();
  for (const std::string& path : options.paths) {
    ASSIGN_OR_RETURN(const TransactionCaller caller, TransactionCaller::Open(path));
    ASSIGN_OR_RETURN(const v1::QueueStatus queue, caller.FetchQueue());
    queues.push_back(QueueJson(path, queue));
    table.Add({Printable(path), std::to_string(queue.ready()), std::to_string(queue.taken()),
               std::to_string(queue.delayed()), std::to_string(queue.writing()),
               std::to_string(queue.dead()), std::to_string(queue.ignored()),
               queue.ready() == 0 ? "-" : fmt::format("{:.0f} s", queue.oldest_seconds())},
              queue.dead() > 0 ? Colour::kWarning : Colour::kNone);
  }
  options.json ? PrintJson({{"queues", queues}}, console) : table.Print(console);
  return ExitCode::kOk;
}

}  // namespace

void AddQueueVerbs(CLI::App& app, Action& chosen) {
  CLI::App& queue = *app.add_subcommand("queue", "Manage job queues and run workers");
  queue.require_subcommand(1);
  auto options = std::make_shared<QueueOptions>();
  const auto finish = [&chosen, options](CLI::App& verb, auto run) {
    verb.add_flag("--json", options->json, "Print JSON");
    verb.callback([&chosen, options, run] {
      chosen = [options, run](const Console& console) { return run(*options, console); };
    });
  };
  CLI::App& create = *queue.add_subcommand("create", "Create a queue or change its settings");
  create.add_option("directory", options->path, "A new or empty directory, or a queue")->required();
  create
      .add_option("--attempts", options->attempts,
                  "Attempts before a job becomes a dead letter (initially 5)")
      ->check(NumberOf("number of attempts"));
  AddTextOption(create, "--timeout", options->timeout, "Time limit for each attempt (initially 1h)")
      ->type_name("DURATION");
  AddTextOption(create, "--delay", options->delay,
                "Delay before a failed job is retried, doubled after each failure (initially 1s)")
      ->type_name("DURATION");
  finish(create, RunQueueCreate);

  CLI::App& put = *queue.add_subcommand("put", "Submit a job and print its path");
  put.add_option("directory", options->path, "Queue directory")->required();
  CLI::Option* text =
      AddTextOption(put, "text", options->text, "Job contents (default: standard input)");
  CLI::Option* name =
      AddTextOption(put, "--name", options->name,
                    "Use this job name instead of a sequence number; exit code 9 if it exists");
  put.add_flag("--lines", options->lines, "Submit each line of standard input as a job")
      ->excludes(text, name);
  finish(put, RunQueuePut);

  AddQueueWorkVerb(queue, chosen);
  AddQueueDeadVerb(queue, chosen);
  CLI::App& ls = *queue.add_subcommand("ls", "Show job counts and the age of the oldest ready job");
  ls.add_option("directory", options->paths, "One or more queues")->required();
  finish(ls, RunQueueLs);
}

}  // namespace cairn
