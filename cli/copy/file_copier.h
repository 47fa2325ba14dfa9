// Brings the copy of one entry up to date that is no directory, or reports how it differs.
#pragma once

#include <functional>

#include "cli/copy/hard_links.h"
#include "cli/copy/walk.h"

namespace cairn::copying {

// Thread-safe.
class FileCopier {
 public:
  explicit FileCopier(Walk& walk) : walk_(walk) {}

  // It reports its own problems, and may finish on another worker.
  void Copy(const Entry& entry);

 private:
  using Done = std::function<void(const Status&)>;

  void CopyFirstName(Entry entry, const Done& done);
  Status LinkTo(const HardLinks::First& first, const Entry& entry);
  bool NeedsFullCheck(const Entry& entry) const;
  bool HasLostWrites(const Entry& entry) const;
  bool HidesChange(const Entry& entry) const;
  Result<bool> HasSameContents(const Entry& entry);
  Status UpdateAttributes(const Entry& entry);
  Status RemoveDirectoryInTheWay(Entry& entry);
  Status MakeSpecial(const Entry& entry);
  void ReportDifference(const Entry& entry);

  Walk& walk_;
  HardLinks links_;
};

}  // namespace cairn::copying
