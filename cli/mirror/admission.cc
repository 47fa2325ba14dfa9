#include "cli/mirror/admission.h"

#include <fcntl.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "absl/strings/str_join.h"
#include "cli/copy/mirror_marks.h"
#include "cli/copy/tree_copier.h"
#include "cli/files/change_text.h"
#include "cli/mirror/apply_changes.h"
#include "cli/output/quantities.h"

namespace cairn::mirroring {
namespace {

// A backup command's snapshot has no time in its name.
bool HasTarget(const Mirror& mirror) {
  return mirror.status.has_backup_time() ||
         std::ranges::any_of(mirror.status.snapshots(), [&](const v1::SnapshotInfo& snapshot) {
           return snapshot.name() != "mirror-" + mirror.name();
         });
}

Status LostMark(const Mirror& mirror) {
  return Status::Error(ErrorCode::kNotEmpty,
                       "mirror {} has copied to a target before, and this is not it: check that it "
                       "is mounted, or use --rollback to start a new copy here",
                       mirror.name());
}

// Two mounts of one cluster have different device numbers.
bool LiesInOnAnyMount(const CairnDirectory& inner, const CairnDirectory& outer) {
  return inner.id().cluster == outer.id().cluster &&
         copying::LiesIn(inner.node(), {inner.node().status.st_dev, outer.id().inode});
}

// Returns the source's own state if it was promoted in place of this target.
std::optional<TargetState> FindFailover(const Mirror& mirror, const MirrorTarget& target) {
  std::optional<TargetState> state = LoadTargetState(mirror.source.node()).value_or(std::nullopt);
  const bool is_failover = state && state->promoted_time != 0 && target.cairn() != nullptr &&
                           state->source == target.cairn()->id();
  return is_failover ? state : std::nullopt;
}

// Such as an old copy under the mount point of the real one.
bool IsSuperseded(const Mirror& mirror, const TargetState& state) {
  const auto is_named = [&](const v1::SnapshotInfo& held) {
    return held.id() == state.base || held.id() == state.pass;
  };
  return mirror.status.backup_time().seconds() > state.published_time &&
         std::ranges::none_of(mirror.status.snapshots(), is_named);
}

// Returns the path of a mirror's target below `directory` that the source does not have too.
std::optional<std::string> FindOtherTarget(const Mirror& mirror, const Node& directory,
                                           const std::string& path) {
  for (const std::string& name :
       copying::ListNames(directory).value_or(std::vector<std::string>())) {
    if (name == copying::kMirrorStateName) {
      if (!path.empty() && !copying::OpenBelow(mirror.source.node().get(), path + name))
        return path;
    } else if (const auto below = copying::OpenAt(directory.get(), name, O_PATH | O_DIRECTORY)) {
      if (auto found = FindOtherTarget(mirror, *below, path + name + "/")) return found;
    }
  }
  return std::nullopt;
}

// The way back from a failover overwrites the old site, so a slip there must not pass.
Status CheckWayBack(const Mirror& mirror, const MirrorTarget& target, bool rolls_back) {
  const auto own = LoadTargetState(mirror.source.node()).value_or(std::nullopt);
  if (!own) return OkStatus();
  if (own->promoted_time == 0 && target.cairn() != nullptr && own->source == target.cairn()->id()) {
    return {ErrorCode::kNotEmpty,
            "the source is still a mirror of it: run 'cairn mirror promote' on the source first"};
  }
  if (own->promoted_time == 0 || target.cairn() != nullptr || !rolls_back || HasTarget(mirror))
    return OkStatus();
  ASSIGN_OR_RETURN(const bool is_empty, copying::IsEmptyRoot(target.root()));
  if (!is_empty) return OkStatus();
  return {ErrorCode::kNotEmpty,
          "it is empty and not on Cairn, so it is not the site that has failed: check that it is "
          "mounted, or omit --rollback to start a new copy here"};
}

Status CheckState(const Mirror& mirror, const MirrorTarget& target, bool rolls_back) {
  ASSIGN_OR_RETURN(const std::optional<TargetState> state, LoadTargetState(target.root()));
  if (state && state->promoted_time != 0) {
    const std::optional<TargetState> failover = FindFailover(mirror, target);
    if (!failover || failover->promoted_time < state->promoted_time) {
      return Status::Error(ErrorCode::kNotEmpty,
                           "it was promoted at {}, and accepts no more passes (to mirror to it "
                           "again, remove its .cairn-mirror and use --rollback)",
                           LocalTime(state->promoted_time));
    }
  } else if (state && mirror.Owns(*state)) {
    const bool is_stale = !rolls_back && target.cairn() == nullptr && IsSuperseded(mirror, *state);
    return is_stale ? LostMark(mirror) : OkStatus();
  }
  if (rolls_back) {
    const auto other =
        target.cairn() == nullptr ? FindOtherTarget(mirror, target.root(), "") : std::nullopt;
    if (!other) return OkStatus();
    return Status::Error(ErrorCode::kNotEmpty,
                         "--rollback would remove {}, which is a mirror's target",
                         QuotedPath(*other));
  }
  const std::string advice =
      fmt::format("--rollback replaces its contents{}",
                  target.cairn() != nullptr ? ", and keeps them as a snapshot" : "");
  if (state && state->promoted_time == 0 && state->mirror == mirror.name() &&
      state->source.inode == mirror.source.id().inode) {
    return Status::Error(ErrorCode::kNotEmpty,
                         "it was copied from another cluster, or before a restore of the metadata, "
                         "and may be newer than the source: copy back what you need first ({})",
                         advice);
  }
  if (state && state->promoted_time == 0) {
    return Status::Error(ErrorCode::kNotEmpty, "it is the target of another mirror, named {} ({})",
                         QuotedPath(state->mirror), advice);
  }
  ASSIGN_OR_RETURN(const bool is_empty, copying::IsEmptyRoot(target.root()));
  if (!is_empty) return Status::Error(ErrorCode::kNotEmpty, "it is not empty ({})", advice);
  return HasTarget(mirror) ? LostMark(mirror) : OkStatus();
}

// After a failover, both sides share a snapshot, and the pass rolls the target back to it.
Status TakeOver(const Mirror& mirror, const MirrorTarget& target, copying::CopyReport& report,
                TargetState& state) {
  if (const std::optional<TargetState> failover = FindFailover(mirror, target)) {
    if (!failover->without.empty()) {
      report.Say(
          fmt::format("the source was mirrored with --without {}, which the files that "
                      "are copied back may now lack",
                      absl::StrJoin(failover->without, ",")));
    }
    ASSIGN_OR_RETURN(const auto here, mirror.source.FindSnapshot(failover->published_copy));
    ASSIGN_OR_RETURN(const auto there, target.cairn()->FindSnapshot(failover->published));
    if (here && there) {
      state.base = state.published = here->id();
      state.published_copy = there->id();
      return OkStatus();
    }
  }
  ASSIGN_OR_RETURN(const bool is_empty, copying::IsEmptyRoot(target.root()));
  state.distrusts_all = !is_empty;
  if (is_empty || target.cairn() == nullptr) return OkStatus();
  return internal::StatusOf(KeepPresentState(target, "rollback", report));
}

}  // namespace

Result<Mirror> Mirror::Open(const std::string& directory, const std::string& name) {
  ASSIGN_OR_RETURN(CairnDirectory source, CairnDirectory::Open(directory));
  ASSIGN_OR_RETURN(v1::MirrorStatus status, source.FindMirror(name));
  return Mirror{std::move(source), std::move(status)};
}

Result<MirrorTarget> OpenOrCreateTarget(const Mirror& mirror, const std::string& path,
                                        bool rolls_back) {
  Result<MirrorTarget> target = MirrorTarget::Open(path);
  if (target || target.error().code() != ErrorCode::kNotFound) return target;
  if (HasTarget(mirror) && !rolls_back) return Fail(PrefixWithPath(path, LostMark(mirror)));
  RETURN_IF_ERROR(
      PrefixWithPath(path, copying::Check(::mkdir(path.c_str(), S_IRWXU), "cannot create")));
  target = MirrorTarget::Open(path);
  const Status admitted = target ? CheckAdmission(mirror, *target, rolls_back) : target.error();
  if (admitted.ok()) return target;
  (void)::rmdir(path.c_str());
  return Fail(admitted);
}

Status CheckAdmission(const Mirror& mirror, const MirrorTarget& target, bool rolls_back) {
  const CairnDirectory* cairn = target.cairn();
  if (cairn != nullptr && LiesInOnAnyMount(*cairn, mirror.source))
    return target.WithPath({ErrorCode::kInvalidArgument, "it is the source or lies inside it"});
  if (copying::LiesIn(mirror.source.node(), copying::IdOf(target.root().status)) ||
      (cairn != nullptr && LiesInOnAnyMount(mirror.source, *cairn))) {
    return target.WithPath({ErrorCode::kInvalidArgument, "the source lies inside it"});
  }
  const Result<Node> parent = copying::OpenAt(target.root().get(), "..", O_PATH);
  if (parent && copying::IdOf(parent->status) != copying::IdOf(target.root().status))
    RETURN_IF_ERROR(target.WithPath(copying::CheckIsOutsideTargets(*parent)));
  RETURN_IF_ERROR(target.WithPath(CheckWayBack(mirror, target, rolls_back)));
  return target.WithPath(CheckState(mirror, target, rolls_back));
}

Result<TargetState> Admit(const Mirror& mirror, MirrorTarget& target, bool rolls_back,
                          copying::CopyReport& report) {
  RETURN_IF_ERROR(CheckAdmission(mirror, target, rolls_back));
  RETURN_IF_ERROR(target.Lock());
  // The previous holder of the lock may have promoted it.
  RETURN_IF_ERROR(CheckAdmission(mirror, target, rolls_back));
  ASSIGN_OR_RETURN(const std::optional<TargetState> stored, target.LoadState());
  if (stored && stored->promoted_time == 0 && mirror.Owns(*stored)) return *stored;
  TargetState state;
  state.source = mirror.source.id();
  state.mirror = mirror.name();
  if (stored) state.keep = stored->keep;
  state.verified_time = SystemClock().WallNow().seconds;
  RETURN_IF_ERROR(TakeOver(mirror, target, report, state));
  RETURN_IF_ERROR(target.SaveState(state));
  return state;
}

}  // namespace cairn::mirroring
