// Lets a new SQLite rollback journal stay in its inode, where a sync costs one commit and no chunk.
// A journal that is not removed within a second moves into a chunk (decision 0068).
#pragma once

#include <list>
#include <memory>
#include <string>
#include <string_view>

#include "absl/synchronization/mutex.h"
#include "client/file_operations.h"

namespace cairn::client {

// Thread-safe. Its lock is a leaf.
class InlineJournals {
 public:
  InlineJournals(const MountParts& mount, FileOperations& operations, ThreadPool& pool)
      : mount_(mount), operations_(operations), pool_(pool) {}

  void OnCreated(const Identity& who, InodeId parent, std::string_view name, FileWriter& file);
  void OnUnlinked(InodeId parent, std::string_view name);

 private:
  struct Journal {
    InodeId parent;
    std::string name;
    Identity creator;
    std::shared_ptr<FileWriter> file;
    Deadline expiry;
  };

  void PromoteExpired();
  void Promote(const Journal& journal);

  const MountParts mount_;
  FileOperations& operations_;
  ThreadPool& pool_;
  absl::Mutex mu_;
  std::list<Journal> journals_ ABSL_GUARDED_BY(mu_);  // The oldest is first.
  bool has_timer_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn::client
