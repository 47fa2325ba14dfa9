// The file `progress` of an unfinished copy (docs/formats/copy_state.md). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/copy/byte_ranges.h"

namespace cairn::copying {

struct Progress {
  struct PartialFile {
    std::string source;  // Identifies the version of the source.
    ByteRanges copied;
  };
  // Periods of the target's clock, in nanoseconds. The last one is open while a copy runs.
  std::vector<std::pair<int64_t, int64_t>> unsynced;
  std::map<std::string, PartialFile> partial_files;  // By temporary name.
};
std::string FormatProgress(const Progress& progress);
// After damage, every file counts as unsynced.
Progress ParseProgress(std::string_view text);

}  // namespace cairn::copying
