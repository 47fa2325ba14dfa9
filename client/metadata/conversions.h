// Converts attributes, callers and times between protocol messages and system call types.
#pragma once

#include <sys/stat.h>

#include <string_view>

#include "cairn/v1/metadata.pb.h"
#include "client/file_system.h"

namespace cairn::client {

struct stat ToStat(const v1::Attributes& attributes, uint64_t blocks);
v1::Caller ToCaller(const Identity& who);
v1::Time ToTime(const WallTime& time);
WallTime FromTime(const v1::Time& time);
FileSystemSpace ToSpace(const v1::StatFsResponse& response);

// Returns an extended attribute, which is empty if it is absent. Returns nullopt if only the
// metaserver knows.
std::optional<std::string> XattrIn(const v1::Attributes& attributes, std::string_view name);
// Returns the names of the ACLs that the inode has.
std::vector<std::string> AclNamesIn(const v1::Attributes& attributes);

// Returns whether the two differ in what the kernel judges calls by: mode, owner or link count.
bool HaveOtherRights(const v1::Attributes& one, const v1::Attributes& other);

}  // namespace cairn::client
