#include "metaserver/group_watch.h"

#include <utility>

#include "metaserver/leader/group/space_handover.h"

namespace cairn {
namespace {

constexpr Duration kAskMembersInterval = std::chrono::seconds(1);

}  // namespace

GroupWatch::GroupWatch(Parts parts, TaskScheduler& tasks)
    : parts_(std::move(parts)),
      task_(tasks.Add("successor-watch", {TaskScope::kOnDemand}, [this] { return AskMembers(); })) {
  parts_.guard.SetMemberUnseen(true);
  tasks.EverySecond("group-watch", TaskScope::kAlways, [this] { return CheckGroup(); });
  tasks.OnLeadership([this](Term term) {
    if (term != Term() && parts_.node.Describe().has_rejoined) parts_.guard.NoteEstablishedLeader();
  });
}

bool GroupWatch::LeadsWithoutSpace() const {
  return parts_.node.ServingTerm() != Term() && IsShortOfSpaceToLead(parts_.reserve.Writable());
}

Status GroupWatch::CheckGroup() {
  const raft::CoreStatus core = parts_.node.Describe().core;
  // A follower's wait for the disks runs out while another leads, so a new leader need not wait.
  if (core.leader != ServerId()) parts_.guard.NoteLeader();
  if (MissesMember(core)) task_.RunWithin(kAskMembersInterval);
  if (LeadsWithoutSpace()) task_.Wake();
  return OkStatus();
}

Duration GroupWatch::AskMembers() {
  const RaftNodeStatus status = parts_.node.Describe();
  const std::string successor =
      successors_.FindSuccessor(parts_.directory.identity().cluster_id, status);
  parts_.guard.SetMemberUnseen(!successors_.has_seen_all());
  if (!successor.empty()) parts_.retire(successor);
  if (LeadsWithoutSpace()) HandOverForSpace(parts_.node, parts_.ask);
  return successors_.has_seen_all() && !MissesMember(status.core) ? kUntilWoken
                                                                  : kAskMembersInterval;
}

}  // namespace cairn
