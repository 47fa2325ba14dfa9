#include "cli/files/layout_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <string_view>
#include <vector>

#include "cli/connection/class_options.h"
#include "cli/output/quantities.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

// Returns 0 unless the whole text is a number.
uint32_t ParsePartCount(std::string_view text) {
  uint32_t count = 0;
  const char* const end = text.data() + text.size();
  return std::from_chars(text.data(), end, count).ptr == end ? count : 0;
}

std::string MoveBacklogText(const v1::MoveBacklog& backlog) {
  if (backlog.count() == 0 && !backlog.is_partial()) return "nothing";
  return fmt::format("{}{} in {}", backlog.is_partial() ? "at least " : "",
                     FormatBytes(backlog.size_bytes()), CountText(backlog.count(), "file"));
}

std::string MoveRateText(const v1::LayoutStatus& status) {
  if (status.due().count() == 0 || status.is_paused()) return "";
  const bool is_bound = status.due().is_partial() && status.seconds_left() > 0;
  return fmt::format(", {}/s, {}{}", FormatBytes(status.bytes_per_second()),
                     TimeLeft(status.seconds_left()), is_bound ? " or more" : "");
}

}  // namespace

Result<v1::ErasureCode> ParseErasureCode(const std::string& text) {
  v1::ErasureCode code;
  if (text == "off") return code;
  if (const size_t plus = text.find('+'); plus != std::string::npos) {
    code.set_data_parts(ParsePartCount(std::string_view(text).substr(0, plus)));
    code.set_parity_parts(ParsePartCount(std::string_view(text).substr(plus + 1)));
  }
  if (GeometryOf(code).IsValid()) return code;
  return Fail(ErrorCode::kInvalidArgument,
              "invalid --code '{}': expected auto, off, or K+M with {} to {} data parts and 1 to "
              "{} parity parts, as in 4+2",
              WithoutControls(text), kMinDataParts, kMaxDataParts, kMaxParityParts);
}

std::string PoolLayoutText(const v1::Pool& pool) {
  const bool is_coded = GeometryOf(pool.code()).is_coded();
  return (is_coded ? CodeName(pool.code()) : CopiesText(pool.copies())) +
         OnClassText(pool.disk_class());
}

std::string PoolToleranceText(const v1::PoolStatus& pool) {
  if (!pool.is_readable()) return "unreadable";
  return fmt::format("{}, {}", CountText(pool.tolerance().hosts(), "host"),
                     CountText(pool.tolerance().disks(), "disk"));
}

std::string IdleFilesText(const v1::WhereResponse& where) {
  if (!where.has_later_pool()) return "";
  const bool is_coded = GeometryOf(where.later_pool().code()).is_coded();
  const std::string when =
      where.after_seconds() == 0
          ? "as soon as they are written"
          : fmt::format("after {} without changes", DurationInWords(where.after_seconds()));
  return fmt::format("{} {} {}", is_coded ? "are coded with" : "move to",
                     PoolLayoutText(where.later_pool()), when);
}

std::string StoredLayoutText(const v1::WhereResponse& where) {
  std::vector<std::string> kinds;
  for (const v1::LayerPlace& place : where.places()) {
    const bool is_coded = GeometryOf(place.pool().code()).is_coded();
    const std::string kind = (is_coded ? "coded with " : "") + PoolLayoutText(place.pool());
    if (std::ranges::find(kinds, kind) == kinds.end()) kinds.push_back(kind);
  }
  if (kinds.empty()) return CopiesText(where.copies()) + OnClassText(where.disk_class());
  if (kinds.size() == 1) return kinds.front();
  return fmt::format("partly {}", fmt::join(kinds, ", partly "));
}

void PrintPoolSpace(const v1::LayoutStatus& status, const Console& console) {
  Table table({"POOL", "LAYOUT", "DATA", "ON DISKS", "FREE FOR DATA", "SURVIVES"});
  bool has_code = false;
  for (const v1::PoolStatus& pool : status.pools()) {
    has_code = has_code || GeometryOf(pool.pool().code()).is_coded();
    table.Add({std::to_string(pool.pool().id()), PoolLayoutText(pool.pool()),
               FormatBytes(pool.data_bytes()), FormatBytes(pool.disk_bytes()),
               FormatBytes(pool.available_bytes()), PoolToleranceText(pool)},
              pool.is_readable() ? Colour::kNone : Colour::kBad);
  }
  table.Print(console);
  if (has_code)
    console.out << "space saved by coding: " << FormatBytes(status.saved_bytes()) << "\n";
}

void PrintLayoutStatus(const v1::LayoutStatus& status, const Console& console) {
  PrintPoolSpace(status, console);
  console.out << "waiting until idle: " << MoveBacklogText(status.waiting()) << "\n"
              << "due to move: " << MoveBacklogText(status.due()) << MoveRateText(status) << "\n";
  const auto warn = [&](const std::string& text) {
    console.out << Paint(console, Colour::kWarning, WithoutControls(text)) << "\n";
  };
  if (status.is_paused()) warn("moves are paused; 'cairn layout resume' continues them");
  if (status.is_urgent()) {
    warn("urgent: the disks are filling up, so files move without waiting until they are idle");
    if (status.load_bytes_per_second() > 0) {
      warn(fmt::format("writers of files that are to move are limited to {}/s in total",
                       FormatBytes(status.load_bytes_per_second())));
    }
  }
  for (const std::string& obstacle : status.obstacles()) warn("obstacle: " + obstacle);
  if (!status.stuck_inodes().empty()) {
    warn(fmt::format("stuck because their data cannot be read: inodes {}",
                     fmt::join(status.stuck_inodes(), ", ")));
  }
}

}  // namespace cairn
