#include <utility>

#include "metaserver/service/metadata_service.h"

namespace cairn {

void MetadataService::GetXattr(Call<v1::GetXattrRequest, v1::GetXattrResponse> call) {
  const Status status = CheckVouches(call.peer(), call.request().caller());
  if (!status.ok()) return call.Fail(status);
  const std::unique_ptr<ReadView> view = state_.View();
  const auto attributes = AttributesIn(*view, call.peer(), InodeId(call.request().inode()));
  if (!attributes) return call.Fail(attributes.error());
  call.Finish(ReadXattr(*view, *attributes, call.request()));
}

void MetadataService::ListXattrs(Call<v1::ListXattrsRequest, v1::ListXattrsResponse> call) {
  const Status status = CheckVouches(call.peer(), call.request().caller());
  if (!status.ok()) return call.Fail(status);
  const std::unique_ptr<ReadView> view = state_.View();
  const auto attributes = AttributesIn(*view, call.peer(), InodeId(call.request().inode()));
  if (!attributes) return call.Fail(attributes.error());
  call.Finish(ListXattrNames(*view, *attributes, call.request()));
}

void MetadataService::SetXattr(Call<v1::SetXattrRequest, v1::EntryResponse> call) {
  if (Status status = Admit(call.peer(), call.request()); !status.ok()) return call.Fail(status);
  v1::Command command;
  *command.mutable_set_xattr() = call.request();
  ChangeEntry(SessionId(call.request().id().session()), std::move(command), {},
              [call](auto result) { FinishAsSeen(call, std::move(result)); });
}

}  // namespace cairn
