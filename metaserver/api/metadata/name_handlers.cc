// The requests that add a name and open nothing.
#include "metaserver/api/metadata/pipeline.h"

namespace cairn {

void RegisterNameHandlers(RequestPipeline& pipeline) {
  pipeline.ServeChange<v1::MakeNodeRequest>(v1::METADATA_MAKE_NODE);
  pipeline.ServeChange<v1::MakeDirectoryRequest>(v1::METADATA_MAKE_DIRECTORY);
  pipeline.ServeChange<v1::MakeSymlinkRequest>(v1::METADATA_MAKE_SYMLINK);
  pipeline.ServeChange<v1::LinkRequest>(v1::METADATA_LINK);
}

}  // namespace cairn
