#include "cli/chunkservers/remove_disks.h"

#include <nlohmann/json.hpp>

#include "cli/chunkservers/removal_loss.h"
#include "cli/connection/admin_client.h"

namespace cairn {

namespace {
std::string DrainAdvice(const DiskTarget& target) {
  return fmt::format("'cairn {} drain {} --wait' moves the copies",
                     target.one_disk ? "disk" : "server", target.id);
}

// The cluster looks at each disk as its turn comes: with several, none shall go before all can. One
// that is away may be let go of by groups that have other copies, which the cluster decides.
Status CheckAllEmpty(const std::vector<v1::ChunkserverStatus>& disks, const DiskTarget& target) {
  if (disks.size() < 2) return OkStatus();
  for (const v1::ChunkserverStatus& disk : disks) {
    const uint32_t groups = disk.active_groups() + disk.syncing_groups();
    if (!disk.up() || groups == 0) continue;
    return Status::Error(ErrorCode::kNotEmpty, "disk {} of {} holds copies of {}; {}",
                         disk.server(), target.name(), CountText(groups, "placement group"),
                         DrainAdvice(target));
  }
  return OkStatus();
}

// Each disk has a number of its own, which changes with the removal of another.
Status CheckGivenUp(const std::vector<v1::ChunkserverStatus>& disks, const Removal& removal) {
  if (removal.give_up_groups == 0 || disks.size() == 1) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument,
                       "{0} has {1} disks: 'cairn server remove {2} --dry-run' lists what would be "
                       "lost. Accept the loss for each disk separately with 'cairn disk remove'",
                       removal.target.name(), disks.size(), removal.target.id);
}

Result<v1::RemoveServerResponse> RemoveOne(AdminClient& client, const v1::ChunkserverStatus& disk,
                                           const Removal& removal, const Console& console) {
  v1::RemoveServerRequest request;
  request.set_server(disk.server());
  request.set_give_up_groups(removal.give_up_groups);
  v1::RemoveServerResponse response;
  const Status status =
      client.CallLeader("RemoveServer", request, response, Deadline::After(kChangeTime));
  // A disk that is away cannot be drained, and the cluster says what is left to do with it.
  if (status.code() == ErrorCode::kNotEmpty && disk.up()) {
    return Fail(status.code(), "{}; {}", status.message(), DrainAdvice(removal.target));
  }
  if (status.code() == ErrorCode::kNotEmpty) {
    return Fail(status.code(), "{}{}", status.message(),
                FetchLossText(client, disk.server(), removal.cluster.json, console));
  }
  // An answer was lost: it is gone by our doing.
  const bool done_before = status.code() == ErrorCode::kNotFound && client.repeated();
  if (!done_before) RETURN_IF_ERROR(status);
  return response;
}

void PrintLoss(const v1::RemoveServerResponse& removed, const Console& console) {
  if (removed.lost_groups() > 0) {
    console.out << CountText(removed.lost_groups(), "placement group is", "placement groups are")
                << " lost: 'cairn fsck' lists the files\n";
  }
  if (removed.doubted_groups() > 0) {
    console.out << CountText(removed.doubted_groups(), "placement group resumes once its",
                             "placement groups resume once their")
                << " other replicas are online\n";
  }
}
}  // namespace

void AddRemovalOptions(CLI::App& verb, Removal& removal) {
  verb.add_option("--give-up", removal.give_up_groups,
                  "Accept the possible loss of this many placement groups; see --dry-run")
      ->type_name("GROUPS");
  verb.add_flag("--dry-run", removal.dry_run,
                "Only list the files that would be lost; exit with 6 if there are any");
}

Result<ExitCode> RemoveDisks(const Removal& removal, const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(removal.cluster));
  ASSIGN_OR_RETURN(const auto disks, FetchDiskStatus(client, removal.target));
  if (removal.dry_run) return ShowRemovalLoss(client, removal, disks, console);
  RETURN_IF_ERROR(CheckGivenUp(disks, removal));
  RETURN_IF_ERROR(CheckAllEmpty(disks, removal.target));
  v1::RemoveServerResponse removed;
  for (const v1::ChunkserverStatus& disk : disks) {
    ASSIGN_OR_RETURN(removed, RemoveOne(client, disk, removal, console));
    if (!removal.cluster.json) continue;
    PrintJson({{"removed", disk.server()},
               {"lost_groups", removed.lost_groups()},
               {"doubted_groups", removed.doubted_groups()}},
              console);
  }
  if (removal.cluster.json) return ExitCode::kOk;
  console.out << removal.target.name() << " was removed from the cluster; " << removal.hint << "\n";
  PrintLoss(removed, console);
  return ExitCode::kOk;
}

}  // namespace cairn
