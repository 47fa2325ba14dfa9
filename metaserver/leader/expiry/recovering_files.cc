#include "metaserver/leader/expiry/recovering_files.h"

#include <utility>

#include "common/logging.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {

void RecoveringFiles::ReleaseLeases(SessionId session) {
  if (session == SessionId()) return;
  std::set<InodeId> files;
  const Status scanned = VisitRows<v1::ExtendRecord>(
      *state_.View(), schema::kExtendPrefix, [&](std::string_view key, const auto& writers) {
        if (writers.recovering_session() == session.value) files.insert(schema::KeyInode(key));
      });
  if (!scanned.ok()) {
    LOG_ERROR("cannot release leases, retrying session={} error={}", session, scanned);
  } else if (MetaBugIs(MetaBug::kLeaseEndsBeforeRecovery)) {
    leases_.Drop(session);
  } else {
    leases_.Drop(session, files);
  }
  absl::ReleasableMutexLock lock(&mu_);
  if (scanned.ok() && files.empty()) {
    files_.erase(session);
    return;
  }
  const bool is_new = files_.insert_or_assign(session, std::move(files)).second;
  lock.Release();
  if (!is_new) leases_.RefuseStuckChanges(session);  // They block their directories.
  if (is_new && on_added_) on_added_();
}

std::map<SessionId, std::set<InodeId>> RecoveringFiles::List() const {
  const absl::MutexLock lock(&mu_);
  return files_;
}

void RecoveringFiles::Clear() {
  SetUnavailable({});
  const absl::MutexLock lock(&mu_);
  files_.clear();
}

void RecoveringFiles::SetUnavailable(std::map<InodeId, Status> causes) {
  const absl::MutexLock lock(&mu_);
  unavailable_ = std::move(causes);
  has_unavailable_ = !unavailable_.empty();
}

Status RecoveringFiles::CheckAvailable(const std::vector<InodeId>& inodes) const {
  const absl::MutexLock lock(&mu_);
  for (const InodeId inode : inodes) {
    const auto found = unavailable_.find(inode);
    if (found == unavailable_.end()) continue;
    return Status::Error(ErrorCode::kUnavailable,
                         "the size of inode {} is unknown, because its writer has failed and its "
                         "last chunk is unavailable: {}",
                         inode, found->second.message());
  }
  return OkStatus();
}

}  // namespace cairn
