#include "metaserver/leader/accounting/change_feed.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace cairn {
namespace {

constexpr std::chrono::milliseconds kLongestFeedWait = std::chrono::seconds(20);
constexpr Duration kLookForOverdue = std::chrono::milliseconds(500);
constexpr Duration kFollowerPatience = std::chrono::seconds(3);
constexpr Duration kPauseAfterSilence = std::chrono::milliseconds(100);
constexpr Duration kPauseWhileBehind = std::chrono::milliseconds(2);
constexpr size_t kMostParked = 65536;
constexpr size_t kMostParkedOfUser = 4096;  // Root has no limit of its own.

Status NotReached(uint64_t after, uint64_t newest) {
  return Status::Error(ErrorCode::kInvalidArgument,
                       "revision {} is in the future: the latest revision of this cluster is {}",
                       after, newest);
}

Status Stopping() {
  return {ErrorCode::kUnavailable, "the metaserver is stopping"};
}

}  // namespace

bool ChangeFeed::RunAfter(Duration delay, ThreadPool::Task task) {
  absl::MutexLock lock(&mu_);
  if (is_stopped_) return false;
  if (thread_ == nullptr) thread_ = std::make_unique<ThreadPool>("change-feed");
  delay == Duration::zero() ? thread_->Submit(std::move(task))
                            : thread_->RunAfter(delay, std::move(task));
  return true;
}

void ChangeFeed::Stop() {
  absl::ReleasableMutexLock lock(&mu_);
  is_stopped_ = true;
  const std::unique_ptr<ThreadPool> thread = std::move(thread_);
  lock.Release();
  if (thread != nullptr) thread->Stop();
  for (auto& [directory, readers] : std::exchange(parked_, {})) {
    std::ranges::move(readers, std::back_inserter(unconfirmed_));
  }
  for (const ReaderPtr& reader : std::exchange(unconfirmed_, {})) reader->done(Fail(Stopping()));
}

void ChangeFeed::Read(v1::ReadChangesRequest request, const FeedScope& scope, Done done) {
  const Duration wait = std::min(std::chrono::milliseconds(request.wait_ms()), kLongestFeedWait);
  // A reader that begins is told its revision at once.
  const Deadline wait_until = Deadline::After(request.has_after() ? wait : Duration::zero());
  auto reader = std::make_shared<Reader>(Reader{std::move(request),
                                                scope,
                                                std::move(done),
                                                wait_until,
                                                {},
                                                Deadline::After(kFollowerPatience)});
  if (!RunAfter(Duration::zero(), [this, reader] { Serve(reader); })) {
    reader->done(Fail(Stopping()));
  }
}

void ChangeFeed::NoteApplied() {
  if (parked_count_ == 0 || is_wake_due_.exchange(true)) return;
  RunAfter(Duration::zero(), [this] { WakeConcerned(); });
}

void ChangeFeed::Serve(const ReaderPtr& reader) {
  Result<v1::ReadChangesResponse> response =
      ReadFeed(*state_.View(), reader->request, reader->scope);
  if (!response) return reader->done(response);
  const bool is_level = response->through() == response->newest();
  reader->response = *std::move(response);
  if (is_level && reader->response.changes().empty() && !reader->wait_until.Passed()) {
    return Park(reader);
  }
  Confirm(reader);
}

// ---- Waiting ----

void ChangeFeed::Park(const ReaderPtr& reader) {
  const uint32_t user = reader->request.caller().uid();
  size_t& of_user = parked_by_user_[user];
  if (parked_count_ >= kMostParked || (user != 0 && of_user >= kMostParkedOfUser)) {
    const size_t own = of_user;
    if (own == 0) parked_by_user_.erase(user);
    return reader->done(Fail(ErrorCode::kBusy,
                             "too many watchers on this metaserver: {} in total, {} of user {}",
                             parked_count_.load(), own, user));
  }
  ++of_user;
  reader->request.set_after(reader->response.through());
  parked_[InodeId(reader->request.inode())].push_back(reader);
  if (parked_count_++ == 0) {
    scanned_ = reader->request.after();
    NoteApplied();  // A batch may have come while nobody seemed to wait.
  }
  if (!std::exchange(has_timer_, true)) RunAfter(kLookForOverdue, [this] { WakeOverdue(); });
}

