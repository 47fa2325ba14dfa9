#include "cli/command_tree.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"

namespace cairn {
namespace {

std::string DescriptionWithDefault(const CLI::Option& option) {
  std::string text = option.get_description();
  if (!option.get_default_str().empty()) text += " (default " + option.get_default_str() + ")";
  for (const CLI::Option* needed : option.get_needs()) text += "; needs " + needed->get_name();
  return text;
}

// An option of one name takes the same kind of value in every verb.
std::string NameOfValue(const std::string& option, bool is_number) {
  if (is_number) {
    const bool is_time = option == "--timeout" || option == "--every" || option == "--seconds";
    return is_time ? "SECONDS" : "NUMBER";
  }
  if (option.ends_with("-dir") || option == "--mount" || option == "--path" ||
      option == "--local" || option == "--out") {
    return "DIRECTORY";
  }
  if (option == "--for" || option == "--every") return "DURATION";
  if (option == "--cluster" || option == "--meta" || option == "--metaservers") return "HOSTS";
  if (option == "--grpc") return "HOST[:PORT]";
  if (option == "--chunk-size") return "SIZE";
  if (option == "-o") return "OPTIONS";
  return option == "--file" ? "FILE" : "VALUE";
}

// CLI11 names a value by its type, followed by a colon and its checks.
std::string PlaceholderOf(const CLI::Option& option) {
  if (option.get_expected_min() == 0) return "";
  std::string type = option.get_type_name().substr(0, option.get_type_name().find(':'));
  const bool is_number = type == "INT" || type == "UINT";
  if (!is_number && type != "TEXT" && !type.empty()) return type;
  return NameOfValue(option.get_name(), is_number);
}

CommandOption DescribeOption(const CLI::Option& option) {
  std::vector<std::string> names;
  for (const std::string& name : option.get_snames()) names.push_back("-" + name);
  for (const std::string& name : option.get_lnames()) names.push_back("--" + name);
  return {names, PlaceholderOf(option), DescriptionWithDefault(option), option.get_required()};
}

}  // namespace

std::string CommandNode::Path(const char* separator) const {
  return absl::StrJoin(words, separator);
}

CommandNode DescribeCommand(const CLI::App& app) {
  CommandNode command;
  for (const CLI::App* above = &app; above != nullptr; above = above->get_parent()) {
    command.words.insert(command.words.begin(), above->get_name());
  }
  command.aliases = app.get_aliases();
  command.description = app.get_description();
  command.footer = app.get_footer();
  for (const CLI::Option* option : app.get_options()) {
    if (option->nonpositional()) {
      command.options.push_back(DescribeOption(*option));
    } else {
      command.arguments.push_back({absl::AsciiStrToUpper(option->get_single_name()),
                                   DescriptionWithDefault(*option), option->get_required()});
    }
  }
  for (const CLI::App* verb : app.get_subcommands({})) {
    command.verbs.push_back(DescribeCommand(*verb));
  }
  return command;
}

std::vector<const CommandNode*> AllCommands(const CommandNode& root) {
  std::vector<const CommandNode*> all = {&root};
  for (const CommandNode& verb : root.verbs) {
    const std::vector<const CommandNode*> below = AllCommands(verb);
    all.insert(all.end(), below.begin(), below.end());
  }
  return all;
}

}  // namespace cairn
