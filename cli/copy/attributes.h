// Compares and copies the owner, mode, ACLs, extended attributes and times of one file.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cli/copy/node.h"

namespace cairn::copying {

// What a copy keeps. The user may give up what the target cannot store.
struct Preserved {
  bool owners = true;
  bool acls = true;
  bool xattrs = true;
  bool specials = true;  // Devices, FIFOs and sockets.
};

// The names that `--without` accepts.
std::vector<std::string> PreservedNames();
Preserved PreservedWithout(const std::vector<std::string>& names);
std::set<std::string> NamesGivenUp(const Preserved& preserved);

// The target's file system may have truncated the time, or clamped it to its range.
bool HasSameTime(const Stat& source, const Stat& target);
// Compares what stat(2) shows.
bool HasSameStatus(const Stat& source, const Stat& target, const Preserved& preserved);
Result<bool> HasSameXattrs(const Node& source, const Node& target, const Preserved& preserved);

// Copies as much as it can, and returns the first error. The modification time comes last, and only
// after all extended attributes are stored, so a file with that time needs no further comparison.
Status CopyAttributes(const Node& source, const Node& target, const Preserved& preserved);

// Returns whether the caller is the file's owner or root.
bool MayChangeAttributes(const Stat& target);

// Fails if the source has changed since its status was read. The copy's later change time would
// hide that from the next run, so the copy then gets the present modification time.
Status CheckUnchanged(const Node& source, const Node& target);

}  // namespace cairn::copying
