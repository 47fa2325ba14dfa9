#include "cli/metaservers/group_view.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "rpc/refusal_log.h"

namespace cairn {

namespace {
// Of a group, by its own word.
bool IsBorn(const MemberAnswer& answer) {
  return answer.status.ok() && !answer.says.cluster_id().empty();
}

std::string TextOf(const v1::Endpoint& endpoint) {
  return endpoint.host().empty() ? "" : ChooseAddress(endpoint, /*allow_unix=*/false).ToString();
}

const MemberAnswer* BestBorn(const Survey& survey) {
  Survey born;
  std::copy_if(survey.begin(), survey.end(), std::back_inserter(born), IsBorn);
  const MemberAnswer* best = BestOf(born);
  if (best == nullptr) return nullptr;
  const auto same = [&](const MemberAnswer& answer) { return answer.address == best->address; };
  return &*std::find_if(survey.begin(), survey.end(), same);
}

// What the answer of `info`'s member is: by its id, or by its address if it has lost its id.
const MemberAnswer* AnswerOf(const v1::MetaserverInfo& info, const std::string& cluster_id,
                             const Survey& survey) {
  const MemberAnswer* at_its_address = nullptr;
  for (const MemberAnswer& answer : survey) {
    const bool ours = IsBorn(answer) && answer.says.cluster_id() == cluster_id;
    if (ours && answer.says.server() == info.server()) return &answer;
    const bool other = ours && answer.says.server() != info.server();
    if (!other && answer.Answers() && answer.address.ToString() == TextOf(info.address().grpc())) {
      at_its_address = &answer;
    }
  }
  return at_its_address;
}

void TakeOwnWords(const MemberAnswer& answer, const std::string& cluster_id, MemberView& member) {
  const v1::ListMetaserversResponse& says = answer.says;
  member.grpc = answer.address.ToString();
  member.host = answer.address.host;
  member.TakeAnswer(says);
  if (member.role == "unborn") {
    member.trouble = "its directory is empty";
  } else if (says.cluster_id() != cluster_id) {
    member.role = "silent";  // whoever answers there is somebody else
    member.trouble = "belongs to cluster " + says.cluster_id();
  }
}

void TakeLeadersWords(const v1::MetaserverInfo& info, const v1::ListMetaserversResponse& leader,
                      MemberView& member) {
  member.needs_snapshot = info.needs_snapshot();
  member.heard = info.heard();
  const bool itself = info.server() == leader.server();
  const uint64_t match = itself ? leader.last_index() : info.match();
  member.behind = leader.last_index() - std::min(leader.last_index(), match);
  if (!member.trouble.empty()) return;
  if (info.needs_snapshot()) member.trouble = "needs a snapshot";
  if (!member.Answers() && info.heard())
    member.trouble = "reachable from the leader, but not from this host";
}

// Returns why the handshake with this gRPC address is refused, or an empty text.
std::string RefusalAt(const std::string& grpc, const Survey& survey) {
  for (const MemberAnswer& answer : survey) {
    if (IsHandshakeRefusal(answer.status.code()) && answer.address.ToString() == grpc) {
      return answer.status.message();
    }
  }
  return "";
}

void AddListed(const Survey& survey, const MemberAnswer& best, GroupView& group) {
  for (const v1::MetaserverInfo& info : best.says.members()) {
    MemberView member;
    member.server = info.server();
    member.address = TextOf(info.address().frames());
    member.grpc = TextOf(info.address().grpc());
    member.part = info.part();
    member.trouble = RefusalAt(member.grpc, survey);
    if (const MemberAnswer* answer = AnswerOf(info, group.cluster_id, survey)) {
      TakeOwnWords(*answer, group.cluster_id, member);
    }
    if (best.Leads()) TakeLeadersWords(info, best.says, member);
    group.members.push_back(std::move(member));
  }
}

// Those that answer and were not listed.
void AddOthers(const Survey& survey, GroupView& group) {
  for (const MemberAnswer& answer : survey) {
    const std::string grpc = answer.address.ToString();
    const bool shown =
        std::any_of(group.members.begin(), group.members.end(), [&](const MemberView& member) {
          const bool same = answer.says.server() != 0 && member.server == answer.says.server();
          return same || member.grpc == grpc;
        });
    if (shown || !answer.status.ok()) continue;
    MemberView member;
    member.server = answer.says.server();
    TakeOwnWords(answer, group.cluster_id, member);
    if (member.Answers() && member.role != "unborn") member.trouble = "not in the group";
    group.members.push_back(std::move(member));
  }
}

uint32_t LeaderOf(const Survey& survey, const MemberAnswer& best) {
  if (best.Leads()) return best.says.server();
  const MemberAnswer* newest = nullptr;
  for (const MemberAnswer& answer : survey) {
    const bool ours = IsBorn(answer) && answer.says.cluster_id() == best.says.cluster_id();
    if (!ours || answer.says.leader() == 0) continue;
    if (newest == nullptr || answer.says.term() > newest->says.term()) newest = &answer;
  }
  return newest == nullptr ? 0 : newest->says.leader();
}

std::string Text(uint64_t number, const MemberView& member) {
  return member.Answers() ? std::to_string(number) : "-";
}

Colour ColourOf(const MemberView& member) {
  if (!member.Answers() || (member.role == "unborn" && !member.part.empty())) return Colour::kBad;
  return member.trouble.empty() ? Colour::kNone : Colour::kWarning;
}
}  // namespace

GroupView MakeGroupView(const Survey& survey) {
  GroupView group;
  if (const MemberAnswer* best = BestBorn(survey)) {
    group.cluster_id = best->says.cluster_id();
    group.leader = LeaderOf(survey, *best);
    group.changing = best->says.changing();
    AddListed(survey, *best, group);
  }
  AddOthers(survey, group);
  std::stable_sort(group.members.begin(), group.members.end(),
                   [](const MemberView& a, const MemberView& b) {
                     if (a.part.empty() != b.part.empty()) return b.part.empty();
                     return a.server < b.server;
                   });
  return group;
}

void PrintGroup(const GroupView& group, const Console& console) {
  Table table({"METASERVER", "ADDRESS", "ROLE", "TERM", "LAST", "APPLIED", "BEHIND", "TROUBLE"});
  for (const MemberView& member : group.members) {
    table.Add({member.server == 0 ? "-" : std::to_string(member.server),
               member.address.empty() ? member.grpc : member.address, member.role,
               Text(member.term, member), Text(member.last_index, member),
               Text(member.applied_index, member),
               member.behind ? std::to_string(*member.behind) : "-", member.trouble},
              ColourOf(member));
  }
  table.Print(console);
}

Json MembersJson(const GroupView& group) {
  Json members = Json::array();
  for (const MemberView& member : group.members) {
    members.push_back({{"server", member.server},
                       {"address", member.address},
                       {"grpc", member.grpc},
                       {"part", member.part},
                       {"role", member.role},
                       {"term", member.term},
                       {"last_index", member.last_index},
                       {"applied_index", member.applied_index},
                       {"behind", member.behind ? Json(*member.behind) : Json()},
                       {"needs_snapshot", member.needs_snapshot},
                       {"trouble", member.trouble}});
  }
  return members;
}

Json GroupJson(const GroupView& group) {
  return {{"cluster_id", group.cluster_id},
          {"leader", group.leader},
          {"changing", group.changing},
          {"members", MembersJson(group)}};
}

}  // namespace cairn
