#include "metaserver/cluster/mount_health.h"

#include "common/printable.h"
#include "namespace/rows/rows.h"

namespace cairn {

namespace {

constexpr size_t kMostItems = 100;  // an answer has to fit into a message

v1::HealthItem Trouble(const std::string& subject, const std::string& text) {
  v1::HealthItem item;
  item.set_code("MOUNT_TROUBLE");
  item.set_severity("warning");
  // Any user can mount, and what a mount says ends up on an operator's terminal.
  item.set_subject(Printable(subject));
  item.set_text(Printable(text));
  return item;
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
    items.push_back(Trouble("other mounts", fmt::format("{} more like these", left_out)));
  }
  return items;
}

}  // namespace cairn
