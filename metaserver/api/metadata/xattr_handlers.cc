// The requests about extended attributes and ACLs.
#include <memory>

#include "metaserver/api/metadata/pipeline.h"
#include "namespace/operations/queries.h"

namespace cairn {
namespace {

void HandleGetXattr(const HandlerParts& parts,
                    const PendingRequest<v1::GetXattrRequest, v1::GetXattrResponse>& call) {
  const std::unique_ptr<ReadView> view = parts.state.View();
  const Result<v1::Attributes> attributes =
      parts.replies.AttributesOf(*view, call.principal(), InodeId(call.request().inode()));
  if (!attributes) return call.Fail(attributes.error());
  call.Finish(ReadXattr(*view, *attributes, call.request()));
}

void HandleListXattrs(const HandlerParts& parts,
                      const PendingRequest<v1::ListXattrsRequest, v1::ListXattrsResponse>& call) {
  const std::unique_ptr<ReadView> view = parts.state.View();
  const Result<v1::Attributes> attributes =
      parts.replies.AttributesOf(*view, call.principal(), InodeId(call.request().inode()));
  if (!attributes) return call.Fail(attributes.error());
  call.Finish(ListXattrNames(*view, *attributes, call.request()));
}

}  // namespace

void RegisterXattrHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::METADATA_GET_XATTR, Effect::kQuery, HandleGetXattr);
  pipeline.Serve(v1::METADATA_LIST_XATTRS, Effect::kQuery, HandleListXattrs);
  pipeline.ServeChange<v1::SetXattrRequest>(v1::METADATA_SET_XATTR);
}

}  // namespace cairn
