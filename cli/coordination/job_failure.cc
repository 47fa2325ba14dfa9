// Also `cairn queue dead`, which shows these records (docs/operations/queues.md).
#include "cli/coordination/job_failure.h"

#include <sys/utsname.h>
#include <sys/xattr.h>

#include <filesystem>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/str_split.h"
#include "cli/coordination/contents.h"
#include "cli/coordination/transaction_caller.h"
#include "cli/verb.h"
#include "common/mount_request.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr size_t kMaxFailureCauseBytes = 400;

struct DeadLetterOptions {
  std::string path;
  bool json = false;
};

// The job's owner can set the attribute to anything.
Json LoadDeadLetter(const std::filesystem::path& job) {
  std::string text(kMostStepBytes, '\0');
  const ssize_t size = ::lgetxattr(job.c_str(), kFailureAttribute, text.data(), text.size());
  text.resize(static_cast<size_t>(std::max<ssize_t>(size, 0)));
  const Json stored = Json::parse(text, nullptr, /*allow_exceptions=*/false);
  Json letter = {{"job", job.filename().string()}};
  for (const char* key : {"attempt", "exit_code", "host", "cause", "output"}) {
    letter[key] = stored.contains(key) && stored[key].is_primitive() ? stored[key] : Json();
  }
  if (::lgetxattr(job.c_str(), kIncompleteAttribute, nullptr, 0) == 0) letter["incomplete"] = true;
  return letter;
}

void PrintDeadLetter(const Json& letter, const Console& console) {
  const auto text = [&](const char* key) {
    return letter[key].is_string() ? letter[key].get<std::string>() : letter[key].dump();
  };
  if (letter.contains("incomplete")) {
    console.out << Printable(text("job")) << ": the job file has lost writes: submit it again\n";
    return;
  }
  if (letter["cause"].is_null()) {
    console.out
        << Printable(text("job"))
        << ": no record: the worker or the submitting mount died, or you lack read permission\n";
    return;
  }
  console.out << Printable(fmt::format("{}: attempt {} on {}: {}", text("job"), text("attempt"),
                                       text("host"), text("cause")))
              << "\n";
  const std::string output = WithoutControls(text("output"));
  for (const absl::string_view line : absl::StrSplit(output, '\n', absl::SkipEmpty())) {
    console.out << "    " << line << "\n";
  }
}

Result<ExitCode> RunQueueDead(const DeadLetterOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const TransactionCaller queue, TransactionCaller::Open(options.path));
  RETURN_IF_ERROR(queue.FetchQueue());
  const std::filesystem::path directory = queue.directory() / ".dead";
  std::set<std::filesystem::path> jobs;
  std::error_code error;
  for (std::filesystem::directory_iterator job(directory, error), end; !error && job != end;
       job.increment(error)) {
    jobs.insert(job->path());
  }
  if (error && error != std::errc::no_such_file_or_directory)
    return Fail(Status::FromErrno(error.value(), Printable(directory.string())));
  Json letters = Json::array();
  for (const std::filesystem::path& job : jobs) {
    options.json ? letters.push_back(LoadDeadLetter(job))
                 : PrintDeadLetter(LoadDeadLetter(job), console);
  }
  if (options.json) PrintJson({{"dead", letters}}, console);
  if (!options.json && jobs.empty()) console.out << "no dead letters\n";
  return ExitCode::kOk;
}

}  // namespace

std::string DescribeJobFailure(uint32_t attempt, int exit_code, std::string_view cause,
                               std::string_view output, std::string_view history) {
  utsname host{};
  ::uname(&host);
  Json record = {{"attempt", attempt},
                 {"exit_code", exit_code},
                 {"host", Printable(host.nodename)},
                 {"cause", Printable(cause, kMaxFailureCauseBytes)}};
  record["history"] = std::string(history);
  for (;; output = output.substr((output.size() + 1) / 2)) {
    record["output"] = std::string(output);
    std::string text = record.dump(-1, ' ', false, Json::error_handler_t::replace);
    if (text.size() <= kMostStepBytes) return text;
  }
}

// An attempt whose worker died, or could not sync, leaves no record of its own.
std::string LoadJobHistory(int job, uint32_t attempt) {
  std::string text(kMostStepBytes, '\0');
  const ssize_t size = ::fgetxattr(job, kFailureAttribute, text.data(), text.size());
  text.resize(static_cast<size_t>(std::max<ssize_t>(size, 0)));
  Json stored = Json::parse(text, nullptr, /*allow_exceptions=*/false);
  const bool has_history = stored.contains("history") && stored["history"].is_string();
  std::string history = has_history ? stored["history"].get<std::string>() : "";
  if (history.size() >= sizeof(JobHistory) ||
      history.find_first_not_of("0123456789 ") != std::string::npos)
    return kUnknownHistory;
  const bool is_current = attempt == 1 || (has_history && stored["attempt"] == attempt - 1);
  return is_current || !history.empty() ? history : kUnknownHistory;
}

void AddQueueDeadVerb(CLI::App& queue, Action& chosen) {
  CLI::App& verb = *queue.add_subcommand("dead", "List dead letters and why they failed");
  auto options = std::make_shared<DeadLetterOptions>();
  verb.add_option("directory", options->path, "Queue directory")->required();
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunQueueDead(*options, console); };
  });
}

}  // namespace cairn
