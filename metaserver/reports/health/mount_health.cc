#include "metaserver/reports/health/mount_health.h"

#include <map>
#include <set>

#include "common/printable.h"
#include "health/item.h"
#include "metaserver/leader/sessions/loss_reports.h"
#include "namespace/rows/rows.h"

namespace cairn {

namespace {

constexpr size_t kMostItems = 100;  // an answer has to fit into a message

// Any user can mount, and what a mount says ends up on an operator's terminal.
v1::HealthItem Trouble(const std::string& subject, const std::string& text) {
  return MakeHealthItem(HealthCode::kMountTrouble, Printable(subject), Printable(text));
}

v1::HealthItem LostWritesItem(const std::string& subject, const std::string& text) {
  return MakeHealthItem(HealthCode::kWritesLost, Printable(subject), Printable(text));
}

}  // namespace

std::vector<v1::HealthItem> DiagnoseMounts(const ReadView& view, const MountTroubles& troubles) {
  std::vector<v1::HealthItem> items;
  size_t left_out = 0;
  for (const auto& [session, sentences] : troubles) {
    const auto record = LoadRow<v1::SessionRecord>(view, schema::SessionKey(session));
    if (!record || !*record) continue;  // the rest of the cluster's health is told all the same
    const std::string mount =
        fmt::format("mount {} on {}", (*record)->mount_point(), (*record)->host());
    for (const std::string& sentence : sentences) {
      if (items.size() < kMostItems) {
        items.push_back(Trouble(mount, sentence));
      } else {
        ++left_out;
      }
    }
  }
  if (left_out > 0) {
    items.push_back(Trouble("other mounts", fmt::format("{} more not shown", left_out)));
  }
  return items;
}

std::vector<v1::HealthItem> DiagnoseLostWrites(const ReadView& view, WallTime now) {
  constexpr int64_t kShownSeconds = 3600;
  std::vector<v1::HealthItem> items;
  std::set<std::string> mounts;
  std::map<std::string, size_t> single_reports;  // Indexes in `items`.
  const Result<v1::StateRecord> state = LoadState(view);
  for (uint64_t sequence = state ? state->next_event() : 0; sequence > 0; --sequence) {
    const auto row = LoadRow<v1::EventRecord>(view, schema::EventKey(sequence));
    if (!row || !*row || (*row)->time().seconds() <= now.seconds - kShownSeconds) break;
    const v1::EventRecord& event = **row;
    if (event.code() != kWritesLostCode) continue;
    if (const auto later = single_reports.extract(event.subject())) {
      items[later.mapped()].mutable_text()->append(", which also lists earlier losses");
    }
    if (!mounts.insert(event.subject()).second || items.size() == kMostItems) continue;
    single_reports[event.subject()] = items.size();
    items.push_back(LostWritesItem(event.subject(), event.text() + "; see `cairn events`"));
  }
  if (const size_t left_out = mounts.size() - items.size(); left_out > 0) {
    items.push_back(LostWritesItem("other mounts", fmt::format("{} more not shown", left_out)));
  }
  return items;
}

}  // namespace cairn
