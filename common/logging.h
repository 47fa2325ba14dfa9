// Logs: an event in plain words, then key=value. error = a person must act; warn = something was
// lost or retried; info = what an operator would draw on a timeline; debug = for the developer.
//   LOG_INFO("member removed pg={} server={} silent_ms={}", pg, server, silent);
#pragma once

#include <spdlog/spdlog.h>

#include <string>

#include "common/status.h"

namespace cairn {

struct LogOptions {
  std::string name{};         // the process, printed on each line: "chunkserver-2"
  std::string file{};         // empty: stderr
  std::string level = "info"; // trace, debug, info, warn, error
  std::string syslog{};       // Without a file, lines go to this socket instead of stderr.
};

// Call once, before threads start and after a fork: a thread flushes each second.
// kInvalidArgument: unknown level; kIoError: the file cannot be opened.
Status InitLogging(const LogOptions& options);
// Changes the level of the running process. kInvalidArgument: unknown level.
Status SetLogLevel(const std::string& level);
// Returns the last lines that were logged since InitLogging(), at most 2000 and 2 MiB.
std::string RecentLog();

namespace internal {
// spdlog's own templates would compile all of fmt into every source that logs.
template <typename... Args>
void Log(spdlog::level::level_enum level, fmt::format_string<Args...> format, Args&&... args) {
  spdlog::logger& logger = *spdlog::default_logger_raw();
  if (!logger.should_log(level)) return;
  logger.log(level, spdlog::string_view_t(fmt::format(format, std::forward<Args>(args)...)));
}
}  // namespace internal

}  // namespace cairn

#define LOG_DEBUG(...) ::cairn::internal::Log(::spdlog::level::debug, __VA_ARGS__)
#define LOG_INFO(...) ::cairn::internal::Log(::spdlog::level::info, __VA_ARGS__)
#define LOG_WARN(...) ::cairn::internal::Log(::spdlog::level::warn, __VA_ARGS__)
#define LOG_ERROR(...) ::cairn::internal::Log(::spdlog::level::err, __VA_ARGS__)
