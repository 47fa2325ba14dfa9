// `cairn freeze` and `cairn thaw` (docs/operations/frozen.md).
#include <nlohmann/json.hpp>
#include <thread>

#include "cli/coordination/transaction_caller.h"
#include "cli/coordination/transaction_text.h"
#include "cli/files/frozen_trees.h"
#include "cli/files/mount_sync.h"
#include "cli/verb.h"
#include "common/printable.h"
#include "common/units.h"

namespace cairn {
namespace {

constexpr uint32_t kLongestFreezeNoticeSeconds = 3600;
constexpr uint32_t kThawMarginSeconds = 5;
constexpr Duration kThawPollInterval = std::chrono::milliseconds(250);
constexpr Duration kWaitForCloses = std::chrono::seconds(2);
constexpr Duration kClosesPollInterval = std::chrono::milliseconds(50);

struct FreezeOptions {
  std::string path;
  std::string notice = "60s";
  bool list = false;
  bool no_wait = false;
  bool json = false;
};

ExitCode PrintFrozenState(const FreezeOptions& options, const v1::StepResult& top,
                          const Console& console) {
  const std::string path = Printable(options.path);
  if (options.json) {
    PrintJson({{"path", options.path},
               {"frozen", top.is_frozen()},
               {"thawing", top.is_thawing()},
               {"notice_seconds", top.seconds()}},
              console);
  } else if (top.is_thawing()) {
    console.out << fmt::format("{} is thawing and will be writable within {}.\n", path,
                               DurationInWords(top.seconds() + kThawMarginSeconds));
  } else if (top.is_frozen()) {
    console.out << fmt::format("{} is frozen, with a thaw delay of {}.\n", path,
                               DurationInWords(top.seconds()));
  } else {
    console.out << fmt::format("{} is writable again.\n", path);
  }
  return ExitCode::kOk;
}

// A mount reports a close in a batch, after close(2) has returned. Until then the file counts as
// being written, although its writer may be the command just before this one.
Result<v1::StepResult> FreezeAfterCloses(TransactionCaller& caller, const v1::Step& freeze) {
  const Deadline deadline = Deadline::After(kWaitForCloses);
  while (true) {
    Result<v1::StepResult> top = caller.Run(freeze);
    if (top || top.error().code() != ErrorCode::kTextBusy || deadline.Passed()) return top;
    std::this_thread::sleep_for(kClosesPollInterval);
  }
}

Result<ExitCode> RunFreezeVerb(const FreezeOptions& options, const Console& console) {
  if (options.list) {
    RETURN_IF_ERROR(PrintFrozenTrees(options.path, options.json, console));
    return ExitCode::kOk;
  }
  ASSIGN_OR_RETURN(const uint32_t seconds, ParseStepSeconds(options.notice));
  if (seconds > kLongestFreezeNoticeSeconds) {
    return Fail(ErrorCode::kInvalidArgument, "--notice must be between 1 second and 1 hour");
  }
  ASSIGN_OR_RETURN(TransactionCaller caller, TransactionCaller::Open(options.path));
  RETURN_IF_ERROR(SyncAtOrBelow(caller.directory().string()));
  v1::Step freeze = StepAt(v1::Step::FREEZE, "");
  freeze.set_seconds(seconds);
  ASSIGN_OR_RETURN(const v1::StepResult top, FreezeAfterCloses(caller, freeze));
  return PrintFrozenState(options, top, console);
}

Result<ExitCode> RunThawVerb(const FreezeOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(TransactionCaller caller, TransactionCaller::Open(options.path));
  ASSIGN_OR_RETURN(v1::StepResult top, caller.Run(StepAt(v1::Step::THAW, "")));
  if (options.no_wait) return PrintFrozenState(options, top, console);
  const std::chrono::seconds wait(top.seconds() + kThawMarginSeconds);
  console.err << fmt::format("cairn: waiting up to {} for the thaw delay to expire\n",
                             DurationInWords(static_cast<uint64_t>(wait.count())));
  // Each new leader begins the wait again.
  const Deadline deadline = Deadline::After(3 * wait + std::chrono::minutes(1));
  while (top.is_thawing()) {
    if (deadline.Passed()) {
      return Fail(ErrorCode::kDeadlineExceeded,
                  "{} is still thawing; the thaw continues in the background",
                  Printable(options.path));
    }
    std::this_thread::sleep_for(kThawPollInterval);
    ASSIGN_OR_RETURN(top, caller.Run(StepAt(v1::Step::GET, "")));
  }
  if (top.is_frozen())
    return Fail(ErrorCode::kBusy, "{} was frozen again", Printable(options.path));
  return PrintFrozenState(options, top, console);
}

}  // namespace

void AddFreezeVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb =
      *app.add_subcommand("freeze", "Make a directory tree read-only and faster to read");
  auto options = std::make_shared<FreezeOptions>();
  verb.add_option("directory", options->path, "Directory on a Cairn mount")->required();
  verb.add_option("--notice", options->notice,
                  "Thaw delay, which is also how long reads continue without a leader (at most 1h)")
      ->type_name("DURATION")
      ->capture_default_str();
  verb.add_flag("--list", options->list,
                "List the frozen trees that contain the path or are below it")
      ->excludes("--notice");
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunFreezeVerb(*options, console); };
  });
}

void AddThawVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("thaw", "Make a frozen tree writable after its thaw delay");
  auto options = std::make_shared<FreezeOptions>();
  verb.add_option("directory", options->path, "Root of a frozen tree")->required();
  verb.add_flag("--no-wait", options->no_wait, "Start the thaw and exit without waiting");
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunThawVerb(*options, console); };
  });
}

}  // namespace cairn
