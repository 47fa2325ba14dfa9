#include "health/item.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace cairn {
namespace {

struct HealthCodeRow {
  std::string_view name;
  std::string_view severity;
  std::string_view headline;
  std::string_view advice;
  std::string_view summary;
  bool is_about_users;
};

// The rows are in the order of HealthCode.
constexpr HealthCodeRow kHealthCodeRows[] = {
#include "health/code_rows.inc"
};

const HealthCodeRow& RowOfCode(HealthCode code) {
  return kHealthCodeRows[static_cast<size_t>(code)];
}

}  // namespace

v1::HealthItem MakeHealthItem(HealthCode code, std::string subject, std::string text) {
  v1::HealthItem item;
  item.set_code(HealthCodeName(code));
  item.set_severity(std::string(RowOfCode(code).severity));
  item.set_subject(std::move(subject));
  item.set_text(std::move(text));
  return item;
}

v1::HealthItem AsError(v1::HealthItem item) {
  item.set_severity("error");
  return item;
}

std::string HealthCodeName(HealthCode code) {
  return std::string(RowOfCode(code).name);
}

std::string HealthAdvice(std::string_view code_name) {
  for (const HealthCodeRow& row : kHealthCodeRows) {
    if (row.name == code_name) return std::string(row.advice);
  }
  return "";
}

std::string HealthHeadline(const HealthItems& items) {
  for (const HealthCodeRow& row : kHealthCodeRows) {
    const auto has_code = [&](const v1::HealthItem& item) { return item.code() == row.name; };
    if (!row.headline.empty() && std::any_of(items.begin(), items.end(), has_code)) {
      return std::string(row.headline);
    }
  }
  return "";
}

void KeepClusterItems(HealthItems& items) {
  const auto is_about_users = [](const v1::HealthItem& item) {
    return std::ranges::any_of(kHealthCodeRows, [&](const HealthCodeRow& row) {
      return row.is_about_users && row.name == item.code();
    });
  };
  items.erase(std::remove_if(items.begin(), items.end(), is_about_users), items.end());
}

HealthItems SummarizeForUsers(const HealthItems& items) {
  HealthItems summaries;
  for (const HealthCodeRow& row : kHealthCodeRows) {
    std::string severity;
    for (const v1::HealthItem& item : items) {
      if (item.code() == row.name && severity != "error") severity = item.severity();
    }
    if (severity.empty() || row.is_about_users) continue;
    v1::HealthItem& summary = *summaries.Add();
    summary.set_code(std::string(row.name));
    summary.set_severity(severity);
    summary.set_subject("cluster");
    summary.set_text(std::string(row.summary));
  }
  return summaries;
}

}  // namespace cairn
