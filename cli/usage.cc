#include "cli/usage.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "cli/command_tree.h"
#include "common/printable.h"
#include "common/units.h"

namespace cairn {
namespace {

// Counts insertions, removals, replacements and swaps of neighbours (optimal string alignment).
size_t EditDistance(const std::string& a, const std::string& b) {
  std::vector<std::vector<size_t>> cost(a.size() + 1, std::vector<size_t>(b.size() + 1));
  for (size_t i = 0; i <= a.size(); ++i) cost[i][0] = i;
  for (size_t j = 0; j <= b.size(); ++j) cost[0][j] = j;
  for (size_t i = 1; i <= a.size(); ++i) {
    for (size_t j = 1; j <= b.size(); ++j) {
      const size_t replace = cost[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      cost[i][j] = std::min({replace, cost[i - 1][j] + 1, cost[i][j - 1] + 1});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
        cost[i][j] = std::min(cost[i][j], cost[i - 2][j - 2] + 1);
      }
    }
  }
  return cost[a.size()][b.size()];
}

// Returns the name that `typed` was probably meant to be, or an empty one.
std::string NearestName(const std::string& typed, const std::vector<std::string>& names) {
  std::string nearest;
  size_t too_far = typed.size() > 4 ? 3 : 2;
  for (const std::string& name : names) {
    const bool abbreviated = typed.size() >= 3 && name.starts_with(typed);
    const size_t distance = abbreviated ? 1 : EditDistance(name, typed);
    if (distance >= too_far) continue;
    too_far = distance;
    nearest = name;
  }
  return nearest;
}

std::vector<std::string> VerbNames(const CommandNode& command) {
  std::vector<std::string> names;
  names.reserve(command.verbs.size());
  for (const CommandNode& verb : command.verbs) names.push_back(verb.name());
  return names;
}

std::string ExplainUnknown(const char* kind, const std::string& typed, const std::string& meant,
                           const CommandNode& command) {
  const std::string advice = meant.empty() ? "'" + command.Path(" ") + " --help' lists them"
                                           : "did you mean \"" + meant + "\"?";
  return fmt::format("unknown {} \"{}\"; {}", kind, Printable(typed), advice);
}

std::string ExplainUnknownVerb(const CommandNode& command, const std::string& typed) {
  // Other systems use this word.
  if (typed == "log") return ExplainUnknown("command", typed, "cairn events", command);
  // The word may be right and lack its group, as in `cairn drain`.
  for (const CommandNode* below : AllCommands(command)) {
    if (below == &command || below->name() != typed) continue;
    return ExplainUnknown("command", typed, below->Path(" "), command);
  }
  return ExplainUnknown("command", typed, NearestName(typed, VerbNames(command)), command);
}

std::string ExplainUnknownOption(const CommandNode& command, const std::string& word) {
  const std::string typed = word.substr(0, word.find('='));
  std::vector<std::string> names;
  for (const CommandOption& option : command.options) {
    if (option.names.back().starts_with("--")) names.push_back(option.names.back());
  }
  return ExplainUnknown("option", typed, NearestName(typed, names), command);
}

bool LooksLikeOption(const std::string& word) {
  return word.starts_with('-') && word != "--";
}

}  // namespace

CLI::Validator NumberOf(const std::string& what) {
  return {[what](const std::string& text) {
            return CLI::PositiveNumber(text).empty()
                       ? ""
                       : fmt::format("invalid value '{}': expected a {}", Printable(text), what);
          },
          ""};
}

CLI::Validator ListedNumberOf(const std::string& thing, const std::string& listing_verb) {
  return NumberOf(fmt::format("valid {} number; see 'cairn {}'", thing, listing_verb));
}

CLI::Validator DurationAsNumber(std::chrono::seconds unit) {
  const auto convert = [unit](std::string& text) -> std::string {
    if (CLI::TypeValidator<int64_t>()(text).empty()) return "";
    const Result<std::chrono::seconds> time = ParseDuration(text);
    if (!time) return std::string(time.error().message());
    if (time->count() % unit.count() != 0) {
      return "must be a multiple of " + DurationInWords(static_cast<uint64_t>(unit.count()));
    }
    text = std::to_string(*time / unit);
    return "";
  };
  return {convert, ""};
}

Status NameRefusedCommand(const CLI::App& app, const Status& failure) {
  constexpr std::string_view kRefusal = "may not call ";
  std::string text(failure.message());
  const size_t start = text.find(kRefusal);
  if (start == std::string::npos) return failure;
  const CLI::App* command = &app;
  while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
  const size_t end = text.find_first_of("; ", start + kRefusal.size());
  text.replace(start, end - start, "may not run '" + DescribeCommand(*command).Path(" ") + "'");
  return Status(failure.code(), text);
}

std::string ExplainUsageError(const CLI::App& app, const CLI::ParseError& error) {
  const std::vector<std::string> unknown = app.remaining();
  const std::vector<CLI::App*> chosen = app.get_subcommands();
  // An unknown option's value is taken as an argument, which leaves the last words to the parent.
  if (!chosen.empty() &&
      (unknown.empty() ||
       std::ranges::any_of(chosen.front()->remaining(/*recurse=*/true), LooksLikeOption))) {
    return ExplainUsageError(*chosen.front(), error);
  }

  const CommandNode command = DescribeCommand(app);
  if (!command.verbs.empty()) {
    if (!unknown.empty() && !unknown[0].starts_with('-')) {
      return ExplainUnknownVerb(command, unknown[0]);
    }
    return fmt::format("'{}' requires a command: {}", command.Path(" "),
                       fmt::join(VerbNames(command), ", "));
  }
  for (const std::string& word : unknown) {
    if (LooksLikeOption(word)) return ExplainUnknownOption(command, word);
  }
  return error.what();
}

}  // namespace cairn
