// What `cairn --help` and `cairn VERB --help` print.
#pragma once

#include <string>

#include "cli/command_tree.h"

namespace cairn {

// Describes the usage, the verbs, the arguments and the options of `command`, in lines of at most
// 100 columns. The verbs of `cairn` itself are listed in groups, by what they are for.
std::string HelpText(const CommandNode& command);

// Appends the words of `text` to `line`, and breaks lines at 100 columns. The lines that follow
// begin with `indent` blanks.
std::string WrapHelp(std::string line, const std::string& text, size_t indent);

}  // namespace cairn
