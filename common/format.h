// The formatters of our own types call these. They are not inline, because fmt's code for numbers
// and strings would be compiled into every source that formats an id or a status.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string_view>

namespace cairn::internal {

fmt::appender FormatNumber(const fmt::formatter<uint64_t>& formatter, uint64_t number,
                           fmt::format_context& context);
fmt::appender FormatText(const fmt::formatter<fmt::string_view>& formatter, std::string_view text,
                         fmt::format_context& context);

}  // namespace cairn::internal
