// What lies inside an export, and what its squashed users may do there (decision 0016).
#pragma once

#include <optional>
#include <string_view>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/records.pb.h"
#include "common/ids.h"
#include "common/status.h"
#include "metaserver/store/kv_store.h"

namespace cairn {

// The export that confines the client certificate `name`. nullopt: it is not confined, because the
// cluster has no exports or its own allows everything. kAccessDenied: only others have exports.
Result<std::optional<v1::Export>> FindExport(const ReadView& view, std::string_view name);

// Whether any user that the export leaves unsquashed, or its anonymous user, has the rights in
// `mask` or owns the inode and so could take them.
bool SomeCallerMay(const v1::Export& rule, const v1::Attributes& attributes, uint32_t mask);

// The row of a file that has had more than 64 names does not list all of its directories. This
// cache remembers where the clients of an export have found such files. Thread-safe.
class LinkCache {
 public:
  void Add(const v1::Export& rule, InodeId inode, InodeId directory);
  // 0: not known.
  InodeId DirectoryOf(const v1::Export& rule, InodeId inode) const;

 private:
  mutable absl::Mutex mu_;
  // By the serial of the export and the inode.
  absl::flat_hash_map<std::pair<uint64_t, InodeId>, InodeId> directories_ ABSL_GUARDED_BY(mu_);
};

// Whether the inode is the export's directory, or has a name below it that some caller can reach.
Result<bool> IsInExport(const ReadView& view, const v1::Export& rule, const LinkCache& links,
                        const v1::InodeRecord& inode);

}  // namespace cairn
