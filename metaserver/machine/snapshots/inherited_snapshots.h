// Shows the snapshots of the directories above in a directory's `.snapshots`, limited to that
// directory. Which ones show depends on the caller (rule S11). Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cairn/v1/snapshot_records.pb.h"
#include "common/ids.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// Returns whether the export, as it is now, existed when the snapshot of this slot was taken.
Result<bool> ExportPrecedesSnapshot(const ReadView& view, const v1::Export& rule, uint32_t slot);
// In a snapshot, that may be a directory of the same path from which the present one was restored.
bool IsDirectoryOfExport(const ReadView& past, const v1::Export& rule, InodeId inode);

struct InheritedSnapshot {
  v1::SnapshotRow row;
  InodeId directory;  // As it is in that snapshot.
};

// Thread-safe. Its arguments must outlive it.
class InheritedView final : public ReadView {
 public:
  // `past` shows snapshots as a PastView does. `rule` is the caller's export, or null.
  InheritedView(const ReadView& past, const v1::Caller& caller, const v1::Export* rule)
      : past_(past), caller_(caller), rule_(rule) {}

  Result<std::optional<std::string>> Get(std::string_view key) const override;
  Status Scan(std::string_view prefix, std::string_view from,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override;

  // Returns up to `most` snapshots from above in which the caller could reach the directory. Of
  // several with one name, the nearest counts. A `name` selects that one.
  Result<std::vector<InheritedSnapshot>> FindInherited(InodeId directory, size_t most = SIZE_MAX,
                                                       std::string_view name = {}) const;

 private:
  Result<bool> CouldReach(const v1::SnapshotRow& snapshot, InodeId directory) const;
  // Returns the inode that the directory has in the snapshot, or 0 if the caller could not reach
  // it.
  Result<InodeId> FindInSnapshot(const v1::SnapshotRow& snapshot,
                                 const v1::InodeRecord& directory) const;

  const ReadView& past_;
  const v1::Caller& caller_;
  const v1::Export* const rule_;
};

}  // namespace cairn
