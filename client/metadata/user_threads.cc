#include "client/metadata/user_threads.h"

#include <utility>

namespace cairn::client {

void UserThreads::Submit(uint32_t uid, std::function<void()> task) {
  const absl::MutexLock lock(&mu_);
  if (is_stopped_) return;
  JoinEnded();
  User& user = users_[uid];
  user.tasks.push_back(std::move(task));
  if (user.threads == kThreadsPerUser) return;
  ++user.threads;
  const auto thread = running_.emplace(running_.end());
  *thread = Thread("client-calls", [this, uid, thread] {
    while (const std::function<void()> next = TakeTask(uid, thread)) next();
  });
}

std::function<void()> UserThreads::TakeTask(uint32_t uid, Threads::iterator thread) {
  const absl::MutexLock lock(&mu_);
  User& user = users_[uid];
  if (is_stopped_ || user.tasks.empty()) {
    if (--user.threads == 0) users_.erase(uid);
    ended_.splice(ended_.end(), running_, thread);
    return nullptr;
  }
  std::function<void()> task = std::move(user.tasks.front());
  user.tasks.pop_front();
  return task;
}

void UserThreads::JoinEnded() {
  for (; !ended_.empty(); ended_.pop_front()) ended_.front().Join();
}

void UserThreads::Stop() {
  const absl::MutexLock lock(&mu_);
  is_stopped_ = true;
  const auto have_ended = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return running_.empty(); };
  mu_.Await(absl::Condition(&have_ended));
  JoinEnded();
}

}  // namespace cairn::client
