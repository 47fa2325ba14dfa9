// The option of the verbs that found a cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cli/trash/trash_text.h"
#include "cli/verb.h"

namespace cairn {

// `seconds` must outlive the verb.
inline void AddTrashOption(CLI::App& verb, std::optional<uint32_t>& seconds) {
  const auto check = [](const std::string& text) {
    const Result<uint32_t> parsed = ParseTrashRetention(text);
    return parsed ? std::string() : std::string(parsed.error().message());
  };
  const auto take = [&seconds](const std::string& text) {
    seconds = ParseTrashRetention(text).value_or(0);
  };
  verb.add_option_function<std::string>("--trash", take,
                                        "Trash retention of a new cluster: 7d, off (default 1d)")
      ->check(check)
      ->envname("CAIRN_TRASH")
      ->type_name("TIME");
}

}  // namespace cairn
