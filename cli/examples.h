// The example command lines in help texts and man pages.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace cairn {

// Returns every example, as typed in a shell.
std::span<const std::string_view> AllExamples();

// Returns the first three examples that run `command` ("cairn server") or one of its subcommands.
std::vector<std::string> ExamplesOf(const std::string& command);

}  // namespace cairn
