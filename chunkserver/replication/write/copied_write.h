// A write whose bytes come from another chunk: its primary fetches them itself, so that a copy
// inside the cluster passes no mount.
#pragma once

#include <functional>

#include "chunkserver/replication/group/pending_write.h"
#include "chunkserver/replication/parts.h"

namespace cairn {

// Reads what `call` is to copy, from the source's primary and with the right its client has there;
// then `write` gets the call as if the client had sent the bytes. Does not block.
// kNotSupported: they could not be had. The client, which knows how to mend that, copies by itself.
void FetchCopied(const ReplicationParts& parts, const WriteCall& call,
                 std::function<void(const WriteCall&)> write);

}  // namespace cairn
