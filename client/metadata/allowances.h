// What a mount knows of quotas, and how much of each it may still spend (decision 0046). It does no
// I/O: `quota_calls.h` asks the leader.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/handover.pb.h"
#include "cairn/v1/metadata.pb.h"
#include "common/clock.h"
#include "namespace/quota_id.h"

namespace cairn::client {

using QuotaIds = absl::InlinedVector<QuotaId, 4>;

// A file that has lost its last name counts in no directory.
inline constexpr InodeId kNoDirectory{UINT64_MAX};
inline InodeId DirectoryOf(const v1::EntryResponse& file) {
  return file.directory() == 0 ? kNoDirectory : InodeId(file.directory());
}

// What a call is about to add, and where and for whom it will count.
struct QuotaNeed {
  SessionId session;
  InodeId inode;      // It is the file that is written, or the directory that gets a new inode.
  InodeId directory;  // The inode counts there, or is that one. It is 0 if that is not known.
  uint32_t uid = 0;
  uint32_t gid = 0;
  Room room;
};

// Room that is spent, and that the leader's sums may not show yet. Destroy it when its change is
// committed, queued or given up.
class Charge {
 public:
  Charge() = default;
  Charge(Charge&& other) noexcept { *this = std::move(other); }
  Charge& operator=(Charge&& other) noexcept;
  ~Charge();

  const Room& room() const { return room_; }

 private:
  friend class Allowances;
  struct Finished {
    void Add(const Room& room);
    Room Load() const { return {bytes, inodes}; }
    std::atomic<uint64_t> bytes{0};
    std::atomic<uint64_t> inodes{0};
  };

  Room room_;
  absl::InlinedVector<std::shared_ptr<Finished>, 2> accounts_;
};

// Thread-safe. Its lock is a leaf. While the cluster has no quota, any() is all that callers need.
class Allowances {
 public:
  explicit Allowances(const Clock& clock) : clock_(clock) {}

  bool any() const { return any_.load(std::memory_order_acquire); }
  // Forgets all unless it is the same session. The leader has ended the allowances of the last.
  void BeginSession(SessionId session);
  void Hear(SessionId session, const v1::QuotaSummary& summary);

  // Which quotas apply. A reply counts only if nothing was forgotten since its `ticket`.

  uint64_t Ticket() const;
  void Learn(uint64_t ticket, const v1::FindQuotasRequest& asked,
             const v1::FindQuotasResponse& reply);
  void NoteNewDirectory(InodeId directory, InodeId parent);
  // This mount has moved a directory, and has yet to hear of the new epoch.
  void ForgetDirectories();
  // These return nullopt if the leader must be asked.
  std::optional<QuotaIds> QuotasOf(const QuotaNeed& need) const;
  std::optional<bool> HaveSameQuotas(InodeId a, InodeId b) const;
  std::optional<bool> HasQuota(QuotaId owner) const;

  // Spending.

  // Returns nullopt, and spends nothing, unless each of the quotas has enough left.
  std::optional<Charge> TrySpend(const QuotaNeed& need, const QuotaIds& quotas);
  std::optional<Charge> TrySpend(const QuotaNeed& need);
  // Gives up what is left of the quotas that apply, so that the leader decides the next request.
  void GiveUpRest(const QuotaNeed& need);
  // Asks for what is lacking. The changes that are queued now must be committed before it is sent.
  v1::TakeAllowancesRequest RequestFor(const QuotaNeed& need, const QuotaIds& quotas);
  // Takes the grants and spends from them. A quota that the reply lacks is removed from `quotas`.
  std::optional<Charge> OnGrant(uint64_t ticket, BootTime sent,
                                const v1::TakeAllowancesRequest& asked,
                                const v1::AllowancesResponse& reply, const QuotaNeed& need,
                                QuotaIds& quotas);

  // Recalls.

  // Gives up what is left of the quota. Returns whether charges of it are still to be committed.
  bool OnRecall(QuotaId quota);
  // Returns the recalled ones, on the same condition as RequestFor().
  v1::ReturnAllowancesRequest TakeReturns();
  void OnReturned(SessionId session, const v1::AllowancesResponse& reply);

  // The successor counts all that was granted as spent. REQUIRES: every charge is committed.
  void Save(v1::SavedAllowances& saved) const;
  void Restore(SessionId session, const v1::SavedAllowances& saved);

 private:
  // The counts only grow, and finished <= spent <= granted.
  struct Account {
    Room granted;
    Room spent;
    std::shared_ptr<Charge::Finished> finished = std::make_shared<Charge::Finished>();
    std::optional<BootTime> valid_until;
    bool is_recalled = false;

    void GiveUpRest();
    void TakeCounts(const v1::Allowance& allowance);
  };

  std::optional<QuotaIds> Known(const QuotaNeed& need) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  std::optional<Charge> Spend(const QuotaNeed& need, const QuotaIds& quotas)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Remember(InodeId directory, QuotaIds quotas) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Forget() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  std::atomic<bool> any_{false};
  mutable absl::Mutex mu_;
  SessionId session_ ABSL_GUARDED_BY(mu_);
  uint64_t epoch_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t ticket_ ABSL_GUARDED_BY(mu_) = 0;
  absl::flat_hash_map<InodeId, QuotaIds> directories_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<QuotaId, bool> owners_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<QuotaId, Account> accounts_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
