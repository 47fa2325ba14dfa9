// Runs the command of `cairn watch --exec` (docs/operations/watch.md).
#pragma once

#include <string>

#include "cairn/v1/files.pb.h"
#include "common/status.h"

namespace cairn {

// Runs `command` in /bin/sh, and fails unless it exits with 0. The path is $1. Unless the
// command passes it on by itself, it is also added as the last argument of the final command, but
// never where it would be taken as the program.
Status RunForChange(const std::string& command, const v1::Change& change);

}  // namespace cairn
