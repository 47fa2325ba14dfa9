// What a restore takes out of the trash, as the source of a job. Pure.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "cairn/v1/trash.pb.h"
#include "metaserver/machine/jobs/tree_source.h"

namespace cairn {

struct TrashRestorePlan {
  v1::TreeJobOrder order;
  // Unless this is false, a new era has to be synced first, and the restore is planned again. That
  // ends the tokens that may still write the files (rule S3).
  bool needs_era = false;
};

// Checks that the caller may see and restore the entry. The job checks the target.
Result<TrashRestorePlan> PlanTrashRestore(const ReadView& view,
                                          const v1::RestoreTrashRequest& request,
                                          uint64_t synced_era, bool is_of_export = false);

// Once the result has appeared, the source erases the entries that it has restored.
Result<std::unique_ptr<TreeSource>> OpenTrashSource(const v1::TreeJobOrder& order,
                                                    const ReadView& view);

}  // namespace cairn
