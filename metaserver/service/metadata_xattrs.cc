#include <sys/stat.h>

#include <utility>

#include "metaserver/service/metadata_service.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "permissions/acl.h"
#include "permissions/xattr_rules.h"

namespace cairn {

namespace {

Result<std::string> ValueOf(const ReadView& view, const v1::Attributes& attributes,
                            std::string_view name) {
  std::string value;
  if (name == kAccessAclName) {
    value = attributes.access_acl();
  } else if (name == kDefaultAclName) {
    value = attributes.default_acl();
  } else if (attributes.xattrs() > 0) {
    ASSIGN_OR_RETURN(auto row, LoadRow<v1::XattrRecord>(
                                   view, schema::XattrKey(InodeId(attributes.inode()), name)));
    if (row) return std::move(*row->mutable_value());
  }
  if (value.empty()) return Fail(ErrorCode::kNoData, "{} of inode {}", name, attributes.inode());
  return value;
}

Result<v1::GetXattrResponse> Get(const ReadView& view, const v1::Attributes& attributes,
                                 const v1::GetXattrRequest& request) {
  RETURN_IF_ERROR(CheckXattr(attributes, request.caller(), request.name(), XattrUse::kRead));
  v1::GetXattrResponse response;
  ASSIGN_OR_RETURN(*response.mutable_value(), ValueOf(view, attributes, request.name()));
  return response;
}

Result<v1::ListXattrsResponse> List(const ReadView& view, const v1::Attributes& attributes,
                                    const v1::ListXattrsRequest& request) {
  v1::ListXattrsResponse response;
  if (!attributes.access_acl().empty()) response.add_names(std::string(kAccessAclName));
  if (!attributes.default_acl().empty()) response.add_names(std::string(kDefaultAclName));
  if (attributes.xattrs() == 0) return response;
  const std::string prefix = schema::XattrPrefix(InodeId(attributes.inode()));
  RETURN_IF_ERROR(ScanRows<v1::XattrRecord>(view, prefix, prefix, [&](auto, v1::XattrRecord row) {
    if (ListsXattr(request.caller(), row.name())) {
      response.add_names(std::move(*row.mutable_name()));
    }
    return true;
  }));
  return response;
}

}  // namespace

void MetadataService::GetXattr(Call<v1::GetXattrRequest, v1::GetXattrResponse> call) {
  const Status status = CheckVouches(call.peer(), call.request().caller());
  if (!status.ok()) return call.Fail(status);
  const std::unique_ptr<ReadView> view = state_.View();
  const auto attributes = AttributesIn(*view, call.peer(), InodeId(call.request().inode()));
  if (!attributes) return call.Fail(attributes.error());
  call.Finish(Get(*view, *attributes, call.request()));
}

void MetadataService::ListXattrs(Call<v1::ListXattrsRequest, v1::ListXattrsResponse> call) {
  const Status status = CheckVouches(call.peer(), call.request().caller());
  if (!status.ok()) return call.Fail(status);
  const std::unique_ptr<ReadView> view = state_.View();
  const auto attributes = AttributesIn(*view, call.peer(), InodeId(call.request().inode()));
  if (!attributes) return call.Fail(attributes.error());
  call.Finish(List(*view, *attributes, call.request()));
}

void MetadataService::SetXattr(Call<v1::SetXattrRequest, v1::EntryResponse> call) {
  if (Status status = Admit(call.peer(), call.request()); !status.ok()) return call.Fail(status);
  v1::Command command;
  *command.mutable_set_xattr() = call.request();
  ChangeEntry(SessionId(call.request().id().session()), std::move(command), {},
              [call](auto result) { FinishAsSeen(call, std::move(result)); });
}

}  // namespace cairn
