#include "client/unleased/promises.h"

#include <algorithm>

namespace cairn::client {
namespace {

constexpr size_t kMostTrees = 1000;  // Further ones are read under leases.
constexpr Duration kConfirmTimeout = std::chrono::seconds(1);
constexpr Duration kPromiseTick = std::chrono::milliseconds(250);
// With so many renewals in a notice, readers outlast the quorum by nine tenths of it at least.
constexpr int kRenewalsPerNotice = 10;
// The clocks of the mount and the leader may run at rates that differ by so much.
constexpr int kClockRateDivisor = 200;

}  // namespace

PromisePtr Promises::FindKept(const google::protobuf::RepeatedPtrField<v1::FrozenTree>& trees) {
  const absl::MutexLock lock(&mu_);
  const BootTime now = SystemClock().Now();
  for (const v1::FrozenTree& tree : trees) {
    const auto kept = kept_.find(tree.top());
    if (kept == kept_.end()) continue;
    const PromisePtr& promise = kept->second.promise;
    if (promise->serial == tree.serial() && now < promise->until.load()) return promise;
  }
  return nullptr;
}

PromisePtr Promises::Find(const google::protobuf::RepeatedPtrField<v1::FrozenTree>& trees) {
  if (trees.empty()) return nullptr;
  if (PromisePtr kept = FindKept(trees)) return kept;
  v1::ConfirmRequest request;
  for (const v1::FrozenTree& tree : trees) request.add_tops(tree.top());
  Confirm(request);
  return FindKept(trees);
}

void Promises::Confirm(const v1::ConfirmRequest& request) {
  const BootTime sent = SystemClock().Now();
  const auto response = leader_.Fetch<v1::ConfirmResponse>(v1::METADATA_CONFIRM, request,
                                                           Deadline::After(kConfirmTimeout));
  if (!response) return;
  absl::flat_hash_map<uint64_t, const v1::FrozenTree*> promised;
  for (const v1::FrozenTree& tree : response->promises()) promised[tree.top()] = &tree;
  const absl::MutexLock lock(&mu_);
  for (const uint64_t top : request.tops()) {
    const v1::FrozenTree* tree = promised[top];
    auto kept = kept_.find(top);
    if (kept != kept_.end() &&
        (tree == nullptr || tree->serial() != kept->second.promise->serial)) {
      kept->second.promise->until = BootTime();
      kept_.erase(std::exchange(kept, kept_.end()));
      has_ended_ = true;
    }
    if (tree == nullptr || (kept == kept_.end() && kept_.size() == kMostTrees)) continue;
    Kept& renewed = kept_[top];
    if (renewed.promise == nullptr) {
      renewed.promise = std::make_shared<Promise>();
      renewed.promise->serial = tree->serial();
    }
    const Duration notice = std::chrono::seconds(tree->notice_seconds());
    renewed.promise->until =
        std::max(renewed.promise->until.load(), sent + (notice - notice / kClockRateDivisor));
    renewed.renew_at = sent + notice / kRenewalsPerNotice;
  }
  ScheduleRenewal();
}

void Promises::ScheduleRenewal() {
  any_ = !kept_.empty();
  if ((kept_.empty() && !has_ended_) || std::exchange(is_scheduled_, true)) return;
  pool_.RunAfter(kPromiseTick, [this] { Renew(); });
}

// One request renews all, as soon as one is due.
void Promises::Renew() {
  v1::ConfirmRequest request;
  bool is_due = false;
  {
    const absl::MutexLock lock(&mu_);
    const BootTime now = SystemClock().Now();
    for (const auto& [top, kept] : kept_) {
      request.add_tops(top);
      is_due |= kept.renew_at <= now;
    }
  }
  if (is_due) Confirm(request);
  const absl::MutexLock lock(&mu_);
  const BootTime now = SystemClock().Now();
  absl::erase_if(kept_, [&](const auto& one) {
    mu_.AssertHeld();
    const PromisePtr& promise = one.second.promise;
    const bool has_expired = promise->until.load() <= now;
    has_ended_ |= has_expired;
    return has_expired || promise.use_count() == 1;
  });
  if (std::exchange(has_ended_, false)) pool_.Submit(on_end_);
  is_scheduled_ = false;
  ScheduleRenewal();
}

}  // namespace cairn::client
