#include "chunkserver/store/write_behind.h"

#include <utility>
#include <vector>

namespace cairn {

void WriteBehind::NoteWritten(const std::shared_ptr<File>& file, uint64_t offset, uint64_t length,
                              bool keep_cached) {
  if (length < kMinBytes) {
    const uint64_t step_end = (offset + length) / kStreamStepBytes * kStreamStepBytes;
    if (length < kMinStreamedBytes || step_end <= offset) return;
    offset = step_end - kStreamStepBytes;
    length = kStreamStepBytes;
  }
  file->StartWriteOut(offset, length);
  if (keep_cached) return;
  std::vector<Range> due;
  {
    absl::MutexLock lock(&mu_);
    to_drop_.push_back({file, offset, length});
    bytes_to_drop_ += length;
    while (bytes_to_drop_ > kLagBytes) {
      bytes_to_drop_ -= to_drop_.front().length;
      due.push_back(std::move(to_drop_.front()));
      to_drop_.pop_front();
    }
  }
  for (const Range& range : due) {
    if (const std::shared_ptr<File> open = range.file.lock()) {
      open->DropCached(range.offset, range.length);
    }
  }
}

}  // namespace cairn
