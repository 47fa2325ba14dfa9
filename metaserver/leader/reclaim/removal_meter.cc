#include "metaserver/leader/reclaim/removal_meter.h"

#include <chrono>
#include <memory>
#include <optional>

#include "common/ids.h"

namespace cairn {
namespace {

constexpr int kMostMeterPagesWaiting = 8;
constexpr int kChunksCountedPerFrame = 1000;
constexpr Duration kMeterPageTime = std::chrono::seconds(30);

}  // namespace

void DiskRemovalMeter::Measure(const v1::SnapshotRow& snapshot, std::string cursor, Done done) {
  if (++waiting_ > kMostMeterPagesWaiting) {
    --waiting_;
    return done(
        Fail(ErrorCode::kBusy, "too many snapshot size estimates are running; try again later"));
  }
  thread_.Submit([this, snapshot, cursor = std::move(cursor), done = std::move(done)] {
    const Result<v1::RemoveSnapshotResponse> page = MeasurePage(snapshot, cursor);
    --waiting_;
    done(page);
  });
}

Result<v1::RemoveSnapshotResponse> DiskRemovalMeter::MeasurePage(const v1::SnapshotRow& snapshot,
                                                                 const std::string& cursor) {
  const Deadline deadline = Deadline::After(kMeterPageTime);
  ASSIGN_OR_RETURN(const RemovalPage page, PlanSnapshotRemoval(*state_.View(), snapshot, cursor));
  ASSIGN_OR_RETURN(const v1::FoldChunksResponse removed, CountBlocks(page.removed, deadline));
  ASSIGN_OR_RETURN(const v1::FoldChunksResponse folded, CountBlocks(page.folded, deadline));
  v1::RemoveSnapshotResponse response;
  response.set_freed_files(page.files);
  response.set_freed_bytes(page.inline_bytes +
                           (removed.lower_blocks() + folded.hidden_blocks()) * kBlockSize);
  response.set_cursor(page.cursor);
  return response;
}

Result<v1::FoldChunksResponse> DiskRemovalMeter::CountBlocks(const std::vector<LayerFold>& folds,
                                                             Deadline deadline) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  v1::FoldChunksRequest head;
  head.set_only_count(true);
  v1::FoldChunksResponse sums;
  uint64_t first = 0;
  for (auto fold = folds.begin(); fold != folds.end();) {
    FoldRound round(*map, head, kChunksCountedPerFrame);
    while (fold != folds.end() && !round.is_full()) {
      ASSIGN_OR_RETURN(const std::optional<uint64_t> rest, round.Add(*fold, first, 0));
      first = rest.value_or(0);
      if (!rest) ++fold;
    }
    const FoldRound::Answer answer = round.Send(call_, deadline);
    if (!answer.failures.empty()) {
      return Fail(ErrorCode::kUnavailable, "a disk could not count its blocks: {}",
                  answer.failures.begin()->second.message());
    }
    sums.set_lower_blocks(sums.lower_blocks() + answer.sums.lower_blocks());
    sums.set_hidden_blocks(sums.hidden_blocks() + answer.sums.hidden_blocks());
  }
  return sums;
}

}  // namespace cairn
