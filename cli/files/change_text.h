// Formats a change for `cairn watch`, as a line or as JSON. A name stays text in both.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cairn/v1/files.pb.h"
#include "common/status.h"

namespace cairn {

// "file", "directory", "symlink" or "special".
const char* FileTypeName(uint32_t mode);
// Quotes the path as the shell's $'...' does, unless it is plain text.
std::string QuotedPath(const std::string& path);
// Appends a comma and one member of a JSON object, and another in Base64 if the path is not UTF-8.
void AppendJsonPath(std::string_view key, const std::string& path, std::string& line);

// "created", "written" and so on.
std::string ChangeKindName(v1::ChangeKind kind);
// kInvalidArgument lists the kinds.
Result<v1::ChangeKind> ParseChangeKind(std::string_view name);

// These take a change whose paths are those that the user is to see, and end with a line feed.
// The line quotes a path as the shell's $'...' does if it is not plain text. The JSON adds the
// bytes in Base64 if it is not UTF-8.
std::string ChangeLine(const v1::Change& change);
std::string ChangeJsonLine(const v1::Change& change);

}  // namespace cairn
