#include "cli/mirror/target_state.h"

#include <nlohmann/json.hpp>

namespace cairn::mirroring {
namespace {

constexpr int kTargetStateVersion = 1;

template <typename State, typename Visit>
void VisitFields(State& state, const Visit& visit) {
  visit("cluster", state.source.cluster);
  visit("directory", state.source.inode);
  visit("mirror", state.mirror);
  visit("marker", state.marker);
  visit("without", state.without);
  visit("keep", state.keep);
  visit("base", state.base);
  visit("distrusted", state.distrusted);
  visit("distrusts_all", state.distrusts_all);
  visit("pass", state.pass);
  visit("pass_began_nanoseconds", state.pass_began_nanoseconds);
  visit("is_detached", state.is_detached);
  visit("published", state.published);
  visit("published_copy", state.published_copy);
  visit("published_time", state.published_time);
  visit("was_changed", state.was_changed);
  visit("source_was_empty", state.source_was_empty);
  visit("promoted_time", state.promoted_time);
  visit("verified_time", state.verified_time);
  visit("verified_parts", state.verified_parts);
}

}  // namespace

std::string FormatTargetState(const TargetState& state) {
  nlohmann::ordered_json document = {{"version", kTargetStateVersion}};
  VisitFields(state, [&](const char* key, const auto& value) { document[key] = value; });
  return document.dump(1) + "\n";
}

Result<TargetState> ParseTargetState(std::string_view text) try {
  const nlohmann::json document = nlohmann::json::parse(text);
  if (document.at("version").get<int>() != kTargetStateVersion)
    return Fail(ErrorCode::kNotSupported, "it was written by a newer release");
  TargetState state;
  VisitFields(state, [&](const char* key, auto& value) { document.at(key).get_to(value); });
  return state;
} catch (const nlohmann::json::exception&) {
  return Fail(ErrorCode::kCorruption, "it is corrupt: remove it, and run a pass with --rollback");
}

}  // namespace cairn::mirroring
