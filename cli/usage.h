// What `cairn` says about a command line that it cannot accept.
#pragma once

#include <CLI/CLI.hpp>
#include <chrono>
#include <string>

#include "common/status.h"

namespace cairn {

// Accepts a number above 0. Of anything else it says: "TEXT" is no `what`.
CLI::Validator NumberOf(const std::string& what);

// Accepts the number of a `thing`, and names the verb that lists them otherwise.
CLI::Validator ListedNumberOf(const std::string& thing, const std::string& listing_verb);

// A transform for an integer option that counts `unit`s, so that it also accepts durations.
CLI::Validator DurationAsNumber(std::chrono::seconds unit = std::chrono::seconds(1));

// Replaces the RPC method in a server's permission error with the command that `app` has parsed.
Status NameRefusedCommand(const CLI::App& app, const Status& failure);

// Explains in one line why `app` threw `error`, with the nearest name for a mistyped verb or
// option.
std::string ExplainUsageError(const CLI::App& app, const CLI::ParseError& error);

}  // namespace cairn
