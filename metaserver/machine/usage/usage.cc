#include "metaserver/machine/usage/usage.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "metaserver/machine/usage/incomplete_links.h"
#include "metaserver/machine/usage/readiness.h"
#include "namespace/rows/scan_rows.h"
#include "permissions/access.h"

namespace cairn {
namespace {

void AddUsagePart(uint64_t id, v1::Sums sums, v1::GetUsageResponse& response) {
  v1::GetUsageResponse::Part& part = *response.add_parts();
  part.set_id(id);
  *part.mutable_sums() = std::move(sums);
}

// The id of a part is the end of its key, which `mask` selects.
Status AddUsageParts(const ReadView& view, std::string_view prefix, std::string_view from,
                     uint64_t mask, int most_parts, v1::GetUsageResponse& response) {
  return ScanRows<v1::Sums>(view, prefix, from, [&](std::string_view key, v1::Sums sums) {
    const uint64_t id = schema::KeyNumber(key.substr(key.size() - sizeof(uint64_t))) & mask;
    if (response.parts_size() == most_parts) {
      response.set_next(id);
      return false;
    }
    AddUsagePart(id, std::move(sums), response);
    return true;
  });
}

Status AddSubdirectories(const ReadView& view, const v1::GetUsageRequest& request, int most_parts,
                         v1::GetUsageResponse& response) {
  const InodeId parent(request.inode());
  RETURN_IF_ERROR(AddUsageParts(view, schema::TreeSumsPrefix(parent),
                                schema::TreeSumsKey(parent, InodeId(request.first())), UINT64_MAX,
                                most_parts, response));
  for (v1::GetUsageResponse::Part& part : *response.mutable_parts()) {
    ASSIGN_OR_RETURN(const v1::InodeRecord directory, LoadInode(view, InodeId(part.id())));
    part.set_name(directory.name());
  }
  return OkStatus();
}

Status AddOwners(const ReadView& view, const v1::GetUsageRequest& request, bool sees_all,
                 int most_parts, v1::GetUsageResponse& response) {
  const bool of_users = request.parts() == v1::GetUsageRequest::USERS;
  const auto key_of = [&](uint32_t id) {
    return schema::OwnerSumsKey(of_users ? schema::UserOwner(id) : schema::GroupOwner(id));
  };
  if (sees_all) {
    const std::string from = key_of(static_cast<uint32_t>(request.first()));
    const std::string prefix = from.substr(0, from.size() - sizeof(uint32_t));
    return AddUsageParts(view, prefix, from, UINT32_MAX, most_parts, response);
  }
  const v1::Caller& caller = request.caller();
  std::set<uint32_t> own{of_users ? caller.uid() : caller.gid()};
  if (!of_users) own.insert(caller.groups().begin(), caller.groups().end());
  for (const uint32_t id : own) {
    ASSIGN_OR_RETURN(auto sums, LoadRow<v1::Sums>(view, key_of(id)));
    if (sums) AddUsagePart(id, *std::move(sums), response);
  }
  return OkStatus();
}

}  // namespace

Result<v1::GetUsageResponse> ReadUsage(const ReadView& view, const v1::GetUsageRequest& request,
                                       bool sees_all_owners, int most_parts) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  RETURN_IF_ERROR(CheckHasSums(state));
  const InodeId id(request.inode());
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, LoadDirectory(view, id));
  RETURN_IF_ERROR(CheckAccess(directory.attributes(), request.caller(), kMayRead | kMayExecute));
  const InodeId parent(id == kRootInode ? 0 : directory.parent());
  ASSIGN_OR_RETURN(const auto total, LoadRow<v1::Sums>(view, schema::TreeSumsKey(parent, id)));
  v1::GetUsageResponse response;
  *response.mutable_total() = total.value_or(v1::Sums());
  if (request.finds_linked_incomplete()) {
    ASSIGN_OR_RETURN(const std::vector<InodeId> linked, FindLinkedIncomplete(view, id));
    for (const InodeId file : linked) response.add_linked_incomplete(file.value);
  }
  if (request.parts() == v1::GetUsageRequest::SUBDIRECTORIES) {
    RETURN_IF_ERROR(AddSubdirectories(view, request, most_parts, response));
  } else if (request.parts() != v1::GetUsageRequest::NONE) {
    RETURN_IF_ERROR(AddOwners(view, request, sees_all_owners, most_parts, response));
  }
  return response;
}

}  // namespace cairn
