// Applies the metaserver's replies to one file, and detects what other mounts have changed.
#pragma once

#include <cstdint>
#include <optional>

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

  // The size in a reply without a lease may include bytes that another mount has not stored yet.
  // Call one of these two after Apply.
  void NoteUnconfirmedSize(uint64_t size_before);
  void ConfirmSize(const v1::Attributes& committed);
  // Returns where the bytes begin that may exist only in that mount's buffer, if there are any.
  std::optional<uint64_t> UnconfirmedFrom() const;

  void NoteForeignWrite(BootTime now) { foreign_write_seen_ = now; }
  BootTime foreign_write_seen() const { return foreign_write_seen_; }

 private:
  FileContents& contents_;
  bool outdated_ = false;
  std::optional<uint64_t> confirmed_size_;  // Unset if the whole size is confirmed.
  BootTime foreign_write_seen_{};
};

}  // namespace cairn::client
