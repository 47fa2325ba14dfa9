#include "cli/setup/upgrade_state.h"

#include <algorithm>
#include <map>
#include <thread>

#include "common/cluster_version.h"

namespace cairn {
namespace {

constexpr Duration kUpgradeSettleTime = std::chrono::seconds(4);

const v1::GetStatusResponse& LeaderStatusIn(const Answers& answers) {
  return static_cast<const v1::GetStatusResponse&>(*answers.best().answer);
}

// Whether asking again in a moment would tell no more.
bool VersionsAreSettled(const Answers& answers) {
  if (!answers.best().Leads()) return false;
  const bool hears_versions = answers.best().says.max_cluster_version() != 0;
  return std::ranges::all_of(LeaderStatusIn(answers).chunkservers(), [&](const auto& disk) {
    if (disk.up()) return !hears_versions || disk.max_cluster_version() != 0;
    return std::chrono::milliseconds(disk.silent_ms()) > timing::kMemberRemoved;
  });
}

void AddMetaserverVersions(const Answers& answers, UpgradeState& state) {
  const v1::ListMetaserversResponse& group = answers.best().says;
  for (const v1::MetaserverInfo& member : group.members()) {
    const auto own = std::ranges::find_if(answers.survey, [&](const MemberAnswer& answer) {
      return answer.status.ok() && answer.says.server() == member.server() &&
             answer.says.cluster_id() == group.cluster_id();
    });
    const bool found = own != answers.survey.end();
    state.servers.push_back({"metaserver", member.server(), member.address().grpc().host(), found,
                             found ? ClusterVersionFrom(own->says.max_cluster_version()) : 0});
  }
}

void AddChunkserverVersions(const v1::GetStatusResponse& status, UpgradeState& state) {
  std::map<uint32_t, std::vector<const v1::ChunkserverStatus*>> disks_of;
  for (const v1::ChunkserverStatus& disk : status.chunkservers()) {
    disks_of[disk.chunkserver() != 0 ? disk.chunkserver() : disk.server()].push_back(&disk);
  }
  for (const auto& [id, disks] : disks_of) {
    const auto up = std::ranges::find_if(disks, [](const auto* disk) { return disk->up(); });
    const bool runs = up != disks.end();
    state.servers.push_back(
        {"chunkserver", id, disks.front()->host(), runs, runs ? (*up)->max_cluster_version() : 0});
    for (const v1::ChunkserverStatus* disk : disks) {
      if (runs && !disk->up()) {
        state.servers.push_back({"disk", disk->server(), disk->host(), false, 0});
      }
    }
  }
}

Result<UpgradeState> UpgradeStateOf(const Answers& answers) {
  const v1::GetStatusResponse& status = LeaderStatusIn(answers);
  if (!answers.best().Leads() || status.cluster_id().empty()) {
    return Fail(ErrorCode::kUnavailable, "no metaserver leader; see 'cairn health'");
  }
  UpgradeState state{ClusterVersionFrom(status.cluster_version()), kMaxClusterVersion, {}};
  AddMetaserverVersions(answers, state);
  AddChunkserverVersions(status, state);
  for (const ServerVersion& server : state.servers) {
    state.target_version = std::max(state.target_version, server.supports);
  }
  return state;
}

const char* WhyItBlocks(const ServerVersion& server) {
  if (!server.answers) return "is unreachable: start it or remove it";
  if (server.supports == 0) return "has an unknown version: upgrade the metaservers first";
  return "runs an older release: upgrade and restart it";
}

}  // namespace

std::vector<std::string> UpgradeState::Blockers() const {
  std::vector<std::string> blockers;
  if (finalized()) return blockers;
  for (const ServerVersion& server : servers) {
    if (server.supports >= target_version) continue;
    blockers.push_back(
        fmt::format("{} {} on {} {}", server.kind, server.id, server.host, WhyItBlocks(server)));
  }
  return blockers;
}

Result<UpgradeState> FetchUpgradeState(AdminClient& client) {
  const v1::GetStatusRequest request;
  const v1::GetStatusResponse type;
  const Deadline deadline = Deadline::After(kUpgradeSettleTime);
  for (;;) {
    ASSIGN_OR_RETURN(const Answers answers, AskBest(client, {"GetStatus", &request, &type},
                                                    Deadline::After(kPatientSurveyTime)));
    if (VersionsAreSettled(answers) || deadline.Passed()) return UpgradeStateOf(answers);
    std::this_thread::sleep_for(kRest);
  }
}

}  // namespace cairn
