#include "client/unleased/peeked_tree.h"

#include <algorithm>

#include "common/backoff.h"
#include "namespace/snapshot_ids.h"

namespace cairn::client {
namespace {

using std::chrono::milliseconds;

constexpr Duration kEnterTimeout = std::chrono::seconds(1);
constexpr Duration kEnterPause = milliseconds(250);
constexpr Duration kLeaderAwayTime = std::chrono::seconds(5);
// An `eventual` mount keeps an answer for the first time, and looks for one that is not older than
// the second. If there is none it takes any, and looks again after the first time.
constexpr Duration kEventualLife = std::chrono::seconds(2);
constexpr milliseconds kEventualAge = std::chrono::seconds(3);
constexpr milliseconds kOldestAnswer = std::chrono::hours(1);

uint32_t MillisecondsOf(Duration time) {
  return static_cast<uint32_t>(time / milliseconds(1));
}

Status NotFrozen() {
  return {ErrorCode::kWouldBlock, "the directory tree is not frozen"};
}

}  // namespace

Status PeekedTree::CheckClusterServes() {
  if (!may_lag()) return OkStatus();
  Status confirmed = internal::StatusOf(parts_.leader.Fetch<v1::ConfirmResponse>(
      v1::METADATA_CONFIRM, v1::ConfirmRequest(), Deadline::After(parts_.options.timeout)));
  if (confirmed.ok() || IsTransient(confirmed.code())) return confirmed;
  return Status::Error(confirmed.code(),
                       "bounded or eventual consistency requires cluster version 3: {}",
                       confirmed.message());
}

bool PeekedTree::SurelyCovers(InodeId inode) {
  if (may_lag()) return true;
  if (IsInSnapshot(inode)) return false;  // Snapshots of a frozen tree come and go all the same.
  const PeekedPtr cached = promises_.any() ? cache_.Find(inode) : nullptr;
  return cached != nullptr && cached->stamp.IsValid();
}

// While no leader renews the leases, an inode that has left the cache may still be frozen.
bool PeekedTree::Covers(InodeId inode) {
  return SurelyCovers(inode) || (!IsInSnapshot(inode) && promises_.any() &&
                                 !parts_.leases.IsRenewed() && !parts_.is_open_under_lease(inode));
}

bool PeekedTree::Enter(InodeId directory) {
  if (IsInSnapshot(directory)) return false;
  if (SurelyCovers(directory) || SystemClock().Now() < enters_from_.load()) return false;
  has_entered_ = true;
  v1::PeekRequest request;
  request.set_inode(directory.value);
  if (Fetch(std::move(request), Deadline::After(kEnterTimeout))) return true;
  enters_from_ = SystemClock().Now() + kEnterPause;
  return false;
}

bool PeekedTree::ForgetIfThawed(InodeId inode) {
  if (!has_entered_ || IsInSnapshot(inode)) return false;
  const PeekedPtr cached = cache_.Find(inode);
  return cached != nullptr && !cached->stamp.IsValid() && cache_.Erase(inode);
}

Result<PeekedPtr> PeekedTree::Find(InodeId inode) {
  PeekedPtr cached = cache_.Find(inode);
  if (cached != nullptr && cached->stamp.IsValid()) return cached;
  v1::PeekRequest request;
  request.set_inode(inode.value);
  return MemberOf(Fetch(std::move(request)), &Answer::inode);
}

// Half of a bound is for the metaserver, and the rest for the caches of the mount and the kernel.
Result<Peeked> PeekedTree::AskOnce(v1::PeekRequest& request, Deadline deadline) {
  if (!may_lag()) return channel_.AskAny(request, deadline);
  const bool is_bounded = parts_.options.buffers.consistency.level == Consistency::kBounded;
  if (is_bounded || SystemClock().Now() >= takes_old_answers_until_.load()) {
    request.set_max_age_ms(
        MillisecondsOf(is_bounded ? parts_.options.buffers.consistency.bound / 2 : kEventualAge));
    request.set_min_index(newest_index_);
    Result<Peeked> recent = channel_.AskAny(request, deadline);
    if (is_bounded || recent || !IsTransient(recent.error().code())) return recent;
    takes_old_answers_until_ = SystemClock().Now() + kEventualLife;
  }
  request.set_max_age_ms(MillisecondsOf(kOldestAnswer));
  request.clear_min_index();
  return channel_.AskAny(request, deadline);
}

Duration PeekedTree::MaxLag() const {
  const Consistency& consistency = parts_.options.buffers.consistency;
  return consistency.level == Consistency::kBounded ? consistency.bound
                                                    : kEventualAge + kEventualLife;
}

Stamp PeekedTree::StampOf(const Peeked& peeked) {
  const v1::PeekResponse& response = peeked.response;
  Stamp stamp;
  stamp.as_of = peeked.asked + -Duration(milliseconds(response.age_ms()));
  const milliseconds quiet(std::min<uint64_t>(response.quiet_ms(), UINT32_MAX));
  stamp.quiet_since = peeked.answered + -Duration(quiet);
  if (!may_lag()) {
    stamp.promise = promises_.Find(response.trees());
  } else if (parts_.options.buffers.consistency.level == Consistency::kBounded) {
    stamp.until = stamp.as_of + parts_.options.buffers.consistency.bound;
  } else {
    stamp.until = peeked.answered + kEventualLife;
  }
  return stamp;
}

Result<PeekedTree::Answer> PeekedTree::Fetch(v1::PeekRequest request, Deadline deadline) {
  for (Backoff backoff;;) {
    Result<Peeked> peeked = AskOnce(request, deadline);
    if (!peeked) {
      if (!IsTransient(peeked.error().code()))
        return Fail(may_lag() ? peeked.error() : NotFrozen());
      if (!SurelyCovers(InodeId(request.inode()))) return Fail(NotFrozen());
      if (backoff.Sleep(deadline)) continue;
      return Fail(ErrorCode::kDeadlineExceeded, "no metaserver responded in time: {}",
                  peeked.error().message());
    }
    if (may_lag()) RaiseIndex(peeked->response.index());
    if (!peeked->response.has_entry()) {
      if (!may_lag()) return Fail(NotFrozen());
      cache_.Erase(InodeId(request.inode()));
      return Fail(ErrorCode::kStaleHandle, "inode {} no longer exists", request.inode());
    }
    const Stamp stamp = StampOf(*peeked);
    if (stamp.IsValid()) {
      const v1::StatusDetail refusal = peeked->response.refusal();
      Answer answer = Learn(request, *std::move(peeked), stamp);
      if (refusal.code() == 0) return answer;
      const auto code = std::min(refusal.code(), static_cast<uint32_t>(ErrorCode::kIoError));
      return Fail(Status(static_cast<ErrorCode>(code), refusal.message()));
    }
    if (!may_lag()) return Fail(NotFrozen());
    if (deadline.Passed())
      return Fail(ErrorCode::kDeadlineExceeded,
                  "every metaserver reply had expired by the time it arrived");
  }
}

void PeekedTree::RaiseIndex(uint64_t index) {
  uint64_t known = newest_index_;
  while (known < index && !newest_index_.compare_exchange_weak(known, index)) {
  }
}

// What an earlier answer has told of the same version still holds, and it may have told more.
PeekedPtr PeekedTree::LearnInode(v1::EntryResponse entry, const Stamp& stamp, SessionId reader) {
  auto inode = std::make_shared<PeekedInode>();
  inode->entry = std::move(entry);
  inode->stamp = stamp;
  inode->reader = reader;
  PeekedPtr known = cache_.Find(inode->id());
  if (known != nullptr && known->version() > inode->version() && known->stamp.IsValid()) {
    return known;
  }
  if (known != nullptr && known->version() == inode->version()) {
    inode->has_current_pages = known->has_current_pages.load();
    inode->stamp.quiet_since = std::min(stamp.quiet_since, known->stamp.quiet_since);
    if (!inode->HasContents() && (known->HasContents() || !known->entry.symlink_target().empty())) {
      inode->entry = known->entry;
      inode->reader = known->reader;
    }
  }
  cache_.Put(inode);
  return inode;
}

PeekedTree::Answer PeekedTree::Learn(const v1::PeekRequest& request, Peeked peeked,
                                     const Stamp& stamp) {
  Answer answer;
  answer.stamp = stamp;
  answer.response = std::move(peeked.response);
  v1::PeekResponse& response = answer.response;
  const InodeId inode(request.inode());
  answer.inode = LearnInode(std::move(*response.mutable_entry()), stamp, peeked.reader);
  if (response.has_child()) {
    answer.child = LearnInode(std::move(*response.mutable_child()), stamp, peeked.reader);
  }
  if (request.has_name() && !response.has_refusal()) {
    const InodeId child = answer.child == nullptr ? InodeId() : answer.child->id();
    cache_.PutName(inode, request.name(), {child, stamp});
  }
  for (const v1::DirectoryEntry& item : response.listing().entries()) {
    if (!item.has_entry()) continue;
    LearnInode(item.entry(), stamp, peeked.reader);
    cache_.PutName(inode, item.name(), {InodeId(item.inode()), stamp});
  }
  return answer;
}

void PeekedTree::NoteLeaderAway() {
  leader_away_until_ = SystemClock().Now() + kLeaderAwayTime;
  parts_.session.CheckSoon();  // That finds the next leader.
}

Status PeekedTree::Hold(InodeId inode, const v1::Caller& opener, bool is_held) {
  if (IsLeaderAway()) return OkStatus();
  v1::PeekRequest request;
  *request.mutable_caller() = opener;
  request.set_inode(inode.value);
  request.set_wants_contents(true);
  request.set_holds(true);
  request.set_max_age_ms(MillisecondsOf(kOldestAnswer));
  const Result<Peeked> peeked = channel_.AskLeader(request);
  if (!peeked || !peeked->response.is_leader()) {
    NoteLeaderAway();
    return OkStatus();
  }
  if (peeked->response.entry().attributes().links() > 0) return OkStatus();
  if (is_held && peeked->response.has_entry()) return OkStatus();
  // The kernel looks the name up again, and must then find what has taken the file's place.
  RaiseIndex(peeked->response.index());
  cache_.Erase(inode);
  return Status::Error(ErrorCode::kStaleHandle, "inode {} no longer exists", inode);
}

}  // namespace cairn::client
