#include "client/delegation/change_queue.h"

#include <utility>

namespace cairn::client {

uint64_t ChangeQueue::Add(v1::QueuedChange change, BootTime now) {
  const size_t bytes = change.ByteSizeLong();
  bytes_ += bytes;
  entries_.push_back({std::move(change), bytes, now});
  return newest();
}

// A parser merges messages that follow each other, and takes the last value of a field.
bool ChangeQueue::Amend(uint64_t number, const std::string& fields) {
  if (number <= committed_ + in_flight_ || number > newest()) return false;
  Entry& entry = entries_[number - committed_ - 1];
  entry.change.mutable_command()->append(fields);
  entry.bytes += fields.size();
  bytes_ += fields.size();
  return true;
}

uint64_t ChangeQueue::BeginBatch(uint64_t last, v1::CommitChangesRequest& request,
                                 size_t max_bytes) {
  size_t bytes = 0;
  while (in_flight_ < entries_.size() && committed_ + in_flight_ < last && bytes < max_bytes) {
    const Entry& entry = entries_[in_flight_++];
    *request.add_changes() = entry.change;
    bytes += entry.bytes;
  }
  return committed_ + in_flight_;
}

void ChangeQueue::FinishBatch() {
  for (; in_flight_ > 0; --in_flight_) {
    bytes_ -= entries_.front().bytes;
    entries_.pop_front();
    ++committed_;
  }
}

std::vector<v1::QueuedChange> ChangeQueue::Abandon() {
  std::vector<v1::QueuedChange> changes;
  changes.reserve(entries_.size());
  for (Entry& entry : entries_) changes.push_back(std::move(entry.change));
  in_flight_ = entries_.size();
  FinishBatch();
  return changes;
}

}  // namespace cairn::client
