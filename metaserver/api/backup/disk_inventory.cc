#include "metaserver/api/backup/disk_inventory.h"

#include <utility>

#include "metaserver/runtime/countdown.h"

namespace cairn {
namespace {

constexpr uint32_t kInventoryPageChunks = 1000;
constexpr Duration kInventoryCallTime = std::chrono::seconds(30);

ChunkId IdOfStored(const v1::StoredChunk& chunk) {
  return {InodeId(chunk.inode()), chunk.index()};
}

// `start` is given a deadline and a callback, and begins one call to `disk`.
template <typename Response, typename Start>
Result<Response> CallDiskAndWait(const v1::ServerRecord& disk, const Start& start) {
  auto answer = AwaitCallback<Result<Response>>(
      [&](const auto& done) { start(Deadline::After(kInventoryCallTime), done); });
  if (answer.has_value()) return answer;
  return Fail(ErrorCode::kBusy,
              "disk {} on {} failed ({}); run the command again when it is online", disk.id(),
              disk.host(), answer.error().message());
}

}  // namespace

DiskInventory::DiskInventory(ChunkInspector& inspector,
                             const std::map<ServerId, v1::ServerRecord>& disks, ChunkId after)
    : inspector_(inspector) {
  for (const auto& [id, disk] : disks) {
    cursors_[id].disk = disk;
    cursors_[id].last = after;
  }
}

Status DiskInventory::FetchPage(Cursor& cursor) {
  v1::ListStoredRequest request;
  request.set_after_inode(cursor.last.inode.value);
  request.set_after_index(cursor.last.index);
  request.set_limit(kInventoryPageChunks);
  request.set_with_summaries(true);
  const auto list = [&](Deadline deadline, auto done) {
    inspector_.List(cursor.disk, request, deadline, std::move(done));
  };
  ASSIGN_OR_RETURN(cursor.page, CallDiskAndWait<v1::ListStoredResponse>(cursor.disk, list));
  cursor.next = 0;
  pools_.insert(pools_.end(), cursor.page.pools().begin(), cursor.page.pools().end());
  bool valid = cursor.page.end() || !cursor.page.chunks().empty();
  for (const v1::StoredChunk& chunk : cursor.page.chunks()) {
    valid = valid && chunk.has_summary() && IdOfStored(chunk) > cursor.last;
    cursor.last = IdOfStored(chunk);
  }
  if (valid) return OkStatus();
  return Status::Error(ErrorCode::kCorruption, "disk {} sent an invalid chunk list",
                       cursor.disk.id());
}

Result<ChunkCopies> DiskInventory::FetchNext() {
  ChunkCopies copies;
  for (auto& [disk, cursor] : cursors_) {
    if (cursor.next == cursor.page.chunks_size() && !cursor.page.end()) {
      RETURN_IF_ERROR(FetchPage(cursor));
    }
    if (cursor.next == cursor.page.chunks_size()) continue;
    const v1::StoredChunk& chunk = cursor.page.chunks(cursor.next);
    const ChunkId lowest = IdOfStored(copies.empty() ? chunk : copies.begin()->second);
    if (IdOfStored(chunk) < lowest) copies.clear();
    if (IdOfStored(chunk) <= lowest) copies.emplace(disk, chunk);
  }
  for (const auto& [disk, copy] : copies) ++cursors_.at(disk).next;
  return copies;
}

Status DiskInventory::SetAside(ServerId disk, const v1::SetAsideRequest& request) {
  const v1::ServerRecord& record = cursors_.at(disk).disk;
  const auto set_aside = [&](Deadline deadline, auto done) {
    inspector_.SetAside(record, request, deadline, std::move(done));
  };
  return internal::StatusOf(CallDiskAndWait<v1::SetAsideResponse>(record, set_aside));
}

}  // namespace cairn
