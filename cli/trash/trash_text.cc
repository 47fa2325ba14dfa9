#include "cli/trash/trash_text.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "cli/files/change_text.h"
#include "cli/files/owner_names.h"
#include "cli/output/output.h"
#include "cli/output/quantities.h"
#include "common/printable.h"
#include "common/units.h"

namespace cairn {
namespace {

constexpr int64_t kLongestTrashRetentionDays = 3650;
constexpr char kTrashColumns[] = "{:<8}  {:<19}  {:<19}  {:<8}  {:>10}  {}\n";

std::string LocalTimeOfMs(uint64_t time_ms) {
  return LocalTime(static_cast<int64_t>(time_ms / 1000));
}

}  // namespace

Result<uint32_t> ParseTrashRetention(std::string_view text) {
  if (text == "off") return 0;
  const Result<std::chrono::seconds> time = ParseDuration(text);
  RETURN_IF_ERROR(time);
  if (time->count() == 0) {
    return Fail(ErrorCode::kInvalidArgument,
                "a retention of '{}' would keep nothing: use 'off' to disable the trash", text);
  }
  if (*time > std::chrono::days(kLongestTrashRetentionDays)) {
    return Fail(ErrorCode::kInvalidArgument, "the trash retention must be at most {} days",
                kLongestTrashRetentionDays);
  }
  return static_cast<uint32_t>(time->count());
}

std::string TrashRetentionText(uint32_t seconds) {
  if (seconds == 0) return "off";
  for (const auto& [length, unit] : {std::pair(86400u, 'd'), {3600u, 'h'}, {60u, 'm'}}) {
    if (seconds % length == 0) return fmt::format("{}{}", seconds / length, unit);
  }
  return fmt::format("{}s", seconds);
}

std::string DeletionText(const TrashDeletion& deletion, bool with_contents) {
  uint64_t directories = 0;
  uint64_t inside = 0;
  uint64_t purged = 0;
  for (const v1::TrashItem* item : deletion.items) {
    if (S_ISDIR(item->mode())) ++directories;
    if (item->is_purged()) ++purged;
    inside += item->names_inside();
  }
  const uint64_t files = deletion.items.size() - directories;
  const v1::TrashItem& last = deletion.newest();
  std::string text = fmt::format(
      "{}: {}, {}, {}", deletion.name, LocalTimeOfMs(last.removed_ms()),
      OwnerName(last.remover(), /*is_user=*/true),
      deletion.is_guessed() ? "unknown program" : QuotedPath(last.deletion().program()));
  if (files > 0) {
    text += ", " + CountText(files, deletion.is_temporary ? "temporary or replaced file" : "file");
  }
  if (purged > 0) text += fmt::format(" ({} purged)", purged);
  if (directories > 0) text += ", " + CountText(directories, "directory", "directories");
  if (with_contents && inside > 0) text += " with " + CountText(inside, "entry", "entries");
  return text;
}

std::string TrashHeaderLine() {
  return fmt::format(kTrashColumns, "ID", "REMOVED", "EXPIRES", "BY", "SIZE", "PATH");
}

std::string TrashItemLine(const v1::TrashItem& item, const std::string& path) {
  return fmt::format(kTrashColumns, item.id(), LocalTimeOfMs(item.removed_ms()),
                     LocalTimeOfMs(item.expires_ms()), OwnerName(item.remover(), /*is_user=*/true),
                     S_ISREG(item.mode()) ? FormatBytes(item.size()) : "-",
                     QuotedPath(S_ISDIR(item.mode()) ? path + "/" : path));
}

std::string TrashItemJsonLine(const v1::TrashItem& item, const std::string& path,
                              std::string_view deletion) {
  std::string line = fmt::format(R"({{"id":"{}")", item.id());
  AppendJsonPath("path", path, line);
  if (!deletion.empty()) line += fmt::format(R"(,"deletion":"{}")", deletion);
  AppendJsonPath("program", item.deletion().program(), line);
  return line + fmt::format(R"(,"type":"{}","size":"{}","uid":{},"remover":{},"removed":{},)"
                            R"("expires":{},"may_restore":{}}})"
                            "\n",
                            FileTypeName(item.mode()), item.size(), item.uid(), item.remover(),
                            item.removed_ms() / 1000, item.expires_ms() / 1000, item.may_restore());
}

std::string MissingItemJsonLine(const std::string& path, const std::string& cause) {
  std::string line = R"({"state":"missing")";
  AppendJsonPath("path", path, line);
  AppendJsonPath("cause", cause, line);
  return line + "}\n";
}

}  // namespace cairn
