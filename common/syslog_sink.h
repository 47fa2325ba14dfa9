// Sends log lines to the journal or a syslog daemon, which listen on the same socket.
#pragma once

#include <spdlog/common.h>

#include <string>

#include "common/status.h"

namespace cairn {

inline constexpr char kSyslogSocket[] = "/dev/log";

// The sink uses the facility `daemon`. Unlike syslog(3) it does not stop its caller when the daemon
// hangs: it waits briefly, and then drops lines until the daemon takes one again.
Result<spdlog::sink_ptr> MakeSyslogSink(const std::string& socket_path);

}  // namespace cairn
