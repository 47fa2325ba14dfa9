#include "metaserver/placement/plan_members.h"

#include <algorithm>

#include "common/status.h"
#include "metaserver/placement/coded_sets.h"

namespace cairn {
namespace {

using Presence = ServerView::Presence;

bool AnyMayServe(const v1::PlacementGroup& group, const ServerViews& views) {
  return std::any_of(group.members().begin(), group.members().end(), [&](const auto& member) {
    return MayServe(member, views(ServerId(member.server())));
  });
}

struct Source {
  ServerId server;
  bool lost_power = false;  // what it had not synced may be gone
};

bool HasSoundCopy(const v1::PlacementGroup& group, const ServerViews& views) {
  return std::any_of(group.activated().begin(), group.activated().end(), [&](const auto& member) {
    return !IsDamaged(member, views(ServerId(member.server())));
  });
}

// Nobody can serve: which of those that were active in the last activated epoch does the group
// start again from (rule C3)? One that was never restarted, or came back with its page cache, has
// everything acknowledged. Members that came back from a power cut may each lack what was not
// synced, so all of them must be there that can come. A damaged copy may lack even what was synced,
// and is taken only if the epoch has no other.
std::optional<Source> ChooseSource(const v1::PlacementGroup& group, const ServerViews& views) {
  const bool has_sound_copy = HasSoundCopy(group, views);
  std::optional<ServerId> same_boot;
  std::optional<ServerId> lowest;
  bool all_back = true;
  for (const v1::Member& member : group.activated()) {
    const ServerId server(member.server());
    const ServerView view = views(server);
    if (has_sound_copy && IsDamaged(member, view)) continue;
    if (view.presence != Presence::kAlive) {
      all_back = all_back && view.stays_away;
      continue;
    }
    if (IsUnrestarted(member, view)) return Source{server};
    const bool kept_cache = !view.boot_id.empty() && view.boot_id == member.boot_id();
    if (!same_boot && kept_cache && has_sound_copy) same_boot = server;
    if (!lowest || server < *lowest) lowest = server;
  }
  if (same_boot) return Source{*same_boot};
  if (!all_back || !lowest) return std::nullopt;
  return Source{*lowest, true};
}

// Taking a disk for absent can only make a group wait, so a source that is found that way is safe.
std::optional<Source> ChooseReliableSource(const v1::PlacementGroup& group,
                                           const ServerViews& views) {
  const std::optional<Source> reliable = ChooseSource(group, [&](ServerId server) {
    ServerView view = views(server);
    if (view.ailing() && view.presence == Presence::kAlive) {
      view.presence = Presence::kQuiet;
      view.stays_away = false;
    }
    return view;
  });
  return reliable ? reliable : ChooseSource(group, views);
}

// A hung or slow member may never confirm that it leaves. Its lease has ended now, which is as good
// (C1).
bool MustSync(const v1::Member& member, const ServerView& view) {
  if (member.state() == v1::MEMBER_LEAVING) {
    return (view.hung || view.slow) && view.presence == Presence::kGone;
  }
  return member.state() == v1::MEMBER_ACTIVE && !MayServe(member, view);
}

// The others serve nothing until they have been made equal to it.
v1::PlacementGroup StartFrom(const v1::PlacementGroup& group, const Source& source,
                             const ServerView& view) {
  v1::PlacementGroup next = group;
  for (v1::Member& member : *next.mutable_members()) {
    if (member.server() == source.server.value) {
      MakeActive(member, view);
    } else if (member.state() == v1::MEMBER_ACTIVE) {
      MakeInactive(member, v1::MEMBER_SYNCING);
    }
  }
  BeginEpoch(group, next);
  // Parts count only once they are synced, so a loss of power takes none.
  if (source.lost_power && !group.holds_parts()) next.set_power_lost_epoch(next.epoch());
  return next;
}

// A damaged disk decodes the parts that it has lost before it serves.
v1::PlacementGroup StartPartsFrom(const v1::PlacementGroup& group, ServerId source,
                                  const ServerViews& views) {
  v1::PlacementGroup next = StartFrom(group, {source}, views(source));
  for (v1::Member& member : *next.mutable_members()) {
    if (member.server() == source.value) member.set_rebuilds(!HasSoundCopy(group, views));
  }
  return next;
}

// A former member that returns has missed nothing, and ends the rebuild.
std::optional<v1::PlacementGroup> PlanDuringRebuild(const v1::PlacementGroup& group,
                                                    const v1::Member& rebuilder,
                                                    const ServerViews& views) {
  for (const v1::Member& former : group.activated()) {
    const ServerId server(former.server());
    const ServerView view = views(server);
    if (former.server() == rebuilder.server() || FindMember(group, server) == nullptr) continue;
    if (view.answers() && !IsDamaged(former, view)) return StartFrom(group, {server}, view);
  }
  const ServerId server(rebuilder.server());
  const ServerView view = views(server);
  if (view.presence != Presence::kAlive || IsUnrestarted(rebuilder, view)) return std::nullopt;
  return StartFrom(group, {server}, view);
}

}  // namespace

std::optional<v1::PlacementGroup> PlanMembers(const v1::PlacementGroup& group,
                                              const ServerViews& views) {
  if (const v1::Member* rebuilder = FindRebuilder(group)) {
    return PlanDuringRebuild(group, *rebuilder, views);
  }
  if (!AnyMayServe(group, views)) {
    const std::optional<Source> source = ChooseReliableSource(group, views);
    if (!source) return std::nullopt;  // the group waits for its members
    if (group.holds_parts()) return StartPartsFrom(group, source->server, views);
    return StartFrom(group, *source, views(source->server));
  }
  v1::PlacementGroup next = group;
  bool changed = false;
  for (v1::Member& member : *next.mutable_members()) {
    if (!MustSync(member, views(ServerId(member.server())))) continue;
    MakeInactive(member, v1::MEMBER_SYNCING);
    changed = true;
  }
  if (!changed) return std::nullopt;
  BeginEpoch(group, next);
  return next;
}

v1::PlacementGroup PlanActivation(const v1::PlacementGroup& group, ServerId member,
                                  const ServerView& view) {
  v1::PlacementGroup next = group;
  auto& members = *next.mutable_members();
  for (auto candidate = members.begin(); candidate != members.end(); ++candidate) {
    if (candidate->server() != member.value) continue;
    CAIRN_CHECK(candidate->state() == v1::MEMBER_SYNCING);
    MakeActive(*candidate, view);
    if (view.ailing()) std::rotate(candidate, candidate + 1, members.end());
    BeginEpoch(group, next);
    return next;
  }
  internal::CheckFailed(__FILE__, __LINE__, "member of the group");
}

}  // namespace cairn
