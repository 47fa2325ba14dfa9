#include "fuse_client/kernel_names.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include "common/await.h"
#include "common/hash.h"

namespace cairn::fuse {

namespace {

constexpr Duration kSweepInterval = std::chrono::milliseconds(100);

Duration DurationOf(const timespec& time) {
  return std::chrono::seconds(time.tv_sec) + Duration(time.tv_nsec);
}

uint64_t HashOfName(const KernelNames::Name& name) {
  return std::hash<std::string>()(name.text) ^ MixBits(name.node);
}

}  // namespace

BootTime TickClock::Now() const {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
  return {DurationOf(now)};
}

Duration TickClock::Tick() {
  timespec tick{};
  clock_getres(CLOCK_MONOTONIC_COARSE, &tick);
  return DurationOf(tick);
}

// ---- The table ----

KernelNames::Numbers KernelNames::NumbersAt(const Index& index, uint64_t key) {
  Numbers numbers;
  for (auto at = index.lower_bound({key, 0}); at != index.end() && at->first == key; ++at)
    numbers.push_back(at->second);
  return numbers;
}

std::optional<uint64_t> KernelNames::FirstAt(const Index& index, uint64_t key) {
  const auto first = index.lower_bound({key, 0});
  if (first == index.end() || first->first != key) return std::nullopt;
  return first->second;
}

KernelNames::Numbers KernelNames::ListAll() const {
  Numbers numbers;
  for (const auto& [number, grant] : grants_) numbers.push_back(number);
  return numbers;
}

uint64_t KernelNames::Add(Grant grant) {
  const uint64_t number = ++last_number_;
  by_lease_.insert({grant.name.directory.value, number});
  if (grant.is_long()) by_lease_.insert({grant.child.value, number});
  by_name_hash_.insert({HashOfName(grant.name), number});
  if (grant.is_revoked) MarkRevoked(number, grant);
  if (grant.thread != 0) untaken_[grant.thread].grants.push_back(number);
  grants_.emplace(number, std::move(grant));
  return number;
}

void KernelNames::Erase(uint64_t number) {
  const auto found = grants_.find(number);
  if (found == grants_.end()) return;
  const Grant& grant = found->second;
  for (const InodeId inode : {grant.name.directory, grant.child}) {
    by_lease_.erase({inode.value, number});
    revoked_.erase({inode.value, number});
  }
  by_name_hash_.erase({HashOfName(grant.name), number});
  grants_.erase(found);
}

bool KernelNames::EraseIfEnded(uint64_t number, BootTime now) {
  const Grant& grant = grants_.at(number);
  if (grant.thread != 0 || now < grant.ends) return false;
  Erase(number);
  return true;
}

void KernelNames::Sweep(BootTime now) {
  if (now - swept_ < kSweepInterval) return;
  swept_ = now;
  for (auto next = untaken_.begin(); next != untaken_.end();) {
    const auto reply = next++;
    const std::optional<BootTime> taken = reply->second.assumed_taken;
    if (taken && *taken <= now) MarkTaken(reply, *taken);
  }
  for (const uint64_t number : ListAll()) EraseIfEnded(number, now);
}

// ---- Granting ----

void KernelNames::SetPaused(bool is_paused) {
  const absl::MutexLock lock(&mu_);
  is_paused_ = is_paused;
}

bool KernelNames::HasGrants() {
  const absl::MutexLock lock(&mu_);
  Sweep(clock_.Now());
  return !grants_.empty();
}

void KernelNames::AllowLongTimeouts() {
  const absl::MutexLock lock(&mu_);
  timeouts_.AllowLong();
}

void KernelNames::OnChange(InodeId directory) {
  const absl::MutexLock lock(&mu_);
  timeouts_.OnChange(directory, clock_.Now());
}

void KernelNames::OnStall(InodeId directory) {
  const absl::MutexLock lock(&mu_);
  timeouts_.OnStall(directory, clock_.Now());
}

std::optional<KernelNames::Ticket> KernelNames::BeginGrant(uint32_t thread, Name name,
                                                           const NameTimeouts::Found& found) {
  if (!enabled_ || thread == 0) return std::nullopt;  // 0 is outside our PID namespace.
  const absl::MutexLock lock(&mu_);
  Sweep(clock_.Now());
  if (is_paused_ || grants_.size() >= kMaxGrants || untaken_.contains(thread)) return std::nullopt;
  // New grants could prolong the wait for the revoked ones indefinitely.
  if (FirstAt(revoked_, name.directory.value)) return std::nullopt;
  const Duration timeout = timeouts_.Choose(name.directory, found);
  if (timeout == Duration::zero()) return std::nullopt;
  return Ticket{Add({std::move(name), found.inode, found.is_directory, timeout, thread}), timeout};
}

std::optional<KernelNames::Ticket> KernelNames::BeginListedGrant(uint32_t thread, Name name,
                                                                 InodeId child, BootTime began) {
  if (!enabled_ || thread == 0) return std::nullopt;
  const absl::MutexLock lock(&mu_);
  Sweep(clock_.Now());
  // These names may never be used, so half of the table is left to lookups.
  if (is_paused_ || grants_.size() >= kMaxGrants / 2 || FirstAt(revoked_, name.directory.value))
    return std::nullopt;
  const Duration timeout = timeouts_.Choose(
      name.directory, {.inode = child, .lease_left = NameTimeouts::kLong, .lookup_began = began});
  // A second grant would make the kernel drop the file's cached ACL.
  if (timeout == Duration::zero() || !FindLocked(name).empty()) return std::nullopt;
  return Ticket{
      Add({.name = std::move(name), .child = child, .timeout = timeout, .thread = thread}),
      timeout};
}

std::optional<InodeId> KernelNames::FindUntakenGrant(InodeId file) {
  const absl::MutexLock lock(&mu_);
  Sweep(clock_.Now());
  for (auto at = by_lease_.lower_bound({file.value, 0}); at != by_lease_.end(); ++at) {
    const Grant& grant = grants_.at(at->second);
    if (at->first != file.value || grant.child != file || grant.is_directory) break;
    if (grant.thread != 0) return grant.name.directory;
  }
  return std::nullopt;
}

void KernelNames::EndGrant(uint32_t thread, uint64_t number, bool granted) {
  const absl::MutexLock lock(&mu_);
  if (!granted) Erase(number);
  const auto reply = untaken_.find(thread);
  if (reply == untaken_.end() || reply->second.grants.front() != number) return;  // Already taken.
  if (!granted) return MarkTaken(reply, clock_.Now());
  reply->second.assumed_taken = clock_.Now() + kMaxTakeTime;
}

void KernelNames::OnRequest(uint32_t thread) {
  const absl::MutexLock lock(&mu_);
  const auto reply = untaken_.find(thread);
  if (reply != untaken_.end()) MarkTaken(reply, clock_.Now());
}

void KernelNames::MarkTaken(ByThread::iterator reply, BootTime time) {
  for (const uint64_t number : reply->second.grants) {
    const auto found = grants_.find(number);
    if (found == grants_.end()) continue;
    Grant& grant = found->second;
    grant.thread = 0;
    // The kernel rounds the timeout up to whole ticks, and keeps the name during the last one.
    grant.ends = time + grant.timeout + 2 * tick_;
    if (grant.child != grant.name.directory) revoked_.erase({grant.child.value, number});
  }
  untaken_.erase(reply);
}

// ---- Changes by this mount ----

KernelNames::Numbers KernelNames::FindLocked(const Name& name) {
  Numbers numbers;
  for (const uint64_t number : NumbersAt(by_name_hash_, HashOfName(name))) {
    if (!EraseIfEnded(number, clock_.Now()) && grants_.at(number).name == name)
      numbers.push_back(number);
  }
  return numbers;
}

KernelNames::Numbers KernelNames::Find(const Name& name) {
  const absl::MutexLock lock(&mu_);
  return FindLocked(name);
}

void KernelNames::Drop(const Numbers& numbers) {
  const absl::MutexLock lock(&mu_);
  for (const uint64_t number : numbers) Erase(number);
}

std::vector<KernelNames::Grant> KernelNames::Follow(Rename& rename) {
  const absl::MutexLock lock(&mu_);
  for (const bool is_source : {true, false}) {
    for (const uint64_t number : FindLocked(is_source ? rename.from : rename.to)) {
      if (std::ranges::count(rename.originals, number) > 0) continue;
      if (std::ranges::count(rename.copies, number) > 0) continue;
      rename.originals.push_back(number);
      if (!is_source && !rename.exchanges) continue;
      Grant copy = grants_.at(number);
      copy.name = is_source ? rename.to : rename.from;
      rename.copies.push_back(Add(std::move(copy)));
    }
  }
  std::vector<Grant> copies;
  for (const uint64_t number : rename.copies) {
    if (grants_.contains(number)) copies.push_back(grants_.at(number));
  }
  return copies;
}

// ---- Revoking ----

void KernelNames::MarkRevoked(uint64_t number, Grant& grant) {
  grant.is_revoked = true;
  revoked_.insert({grant.name.directory.value, number});
  if (grant.is_directory && grant.thread != 0) revoked_.insert({grant.child.value, number});
}

// Grants that are already revoked count again: the earlier caller may not have told the kernel yet.
std::vector<InodeId> KernelNames::RevokeIf(const Numbers& numbers,
                                           absl::FunctionRef<bool(const Grant&)> test) {
  const BootTime now = clock_.Now();
  absl::btree_set<InodeId> directories;
  for (const uint64_t number : numbers) {
    if (EraseIfEnded(number, now)) continue;
    Grant& grant = grants_.at(number);
    if (!test(grant)) continue;
    MarkRevoked(number, grant);
    if (!grant.is_long()) timeouts_.PauseShort(grant.name.directory, now);
    directories.insert(grant.name.directory);
  }
  return {directories.begin(), directories.end()};
}

std::vector<InodeId> KernelNames::Revoke(InodeId inode) {
  const absl::MutexLock lock(&mu_);
  Sweep(clock_.Now());
  // A new mount drops all leases when it first hears from the leader. That predicts no further
  // changes, so it affects only the lookups that have begun.
  const bool is_starting = inode == InodeId() && last_number_ == 0;
  timeouts_.OnChange(inode, clock_.Now(), is_starting ? Duration(1) : NameTimeouts::kQuietTime);
  return RevokeIf(inode == InodeId() ? ListAll() : NumbersAt(by_lease_, inode.value),
                  [](const Grant&) { return true; });
}

std::vector<InodeId> KernelNames::RevokeFiles() {
  const absl::MutexLock lock(&mu_);
  return RevokeIf(ListAll(), [](const Grant& grant) { return !grant.is_directory; });
}

bool KernelNames::RevokeIn(InodeId directory) {
  const absl::MutexLock lock(&mu_);
  const auto is_inside = [&](const Grant& grant) { return grant.name.directory == directory; };
  if (RevokeIf(NumbersAt(by_lease_, directory.value), is_inside).empty()) return false;
  // Otherwise each further rename into the directory would bring a name to wait out.
  if (!timeouts_.allows_long()) timeouts_.PauseShort(InodeId(), clock_.Now());
  return true;
}

bool KernelNames::HasRevoked(InodeId directory) {
  const absl::MutexLock lock(&mu_);
  if (revoked_.empty()) return false;
  const BootTime now = clock_.Now();
  Sweep(now);
  while (const std::optional<uint64_t> number = FirstAt(revoked_, directory.value)) {
    if (!EraseIfEnded(*number, now)) return true;
  }
  return false;
}

void KernelNames::ObserveThreads(InodeId directory) {
  std::vector<std::pair<uint32_t, uint64_t>> waiting;
  {
    const absl::MutexLock lock(&mu_);
    for (const auto& [thread, reply] : untaken_) {
      for (const uint64_t number : reply.grants) {
        if (!reply.assumed_taken || !revoked_.contains({directory.value, number})) continue;
        waiting.emplace_back(thread, reply.grants.front());
        break;
      }
    }
  }
  for (const auto& [thread, number] : waiting) {
    const ThreadActivity activity = observe_(thread);
    const absl::MutexLock lock(&mu_);
    const auto reply = untaken_.find(thread);
    if (reply == untaken_.end() || reply->second.grants.front() != number) continue;
    if (HasTakenReply(activity, reply->second.run_time)) MarkTaken(reply, clock_.Now());
  }
}

std::vector<std::pair<uint64_t, KernelNames::Name>> KernelNames::ListExpirable(InodeId directory) {
  std::vector<std::pair<uint64_t, Name>> names;
  const absl::MutexLock lock(&mu_);
  for (const uint64_t number : NumbersAt(revoked_, directory.value)) {
    const Grant& grant = grants_.at(number);
    if (grant.thread == 0) names.emplace_back(number, grant.name);
  }
  return names;
}

void KernelNames::AwaitDropped(InodeId directory, Duration timeout) {
  const absl::MutexLock lock(&mu_);
  const auto is_clear = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return !FirstAt(revoked_, directory.value);
  };
  AwaitUntil(mu_, is_clear, Deadline::After(timeout));
}

}  // namespace cairn::fuse
