// Renews the tokens of one file when a chunkserver refuses them, and those of all files
// periodically, so that an idle file keeps the rights it was opened with.
#pragma once

#include <vector>

#include "client/chunks/chunk_file.h"
#include "client/metadata/metadata_client.h"

namespace cairn::client {

// Renews the tokens once for all requests that were refused together: it sends nothing if new
// tokens have arrived since the refused attempt `began`. If the leader does not renew a token, it
// reopens the file as the original opener, which may take the mount's timeout. Otherwise it blocks
// at most until the deadline. It keeps the old tokens on failure.
void RenewTokens(MetadataClient& metadata, ChunkFile& file, BootTime began, Deadline deadline);

// Renews the tokens of `files` in batches. A token that cannot be renewed now stays unchanged.
void RenewAllTokens(MetadataClient& metadata, const std::vector<ChunkFilePtr>& files,
                    Duration patience);

}  // namespace cairn::client
