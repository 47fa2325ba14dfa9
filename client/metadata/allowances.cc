#include "client/metadata/allowances.h"

#include <algorithm>
#include <utility>

namespace cairn::client {
namespace {

// A table that has so many entries begins anew.
constexpr size_t kMostKnownSubjects = 1u << 16;

}  // namespace

// ---- Charges and accounts ----

void Charge::Finished::Add(const Room& room) {
  bytes += room.bytes;
  inodes += room.inodes;
}

Charge& Charge::operator=(Charge&& other) noexcept {
  std::swap(room_, other.room_);
  accounts_.swap(other.accounts_);
  return *this;
}

Charge::~Charge() {
  for (const std::shared_ptr<Finished>& account : accounts_) account->Add(room_);
}

void Allowances::Account::GiveUpRest() {
  finished->Add(granted - spent);
  spent = granted;
}

// The leader has more released if an earlier process had this session.
void Allowances::Account::TakeCounts(const v1::Allowance& allowance) {
  const Room skipped = Room::From(allowance.released()) - spent;
  spent += skipped;
  finished->Add(skipped);
  granted.RaiseTo(Room::From(allowance.granted()));
  granted.RaiseTo(spent);
}

// ---- Which quotas apply ----

void Allowances::Forget() {
  ++ticket_;
  directories_.clear();
  owners_.clear();
}

void Allowances::BeginSession(SessionId session) {
  absl::MutexLock lock(&mu_);
  if (std::exchange(session_, session) == session) return;
  Forget();
  accounts_.clear();
}

void Allowances::Hear(SessionId session, const v1::QuotaSummary& summary) {
  absl::MutexLock lock(&mu_);
  if (session != session_ || summary.epoch() <= epoch_) return;
  if (summary.limits_epoch() > epoch_) {  // A limit may be lower than what was granted.
    for (auto& [quota, account] : accounts_) account.GiveUpRest();
  }
  epoch_ = summary.epoch();
  Forget();
  any_ = summary.count() > 0;
}

uint64_t Allowances::Ticket() const {
  absl::MutexLock lock(&mu_);
  return ticket_;
}

void Allowances::Remember(InodeId directory, QuotaIds quotas) {
  if (directories_.size() >= kMostKnownSubjects) directories_.clear();
  directories_[directory] = std::move(quotas);
}

void Allowances::Learn(uint64_t ticket, const v1::FindQuotasRequest& asked,
                       const v1::FindQuotasResponse& reply) {
  absl::MutexLock lock(&mu_);
  if (ticket != ticket_ || reply.quotas().epoch() != epoch_) return;
  QuotaIds quotas;
  for (const uint64_t quota : reply.directories()) quotas.push_back({quota});
  if (reply.directory() != 0) Remember(InodeId(reply.directory()), std::move(quotas));
  if (owners_.size() >= kMostKnownSubjects) owners_.clear();
  for (const uint64_t owner : asked.owners()) {
    owners_[{owner}] = std::ranges::count(reply.owners(), owner) > 0;
  }
}

void Allowances::NoteNewDirectory(InodeId directory, InodeId parent) {
  absl::MutexLock lock(&mu_);
  const auto found = directories_.find(parent);
  if (found != directories_.end()) Remember(directory, found->second);
}

void Allowances::ForgetDirectories() {
  absl::MutexLock lock(&mu_);
  ++ticket_;
  directories_.clear();
}

std::optional<QuotaIds> Allowances::Known(const QuotaNeed& need) const {
  QuotaIds quotas;
  if (need.directory != kNoDirectory) {
    const auto above = directories_.find(need.directory);
    if (above == directories_.end()) return std::nullopt;
    quotas = above->second;
  }
  for (const QuotaId owner : {QuotaId::OfUser(need.uid), QuotaId::OfGroup(need.gid)}) {
    const auto found = owners_.find(owner);
    if (found == owners_.end()) return std::nullopt;
    if (found->second) quotas.push_back(owner);
  }
  return quotas;
}

std::optional<QuotaIds> Allowances::QuotasOf(const QuotaNeed& need) const {
  absl::MutexLock lock(&mu_);
  return Known(need);
}

std::optional<bool> Allowances::HaveSameQuotas(InodeId a, InodeId b) const {
  if (a == b) return true;
  absl::MutexLock lock(&mu_);
  const auto of_a = directories_.find(a);
  const auto of_b = directories_.find(b);
  if (of_a == directories_.end() || of_b == directories_.end()) return std::nullopt;
  return of_a->second == of_b->second;
}

std::optional<bool> Allowances::HasQuota(QuotaId owner) const {
  absl::MutexLock lock(&mu_);
  const auto found = owners_.find(owner);
  return found == owners_.end() ? std::nullopt : std::optional(found->second);
}

// ---- Spending ----

std::optional<Charge> Allowances::Spend(const QuotaNeed& need, const QuotaIds& quotas) {
  if (need.session != session_) return std::nullopt;
  bool has_enough = true;
  for (const QuotaId quota : quotas) {
    Account& account = accounts_[quota];
    if (account.valid_until && clock_.Now() >= *account.valid_until) account.GiveUpRest();
    has_enough = has_enough && (need.room - (account.granted - account.spent)).empty();
  }
  if (!has_enough) return std::nullopt;
  Charge charge;
  charge.room_ = need.room;
  for (const QuotaId quota : quotas) {
    Account& account = accounts_[quota];
    account.spent += need.room;
    charge.accounts_.push_back(account.finished);
  }
  return charge;
}

std::optional<Charge> Allowances::TrySpend(const QuotaNeed& need, const QuotaIds& quotas) {
  absl::MutexLock lock(&mu_);
  return Spend(need, quotas);
}

std::optional<Charge> Allowances::TrySpend(const QuotaNeed& need) {
  absl::MutexLock lock(&mu_);
  const std::optional<QuotaIds> quotas = Known(need);
  return quotas ? Spend(need, *quotas) : std::nullopt;
}

void Allowances::GiveUpRest(const QuotaNeed& need) {
  absl::MutexLock lock(&mu_);
  if (need.session != session_) return;
  for (const QuotaId quota : Known(need).value_or(QuotaIds())) accounts_[quota].GiveUpRest();
}

v1::TakeAllowancesRequest Allowances::RequestFor(const QuotaNeed& need, const QuotaIds& quotas) {
  v1::TakeAllowancesRequest request;
  request.set_session(need.session.value);
  request.set_inode(need.inode.value);
  absl::MutexLock lock(&mu_);
  if (need.session != session_) return request;
  for (const QuotaId quota : quotas) {
    const Account& account = accounts_[quota];
    const Room wanted = account.spent + need.room;
    if ((wanted - account.granted).empty()) continue;
    v1::Allowance& allowance = *request.add_allowances();
    allowance.set_quota(quota.value);
    *allowance.mutable_granted() = wanted.ToAmount();
    *allowance.mutable_released() = account.finished->Load().ToAmount();
  }
  return request;
}

std::optional<Charge> Allowances::OnGrant(uint64_t ticket, BootTime sent,
                                          const v1::TakeAllowancesRequest& asked,
                                          const v1::AllowancesResponse& reply,
                                          const QuotaNeed& need, QuotaIds& quotas) {
  absl::MutexLock lock(&mu_);
  if (need.session != session_) return std::nullopt;
  const bool is_outdated = ticket != ticket_;
  for (const v1::Allowance& wanted : asked.allowances()) {
    const QuotaId quota{wanted.quota()};
    const auto got = std::ranges::find(reply.allowances(), quota.value, &v1::Allowance::quota);
    if (got == reply.allowances().end()) {
      quotas.erase(std::remove(quotas.begin(), quotas.end(), quota), quotas.end());
      Forget();
      continue;
    }
    Account& account = accounts_[quota];
    account.TakeCounts(*got);
    account.valid_until.reset();
  }
  // This call is served even so, or a steady change of quotas would keep it waiting.
  std::optional<Charge> charge = Spend(need, quotas);
  for (const v1::Allowance& got : reply.allowances()) {
    Account& account = accounts_[{got.quota()}];
    if (got.has_life_ms()) account.valid_until = sent + std::chrono::milliseconds(got.life_ms());
    if (is_outdated) account.GiveUpRest();
  }
  return charge;
}

// ---- Recalls ----

bool Allowances::OnRecall(QuotaId quota) {
  absl::MutexLock lock(&mu_);
  Account& account = accounts_[quota];
  account.GiveUpRest();
  account.is_recalled = true;
  return account.finished->Load() != account.spent;
}

v1::ReturnAllowancesRequest Allowances::TakeReturns() {
  v1::ReturnAllowancesRequest request;
  absl::MutexLock lock(&mu_);
  request.set_session(session_.value);
  for (auto& [quota, account] : accounts_) {
    if (request.allowances_size() == kMaxAllowancesPerRequest) break;
    if (!std::exchange(account.is_recalled, false)) continue;
    v1::Allowance& allowance = *request.add_allowances();
    allowance.set_quota(quota.value);
    *allowance.mutable_released() = account.finished->Load().ToAmount();
  }
  return request;
}

// The reply shows a grant whose own reply was lost. The next recall returns that.
void Allowances::OnReturned(SessionId session, const v1::AllowancesResponse& reply) {
  absl::MutexLock lock(&mu_);
  if (session != session_) return;
  for (const v1::Allowance& allowance : reply.allowances()) {
    Account& account = accounts_[{allowance.quota()}];
    const Room before = account.granted;
    account.TakeCounts(allowance);
    if (account.granted != before) account.GiveUpRest();
  }
}

}  // namespace cairn::client
