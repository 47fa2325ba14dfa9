// `cairn completion SHELL` prints a script that completes verbs and options. Each script follows
// the words typed so far down the tree of verbs. Arguments and values complete as file names.
#include <nlohmann/json.hpp>

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "cli/command_tree.h"
#include "cli/verb.h"

namespace cairn {
namespace {

constexpr char kBashScript[] = R"sh(# Completion of cairn for bash.
_cairn() {
  local at=cairn word verbs options typed=${COMP_WORDS[COMP_CWORD]}
  for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    case $at/$word in
@STEPS@    esac
  done
  case $at in
@CHOICES@  esac
  [[ $typed != -* ]] || verbs=$options
  mapfile -t COMPREPLY < <(compgen -W "$verbs" -- "$typed")
}
complete -o default -F _cairn cairn
)sh";

constexpr char kZshScript[] = R"sh(#compdef cairn
_cairn() {
  local at=cairn word
  local -a verbs flags
  for word in "${(@)words[2,CURRENT-1]}"; do
    case $at/$word in
@STEPS@    esac
  done
  case $at in
@CHOICES@  esac
  if [[ $words[CURRENT] == -* ]]; then
    _describe option flags
  elif (( $#verbs )); then
    _describe command verbs
  else
    _files
  fi
}
if [[ $funcstack[1] == _cairn ]]; then _cairn "$@"; else compdef _cairn cairn; fi
)sh";

constexpr char kFishScript[] = R"sh(# Completion of cairn for fish.
function __cairn_is_at
  set -l at cairn
  for word in (commandline -opc)[2..]
    switch $at/$word
@STEPS@    end
  end
  test $at = $argv[1]
end
@CHOICES@)sh";

// Returns the patterns that lead from `parent` to `verb`: by its name and by each alias.
std::string PatternsOf(const CommandNode& parent, const CommandNode& verb, const char* separator) {
  std::string patterns = verb.Path("/");
  for (const std::string& alias : verb.aliases) {
    patterns += fmt::format("{}{}/{}", separator, parent.Path("/"), alias);
  }
  return patterns;
}

std::string BourneStep(const CommandNode& parent, const CommandNode& verb) {
  return fmt::format("      {}) at={} ;;\n", PatternsOf(parent, verb, "|"), verb.Path("/"));
}

std::string FishStep(const CommandNode& parent, const CommandNode& verb) {
  return fmt::format("      case {}; set at {}\n", PatternsOf(parent, verb, " "), verb.Path("/"));
}

// All three shells read this form alike.
std::string ShellQuoted(const std::string& text) {
  return "'" + absl::StrReplaceAll(text, {{"'", R"('\'')"}, {"\\", R"('\\')"}}) + "'";
}

std::string BashChoices(const CommandNode& command) {
  std::string verbs;
  std::string options;
  for (const CommandNode& verb : command.verbs) verbs += " " + verb.name();
  for (const CommandOption& option : command.options) {
    options += " " + absl::StrJoin(option.names, " ");
  }
  return fmt::format("    {}) verbs='{}' options='{}' ;;\n", command.Path("/"), verbs, options);
}

std::string ZshChoices(const CommandNode& command) {
  const auto item = [](const std::string& name, const std::string& description) {
    return "\n      " + ShellQuoted(name + ":" + description);
  };
  std::string verbs;
  std::string flags;
  for (const CommandNode& verb : command.verbs) verbs += item(verb.name(), verb.description);
  for (const CommandOption& option : command.options) {
    for (const std::string& name : option.names) flags += item(name, option.description);
  }
  return fmt::format("    {}) verbs=({}) flags=({}) ;;\n", command.Path("/"), verbs, flags);
}

std::string FishChoices(const CommandNode& command) {
  const std::string start = "complete -c cairn -n '__cairn_is_at " + command.Path("/") + "'";
  std::string lines;
  for (const CommandNode& verb : command.verbs) {
    lines += fmt::format("{} -f -a {} -d {}\n", start, verb.name(), ShellQuoted(verb.description));
  }
  for (const CommandOption& option : command.options) {
    lines += start;
    for (const std::string& name : option.names) {
      lines += name.starts_with("--") ? " -l " + name.substr(2) : " -s " + name.substr(1);
    }
    lines += (option.value.empty() ? " -d " : " -r -d ") + ShellQuoted(option.description) + "\n";
  }
  return lines;
}

struct ShellDialect {
  const char* script;
  std::string (*step)(const CommandNode& parent, const CommandNode& verb);
  std::string (*choices)(const CommandNode& command);
};

Result<ShellDialect> DialectOf(const std::string& shell) {
  if (shell == "bash") return ShellDialect{kBashScript, BourneStep, BashChoices};
  if (shell == "zsh") return ShellDialect{kZshScript, BourneStep, ZshChoices};
  if (shell == "fish") return ShellDialect{kFishScript, FishStep, FishChoices};
  return Fail(ErrorCode::kInvalidArgument, "unsupported shell \"{}\"; specify bash, zsh or fish",
              shell);
}

struct CompletionOptions {
  std::string shell;
  bool json = false;
};

Result<ExitCode> PrintCompletion(const CommandNode& root, const CompletionOptions& options,
                                 const Console& console) {
  ASSIGN_OR_RETURN(const ShellDialect dialect, DialectOf(options.shell));
  std::string steps;
  std::string choices;
  for (const CommandNode* command : AllCommands(root)) {
    for (const CommandNode& verb : command->verbs) steps += dialect.step(*command, verb);
    choices += dialect.choices(*command);
  }
  const std::string script =
      absl::StrReplaceAll(dialect.script, {{"@STEPS@", steps}, {"@CHOICES@", choices}});
  if (options.json) {
    PrintJson({{"script", script}}, console);
  } else {
    console.out << script;
  }
  return ExitCode::kOk;
}

}  // namespace

void AddCompletionVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("completion", "Print a shell completion script");
  auto options = std::make_shared<CompletionOptions>();
  verb.add_option("shell", options->shell, "bash, zsh or fish")->required();
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&app, &chosen, options] {
    chosen = [&app, options](const Console& console) {
      return PrintCompletion(DescribeCommand(app), *options, console);
    };
  });
}

}  // namespace cairn
