// Where the files are that something was found about. A file's row tells its directory and not its
// name, so this looks for it there, at so many entries as an operator can wait for and no more.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cairn/v1/admin.pb.h"
#include "common/ids.h"
#include "metaserver/store/kv_store.h"

namespace cairn {

inline constexpr size_t kMostEntriesSearched = 200000;

// Fills in the paths of findings about files that exist: absolute; "..." in front of what was found
// of one that is too long or too deep, or whose directories were not found; empty when the file was
// not. Bytes that are not printable ASCII or UTF-8 become '?'. Of `cut_short` the last finding says
// that there are more. A finding about a layer gets the path of something that shows it.
void AddPaths(const ReadView& view, const std::set<InodeId>& cut_short,
              std::vector<v1::ChunkFinding>& findings, size_t most_entries = kMostEntriesSearched);

// Returns the paths of inodes in the same form.
std::map<InodeId, std::string> FindPaths(const ReadView& view, const std::set<InodeId>& inodes,
                                         size_t most_entries = kMostEntriesSearched);

}  // namespace cairn
