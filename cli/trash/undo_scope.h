// One path or pattern of a restore: finds it on its mount, and fetches its entries.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cli/files/mount_caller.h"
#include "cli/trash/trash_tree.h"

namespace cairn {

// Paths that its methods take are those of the tree. Thread-compatible.
class UndoScope {
 public:
  // A path with wildcards is a pattern only if the trash has nothing under that exact name.
  static Result<std::unique_ptr<UndoScope>> Fetch(const std::string& path,
                                                  const std::optional<std::string>& to);

  const TrashTree& tree() const { return tree_; }
  // Whatever was concluded from tree().stat_target is void unless this is ok.
  const Status& target_status() const { return target_status_; }
  // A program had the file open for writing when the tree was fetched.
  bool IsWritten(const v1::TrashItem& item) const { return tree_.written.contains(item.id()); }
  // False if the leader is of 0.3, so that hard links look like separate files.
  bool knows_inodes() const { return knows_inodes_; }

  // These two return the path as the user would type it.
  std::string SourceOf(const std::string& path) const;
  std::string TargetOf(const std::string& path) const;
  // Sets the paths of the request, and opens the directory that they are relative to.
  Result<MountCaller> Address(const std::string& path, v1::RestoreTrashRequest& request) const;

 private:
  Status Load(const std::string& path, const std::optional<std::string>& to);
  Status LoadItems(const MountCaller& mount);
  // Fills `written` of the tree, and returns whether it has waited.
  Result<bool> AwaitWriters(const MountCaller& mount, v1::ListTrashRequest request);
  void KeepMatches(const std::string& pattern);
  std::optional<struct stat> StatTarget(const std::string& path);

  std::string typed_source_;
  std::string typed_target_;
  std::string base_;
  std::string source_;  // These two are relative to the base.
  std::string target_;
  TrashTree tree_;
  bool knows_inodes_ = true;
  std::map<std::string, std::optional<struct stat>> targets_;
  Status target_status_;
};

}  // namespace cairn
