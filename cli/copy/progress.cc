#include "cli/copy/progress.h"

#include <nlohmann/json.hpp>

namespace cairn::copying {

std::string FormatProgress(const Progress& progress) {
  nlohmann::json partial = nlohmann::json::object();
  for (const auto& [name, file] : progress.partial_files)
    partial[name] = {{"source", file.source}, {"copied", file.copied.ranges()}};
  const nlohmann::json document = {{"unsynced", progress.unsynced}, {"partial_files", partial}};
  return document.dump() + "\n";
}

Progress ParseProgress(std::string_view text) try {
  const nlohmann::json document = nlohmann::json::parse(text);
  Progress progress;
  document.at("unsynced").get_to(progress.unsynced);
  for (const auto& [name, file] : document.at("partial_files").items()) {
    Progress::PartialFile& partial = progress.partial_files[name];
    file.at("source").get_to(partial.source);
    for (const nlohmann::json& range : file.at("copied"))
      partial.copied.Add({range.at(0).get<uint64_t>(), range.at(1).get<uint64_t>()});
  }
  return progress;
} catch (const nlohmann::json::exception&) {
  return {{{INT64_MIN, INT64_MAX}}, {}};
}

}  // namespace cairn::copying
