// Keeps inline journals from mounts before release 0.4, which would misread them (rule L6).
#pragma once

#include <type_traits>

#include "namespace/operations/inline_data.h"
#include "namespace/operations/queries.h"
#include "rpc/dispatcher.h"

namespace cairn {

inline bool MisreadsInlineJournals(const PeerIdentity& peer) {
  return peer.hello.role() == v1::ROLE_CLIENT &&
         (peer.hello.features() & v1::FEATURE_INLINE_JOURNALS) == 0;
}

// Such a mount can stat, rename and remove the file, but neither read nor write it.
template <typename Request>
Result<v1::EntryResponse> HideInlineJournal(const Request& request, v1::EntryResponse entry) {
  bool needs_contents = std::is_same_v<Request, v1::OpenRequest> ||
                        std::is_same_v<Request, v1::CreateRequest> ||
                        std::is_same_v<Request, v1::ExtendRequest>;
  if constexpr (requires { request.to_read(); }) needs_contents = request.to_read();
  if (needs_contents) {
    return Fail(ErrorCode::kNotSupported,
                "inode {} is a database journal that only mounts of release 0.4 or later can read",
                entry.attributes().inode());
  }
  entry.clear_token();
  return WithoutContents(std::move(entry));
}

}  // namespace cairn
