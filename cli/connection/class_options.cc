#include "cli/connection/class_options.h"

#include <vector>

#include "cairn/v1/admin.pb.h"
#include "common/cluster_version.h"
#include "common/disk_class.h"

namespace cairn {

CLI::Option* AddClassOptions(CLI::App& verb, ClassOptions& options, bool allows_any) {
  std::vector<std::string> words = {std::string(kSsdClass), std::string(kHddClass)};
  if (allows_any) words.emplace_back("any");
  CLI::Option* option =
      verb.add_option("--class", options.word,
                      allows_any ? "Disk class: ssd, hdd or any" : "Disk class: ssd or hdd")
          ->check(CLI::IsMember(words));
  verb.add_flag("--less-safe", options.less_safe, "Allow a change that lowers the fault tolerance");
  return option;
}

Status CheckClusterHasClasses(AdminClient& client) {
  v1::GetStatusResponse status;
  RETURN_IF_ERROR(
      client.CallLeader("GetStatus", v1::GetStatusRequest(), status, Deadline::After(kChangeTime)));
  const uint32_t version = ClusterVersionFrom(status.cluster_version());
  if (version >= kDiskClassesClusterVersion) return OkStatus();
  return Status::Error(ErrorCode::kNotSupported,
                       "this needs cluster version {}, and the cluster has version {}: upgrade all "
                       "servers, then run 'cairn upgrade finalize'",
                       kDiskClassesClusterVersion, version);
}

}  // namespace cairn
