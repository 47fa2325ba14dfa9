#include "cli/copy/mirror_marks.h"

#include <fcntl.h>

#include <nlohmann/json.hpp>

#include "cli/copy/checkpoints.h"
#include "cli/copy/copy_order.h"
#include "cli/files/change_text.h"

namespace cairn::copying {
namespace {

// A state that the caller cannot read may be a promoted one.
bool IsActiveTarget(const Node& directory) {
  const Result<Node> state = OpenAt(directory.get(), kMirrorStateName, O_PATH | O_DIRECTORY);
  if (!state) return false;
  const auto text = LoadFileAt(*state, kStateFileName).value_or(std::nullopt);
  const auto document = nlohmann::json::parse(text.value_or(""), nullptr, false);
  const auto promoted = document.find("promoted_time");
  return promoted != document.end() && *promoted == 0;
}

}  // namespace

Status CheckIsOutsidePass(const Node& source) {
  // The nearest state counts, so a snapshot is judged by its own.
  const std::optional<Node> root = FindAbove(source, [](const Node& directory) {
    return OpenAt(directory.get(), kMirrorStateName, O_PATH).has_value();
  });
  const auto has = [&](const char* name) {
    return OpenBelow(root->get(), fmt::format("{}/{}", kMirrorStateName, name)).has_value();
  };
  if (!root || (!has(kStagingName) && !has(kProgressName))) return OkStatus();
  return {ErrorCode::kNotEmpty,
          "the source is in the middle of a mirror's pass, so files may be missing: finish that "
          "pass, copy one of its snapshots, or run 'cairn mirror promote' on it"};
}

Status CheckIsOutsideTargets(const Node& directory) {
  const std::optional<Node> target = FindAbove(directory, IsActiveTarget);
  if (!target) return OkStatus();
  return Status::Error(ErrorCode::kNotEmpty,
                       "{} is the target of a mirror, whose next pass would remove this copy "
                       "(promote it, or remove its {} if the mirror is gone)",
                       QuotedPath(ReadLink(AT_FDCWD, target->ProcPath()).value_or("..")),
                       kMirrorStateName);
}

}  // namespace cairn::copying
