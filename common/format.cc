#include "common/format.h"

namespace cairn::internal {

fmt::appender FormatNumber(const fmt::formatter<uint64_t>& formatter, uint64_t number,
                           fmt::format_context& context) {
  return formatter.format(number, context);
}

fmt::appender FormatText(const fmt::formatter<fmt::string_view>& formatter, std::string_view text,
                         fmt::format_context& context) {
  return formatter.format(fmt::string_view(text), context);
}

}  // namespace cairn::internal
