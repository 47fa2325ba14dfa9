// `cairn manual DIRECTORY` writes one man page for each verb.
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "cli/command_tree.h"
#include "cli/examples.h"
#include "cli/verb.h"

namespace cairn {
namespace {

constexpr char kMainPageSections[] = R"(.SH FINDING THE CLUSTER
Commands use the first of these that is set:
\fB\-\-dir\fR, \fB\-\-cluster\fR, \fB$CAIRN_CLUSTER\fR,
\fI/etc/cairn/client.toml\fR, the dev cluster in \fI$XDG_STATE_HOME/cairn/dev\fR.
.SH JSON
With \fB\-\-json\fR a command prints JSON; 64-bit integers are strings.
A command that fails before producing output prints an object with the keys
\fBerror\fR and \fBexit_code\fR, and the same message on standard error.
.SH EXIT STATUS
.TP
0
Success.
.TP
1
General failure.
.TP
2
Usage error.
.TP
3
The specified object does not exist.
.TP
4
Permission denied.
.TP
5
The cluster is unreachable.
.TP
6
Refused, because data would be at risk.
.TP
7
Partial success, or corruption was found.
.TP
8
The requested changes are no longer retained.
.TP
9
A precondition failed, and nothing was changed.
.TP
10
The outcome of a transaction is unknown.
.TP
11
A lock was lost while its command ran.
.TP
130
Interrupted.
.SH SEE ALSO
.BR cairn\-metaserver (8),
.BR cairn\-chunkserver (8),
.BR mount.cairn (8)
)";

// Escapes text so that roff takes none of it for a request and options can be pasted.
std::string ManText(const std::string& text) {
  return (text.starts_with('.') ? "\\&" : "") +
         absl::StrReplaceAll(
             text,
             {{"\\", "\\e"}, {"-", "\\-"}, {"'", "\\(aq"}, {"~", "\\(ti"}, {"\n.", "\n\\&."}});
}

std::string ManSentence(const std::string& text) {
  return ManText(text) + (text.ends_with('.') ? "\n" : ".\n");
}

std::string ManOption(const CommandOption& option) {
  return "\\fB" + ManText(absl::StrJoin(option.names, ", ")) + "\\fR" +
         (option.value.empty() ? "" : " \\fI" + ManText(option.value) + "\\fR");
}

std::string ManSynopsis(const CommandNode& command) {
  std::string text = ".SH SYNOPSIS\n.B " + ManText(command.Path(" ")) + "\n";
  if (!command.verbs.empty()) text += "\\fICOMMAND\\fR\n";
  for (const CommandArgument& argument : command.arguments) {
    const std::string name = "\\fI" + ManText(argument.name) + "\\fR";
    text += argument.required ? name + "\n" : "[" + name + "]\n";
  }
  for (const CommandOption& option : command.options) {
    if (option.required) text += ManOption(option) + "\n";
  }
  return text + "[\\fIOPTION\\fR]...\n";
}

std::string ManLists(const CommandNode& command) {
  std::string text = command.verbs.empty() ? "" : ".SH COMMANDS\n";
  for (const CommandNode& verb : command.verbs) {
    text += fmt::format(".TP\n.B {}\n{}See\n.BR {} (1).\n", ManText(verb.name()),
                        ManSentence(verb.description), ManText(verb.Path("-")));
  }
  if (!command.arguments.empty()) text += ".SH ARGUMENTS\n";
  for (const CommandArgument& argument : command.arguments) {
    text += ".TP\n.I " + ManText(argument.name) + "\n" + ManSentence(argument.description);
  }
  text += ".SH OPTIONS\n";
  for (const CommandOption& option : command.options) {
    text += ".TP\n" + ManOption(option) + "\n" + ManSentence(option.description);
  }
  return text;
}

std::string ManExamples(const CommandNode& command) {
  const std::string lines = absl::StrJoin(ExamplesOf(command.Path(" ")), "\n");
  return ".SH EXAMPLES\n.EX\n" + ManText(lines) + "\n.EE\n";
}

// The page carries no date, so that two builds of one source are equal.
std::string ManPageOf(const CommandNode& command) {
  const std::string name = ManText(command.Path("-"));
  std::string page = fmt::format(".TH {} 1 \"\" \"Cairn {}\" \"Cairn Manual\"\n.nh\n.ad l\n",
                                 absl::AsciiStrToUpper(name), CAIRN_VERSION);
  page += fmt::format(".SH NAME\n{} \\- {}\n", name, ManText(command.description));
  page += ManSynopsis(command) + ".SH DESCRIPTION\n" + ManSentence(command.description);
  if (!command.footer.empty()) page += ".PP\n" + ManSentence(command.footer);
  for (const std::string& alias : command.aliases) {
    page += fmt::format(".PP\n\\fB{}\\fR is an alias for this command.\n", ManText(alias));
  }
  page += ManLists(command) + ManExamples(command);
  return page + (command.words.size() == 1 ? kMainPageSections : ".SH SEE ALSO\n.BR cairn (1)\n");
}

struct ManualOptions {
  std::string directory;
  bool json = false;
};

Result<ExitCode> WriteManual(const CommandNode& root, const ManualOptions& options,
                             const Console& console) {
  std::error_code error;
  std::filesystem::create_directories(options.directory, error);
  if (error) return Fail(ErrorCode::kIoError, "{}: {}", options.directory, error.message());
  std::vector<std::string> pages;
  for (const CommandNode* command : AllCommands(root)) {
    const std::string path = options.directory + "/" + command->Path("-") + ".1";
    std::ofstream file(path);
    file << ManPageOf(*command) << std::flush;
    if (!file)
      return Fail(ErrorCode::kIoError, "{}: {}", path, std::generic_category().message(errno));
    pages.push_back(path);
  }
  if (options.json) {
    PrintJson({{"pages", pages}}, console);
  } else {
    console.out << fmt::format("{} pages in {}\n", pages.size(), options.directory);
  }
  return ExitCode::kOk;
}

}  // namespace

void AddManualVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("manual", "Generate man pages for all commands");
  auto options = std::make_shared<ManualOptions>();
  verb.add_option("directory", options->directory, "Output directory")->required();
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&app, &chosen, options] {
    chosen = [&app, options](const Console& console) {
      return WriteManual(DescribeCommand(app), *options, console);
    };
  });
}

}  // namespace cairn
