#include "metaserver/api/admin/books_admin.h"

#include <algorithm>
#include <utility>

#include "metaserver/api/admin/handlers.h"
#include "metaserver/leader/accounting/accounting_task.h"
#include "metaserver/machine/feed/feed_writer.h"
#include "metaserver/machine/usage/readiness.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

constexpr uint64_t kMostFeedBytes = uint64_t{64} << 30;
// A check that nobody asks about is given up.
constexpr Duration kCheckPatience = std::chrono::seconds(60);

}  // namespace

void BooksAdmin::Register(Dispatcher& dispatcher) {
  dispatcher.Handle<v1::GetFeedRequest, v1::FeedStatus>(
      v1::ADMIN_GET_FEED, [this](const auto& call) { call.Finish(DescribeFeed()); });
  dispatcher.Handle<v1::SetFeedRequest, v1::FeedStatus>(
      v1::ADMIN_SET_FEED, [this](const SetFeedCall& call) { SetFeed(call); });
  dispatcher.Handle<v1::CheckSumsRequest, v1::CheckSumsResponse>(
      v1::ADMIN_CHECK_SUMS, [this](const CheckCall& call) { Check(call); });
}

void BooksAdmin::Stop() {
  absl::ReleasableMutexLock lock(&mu_);
  is_stopped_ = true;
  const std::unique_ptr<ThreadPool> checker = std::move(checker_);
  lock.Release();  // The check takes the lock to learn that it is to end.
}

// ---- The feed ----

Result<v1::FeedStatus> BooksAdmin::DescribeFeed() const {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*state_.View()));
  RETURN_IF_ERROR(CheckHasFeed(state));
  v1::FeedStatus feed;
  feed.set_newest(state.books().revision());
  feed.set_floor(state.books().feed_floor());
  feed.set_bytes(state.books().feed_bytes());
  feed.set_limit_bytes(FeedLimitOf(state.books()));
  return feed;
}

void BooksAdmin::SetFeed(const SetFeedCall& call) {
  const uint64_t limit = call.request().limit_bytes();
  if (limit != 0 && (limit < kLeastFeedBytes || limit > kMostFeedBytes)) {
    return call.Fail(Status::Error(
        ErrorCode::kInvalidArgument,
        "invalid change feed size of {} bytes: must be between 1 MiB and 64 GiB", limit));
  }
  if (const auto feed = DescribeFeed(); !feed) return call.Fail(feed.error());
  v1::Command command;
  command.mutable_keep_books()->set_feed_limit(limit);
  ProposeFor(call, state_, command, [this, call](const auto&) { call.Finish(DescribeFeed()); });
}

// ---- The check of the sums ----

// Whoever comes while a check is running shares it.
void BooksAdmin::Check(const CheckCall& call) {
  absl::ReleasableMutexLock lock(&mu_);
  if (is_stopped_) return call.Fail(Status(ErrorCode::kUnavailable, "the metaserver is stopping"));
  wanted_until_ = Deadline::After(kCheckPatience);
  if (progress_.check() == 0 || (result_ && call.request().check() != progress_.check())) {
    BeginCheck();
  }
  v1::CheckSumsResponse response = progress_;
  const std::optional<Result<WrongSums>> result = result_;
  lock.Release();
  if (!result) return call.Reply(response);
  if (!*result) return call.Fail(result->error());
  response.set_done(true);
  response.set_checked_inodes(response.inodes());
  response.set_wrong_sums((*result)->count);
  for (const std::string& example : (*result)->examples) response.add_examples(example);
  response.set_recounts(response.wrong_sums() > 0 && call.request().recount());
  if (!response.recounts()) return call.Reply(response);
  v1::Command command;
  command.mutable_keep_books()->set_recount(true);
  ProposeFor(call, state_, command, [call, response](const auto&) { call.Reply(response); });
}

void BooksAdmin::BeginCheck() {
  const v1::Time now = state_.Now();
  progress_.Clear();
  progress_.set_check(static_cast<uint64_t>(now.seconds()) << 30 | now.nanoseconds() | 1);
  result_.reset();
  if (checker_ == nullptr) checker_ = std::make_unique<ThreadPool>("sum-check");
  checker_->Submit([this] { RunCheck(); });
}

void BooksAdmin::RunCheck() {
  const std::unique_ptr<ReadView> view = state_.View();
  const uint64_t inodes = LoadState(*view).value_or(v1::StateRecord()).inode_count();
  const auto goes_on = [&](uint64_t checked) {
    absl::MutexLock lock(&mu_);
    progress_.set_inodes(inodes);
    progress_.set_checked_inodes(checked);
    return !is_stopped_ && !wanted_until_.Passed();
  };
  (void)goes_on(0);
  Result<WrongSums> result = CheckSums(*view, goes_on);
  absl::MutexLock lock(&mu_);
  result_ = std::move(result);
}

}  // namespace cairn
