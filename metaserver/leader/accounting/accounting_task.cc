#include "metaserver/leader/accounting/accounting_task.h"

#include <algorithm>
#include <utility>

#include "common/cluster_version.h"
#include "metaserver/machine/feed/feed_writer.h"
#include "metaserver/machine/usage/readiness.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

// Other commands wait for one step at most, which takes some milliseconds.
constexpr uint32_t kRowsPerCountStep = 512;
constexpr uint64_t kFeedBytesPerCut = 4u << 20;

}  // namespace

Status AccountingTask::Run() {
  while (true) {
    ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*state_.View()));
    std::optional<v1::KeepBooksCommand> step = NextStep(state);
    if (!step) return OkStatus();
    v1::Command command;
    *command.mutable_keep_books() = *std::move(step);
    RETURN_IF_ERROR(StatusOfOutcome(state_.ProposeAndWait(std::move(command))));
    task_.NoteProgress();
  }
}

std::optional<v1::KeepBooksCommand> AccountingTask::NextStep(const v1::StateRecord& state) {
  if (state.cluster_version() < kBooksClusterVersion) return std::nullopt;
  const v1::Books& books = state.books();
  const bool is_short = books.feed_bytes() > kLeastFeedBytes && !state_.HasRoomFor(1);
  const uint64_t limit = is_short ? kLeastFeedBytes : FeedLimitOf(books);
  task_.SetBacklog(books.feed_bytes() - std::min(books.feed_bytes(), limit));
  v1::KeepBooksCommand step;
  // The newest block is kept whatever its size, and may take the feed somewhat above its limit.
  if (books.feed_bytes() > limit + kLeastFeedBytes) {
    step.set_cut_feed_bytes(std::min(books.feed_bytes() - limit, kFeedBytesPerCut));
  } else if (!CheckHasSums(state).ok()) {
    step.set_count_rows(kRowsPerCountStep);
  } else {
    return std::nullopt;
  }
  return step;
}

}  // namespace cairn
