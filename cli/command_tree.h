// The verbs and options of `cairn` as plain data. Help, man pages and shell completion are written
// from it, so they cannot differ from what the parser accepts.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace cairn {

struct CommandOption {
  std::vector<std::string> names;  // With their dashes: "-l", "--lazy".
  std::string value;               // The placeholder of its value; empty for a flag.
  std::string description;
  bool required = false;
};

struct CommandArgument {
  std::string name;  // In capitals.
  std::string description;
  bool required = false;
};

struct CommandNode {
  std::vector<std::string> words;    // "cairn", "server", "ls".
  std::vector<std::string> aliases;  // Other names for the last word.
  std::string description;
  std::string footer;
  std::vector<CommandArgument> arguments;
  std::vector<CommandOption> options;
  std::vector<CommandNode> verbs;

  const std::string& name() const { return words.back(); }
  std::string Path(const char* separator) const;
};

// Describes `app` and every verb below it.
CommandNode DescribeCommand(const CLI::App& app);

// Lists `root` and all that is below it, parents first. The pointers point into `root`.
std::vector<const CommandNode*> AllCommands(const CommandNode& root);

}  // namespace cairn
