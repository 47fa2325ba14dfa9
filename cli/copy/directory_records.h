// The file in which SourceDirectories keeps its records (docs/formats/copy_state.md). Pure.
#pragma once

#include <array>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "absl/container/flat_hash_map.h"

namespace cairn::copying {

// The hash of a path, and the number of its source directory.
using DirectoryRecord = std::array<uint64_t, 2>;
using DirectoryRecords = absl::flat_hash_map<uint64_t, uint64_t>;

// The last record of a path counts. A torn one at the end is ignored.
inline DirectoryRecords ParseDirectoryRecords(std::string_view bytes) {
  DirectoryRecords records;
  DirectoryRecord record{};
  for (; bytes.size() >= sizeof(record); bytes.remove_prefix(sizeof(record))) {
    std::memcpy(record.data(), bytes.data(), sizeof(record));
    records[record[0]] = record[1];
  }
  return records;
}

}  // namespace cairn::copying
