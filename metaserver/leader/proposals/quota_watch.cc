#include "metaserver/leader/proposals/quota_watch.h"

#include <sys/stat.h>

#include <memory>
#include <utility>
#include <vector>

#include "common/logging.h"
#include "metaserver/machine/quotas/standing.h"
#include "namespace/mount_rules.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

// However many requests wait for a quota, its holders are asked only this often.
constexpr Duration kAllowanceRecallPause = std::chrono::milliseconds(10);
// Whoever waits asks again within this time.
constexpr Duration kContentionTime = std::chrono::seconds(1);
constexpr Duration kContentionLogPause = std::chrono::seconds(10);
// A mount commits twice a second, and writes less than this in between.
constexpr uint64_t kNearLimitBytes = uint64_t{2} << 30;
constexpr Duration kNearLimitTime = std::chrono::seconds(10);

Result<std::vector<QuotaId>> QuotasOfWrite(const ReadView& view, InodeId id,
                                           const v1::Caller* creator) {
  ASSIGN_OR_RETURN(const v1::InodeRecord inode, LoadInode(view, id));
  const v1::Attributes& attributes = inode.attributes();
  const bool takes_group = creator == nullptr || (attributes.mode() & S_ISGID) != 0;
  std::vector quotas{QuotaId::OfUser(creator != nullptr ? creator->uid() : attributes.uid()),
                     QuotaId::OfGroup(takes_group ? attributes.gid() : creator->gid())};
  ASSIGN_OR_RETURN(const std::vector<QuotaAbove> above, FindQuotasAbove(view, PlaceOf(inode)));
  for (const QuotaAbove& each : above) quotas.push_back(each.quota);
  return quotas;
}

// It may be one that does not listen.
void LogLargestHolder(const ReadView& view, QuotaId quota) {
  SessionId holder;
  Room most;
  const auto look = [&](std::string_view key, std::string_view) {
    const SessionId session(schema::KeyNumber(key.substr(1)));
    const auto row = LoadRow<v1::AllowanceRecord>(view, schema::AllowanceKey(session, quota));
    if (!row || !*row) return;
    const Room held = Room::From((*row)->granted()) - Room::From((*row)->released());
    if (std::pair(held.bytes, held.inodes) <= std::pair(most.bytes, most.inodes)) return;
    holder = session;
    most = held;
  };
  if (!VisitRawRows(view, schema::kSessionPrefix, look).ok()) return;
  LOG_WARN("calls are waiting for reserved quota space quota=\"{}\" session={} bytes={} inodes={}",
           QuotaName(quota), holder, most.bytes, most.inodes);
}

}  // namespace

void QuotaWatch::Follow(SessionId session, const v1::Outcome& outcome) {
  const v1::QuotaNews& news = outcome.quotas();
  if (news.has_new_epoch()) notices_.AnnounceToAll();
  for (const uint64_t quota : news.contended()) Recall({quota});
  if (news.overdrawn() == 0) return;
  absl::MutexLock lock(&mu_);
  absl::erase_if(overdrawn_, [&](const auto& each) { return !sessions_.IsReclaimed(each.first); });
  overdrawn_[session] = {news.overdrawn()};
}

// A recall may be lost. Whoever waits for it asks again, and so causes another.
void QuotaWatch::Recall(QuotaId quota) {
  const BootTime now = SystemClock().Now();
  bool is_long = false;
  {
    absl::MutexLock lock(&mu_);
    absl::erase_if(contended_,
                   [&](const auto& each) { return now - each.second.recalled > kContentionTime; });
    Contention& contention = contended_.try_emplace(quota, Contention{{}, now}).first->second;
    if (now - contention.recalled < kAllowanceRecallPause) return;
    contention.recalled = now;
    is_long = now - contention.logged >= kContentionLogPause;
    if (is_long) contention.logged = now;
  }
  const std::unique_ptr<ReadView> view = state_.View();
  for (const SessionId session : notices_.Listeners()) {
    if (view->Get(schema::AllowanceKey(session, quota)).value_or(std::nullopt)) {
      notices_.RecallAllowance(session, quota.value);
    }
  }
  if (is_long) LogLargestHolder(*view, quota);
}

bool QuotaWatch::IsContended(QuotaId quota) const {
  absl::MutexLock lock(&mu_);
  const auto found = contended_.find(quota);
  return found != contended_.end() &&
         SystemClock().Now() - found->second.recalled <= kContentionTime;
}

bool QuotaWatch::TakesAllowances(SessionId session) const {
  return sessions_.KnownRules(session) >= kQuotaRules;
}

Status QuotaWatch::Translate(SessionId session, Status error) const {
  if (error.code() != ErrorCode::kQuotaExceeded) return error;
  if (session == SessionId() || TakesAllowances(session)) return error;
  // A session says to each leader which rules it knows.
  return {sessions_.IsReclaimed(session) ? ErrorCode::kNoSpace : ErrorCode::kBusy, error.message()};
}

bool QuotaWatch::IsOverdrawn(SessionId session) {
  absl::MutexLock lock(&mu_);
  const auto found = overdrawn_.find(session);
  if (found == overdrawn_.end()) return false;
  const auto standing = LoadStanding(*state_.View(), found->second).value_or(std::nullopt);
  if (standing && standing->used.inodes > standing->Limit(&Room::inodes, state_.Now())) return true;
  overdrawn_.erase(found);
  return false;
}

// ---- Sessions that take no allowances ----

// The handler reports an inode that cannot be read.
Status QuotaWatch::CheckWriter(SessionId session, InodeId inode, const v1::Caller* creator) {
  if (TakesAllowances(session)) return OkStatus();
  const std::unique_ptr<ReadView> view = state_.View();
  const Result<v1::StateRecord> state = LoadState(*view);
  if (!state || state->books().quotas().count() == 0) return OkStatus();
  const v1::Time now = state_.Now();
  Status verdict;
  for (const QuotaId quota :
       QuotasOfWrite(*view, inode, creator).value_or(std::vector<QuotaId>())) {
    const std::optional<Standing> standing = LoadStanding(*view, quota).value_or(std::nullopt);
    if (!standing) continue;
    if (!standing->CheckRoom(&Room::bytes, kNearLimitBytes, now).ok()) NoteNearLimit(session);
    Status room = standing->CheckRoom(&Room::bytes, kBlockSize, now);
    if (room.code() == ErrorCode::kQuotaExceeded) return room;
    if (room.ok()) continue;
    Recall(quota);
    verdict = std::move(room);
  }
  return verdict;
}

Status QuotaWatch::AdmitWriter(SessionId session, InodeId inode, const v1::Caller* creator) {
  return Translate(session, CheckWriter(session, inode, creator));
}

void QuotaWatch::AfterCommit(SessionId session, InodeId inode) {
  if (CheckWriter(session, inode, nullptr).ok()) return;
  leases_.AskWriter(SessionId(), inode, /*settle=*/true, [](const v1::RecallAnswer&) {});
}

void QuotaWatch::NoteNearLimit(SessionId session) {
  {
    absl::MutexLock lock(&mu_);
    absl::erase_if(near_limit_, [](const auto& each) { return each.second.Passed(); });
    if (!near_limit_.insert_or_assign(session, Deadline::After(kNearLimitTime)).second) return;
  }
  notices_.Announce(session);
}

bool QuotaWatch::WritesNearLimit(SessionId session) const {
  if (TakesAllowances(session)) return false;  // It may have committed before it said so.
  absl::MutexLock lock(&mu_);
  const auto found = near_limit_.find(session);
  return found != near_limit_.end() && !found->second.Passed();
}

}  // namespace cairn
