#include "metaserver/reports/search/lock_listing.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "metaserver/reports/search/file_paths.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {

namespace {

class Listing {
 public:
  Listing(const ReadView& view, int limit) : view_(view), limit_(limit) {}

  // False: there are more than fit.
  bool Add(InodeId inode, const v1::LockRecord& record) {
    return AddEntries(inode, record.held(), false) && AddEntries(inode, record.waiting(), true);
  }

  Result<v1::ListLocksResponse> Take() {
    for (v1::LockStatus& status : *response_.mutable_locks()) RETURN_IF_ERROR(AddMount(status));
    AddNames();
    return std::move(response_);
  }

 private:
  bool AddEntries(InodeId inode, const google::protobuf::RepeatedPtrField<v1::LockEntry>& entries,
                  bool waiting) {
    for (const v1::LockEntry& entry : entries) {
      if (response_.locks_size() == limit_) {
        response_.set_more(true);
        return false;
      }
      v1::LockStatus& status = *response_.add_locks();
      status.set_inode(inode.value);
      *status.mutable_lock() = entry;
      status.set_waiting(waiting);
    }
    return true;
  }

  Status AddMount(v1::LockStatus& status) {
    const SessionId id(status.lock().session());
    auto known = sessions_.find(id);
    if (known == sessions_.end()) {
      ASSIGN_OR_RETURN(auto row, LoadRow<v1::SessionRecord>(view_, schema::SessionKey(id)));
      known = sessions_.emplace(id, std::move(row).value_or(v1::SessionRecord())).first;
    }
    status.set_host(known->second.host());
    status.set_mount_point(known->second.mount_point());
    return OkStatus();
  }

  void AddNames() {
    std::vector<v1::ChunkFinding> files;
    for (const v1::LockStatus& status : response_.locks()) {
      if (!files.empty() && files.back().inode() == status.inode()) continue;
      files.emplace_back().set_inode(status.inode());
    }
    AddPaths(view_, {}, files);
    std::map<uint64_t, std::string> names;
    for (v1::ChunkFinding& file : files) names[file.inode()] = std::move(*file.mutable_path());
    for (v1::LockStatus& status : *response_.mutable_locks()) {
      status.set_path(names[status.inode()]);
    }
  }

  const ReadView& view_;
  const int limit_;
  v1::ListLocksResponse response_;
  std::map<SessionId, v1::SessionRecord> sessions_;
};

}  // namespace

Result<v1::ListLocksResponse> ListLocks(const ReadView& view, const v1::ListLocksRequest& request) {
  const uint32_t limit = request.limit() == 0 ? kMostLocksListed : request.limit();
  Listing listing(view, static_cast<int>(std::min<uint32_t>(limit, kMostLocksListed)));
  if (request.inode() != 0) {
    const InodeId inode(request.inode());
    ASSIGN_OR_RETURN(const auto record, LoadRow<v1::LockRecord>(view, schema::LockKey(inode)));
    if (record) listing.Add(inode, *record);
    return listing.Take();
  }
  RETURN_IF_ERROR(ScanRows<v1::LockRecord>(
      view, schema::kLockPrefix, [&listing](std::string_view key, const v1::LockRecord& record) {
        return listing.Add(schema::KeyInode(key), record);
      }));
  return listing.Take();
}

Result<std::map<SessionId, uint64_t>> CountLocks(const ReadView& view) {
  std::map<SessionId, uint64_t> counts;
  RETURN_IF_ERROR(VisitRows<v1::LockRecord>(
      view, schema::kLockPrefix, [&counts](std::string_view, const v1::LockRecord& record) {
        for (const v1::LockEntry& lock : record.held()) ++counts[SessionId(lock.session())];
      }));
  return counts;
}

}  // namespace cairn
