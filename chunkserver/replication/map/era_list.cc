#include "chunkserver/replication/map/era_list.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "chunkserver/replication/core/seeded_bug.h"

namespace cairn {

// All tickets of one era point to this. It goes with the last of them once the era is over.
struct EraList::Use {
  ~Use() {
    if (table_to_wake != nullptr) table_to_wake->WantRefresh();
  }
  const GroupTable* table_to_wake = nullptr;
};

void EraList::Take(uint64_t era) {
  if (era == known_) return;
  std::vector<std::shared_ptr<Use>> ended;  // They go after the lock.
  {
    absl::MutexLock lock(&mu_);
    known_ = era;
    while (!open_.empty() && open_.begin()->first < era) {
      auto use = open_.extract(open_.begin());
      use.mapped()->table_to_wake = &table_;
      ending_.emplace(use.key(), use.mapped());
      ended.push_back(std::move(use.mapped()));
    }
  }
  table_.WantRefresh();
}

uint64_t EraList::Passed() {
  absl::MutexLock lock(&mu_);
  std::erase_if(ending_, [](const auto& use) { return use.second.expired(); });
  return ending_.empty() ? known_.load() : std::min(known_.load(), ending_.begin()->first);
}

Status EraList::CheckEra(uint64_t era) const {
  const uint64_t known = known_;
  if (era >= known || ReplicationBugIs(ReplicationBug::kOldEraServed)) return OkStatus();
  return Status::Error(ErrorCode::kTokenRefused,
                       "the token is for snapshot epoch {}, but the current epoch is {}", era,
                       known);
}

// No chunk is removed for a move whose era has not begun.
Status EraList::CheckNotMoved(const LayerAccess& access) const {
  if (access.bases != nullptr || access.issued_era >= std::min(move_era_.load(), known_.load()) ||
      ReplicationBugIs(ReplicationBug::kOldTokenSeesHole)) {
    return OkStatus();
  }
  return {ErrorCode::kTokenRefused, "the file may have moved since the token was issued"};
}

Result<EraTicket> EraList::AdmitWrite(uint64_t era) {
  absl::MutexLock lock(&mu_);
  RETURN_IF_ERROR(CheckEra(era));
  std::shared_ptr<Use>& use = open_[era];
  if (use == nullptr) {
    use = std::make_shared<Use>();
    if (era > 0) has_seen_era_ = true;
  }
  return use;
}

Status EraList::AdmitRead(const LayerAccess& access, uint64_t generation) const {
  if (access.bases != nullptr) RETURN_IF_ERROR(CheckEra(access.era));
  if (generation <= access.generation) return OkStatus();
  const bool may_have_layers = known_ > 0 || has_seen_era_ || access.top || access.bases;
  if (!may_have_layers) return OkStatus();
  return Status::Error(ErrorCode::kTokenRefused,
                       "the token is for an earlier generation of the file");
}

}  // namespace cairn
