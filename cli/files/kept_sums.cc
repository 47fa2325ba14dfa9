#include "cli/files/kept_sums.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <vector>

#include "cli/files/mount_caller.h"
#include "cli/files/owner_names.h"

namespace cairn {

Result<v1::GetUsageResponse> FetchUsage(const std::string& path, const LocalFile& directory,
                                        v1::GetUsageRequest::Parts parts) {
  ASSIGN_OR_RETURN(const MountCaller mount, MountCaller::Open(path, directory));
  v1::GetUsageRequest request;
  request.set_parts(parts);
  v1::GetUsageResponse all;
  for (v1::GetUsageResponse page;; request.set_first(page.next())) {
    RETURN_IF_ERROR(mount.Call(v1::FILES_GET_USAGE, request, page));
    *all.mutable_total() = page.total();
    all.mutable_parts()->MergeFrom(page.parts());
    if (!page.has_next()) return all;
  }
}

void PrintOwners(const v1::GetUsageResponse& usage, bool of_users, bool json,
                 const Console& console) {
  std::vector<v1::GetUsageResponse::Part> owners(usage.parts().begin(), usage.parts().end());
  std::ranges::stable_sort(owners, std::greater(),
                           [](const auto& owner) { return owner.sums().allocated_bytes(); });
  Table table({"SIZE", "ALLOCATED", "FILES", "DIRECTORIES", of_users ? "USER" : "GROUP"});
  Json rows = Json::array();
  for (const v1::GetUsageResponse::Part& owner : owners) {
    const v1::Sums& sums = owner.sums();
    const std::string name = OwnerName(static_cast<uint32_t>(owner.id()), of_users);
    table.Add({FormatBytes(sums.bytes()), FormatBytes(sums.allocated_bytes()),
               std::to_string(sums.files()), std::to_string(sums.directories()), name});
    rows.push_back({{"id", owner.id()},
                    {"name", name},
                    {"bytes", std::to_string(sums.bytes())},
                    {"allocated_bytes", std::to_string(sums.allocated_bytes())},
                    {"files", std::to_string(sums.files())},
                    {"directories", std::to_string(sums.directories())}});
  }
  if (!json) return table.Print(console);
  PrintJson({{of_users ? "users" : "groups", rows}}, console);
}

}  // namespace cairn
