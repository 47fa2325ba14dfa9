#include "cli/copy/mirror_marks.h"

#include <fcntl.h>

#include <nlohmann/json.hpp>

#include "cli/copy/checkpoints.h"
#include "cli/copy/copy_order.h"
#include "cli/files/change_text.h"

namespace cairn::copying {
namespace {

// Returns a value without keys if the caller cannot read the state.
nlohmann::json LoadState(const Node& root) {
  const Result<Node> state = OpenAt(root.get(), kMirrorStateName, O_PATH | O_DIRECTORY);
  if (!state) return {};
  const auto text = LoadFileAt(*state, kStateFileName).value_or(std::nullopt);
  return nlohmann::json::parse(text.value_or(""), nullptr, false);
}

nlohmann::json ValueOf(const nlohmann::json& state, const char* key) {
  return state.contains(key) ? state[key] : nlohmann::json();
}

bool IsActiveTarget(const Node& directory) {
  return ValueOf(LoadState(directory), "promoted_time") == 0;
}

// The nearest state counts, so a snapshot is judged by its own.
std::optional<Node> FindTargetRoot(const Node& source) {
  return FindAbove(source, [](const Node& directory) {
    return OpenAt(directory.get(), kMirrorStateName, O_PATH).has_value();
  });
}

Status RefuseTarget(const Node& target, const char* consequence) {
  return Status::Error(ErrorCode::kNotEmpty,
                       "{} is the target of a mirror, {} (promote it, or remove its {} if the "
                       "mirror is gone)",
                       QuotedPath(ReadLink(AT_FDCWD, target.ProcPath()).value_or("..")),
                       consequence, kMirrorStateName);
}

}  // namespace

Status CheckIsOutsidePass(const Node& source) {
  const std::optional<Node> root = FindTargetRoot(source);
  if (!root) return OkStatus();
  const auto has = [&](const char* name) {
    return OpenBelow(root->get(), fmt::format("{}/{}", kMirrorStateName, name)).has_value();
  };
  if (has(kStagingName) || has(kProgressName)) {
    return {ErrorCode::kNotEmpty,
            "the source is in the middle of a mirror's pass, so files may be missing: finish that "
            "pass, copy one of its snapshots, or run 'cairn mirror promote' on it"};
  }
  const nlohmann::json state = LoadState(*root);
  if (ValueOf(state, "promoted_time") != 0 || ValueOf(state, "pass") != 0 ||
      ValueOf(state, "base") == ValueOf(state, "published")) {
    return OkStatus();
  }
  return {ErrorCode::kNotEmpty,
          "the source is a mirror's target whose last pass has failed, so files may be missing, "
          "old or partial: copy one of its snapshots, or run 'cairn mirror promote' on it"};
}

std::string DescribePasses(const Node& source) {
  const std::optional<Node> root = FindTargetRoot(source);
  const nlohmann::json state = root ? LoadState(*root) : nlohmann::json();
  return ValueOf(state, "base").dump() + " " + ValueOf(state, "pass").dump();
}

Node HoldOffPasses(const Node& source) {
  const std::optional<Node> root = IsOnCairn(source) ? std::nullopt : FindTargetRoot(source);
  if (!root) return {};
  const Result<Node> state = OpenAt(root->get(), kMirrorStateName, O_PATH | O_DIRECTORY);
  if (!state) return {};
  Result<Node> lock = OpenAt(state->get(), kLockName, O_RDONLY | O_NONBLOCK);
  struct flock whole{};
  whole.l_type = F_RDLCK;
  if (!lock || ::fcntl(lock->get(), F_OFD_SETLK, &whole) != 0) return {};
  return *std::move(lock);
}

Status CheckIsOutsideTargets(const Node& directory) {
  const std::optional<Node> target = FindAbove(directory, IsActiveTarget);
  return target ? RefuseTarget(*target, "whose next pass would remove this copy") : OkStatus();
}

Status CheckHoldsNoTarget(const Node& parent, const std::string& name) {
  const Result<Node> directory = OpenAt(parent.get(), name, O_PATH | O_DIRECTORY);
  if (!directory || directory->status.st_dev != parent.status.st_dev) return OkStatus();
  for (const std::string& each : ListNames(*directory).value_or(std::vector<std::string>())) {
    if (each == kMirrorStateName && IsActiveTarget(*directory))
      return RefuseTarget(*directory, "so it is not removed");
    RETURN_IF_ERROR(CheckHoldsNoTarget(*directory, each));
  }
  return OkStatus();
}

}  // namespace cairn::copying
