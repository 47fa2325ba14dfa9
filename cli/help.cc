#include "cli/help.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "cli/examples.h"

namespace cairn {
namespace {

constexpr size_t kHelpColumns = 100;
constexpr size_t kDescriptionColumn = 28;

struct VerbGroup {
  std::string title;
  std::vector<std::string> verbs;
};

std::vector<VerbGroup> VerbGroups() {
  return {{"Cluster setup", {"dev", "config", "tls", "cluster", "upgrade"}},
          {"Mounts and exports", {"mount", "umount", "sync", "resume", "export", "session"}},
          {"Monitoring", {"status", "health", "events", "top", "df"}},
          {"Files, quotas and replication",
           {"du", "quota", "watch", "feed", "where", "copies", "layout", "pool"}},
          {"Snapshots and recovery", {"snapshot", "clone", "job", "trash"}},
          {"Imports and backups", {"copy", "mirror"}},
          {"Coordination", {"get", "put", "txn", "lock", "register", "queue", "freeze", "thaw"}},
          {"Servers and disks", {"server", "disk", "meta"}},
          {"Integrity and repair", {"repair", "scrub", "fsck"}},
          {"Troubleshooting", {"doctor", "stats", "log", "bench", "debug"}}};
}

std::string HelpRow(const std::string& name, const std::string& description) {
  std::string head = "  " + name;
  std::string lines;
  if (head.size() >= kDescriptionColumn) lines = std::exchange(head, "") + "\n";
  head.resize(kDescriptionColumn, ' ');
  return lines + WrapHelp(head, description, kDescriptionColumn);
}

std::string HelpSection(const std::string& title, const std::string& rows) {
  return rows.empty() ? "" : "\n" + title + ":\n" + rows;
}

std::string OptionWithValue(const CommandOption& option) {
  return absl::StrJoin(option.names, ",") + (option.value.empty() ? "" : " " + option.value);
}

std::string UsageLine(const CommandNode& command) {
  std::string line = "Usage: " + command.Path(" ") + (command.verbs.empty() ? "" : " COMMAND");
  for (const CommandArgument& argument : command.arguments) {
    line += argument.required ? " " + argument.name : " [" + argument.name + "]";
  }
  for (const CommandOption& option : command.options) {
    if (option.required) line += " " + OptionWithValue(option);
  }
  return line + " [OPTION]...\n";
}

// A verb that no group names is listed after the groups.
std::string VerbSections(const CommandNode& command) {
  const bool is_root = command.words.size() == 1;
  std::vector<CommandNode> left = command.verbs;
  std::string sections;
  for (const VerbGroup& group : is_root ? VerbGroups() : std::vector<VerbGroup>()) {
    std::string rows;
    for (const std::string& name : group.verbs) {
      const auto verb = std::find_if(left.begin(), left.end(),
                                     [&](const CommandNode& each) { return each.name() == name; });
      if (verb == left.end()) continue;
      rows += HelpRow(name, verb->description);
      left.erase(verb);
    }
    sections += HelpSection(group.title, rows);
  }
  std::string rows;
  for (const CommandNode& verb : left) rows += HelpRow(verb.name(), verb.description);
  return sections + HelpSection(is_root ? "Other commands" : "Commands", rows);
}

}  // namespace

std::string WrapHelp(std::string line, const std::string& text, size_t indent) {
  std::string lines;
  const std::vector<std::string> words = absl::StrSplit(text, ' ');
  for (const std::string& word : words) {
    if (line.size() > indent && line.size() + 1 + word.size() > kHelpColumns) {
      lines += std::exchange(line, std::string(indent, ' ')) + "\n";
    }
    line += (line.size() > indent ? " " : "") + word;
  }
  return lines + line + "\n";
}

std::string HelpText(const CommandNode& command) {
  std::string text = WrapHelp("", command.description, 0) + UsageLine(command);
  for (const std::string& alias : command.aliases) {
    text += fmt::format("'{}' is an alias for '{}'.\n", alias, command.name());
  }
  std::string arguments;
  for (const CommandArgument& argument : command.arguments) {
    arguments += HelpRow(argument.name, argument.description);
  }
  std::string options;
  for (const CommandOption& option : command.options) {
    options += HelpRow(OptionWithValue(option), option.description);
  }
  text += VerbSections(command) + HelpSection("Arguments", arguments);
  text += HelpSection("Options", options);
  std::string examples;
  for (const std::string& line : ExamplesOf(command.Path(" "))) examples += "  $ " + line + "\n";
  text += HelpSection("Examples", examples);
  if (command.footer.empty()) return text;
  text += "\n";
  const std::vector<std::string> lines = absl::StrSplit(command.footer, '\n');
  for (const std::string& line : lines) text += WrapHelp("", line, 0);
  return text;
}

}  // namespace cairn
