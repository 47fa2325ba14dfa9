#include "client/metadata/open_registry.h"

#include <algorithm>
#include <utility>

#include "common/backoff.h"

namespace cairn::client {

namespace {
constexpr size_t kMostUnreported = 1000;  // One request reports them all.
// The leader refuses opens at twice as many, and an open under lease could not fail any more.
constexpr size_t kMostHoldsUnderLease = 1U << 19;
}  // namespace

void OpenRegistry::Reset(SessionId session) {
  absl::MutexLock lock(&mu_);
  if (session_ == session) return;
  session_ = session;
  holds_.clear();
  unreported_.clear();
  queue_.clear();
  extended_.clear();
  tainted_.clear();
  registered_.clear();
}

Status OpenRegistry::Begin(InodeId inode, Deadline deadline) {
  return BeginOpen(inode, deadline, /*only_reads=*/false);
}

Status OpenRegistry::BeginReading(InodeId inode, Deadline deadline) {
  return BeginOpen(inode, deadline, /*only_reads=*/true);
}

void OpenRegistry::EndReading(SessionId session, InodeId inode) {
  absl::MutexLock lock(&mu_);
  const auto hold = holds_.find(inode);
  if (session == session_ && hold != holds_.end()) --hold->second.opening_readers;
}

Status OpenRegistry::BeginOpen(InodeId inode, Deadline deadline, bool only_reads) {
  absl::MutexLock lock(&mu_);
  auto settled = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return !closing_.contains(inode) && !closing_alone_.contains(inode);
  };
  if (!AwaitUntil(mu_, settled, deadline)) {
    return Status::Error(ErrorCode::kDeadlineExceeded, "timed out closing inode {}", inode.value);
  }
  Hold& hold = holds_[inode];
  hold.only_reads = only_reads && (hold.count == 0 || hold.only_reads);
  if (only_reads) ++hold.opening_readers;
  ++hold.count;
  hold.needs_close = true;
  return OkStatus();
}

void OpenRegistry::Retain(InodeId inode) {
  absl::MutexLock lock(&mu_);
  ++holds_[inode].count;
}

bool OpenRegistry::BeginUnderLease(SessionId session, InodeId inode, const std::string& token) {
  absl::MutexLock lock(&mu_);
  if (session != session_ || removals_ > 0 || !unanswered_removal_.Passed()) return false;
  if (closing_.contains(inode) || closing_alone_.contains(inode)) return false;
  if (unreported_.size() >= kMostUnreported || holds_.size() >= kMostHoldsUnderLease) return false;
  const auto [hold, fresh] = holds_.try_emplace(inode);
  // After an ordinary open such a file can stay idle, with the tokens for both reading and writing.
  if (!fresh && !unreported_.contains(inode)) return false;
  if (fresh) hold->second = {.needs_close = queue_.contains(inode), .only_reads = true};
  ++hold->second.count;
  unreported_.try_emplace(inode, token);
  return true;
}

void OpenRegistry::OnOpened(SessionId session, InodeId inode) {
  absl::MutexLock lock(&mu_);
  if (session == session_ && unreported_.erase(inode) > 0) holds_.at(inode).needs_close = true;
}

bool OpenRegistry::IsUnreported(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  return unreported_.contains(inode);
}

size_t OpenRegistry::unreported() const {
  absl::MutexLock lock(&mu_);
  return unreported_.size();
}

void OpenRegistry::AddUnreported(v1::CloseRequest& request) {
  absl::MutexLock lock(&mu_);
  if (SessionId(request.session()) != session_) return;
  for (const auto& [inode, token] : unreported_) {
    holds_.at(inode).needs_close = true;
    v1::OpenedFile& file = *request.add_opened();
    file.set_inode(inode.value);
    file.set_token(token);
  }
}

// A file that was closed and opened again meanwhile counts as reported, for no Close was sent.
void OpenRegistry::OnReported(const v1::CloseRequest& request) {
  absl::MutexLock lock(&mu_);
  if (SessionId(request.session()) != session_) return;
  for (const v1::OpenedFile& file : request.opened()) unreported_.erase(InodeId(file.inode()));
}

void OpenRegistry::BeginRemoval() {
  absl::MutexLock lock(&mu_);
  ++removals_;
}

void OpenRegistry::EndRemoval(bool answered) {
  // This is far longer than the leader lets a silent session hold a change up.
  constexpr Duration kLongestWaitAtLeader = std::chrono::minutes(10);
  absl::MutexLock lock(&mu_);
  --removals_;
  if (!answered) unanswered_removal_ = Deadline::After(kLongestWaitAtLeader);
}

void OpenRegistry::Release(SessionId session, InodeId inode, IntentState intent) {
  absl::MutexLock lock(&mu_);
  if (session != session_) return;
  if (intent == IntentState::kActive) extended_.insert(inode);
  if (intent == IntentState::kTainted) tainted_.insert(inode);
  auto it = holds_.find(inode);
  if (it == holds_.end()) return;
  if (Hold& hold = it->second; --hold.count > 0) {
    if (intent != IntentState::kActive) return;
    hold.only_reads = hold.count == hold.opening_readers;
    if (hold.only_reads) queue_.insert(inode);
    return;
  }
  if (it->second.needs_close) queue_.insert(inode);
  holds_.erase(it);
  unreported_.erase(inode);
}

