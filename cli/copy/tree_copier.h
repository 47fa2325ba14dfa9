// Walks the source and the target side by side, on several threads.
#pragma once

#include <memory>
#include <string>

#include "cli/copy/file_copier.h"
#include "cli/copy/walk.h"

namespace cairn::copying {

class TreeCopier {
 public:
  explicit TreeCopier(Walk& walk) : walk_(walk), files_(walk) {}

  // Visits everything below the roots. Problems go to the walk's report.
  void Run();
  // Gives the directory the attributes of its source, or reports a difference. The caller does this
  // for the root, once it has stopped changing its state there.
  void FinishDirectory(const std::string& path, const Node& source, const Node& target);

 private:
  using DirectoryPtr = std::shared_ptr<Directory>;

  DirectoryPtr NewDirectory();
  Status Enter(const Entry& entry);
  Status OpenTarget(const Entry& entry, Directory& directory);
  Status List(const DirectoryPtr& directory);
  Status CheckIsNotTarget(const Directory& directory) const;
  Status HandleExtraNames(Directory& directory);
  void VisitNext(const DirectoryPtr& directory);
  Status Visit(Entry& entry);
  Status VisitAbsent(const Entry& entry);
  Status FindTarget(Entry& entry);
  void Leave(const Directory& directory);

  Walk& walk_;
  FileCopier files_;
};

// The directories in which copies keep their state do not count, nor does an empty `lost+found`.
Result<bool> IsEmptyRoot(const Node& root);

}  // namespace cairn::copying