// The new events are read once, however many wait.
void ChangeFeed::WakeConcerned() {
  is_wake_due_ = false;
  if (parked_.empty()) return;
  absl::flat_hash_set<InodeId> directories;
  const Result<uint64_t> newest = FindChangedDirectories(*state_.View(), scanned_, directories);
  if (!newest) {  // Each reader meets the error itself.
    for (const auto& [directory, readers] : parked_) directories.insert(directory);
  }
  std::vector<ReaderPtr> woken;
  for (const InodeId directory : directories) {
    auto node = parked_.extract(directory);
    if (!node.empty()) std::ranges::move(node.mapped(), std::back_inserter(woken));
  }
  ServeAgain(woken, std::exchange(scanned_, newest.value_or(scanned_)));
}

void ChangeFeed::WakeOverdue() {
  WakeConcerned();  // A snapshot replaces the rows without a batch.
  std::vector<ReaderPtr> overdue;
  for (auto& [directory, readers] : parked_) {
    std::erase_if(readers, [&](const ReaderPtr& reader) {
      const bool is_overdue = reader->wait_until.Passed();
      if (is_overdue) overdue.push_back(reader);
      return is_overdue;
    });
  }
  absl::erase_if(parked_, [](const auto& entry) { return entry.second.empty(); });
  ServeAgain(overdue, scanned_);
  has_timer_ = !parked_.empty();
  if (has_timer_) RunAfter(kLookForOverdue, [this] { WakeOverdue(); });
}

void ChangeFeed::ServeAgain(const std::vector<ReaderPtr>& readers, uint64_t level) {
  parked_count_ -= readers.size();
  for (const ReaderPtr& reader : readers) {
    const uint32_t user = reader->request.caller().uid();
    if (--parked_by_user_[user] == 0) parked_by_user_.erase(user);
    reader->request.set_after(std::max(reader->request.after(), level));
    reader->give_up = Deadline::After(kFollowerPatience);
    Serve(reader);
  }
}

// ---- Followers ----

// A follower may apply an entry before the leader does, and the file of an event must be there for
// whoever looks (rule M12). An empty reply is confirmed too, or a follower that is cut off would
// pass for a quiet cluster.
void ChangeFeed::Confirm(const ReaderPtr& reader) {
  const v1::ReadChangesResponse& response = reader->response;
  const bool is_ahead = response.through() > response.newest();
  if (state_.Serves()) {
    return is_ahead ? reader->done(Fail(NotReached(response.through(), response.newest())))
                    : reader->done(response);
  }
  if (response.through() < response.newest() && response.through() <= confirmed_) {
    return reader->done(response);
  }
  unconfirmed_.push_back(reader);
  if (!std::exchange(is_asking_, true)) AskLeader();
}

void ChangeFeed::AskLeader() {
  const std::vector<ReaderPtr> readers = std::exchange(unconfirmed_, {});
  const auto take = [this, readers](const Result<uint64_t>& newest) {
    RunAfter(Duration::zero(), [this, readers, newest] { OnLeaderAnswer(readers, newest); });
  };
  ask_leader_ ? ask_leader_(take) : take(Fail(ErrorCode::kNotLeader, "no leader is known"));
}

void ChangeFeed::OnLeaderAnswer(const std::vector<ReaderPtr>& readers,
                                const Result<uint64_t>& newest) {
  confirmed_ = std::max(confirmed_, newest.value_or(0));
  for (const ReaderPtr& reader : readers) {
    v1::ReadChangesResponse& response = reader->response;
    const bool is_ahead = response.through() > response.newest();
    if (newest && !is_ahead && response.through() <= *newest) {
      // Whoever reads up to now must get what the leader has shown, and not only what is here.
      response.set_newest(std::max(response.newest(), *newest));
      reader->done(response);
    } else if (newest && is_ahead && response.through() > *newest) {
      reader->done(Fail(NotReached(response.through(), *newest)));
    } else if (reader->give_up.Passed()) {
      reader->done(Fail(ErrorCode::kUnavailable, "this metaserver is not in sync with a leader: {}",
                        newest ? "the replication lag is too high" : newest.error().ToString()));
    } else {
      RunAfter(newest ? kPauseWhileBehind : kPauseAfterSilence, [this, reader] { Serve(reader); });
    }
  }
  is_asking_ = !unconfirmed_.empty();
  if (is_asking_) AskLeader();
}

}  // namespace cairn
