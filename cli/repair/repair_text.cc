#include "cli/repair/repair_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "absl/strings/str_join.h"
#include "cli/output/output.h"
#include "cli/output/progress_report.h"
#include "cli/output/quantities.h"

namespace cairn {

namespace {
uint64_t Percent(uint64_t done, uint64_t total) {
  if (total == 0) return 0;
  return static_cast<uint64_t>(100.0 * static_cast<double>(std::min(done, total)) /
                               static_cast<double>(total));
}

// By bytes; by groups while nobody knows how large they are.
uint64_t RepairPercent(const v1::RepairRecord& repair) {
  const uint32_t groups_done =
      repair.groups_total() - std::min(repair.groups_total(), repair.groups_left());
  const uint64_t percent = repair.total_bytes() > 0
                               ? Percent(repair.done_bytes(), repair.total_bytes())
                               : Percent(groups_done, repair.groups_total());
  return repair.groups_left() > 0 ? std::min<uint64_t>(percent, 99) : percent;
}

std::string RateText(const v1::RepairRecord& repair) {
  return FormatBytes(repair.bytes_per_second()) + "/s";
}

std::string Headline(const v1::RepairRecord& repair) {
  std::string line = "REPAIR since " + LocalTime(repair.started().seconds());
  if (repair.servers().empty()) return line + "\n";
  return line + fmt::format(" of the data on chunkserver{} {}\n",
                            repair.servers_size() > 1 ? "s" : "",
                            absl::StrJoin(repair.servers(), ", "));
}

std::string RiskText(const v1::RepairRecord& repair) {
  std::string text = "lost if one more fails: " + FormatBytes(repair.last_copy_bytes());
  if (repair.reduced_bytes() == 0) return text + "\n";
  return text + fmt::format("; short of copies: {}\n", FormatBytes(repair.reduced_bytes()));
}
}  // namespace

bool IsUnderWay(const v1::RepairRecord& repair) {
  return repair.has_started() && !repair.has_ended();
}

uint64_t RepairBytesLeft(const v1::RepairRecord& repair) {
  return repair.total_bytes() - std::min(repair.total_bytes(), repair.done_bytes());
}

std::string ProgressBar(const v1::RepairRecord& repair) {
  return PercentBar(RepairPercent(repair));
}

std::string PaceText(const v1::RepairRecord& repair) {
  return fmt::format("{} left, {}, {}", FormatBytes(RepairBytesLeft(repair)), RateText(repair),
                     TimeLeft(repair.seconds_left()));
}

std::string RepairParagraph(const v1::RepairRecord& repair) {
  return Headline(repair) +
         fmt::format("{}, {}, {} of {} left\n", ProgressBar(repair), PaceText(repair),
                     repair.groups_left(), CountText(repair.groups_total(), "group")) +
         RiskText(repair);
}

std::string RebalanceText(const v1::Rebalance& rebalance) {
  constexpr int kMostDisksShown = 12;
  std::string text;
  uint64_t left = 0;
  for (int i = 0; i < rebalance.disks_size(); ++i) {
    const v1::Rebalance::Disk& disk = rebalance.disks(i);
    left += disk.bytes_left();
    if (i >= kMostDisksShown) continue;
    // A leader of release 0.2 does not say what a disk holds.
    const auto percent = disk.bytes() > 0 ? Percent(disk.bytes(), disk.bytes() + disk.bytes_left())
                                          : Percent(disk.groups(), disk.wanted_groups());
    text += fmt::format("FILLING disk {}: {} %, {} of about {} placement groups, about {} left\n",
                        disk.disk(), percent, disk.groups(), disk.wanted_groups(),
                        FormatBytes(disk.bytes_left()));
  }
  if (rebalance.bytes_per_second() == 0 && rebalance.disks_size() <= kMostDisksShown) return text;
  return text + fmt::format("FILLING {}: about {} left, {}/s, {}\n",
                            CountText(static_cast<uint64_t>(rebalance.disks_size()), "disk"),
                            FormatBytes(left), FormatBytes(rebalance.bytes_per_second()),
                            TimeLeft(rebalance.seconds_left()));
}

std::string GroupProgress(const v1::GroupRepair& group) {
  if (!group.waits().empty()) return group.waits();
  if (group.member() == 0 || group.total_bytes() == 0) return "starting";
  const std::string percent = fmt::format("{} %", Percent(group.done_bytes(), group.total_bytes()));
  if (!group.has_copied_bytes() || group.copied_bytes() >= group.done_bytes()) return percent;
  return fmt::format("{}, {} compared, {} copied", percent, FormatBytes(group.done_bytes()),
                     FormatBytes(group.copied_bytes()));
}

std::string WhyNothingMoves(const v1::GetRepairResponse& repair) {
  std::map<std::string, int> reasons;
  for (const v1::GroupRepair& group : repair.groups()) {
    if (group.waits().empty()) return "";
    ++reasons[group.waits()];
  }
  const auto most =
      std::max_element(reasons.begin(), reasons.end(),
                       [](const auto& a, const auto& b) { return a.second < b.second; });
  return most == reasons.end() ? "" : most->first;
}

}  // namespace cairn
