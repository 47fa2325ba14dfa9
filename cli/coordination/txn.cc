// `cairn txn` sends conditions and steps as one transaction (docs/operations/transactions.md).
#include <fcntl.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <map>
#include <nlohmann/json.hpp>

#include "cli/coordination/contents.h"
#include "cli/coordination/transaction_caller.h"
#include "cli/coordination/transaction_text.h"
#include "cli/verb.h"
#include "common/printable.h"

namespace cairn {
namespace {

struct TxnFlag {
  const char* name;
  std::string_view values;
  const char* description;
  bool is_condition;
  int kind;
};

constexpr std::array<TxnFlag, 11> kTxnFlags = {{
    {"--if-exists", "PATH", "Require that the path exists", true, v1::Condition::EXISTS},
    {"--if-absent", "PATH", "Require that the path does not exist", true, v1::Condition::ABSENT},
    {"--if-tag", "PATH TAG", "Require that the path has this tag", true, v1::Condition::TAG},
    {"--if-locked", "PATH TOKEN", "Require that the lock is held", true, v1::Condition::LOCKED},
    {"--put", "PATH TEXT", "Create or replace a file of up to 4 KiB", false, v1::Step::PUT},
    {"--mkdir", "PATH", "Create a directory", false, v1::Step::MKDIR},
    {"--symlink", "TARGET PATH", "Create or replace a symbolic link", false, v1::Step::SYMLINK},
    {"--link", "FROM TO", "Create a hard link", false, v1::Step::LINK},
    {"--rename", "FROM TO", "Move a file or a directory", false, v1::Step::RENAME},
    {"--exchange", "PATH PATH", "Swap two paths", false, v1::Step::EXCHANGE},
    {"--remove", "PATH", "Remove a file or an empty directory", false, v1::Step::REMOVE},
}};

struct TxnPart {
  const TxnFlag* flag = nullptr;
  std::vector<std::string> values;
};

struct TxnOptions {
  std::vector<TxnPart> parts;  // They are in the order of the command line.
  std::optional<std::string> directory;
  std::optional<std::string> file;
  bool no_sync = false;
  bool json = false;
};

size_t CountTxnValues(const TxnFlag& flag) {
  return 1 + static_cast<size_t>(std::ranges::count(flag.values, ' '));
}

std::vector<TxnPart> ListTxnParts(const CLI::App& verb) {
  std::vector<TxnPart> parts;
  std::map<const CLI::Option*, size_t> used;
  for (const CLI::Option* option : verb.parse_order()) {
    const auto* flag = std::ranges::find(kTxnFlags, option->get_name(), &TxnFlag::name);
    if (flag == kTxnFlags.end()) continue;
    const size_t index = used[option]++;
    if (index % CountTxnValues(*flag) == 0) parts.push_back({flag, {}});
    parts.back().values.push_back(option->results().at(index));
  }
  return parts;
}

Status AddTxnPart(const TxnPart& part, v1::TransactRequest& request) {
  const std::string& first = part.values.front();
  const std::string& last = part.values.back();
  if (part.flag->is_condition) {
    const auto kind = static_cast<v1::Condition::Kind>(part.flag->kind);
    v1::Condition& condition = *request.add_conditions() = ConditionAt(kind, first);
    if (kind == v1::Condition::TAG) condition.set_tag(Printable(last));
    if (kind != v1::Condition::LOCKED) return OkStatus();
    ASSIGN_OR_RETURN(const uint64_t token, ParseLockToken(last));
    condition.set_token(token);
    return OkStatus();
  }
  const auto kind = static_cast<v1::Step::Kind>(part.flag->kind);
  v1::Step& step = *request.add_steps() = StepAt(kind, kind == v1::Step::PUT ? first : last);
  if (kind == v1::Step::PUT) step.set_data(last);
  if (kind == v1::Step::SYMLINK) step.set_data(first);
  if (kind >= v1::Step::LINK && kind <= v1::Step::EXCHANGE) step.set_source(first);
  return OkStatus();
}

Result<v1::TransactRequest> LoadTransaction(const std::string& path) {
  const Descriptor file(path == "-" ? ::dup(STDIN_FILENO)
                                    : ::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.is_open()) return Fail(Status::FromErrno(errno, Printable(path)));
  return ReadAtMost(file.get(), kLongestTransactionText + 1)
      .and_then(ParseTransaction)
      .transform_error([&](const Status& error) {
        return Status(error.code(), Printable(path) + ": " + error.message());
      });
}

Result<v1::TransactRequest> PlanTxn(const TxnOptions& options) {
  v1::TransactRequest request;
  if (options.file) {
    if (!options.parts.empty()) {
      return Fail(ErrorCode::kInvalidArgument, "--file cannot be combined with {}",
                  options.parts[0].flag->name);
    }
    ASSIGN_OR_RETURN(request, LoadTransaction(*options.file));
  }
  for (const TxnPart& part : options.parts) RETURN_IF_ERROR(AddTxnPart(part, request));
  if (request.conditions_size() + request.steps_size() > 0) return request;
  return Fail(ErrorCode::kInvalidArgument, "the transaction has no conditions or steps");
}

void PrintTxnResults(const v1::TransactRequest& typed, const v1::TransactResponse& response,
                     bool json, const Console& console) {
  Json results = Json::array();
  for (int i = 0; i < typed.steps_size(); ++i) {
    const std::string path = PathOfResult(typed.steps(i), response.results(i));
    results.push_back({{"path", path}, {"tag", response.results(i).tag()}});
    if (!json && typed.steps(i).is_sequential()) console.out << WithoutControls(path) << "\n";
  }
  if (!json) return;
  PrintJson({{"revision", std::to_string(response.revision())}, {"results", results}}, console);
}

Result<ExitCode> RunTxnVerb(const TxnOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const v1::TransactRequest typed, PlanTxn(options));
  v1::TransactRequest request = typed;
  ASSIGN_OR_RETURN(TransactionCaller caller, options.directory
                                                 ? TransactionCaller::Open(*options.directory)
                                                 : TransactionCaller::OpenAbove(request));
  if (!options.no_sync) RETURN_IF_ERROR(caller.SyncSourcesOf(request));
  ASSIGN_OR_RETURN(const v1::TransactResponse response, caller.Transact(request));
  if (!response.has_succeeded()) {
    const auto index = static_cast<int>(response.failed_condition());
    return ReportFailedCondition(typed.conditions(index), options.json, console);
  }
  PrintTxnResults(typed, response, options.json, console);
  return ExitCode::kOk;
}

}  // namespace

void AddTxnVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("txn", "Apply several changes atomically");
  verb.footer(
      "If all conditions hold, the steps run in the order given. The limit is 128 of each.\n"
      "Exit code 9: a condition failed. 10: the outcome is unknown.");
  auto options = std::make_shared<TxnOptions>();
  for (const TxnFlag& flag : kTxnFlags) {
    verb.add_option(flag.name)
        ->description(flag.description)
        ->type_name(std::string(flag.values))
        ->type_size(static_cast<int>(CountTxnValues(flag)))
        ->take_all();
  }
  AddTextOption(verb, "-C,--directory", options->directory,
                "Resolve paths inside this directory, without following symbolic links")
      ->type_name("DIRECTORY");
  AddTextOption(verb, "--file", options->file,
                "Read the transaction from a JSON file ('-' for standard input)");
  verb.add_flag("--no-sync", options->no_sync, "Do not sync files before moving or linking them");
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, &verb, options] {
    options->parts = ListTxnParts(verb);
    chosen = [options](const Console& console) { return RunTxnVerb(*options, console); };
  });
}

}  // namespace cairn
