// Runs a command on several paths.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cli/output/output.h"

namespace cairn {

// Calls `run` with `path` as it is, and then with `path` set to each of `more`. Like du(1), it
// reports a failure and continues. Returns the first exit code that is not 0.
inline Result<ExitCode> RunOnEachPath(std::string& path, std::vector<std::string> more, bool json,
                                      const Console& console,
                                      const std::function<Result<ExitCode>()>& run) {
  if (more.empty()) return run();
  more.insert(more.begin(), path);
  ExitCode first = ExitCode::kOk;
  for (const std::string& next : more) {
    path = next;
    const Result<ExitCode> result = run();
    const ExitCode code = result ? *result : ExitCodeOf(result.error());
    if (first == ExitCode::kOk) first = code;
    if (result) continue;
    std::string cause(result.error().message());
    if (!cause.starts_with(path)) cause.insert(0, path + ": ");
    PrintFailure(Status(result.error().code(), cause), code, json, console);
  }
  return first;
}

}  // namespace cairn
