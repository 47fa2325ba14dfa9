// What `cairn` says about a command line that it cannot accept.
#pragma once

#include <CLI/CLI.hpp>
#include <string>

namespace cairn {

// Accepts a number above 0. Of anything else it says: "TEXT" is no `what`.
CLI::Validator NumberOf(const std::string& what);

// Accepts the number of a `thing`, and names the verb that lists them otherwise.
CLI::Validator ListedNumberOf(const std::string& thing, const std::string& listing_verb);

// Explains in one line why `app` threw `error`, with the nearest name for a mistyped verb or
// option.
std::string ExplainUsageError(const CLI::App& app, const CLI::ParseError& error);

}  // namespace cairn
