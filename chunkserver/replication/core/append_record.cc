#include "chunkserver/replication/core/append_record.h"

#include <utility>

#include "chunkserver/replication/core/seeded_bug.h"

namespace cairn {

StoredAppend StoredAppendOf(const v1::AppendRecord& record) {
  return {.session = SessionId(record.session()),
          .generation = record.generation(),
          .size_bytes = record.size(),
          .modify_time = {record.modify_time().seconds(), record.modify_time().nanoseconds()}};
}

v1::AppendRecord AppendRecordOf(const StoredAppend& append) {
  v1::AppendRecord record;
  record.set_session(append.session.value);
  record.set_generation(append.generation);
  record.set_size(append.size_bytes);
  record.mutable_modify_time()->set_seconds(append.modify_time.seconds);
  record.mutable_modify_time()->set_nanoseconds(append.modify_time.nanoseconds);
  return record;
}

void KeepNewerAppend(const std::optional<StoredAppend>& stored, v1::WriteChunkRequest& write) {
  if (!stored || ReplicationBugIs(ReplicationBug::kWriteDropsAppend)) return;
  const bool is_newer = std::pair(write.append().generation(), write.append().size()) >
                        std::pair(stored->generation, stored->size_bytes);
  if (!is_newer) *write.mutable_append() = AppendRecordOf(*stored);
}

}  // namespace cairn
