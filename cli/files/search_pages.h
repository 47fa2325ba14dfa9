// Has the leader search for files that lack copies, and prints them as they arrive.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/connection/admin_client.h"
#include "cli/output/output.h"
#include "common/ids.h"

namespace cairn {

struct FileQuery {
  uint64_t top = kRootInode.value;
  std::vector<uint32_t> without_disks{};
  // The search ends after the page during which this time has passed.
  std::optional<Duration> patience{};
  // If it is set, the leader lists every file, and this gets each page.
  std::function<void(const v1::SearchFilesResponse&)> on_page{};
};

// Returns where the search has ended; its stack is not empty if the patience ran out.
// kUnimplemented: the leader is too old. kCancelled: Ctrl-C.
Result<v1::FileSearch> RunFileSearch(AdminClient& client, const FileQuery& query, bool json,
                                     const Console& console);

// Prints a table, or one JSON document, of any length without keeping its rows.
class ShortFileList {
 public:
  // `prefix` is put before each path. REQUIRES: `console` outlives it.
  ShortFileList(const Console& console, bool json, std::string prefix)
      : console_(console), json_(json), prefix_(std::move(prefix)) {}

  void Add(v1::ShortFile file);
  // Ends the JSON document with the keys of `rest`, which has at least one. A table needs no end.
  void End(const Json& rest) const;

  uint64_t files() const { return files_; }
  uint64_t bytes() const { return bytes_; }  // The sum of their sizes.

 private:
  const Console& console_;
  const bool json_;
  const std::string prefix_;
  uint64_t files_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace cairn
