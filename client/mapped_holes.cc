#include "client/mapped_holes.h"

#include <algorithm>

#include "client/metadata/quota_calls.h"
#include "client/read/hole_finder.h"

namespace cairn::client {

// The program may only read the pages, so the charge ends at once. That uses up the allowance, and
// the leader grants the next one by what was really stored.
Status ChargeMappedHoles(const MountParts& mount, FileState& file, ByteRange bytes,
                         const std::function<bool()>& may_be_fault) {
  constexpr Duration kLeaderWait = std::chrono::seconds(5);
  FileWriter& writer = file.writer();
  const ByteRange inside{bytes.begin, std::min(bytes.end, writer.Size())};
  if (inside.begin >= inside.end) return OkStatus();
  const QuotaNeed need = writer.QuotaNeedOf(inside);
  if (need.room.empty()) return OkStatus();
  const std::optional<QuotaIds> quotas = mount.session.allowances().QuotasOf(need);
  if ((quotas && quotas->empty()) || !mount.cache.IsRenewed() || !may_be_fault()) return OkStatus();

  const KernelPages::LeaseWait wait(*file.pages(), bytes);
  const Deadline deadline = Deadline::After(kLeaderWait);
  const Status spent = internal::StatusOf(SpendAllowance(mount.metadata, need, deadline));
  // Only a full quota is worth a SIGBUS, and not a slow leader or mount.
  if (spent.code() != ErrorCode::kQuotaExceeded || deadline.Left() < kLeaderWait / 2)
    return OkStatus();
  const HoleFinder holes(&mount.chunks, mount.options.timeout, /*zeros_are_data=*/true);
  const uint64_t hole = holes.NextHole(writer, inside.begin, inside.end).value_or(inside.end);
  return hole < inside.end ? spent : OkStatus();
}

}  // namespace cairn::client
