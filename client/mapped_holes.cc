#include "client/mapped_holes.h"

#include <algorithm>

#include "client/metadata/quota_calls.h"
#include "client/read/hole_finder.h"

namespace cairn::client {
namespace {

// Only a full quota is worth a SIGBUS, and not a slow leader or mount.
Status CheckQuotaHasSpace(const MountParts& mount, const QuotaNeed& need) {
  constexpr Duration kLeaderWait = std::chrono::seconds(5);
  const Deadline deadline = Deadline::After(kLeaderWait);
  const Status spent = internal::StatusOf(SpendAllowance(mount.metadata, need, deadline));
  return spent.code() == ErrorCode::kQuotaExceeded && deadline.Left() >= kLeaderWait / 2
             ? spent
             : OkStatus();
}

}  // namespace

// The program may only read the pages, so the charge ends at once. That uses up the allowance, and
// the leader grants the next one by what was really stored.
Status ChargeMappedHoles(const MountParts& mount, FileState& file, ByteRange bytes,
                         const std::function<bool()>& may_be_fault) {
  FileWriter& writer = file.writer();
  const ByteRange inside{bytes.begin, std::min(bytes.end, writer.Size())};
  if (inside.begin >= inside.end) return OkStatus();
  const QuotaNeed need = writer.QuotaNeedOf(inside);
  if (need.room.empty()) return OkStatus();
  const std::optional<QuotaIds> quotas = mount.session.allowances().QuotasOf(need);
  if ((quotas && quotas->empty()) || !mount.cache.IsRenewed() || !may_be_fault()) return OkStatus();

  const KernelPages::LeaseWait wait(*file.pages(), bytes);
  const Status spent = CheckQuotaHasSpace(mount, need);
  if (spent.ok()) return OkStatus();
  const HoleFinder holes(&mount.chunks, mount.options.timeout, /*zeros_are_data=*/true);
  const uint64_t hole = holes.NextHole(writer, inside.begin, inside.end).value_or(inside.end);
  return hole < inside.end ? spent : OkStatus();
}

void CachedHoleCheck::BeforePageWrite(FileState& file, ByteRange bytes) {
  Allowances& allowances = mount_.session.allowances();
  if (!allowances.any()) return;
  const QuotaNeed need = file.writer().QuotaNeedOf(bytes);
  if (need.room.empty() || allowances.TrySpend(need) || is_asking_.exchange(true)) return;
  pool_.Submit([this, need, bytes, pages = file.pages()] {
    const auto done = [this] { is_asking_ = false; };
    CheckQuotaHasSpace(mount_, need).ok() ? done()
                                          : mount_.kernel.OnQuotaFull(pages, bytes.end, done);
  });
}

}  // namespace cairn::client
