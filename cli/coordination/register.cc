// `cairn register` keeps a file for as long as a process lives (docs/operations/transactions.md).
#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>
#include <nlohmann/json.hpp>

#include "cli/coordination/guarded_command.h"
#include "cli/coordination/transaction_caller.h"
#include "cli/verb.h"
#include "common/printable.h"

namespace cairn {
namespace {

struct RegisterOptions {
  std::string path;
  std::string text;
  std::optional<std::string> command;
  bool sequential = false;
  bool no_wait = false;
  bool json = false;
};

class FileRegistration {
 public:
  FileRegistration(const RegisterOptions& options, const Console& console)
      : options_(options), console_(console) {}

  // kWouldBlock: another has the name, and the options say not to wait.
  Status Register() {
    v1::TransactRequest request;
    v1::Step& put = *request.add_steps() = StepAt(v1::Step::PUT, options_.path);
    put.set_data(options_.text);
    put.set_is_ephemeral(true);
    put.set_is_sequential(options_.sequential);
    const v1::Step typed = put;
    ASSIGN_OR_RETURN(caller_, TransactionCaller::OpenAbove(request));
    Result<v1::StepResult> made = caller_.Run(put);
    while (!made && made.error().code() == ErrorCode::kWouldBlock && !options_.no_wait) {
      RETURN_IF_ERROR(AwaitHolder(put.path()));
      made = caller_.Run(put);
    }
    ASSIGN_OR_RETURN(file_, std::move(made));
    path_ = PathOfResult(put, file_);
    shown_ = PathOfResult(typed, file_);
    return OkStatus();
  }

  Result<ExitCode> RunCommand() {
    const GuardedCommand command{
        .words = SplitCommandWords(*options_.command),
        .environment = {{"CAIRN_REGISTRATION", (caller_.directory() / path_).string()},
                        {"CAIRN_REGISTRATION_TOKEN", std::to_string(file_.token())}},
        .is_held = [this] { return caller_.IsLocked(path_, file_.token()); }};
    const HeldSignals signals;
    ASSIGN_OR_RETURN(const CommandEnd end, RunGuarded(command, signals, GroupWitness()));
    const std::string cause = CommandEndText(command, end);
    if (end.cause != CommandEnd::Cause::kExited) {
      return ReportWithCode(ExitCode::kLockLost, Printable(shown_) + ": " + cause, options_.json,
                            console_);
    }
    Withdraw();
    const auto code = static_cast<ExitCode>(end.exit_code);
    return cause.empty() ? code : ReportWithCode(code, cause, options_.json, console_);
  }

  // Returns true after a signal, and false if the file is lost.
  bool KeepUntilSignal() {
    const HeldSignals signals;
    if (options_.json) {
      PrintJson({{"path", shown_}, {"token", std::to_string(file_.token())}}, console_);
    } else {
      console_.out << WithoutControls(shown_) << "\n";
    }
    console_.out.flush();
    while (!signals.Take(kLockCheckInterval)) {
      if (caller_.IsLocked(path_, file_.token()).value_or(true)) continue;
      console_.err << fmt::format("cairn: {} was lost; registering it again\n", Printable(shown_));
      return false;
    }
    Withdraw();
    return true;
  }

 private:
  Status AwaitHolder(const std::string& path) const {
    const Descriptor held(
        ::openat(caller_.descriptor(), path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
    if (held.is_open() && ::flock(held.get(), LOCK_SH) == 0) return OkStatus();
    if (errno == ENOENT || errno == ESTALE) return OkStatus();
    return Status::FromErrno(errno, "waiting for " + Printable(options_.path));
  }

  // If this fails, the file goes a moment later, when the descriptor is closed.
  void Withdraw() { (void)caller_.RemoveLocked(path_, file_).has_value(); }

  const RegisterOptions& options_;
  const Console& console_;
  TransactionCaller caller_;
  v1::StepResult file_;
  std::string path_;   // It begins at the caller's directory.
  std::string shown_;  // It begins as the user has typed it.
};

Result<ExitCode> RunRegister(const RegisterOptions& options, const Console& console) {
  if (options.text.ends_with('\0')) {
    return Fail(ErrorCode::kInvalidArgument, "the file contents must come before --");
  }
  while (true) {
    FileRegistration registration(options, console);
    const Status registered = registration.Register();
    if (registered.code() == ErrorCode::kWouldBlock) {
      return ReportWithCode(ExitCode::kConditionFailed,
                            "another process has registered or locked " + Printable(options.path),
                            options.json, console);
    }
    RETURN_IF_ERROR(registered);
    if (options.command) return registration.RunCommand();
    if (registration.KeepUntilSignal()) return ExitCode::kOk;
  }
}

}  // namespace

void AddRegisterVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb =
      *app.add_subcommand("register", "Create an ephemeral file that exists while a command runs");
  verb.footer(
      "The command receives the path in CAIRN_REGISTRATION, and its exit code is returned.\n"
      "Without a command, the file exists until a signal arrives, and is recreated if it is lost.\n"
      "Exit code 9: the name is in use. 11: the file was lost and the command killed.");
  auto options = std::make_shared<RegisterOptions>();
  verb.add_option("file", options->path, "File on a Cairn mount")->required();
  verb.add_option("text", options->text, "File contents, up to 4 KiB")->required();
  AddTextOption(verb, "command", options->command, "The command and its arguments, after --");
  verb.add_flag("--sequential", options->sequential, "Append a sequence number to the name");
  verb.add_flag("--no-wait", options->no_wait, "Fail if another process has registered the name");
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunRegister(*options, console); };
  });
}

}  // namespace cairn
