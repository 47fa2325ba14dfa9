#include "common/logging.h"

#include <spdlog/sinks/basic_file_sink.h>
#include <spdlog/sinks/ringbuffer_sink.h>
#include <spdlog/sinks/stdout_sinks.h>

#include <chrono>
#include <memory>

#include "common/syslog_sink.h"

namespace cairn {

namespace {
constexpr size_t kRecentLines = 2000;
constexpr size_t kRecentBytes = 2u << 20;

Result<spdlog::level::level_enum> ParseLevel(const std::string& name) {
  if (name == "trace") return spdlog::level::trace;
  if (name == "debug") return spdlog::level::debug;
  if (name == "info") return spdlog::level::info;
  if (name == "warn") return spdlog::level::warn;
  if (name == "error") return spdlog::level::err;
  return Fail(ErrorCode::kInvalidArgument,
              "unknown log level '{}': expected one of trace, debug, info, warn, error", name);
}

Result<spdlog::sink_ptr> OpenSink(const LogOptions& options) {
  const std::string& file = options.file;
  if (file.empty() && !options.syslog.empty()) return MakeSyslogSink(options.syslog);
  if (file.empty()) return std::make_shared<spdlog::sinks::stderr_sink_mt>();
  try {
    return std::make_shared<spdlog::sinks::basic_file_sink_mt>(file);
  } catch (const spdlog::spdlog_ex& error) {
    return Fail(ErrorCode::kIoError, "log file {}: {}", file, error.what());
  }
}
}  // namespace

Status InitLogging(const LogOptions& options) {
  ASSIGN_OR_RETURN(const spdlog::level::level_enum level, ParseLevel(options.level));
  ASSIGN_OR_RETURN(spdlog::sink_ptr sink, OpenSink(options));
  auto logger = std::make_shared<spdlog::logger>(options.name, std::move(sink));
  logger->sinks().push_back(std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(kRecentLines));
  logger->set_level(level);
  logger->set_pattern("%Y-%m-%dT%H:%M:%S.%fZ %l %n %v", spdlog::pattern_time_type::utc);
  logger->flush_on(spdlog::level::trace);  // A thread that flushes would wake an idle process.
  spdlog::set_default_logger(std::move(logger));
  return OkStatus();
}

Status SetLogLevel(const std::string& level) {
  ASSIGN_OR_RETURN(const spdlog::level::level_enum parsed, ParseLevel(level));
  spdlog::default_logger_raw()->set_level(parsed);
  return OkStatus();
}

std::string RecentLog() {
  std::string text;
  for (const spdlog::sink_ptr& sink : spdlog::default_logger_raw()->sinks()) {
    auto* ring = dynamic_cast<spdlog::sinks::ringbuffer_sink_mt*>(sink.get());
    if (ring == nullptr) continue;
    for (const std::string& line : ring->last_formatted()) text += line;
  }
  return text.size() > kRecentBytes ? text.substr(text.size() - kRecentBytes) : text;
}

}  // namespace cairn
