#include "client/cache/recall_handler.h"

#include <algorithm>
#include <utility>

#include "common/backoff.h"

namespace cairn::client {

namespace {

constexpr int kRecallThreads = 8;
// No drop of pages begins after the earlier ones have taken this long. The flushes between them do
// not count, because the leader waits while a backlog drains.
constexpr Duration kMaxRedropTime = std::chrono::seconds(20);

bool IsDirty(const RecallableFile& file) {
  return file.DirtyAttributes().has_value();
}

void FlushUntilClean(RecallableFile& file) {
  const Deadline deadline = Deadline::After(timing::kRecall);
  Backoff backoff;
  // The leader repeats the recall of such a file, and the thread serves others meanwhile.
  while (IsDirty(file) && !file.HasKeptWrites()) {
    if (!file.Flush().ok() && !backoff.Sleep(deadline)) return;
  }
}

}  // namespace

RecallHandler::RecallHandler(MetadataCache* cache, Hooks hooks)
    : cache_(cache),
      hooks_(std::move(hooks)),
      dirty_pool_("client-recall", kRecallThreads),
      clean_pool_("client-clean", kRecallThreads) {}

void RecallHandler::Stop() {
  dirty_pool_.Stop();
  clean_pool_.Stop();
}

void RecallHandler::Handle(const v1::Recall& recall) {
  const InodeId inode(recall.inode());
  if (recall.keep() == v1::LEASE_WRITE) {  // Another mount only wants the size and the time.
    const FilePtr file = hooks_.find_file(inode);
    return Answer(recall, file == nullptr ? std::nullopt : file->DirtyAttributes());
  }
  // The downgrade comes first. A write checks the lease under its file's lock, so it is either
  // refused or seen by the checks below.
  cache_->Downgrade(inode, recall.keep());
  // The change may remove the file, so the leader must know that it is open (rule C11). An open
  // under lease checks the lease last, so it either fails that check or is seen here.
  if (recall.keep() == v1::LEASE_NONE && hooks_.is_unreported && hooks_.is_unreported(inode)) {
    return clean_pool_.Submit([this, recall, inode] {
      if (hooks_.report_open(inode)) Handle(recall);
    });
  }
  const FilePtr file = hooks_.find_file(inode);
  const bool closed = recall.keep() == v1::LEASE_NONE && hooks_.close_if_idle(inode);
  if (file == nullptr || closed) return Answer(recall);
  if (!Enqueue(recall)) return;
  ThreadPool& pool = IsDirty(*file) ? dirty_pool_ : clean_pool_;
  pool.Submit([this, inode, file] { GiveBack(inode, file, kMaxRedropTime); });
}

bool RecallHandler::Enqueue(const v1::Recall& recall) {
  absl::MutexLock lock(&mu_);
  std::vector<v1::Recall>& pending = pending_[InodeId(recall.inode())];
  const auto same = [&](const v1::Recall& other) { return other.number() == recall.number(); };
  if (std::any_of(pending.begin(), pending.end(), same)) return false;
  pending.push_back(recall);
  return pending.size() == 1;
}

void RecallHandler::GiveBack(InodeId inode, const FilePtr& file, Duration drop_time) {
  file->AwaitRestOfAppend();
  FlushUntilClean(*file);
  const v1::LeaseMode kept = LowestRequested(inode);
  const BootTime began = SystemClock().Now();
  const bool has_pages_left = kept == v1::LEASE_NONE && !file->DropContents();
  drop_time -= SystemClock().Now() - began;
  if (!IsDirty(*file)) return AnswerPending(inode, *file, kept);
  dirty_pool_.Submit([this, inode, file, kept, has_pages_left, drop_time] {
    FlushUntilClean(*file);
    // Those pages may have waited for room in the buffer, and it is empty now.
    if (has_pages_left && !file->HasKeptWrites() && drop_time > Duration::zero()) {
      return GiveBack(inode, file, drop_time);
    }
    AnswerPending(inode, *file, kept);
  });
}

v1::LeaseMode RecallHandler::LowestRequested(InodeId inode) {
  absl::MutexLock lock(&mu_);
  v1::LeaseMode lowest = v1::LEASE_READ;
  for (const v1::Recall& recall : pending_[inode]) lowest = std::min(lowest, recall.keep());
  return lowest;
}

// The leader repeats the recalls that get no answer here.
void RecallHandler::AnswerPending(InodeId inode, RecallableFile& file, v1::LeaseMode kept) {
  std::vector<v1::Recall> recalls;
  {
    absl::MutexLock lock(&mu_);
    recalls = std::move(pending_.extract(inode).mapped());
  }
  // The last of these recalls may have come after the flush, so the file is checked only now.
  file.AwaitRestOfAppend();
  const bool dirty = IsDirty(file);
  for (const v1::Recall& recall : recalls) {
    if (!dirty && recall.keep() >= kept) Answer(recall);
  }
}

void RecallHandler::Answer(const v1::Recall& recall,
                           const std::optional<v1::Attributes>& dirty) const {
  v1::RecallAnswer answer;
  answer.set_number(recall.number());
  if (dirty) {
    answer.set_size(dirty->size());
    *answer.mutable_modify_time() = dirty->modify_time();
  }
  hooks_.send_answer(std::move(answer));
}

}  // namespace cairn::client
