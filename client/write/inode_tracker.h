// Applies the metaserver's replies to one file, and detects what other mounts have changed.
#pragma once

#include <cstdint>

#include "client/write/file_contents.h"

namespace cairn::client {

// A reply is this mount's own change only if it is exactly one version ahead. Any other step of the
// version invalidates cached contents. No I/O. Thread-compatible.
class InodeTracker {
 public:
  explicit InodeTracker(FileContents& contents) : contents_(contents) {}

  // What the reply answers. One that grants a lease invalidates the cache even if it is older.
  enum class Origin { kUnknown, kOwnChange, kLease };
  struct Changes {
    bool applied = false;  // The reply has replaced the committed inode.
    bool invalidates_cache = false;
    bool foreign_resize = false;
    bool foreign_permissions = false;
    bool foreign_write = false;  // Uncommitted writes of this mount can cause this too.
  };
  Changes Apply(const v1::EntryResponse& entry, Origin origin);
  // Ignores an earlier time, and one of another version, which may have been set explicitly.
  void ApplyAccessTime(uint64_t version, const v1::Time& time);

  // Replaces the attributes of a reply that was passed to Apply by the newest known ones. Returns
  // false if they are newer than the contents: a listing omits the bytes of a small file.
  bool Reconcile(v1::Attributes& attributes);
  // Returns the version of the known contents, or 0 if a newer one exists.
  uint64_t ContentsVersion() const { return outdated_ ? 0 : contents_.attributes().version(); }

  void NoteForeignWrite(BootTime now) { foreign_write_seen_ = now; }
  BootTime foreign_write_seen() const { return foreign_write_seen_; }

 private:
  FileContents& contents_;
  bool outdated_ = false;
  BootTime foreign_write_seen_{};
};

}  // namespace cairn::client