size_t OpenRegistry::CountKnown() const {
  absl::MutexLock lock(&mu_);
  return holds_.size() + queue_.size() + closing_.size() + closing_alone_.size();
}

void OpenRegistry::CloseUnheld(SessionId session, std::vector<InodeId> files) {
  absl::MutexLock lock(&mu_);
  if (session != session_ || !registered_.empty()) return;
  registered_ = std::move(files);
  awaited_create_ = last_create_;
  QueueUnheld();
}

uint64_t OpenRegistry::BeginCreate() {
  absl::MutexLock lock(&mu_);
  creates_.insert(++last_create_);
  return last_create_;
}

void OpenRegistry::EndCreate(uint64_t number) {
  absl::MutexLock lock(&mu_);
  creates_.erase(number);
  QueueUnheld();
}

void OpenRegistry::QueueUnheld() {
  if (!creates_.empty() && *creates_.begin() <= awaited_create_) return;
  for (const InodeId inode : std::exchange(registered_, {})) {
    if (!holds_.contains(inode)) queue_.insert(inode);
  }
}

bool OpenRegistry::CloseAlone(InodeId inode) {
  absl::MutexLock lock(&mu_);
  const auto hold = holds_.find(inode);
  const bool alone = hold != holds_.end() && hold->second.count == 1 && !closing_.contains(inode) &&
                     !unreported_.contains(inode);
  if (!alone || !closing_alone_.insert(inode).second) return false;
  holds_.erase(hold);
  return true;
}

void OpenRegistry::FinishAlone(InodeId inode, bool delivered) {
  absl::MutexLock lock(&mu_);
  closing_alone_.erase(inode);
  if (!delivered) queue_.insert(inode);
}

bool OpenRegistry::IsExtended(InodeId inode) const {
  return extended_.contains(inode) && !tainted_.contains(inode);
}

bool OpenRegistry::MustEndIntent(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  return IsExtended(inode);
}

bool OpenRegistry::IsTainted(SessionId session, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  return session == session_ && tainted_.contains(inode);
}

std::vector<InodeId> OpenRegistry::TakeClosable(size_t most) {
  absl::MutexLock lock(&mu_);
  std::vector<InodeId> closable;
  for (auto it = queue_.begin(); it != queue_.end() && closing_.size() < most;) {
    const auto hold = holds_.find(*it);
    if (hold == holds_.end()) closable.push_back(*it);
    if (hold == holds_.end() || (hold->second.only_reads && IsExtended(*it))) closing_.insert(*it);
    queue_.erase(it++);
  }
  if (!closing_.empty()) ++rounds_;
  return closable;
}

std::vector<InodeId> OpenRegistry::ClosingExtended() const {
  absl::MutexLock lock(&mu_);
  std::vector<InodeId> extended;
  for (InodeId inode : closing_) {
    if (IsExtended(inode)) extended.push_back(inode);
  }
  return extended;
}

void OpenRegistry::FinishClose(bool delivered) {
  absl::MutexLock lock(&mu_);
  if (closing_.empty()) return;
  if (!delivered) {
    queue_.insert(closing_.begin(), closing_.end());
  } else {
    for (InodeId inode : closing_) extended_.erase(inode);
  }
  closing_.clear();
  ++rounds_;
}

uint64_t OpenRegistry::close_rounds() const {
  absl::MutexLock lock(&mu_);
  return rounds_;
}

size_t OpenRegistry::CountInUse() const {
  absl::MutexLock lock(&mu_);
  return holds_.size() - std::min(holds_.size(), idle_.load(std::memory_order_relaxed));
}

size_t OpenRegistry::queued() const {
  absl::MutexLock lock(&mu_);
  return queue_.size();
}

bool OpenRegistry::any_extended() const {
  absl::MutexLock lock(&mu_);
  return std::any_of(queue_.begin(), queue_.end(),
                     [this](InodeId inode)
                         ABSL_SHARED_LOCKS_REQUIRED(mu_) { return IsExtended(inode); });
}

std::vector<InodeId> OpenRegistry::ListEndingIntents() const {
  absl::MutexLock lock(&mu_);
  std::vector<InodeId> files;
  for (const InodeId inode : extended_) {
    if (queue_.contains(inode) || closing_.contains(inode)) files.push_back(inode);
  }
  return files;
}

std::vector<InodeId> OpenRegistry::Held() {
  absl::MutexLock lock(&mu_);
  std::vector<InodeId> held;
  held.reserve(holds_.size());
  for (auto& [inode, hold] : holds_) {
    hold.needs_close = true;
    held.push_back(inode);
  }
  return held;
}

}  // namespace cairn::client
