#include "cli/files/change_text.h"

#include <sys/stat.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "cli/output/output.h"
#include "common/printable.h"

namespace cairn {

const char* FileTypeName(uint32_t mode) {
  if (S_ISREG(mode)) return "file";
  if (S_ISDIR(mode)) return "directory";
  return S_ISLNK(mode) ? "symlink" : "special";
}

std::string QuotedPath(const std::string& path) {
  const bool is_plain =
      Printable(path) == path && path.find(" -> ") == std::string::npos && !path.starts_with("$'");
  if (is_plain) return path;
  std::string text = "$'";
  for (const char c : path) {
    if (c == '\'' || c == '\\') text += '\\';
    const bool is_shown = absl::ascii_isprint(static_cast<unsigned char>(c));
    text += is_shown ? std::string(1, c) : fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  }
  return text + "'";
}

// Most paths need no escape, and a replay prints many.
void AppendJsonPath(std::string_view key, const std::string& path, std::string& line) {
  const auto needs_nothing = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  if (std::ranges::all_of(path, needs_nothing)) {
    fmt::format_to(std::back_inserter(line), R"(,"{}":"{}")", key, path);
    return;
  }
  const std::string text = JsonText(path);
  fmt::format_to(std::back_inserter(line), R"(,"{}":{})", key, text);
  if (Json::parse(text, nullptr, /*allow_exceptions=*/false) == Json(path)) return;
  fmt::format_to(std::back_inserter(line), R"(,"{}_base64":"{}")", key, absl::Base64Escape(path));
}

std::string ChangeKindName(v1::ChangeKind kind) {
  constexpr std::string_view kPrefix = "CHANGE_";
  if (!v1::ChangeKind_IsValid(kind)) return "unknown";
  return absl::AsciiStrToLower(v1::ChangeKind_Name(kind).substr(kPrefix.size()));
}

Result<v1::ChangeKind> ParseChangeKind(std::string_view name) {
  std::string all;
  for (int number = v1::CHANGE_CREATED; number <= v1::ChangeKind_MAX; ++number) {
    const auto kind = static_cast<v1::ChangeKind>(number);
    if (ChangeKindName(kind) == name) return kind;
    all += (all.empty() ? "" : ", ") + ChangeKindName(kind);
  }
  return Fail(ErrorCode::kInvalidArgument, "invalid change kind '{}' (valid kinds: {})",
              Printable(name), all);
}

std::string ChangeLine(const v1::Change& change) {
  const auto shown = [&](const std::string& path) {
    return QuotedPath(S_ISDIR(change.mode()) && !path.ends_with('/') ? path + "/" : path);
  };
  const std::string from = change.from().empty() ? "" : shown(change.from()) + " -> ";
  return fmt::format("{} {} {}{}{}\n", change.revision(), ChangeKindName(change.kind()), from,
                     shown(change.path()), change.is_cut() ? " (path cut)" : "");
}

std::string ChangeJsonLine(const v1::Change& change) {
  std::string line = fmt::format(R"({{"revision":"{}","kind":"{}")", change.revision(),
                                 ChangeKindName(change.kind()));
  AppendJsonPath("path", change.path(), line);
  if (!change.from().empty()) AppendJsonPath("from", change.from(), line);
  fmt::format_to(std::back_inserter(line),
                 R"(,"type":"{}","inode":"{}","size":"{}","time":{}.{:06})",
                 FileTypeName(change.mode()), change.inode(), change.size(),
                 change.time().seconds(), change.time().nanoseconds() / 1000);
  if (change.is_moved()) line += R"(,"moved":true)";
  if (change.is_cut()) line += R"(,"cut":true)";
  return line + "}\n";
}

}  // namespace cairn
