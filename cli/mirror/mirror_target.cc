#include "cli/mirror/mirror_target.h"

#include <fcntl.h>
#include <fnmatch.h>

#include <algorithm>
#include <cerrno>
#include <set>
#include <utility>
#include <vector>

#include "cli/mirror/change_plan.h"
#include "cli/snapshots/retention.h"
#include "common/shown_inode.h"

namespace cairn::mirroring {
namespace {

using copying::kStateFileName;

constexpr char kMarkerName[] = "marker";

// Takes the snapshots with the newest first. Only periods that have a snapshot count.
std::set<uint64_t> ChooseToKeep(const std::vector<v1::SnapshotInfo>& snapshots,
                                const v1::SnapshotSchedule& retention) {
  std::set<uint64_t> kept;
  for (const v1::SnapshotSchedule::Keep& keep : retention.keep()) {
    std::set<uint64_t> periods;
    for (const v1::SnapshotInfo& snapshot : snapshots) {
      if (periods.size() == keep.count()) break;
      const auto seconds = static_cast<uint64_t>(snapshot.time().seconds());
      if (periods.insert(seconds / keep.period_seconds()).second) kept.insert(snapshot.id());
    }
  }
  return kept;
}

}  // namespace

Result<MirrorTarget> MirrorTarget::Open(const std::string& path) {
  MirrorTarget target;
  target.path_ = path;
  Result<Node> root = copying::OpenRoot(path);
  if (!root) return Fail(target.WithPath(root.error()));
  target.root_ = *std::move(root);
  if (!copying::IsOnCairn(target.root_)) return target;
  ASSIGN_OR_RETURN(target.cairn_, CairnDirectory::Open(path));
  return target;
}

Status MirrorTarget::Lock() {
  const auto existing = copying::StatAt(root_.get(), copying::kMirrorStateName);
  if (existing && !*existing) copying::GrantOwner(root_, S_IRWXU);
  auto locked = copying::StateDirectory::Lock(root_, copying::kMirrorStateName);
  if (!locked) return WithPath(locked.error());
  state_directory_ = *std::move(locked);
  state_directory_.Reserve();
  if (!cairn_) return OkStatus();
  Result<Node> marker =
      copying::OpenAt(state_directory_.node().get(), kMarkerName, O_RDONLY | O_CREAT);
  if (!marker) return WithPath(marker.error());
  marker_ = *std::move(marker);
  return OkStatus();
}

Result<std::optional<TargetState>> MirrorTarget::LoadState() const {
  Result<std::optional<TargetState>> state = LoadTargetState(root_);
  if (!state) return Fail(WithPath(state.error()));
  if (*state && (*state)->marker != FromShownInode(marker_.status.st_ino)) {
    (*state)->was_changed = true;
    (*state)->published = (*state)->published_copy = 0;
  }
  return state;
}

Result<int64_t> MirrorTarget::LastActivitySeconds() const {
  int64_t last = 0;
  for (const char* name : {copying::kLockName, kStateFileName}) {
    ASSIGN_OR_RETURN(const auto file, copying::StatAt(state_directory_.node().get(), name));
    if (file) last = std::max<int64_t>(last, file->st_mtim.tv_sec);
  }
  return last;
}

Status MirrorTarget::SaveState(TargetState state) const {
  state.marker = FromShownInode(marker_.status.st_ino);
  // The first pass gives the root its owner.
  state_directory_.FollowOwner(root_);
  if (cairn_) copying::CopyOwner(state_directory_.node(), marker_);
  const auto save = [&] {
    return copying::SaveFileAt(state_directory_.node(), kStateFileName, FormatTargetState(state),
                               /*is_public=*/true);
  };
  Status saved = state_directory_.WithReserve(save);
  if (copying::IsLackOfSpace(saved) && !state.distrusted.empty()) {
    state.distrusted.clear();
    state.distrusts_all = true;
    saved = state_directory_.WithReserve(save);
  }
  return PrefixWithPath(fmt::format("{}/{}", path_, copying::kMirrorStateName), saved);
}

Result<Node> MirrorTarget::OpenStaging() const {
  const int state = state_directory_.node().get();
  RETURN_IF_ERROR(WithPath(state_directory_.WithReserve([&] {
    if (::mkdirat(state, kStagingName, S_IRWXU) == 0 || errno == EEXIST) return OkStatus();
    return Status::FromErrno(errno, "cannot create the staging directory");
  })));
  Result<Node> staging = copying::OpenAt(state, kStagingName, O_RDONLY | O_DIRECTORY);
  if (!staging) return Fail(WithPath(PrefixWithPath(kStagingName, staging.error())));
  copying::CopyOwner(state_directory_.node(), *staging);
  return staging;
}

Status MirrorTarget::ClearStaging() const {
  return WithPath(copying::RemoveTree(state_directory_.node(), kStagingName));
}

Result<uint64_t> MirrorTarget::Publish(const std::string& name) const {
  if (!cairn_) return 0;
  Result<v1::SnapshotInfo> snapshot = cairn_->CreateSnapshot(name);
  if (!snapshot && snapshot.error().code() == ErrorCode::kExists) {
    RETURN_IF_ERROR(cairn_->RemoveSnapshot(name));
    snapshot = cairn_->CreateSnapshot(name);
  }
  return snapshot.transform(&v1::SnapshotInfo::id);
}

Status MirrorTarget::Prune(const TargetState& state) const {
  if (!cairn_) return OkStatus();
  ASSIGN_OR_RETURN(const v1::SnapshotSchedule retention, ParseRetention(state.keep));
  ASSIGN_OR_RETURN(std::vector<v1::SnapshotInfo> snapshots, cairn_->ListSnapshots());
  std::erase_if(snapshots, [&](const v1::SnapshotInfo& snapshot) {
    const std::string pattern =
        "mirror-" + state.mirror + "-[0-9][0-9][0-9][0-9]-[01][0-9]-[0-3][0-9]_*";
    return ::fnmatch(pattern.c_str(), snapshot.name().c_str(), 0) != 0 ||
           !snapshot.mirror().empty();
  });
  std::ranges::reverse(snapshots);
  const std::set<uint64_t> kept = ChooseToKeep(snapshots, retention);
  Status first_error;  // Such as for a snapshot that root has taken.
  for (const v1::SnapshotInfo& snapshot : snapshots) {
    if (snapshot.id() == state.published_copy || kept.contains(snapshot.id())) continue;
    Status removed = cairn_->RemoveSnapshot(snapshot.name());
    if (first_error.ok()) first_error = std::move(removed);
  }
  return first_error;
}

Result<std::optional<TargetState>> LoadTargetState(const Node& root) {
  const auto load = [&]() -> Result<std::optional<TargetState>> {
    const Result<Node> directory =
        copying::OpenAt(root.get(), copying::kMirrorStateName, O_PATH | O_DIRECTORY);
    if (!directory && directory.error().code() == ErrorCode::kNotFound) return std::nullopt;
    RETURN_IF_ERROR(directory);
    ASSIGN_OR_RETURN(const auto text, copying::LoadFileAt(*directory, kStateFileName));
    if (!text) return std::nullopt;
    return ParseTargetState(*text);
  };
  Result<std::optional<TargetState>> state = load();
  if (state) return state;
  return Fail(state.error().code(), "{}/{}: {}", copying::kMirrorStateName, kStateFileName,
              state.error().message());
}

}  // namespace cairn::mirroring
