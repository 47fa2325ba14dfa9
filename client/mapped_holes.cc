#include "client/mapped_holes.h"

#include <fcntl.h>

#include <algorithm>

#include "client/metadata/quota_calls.h"
#include "client/read/hole_finder.h"

namespace cairn::client {
namespace {

constexpr uint64_t kToleratedOverrunBytes = uint64_t{256} << 20;
constexpr Duration kPatienceOfFault = std::chrono::seconds(5);
constexpr Duration kPatienceInBackground = std::chrono::seconds(30);

}  // namespace

// Only a full quota is worth a SIGBUS, and not a slow leader or mount. But once it is far exceeded,
// it counts as full until the leader grants space, because the overrun itself slows the mount down.
Status MappedHoles::CheckQuotaHasSpace(const QuotaNeed& need, Duration patience) {
  const Deadline deadline = Deadline::After(patience);
  const Status spent = internal::StatusOf(SpendAllowance(mount_.metadata, need, deadline));
  const bool is_full =
      spent.code() == ErrorCode::kQuotaExceeded && deadline.Left() >= std::chrono::seconds(1);
  // The rest of an older allowance could pay for a single page, which would end the overrun.
  if (is_full) mount_.session.allowances().GiveUpRest(need);
  const absl::MutexLock lock(&mu_);
  if (is_full) overruns_[need.uid].directory = need.directory;
  const auto overrun = overruns_.find(need.uid);
  const bool is_same = overrun != overruns_.end() && overrun->second.directory == need.directory;
  const bool is_far_over = is_same && overrun->second.bytes > kToleratedOverrunBytes;
  if (spent.ok() && is_same) overruns_.erase(overrun);
  has_overruns_ = !overruns_.empty();
  return is_full || is_far_over ? spent : OkStatus();
}

bool MappedHoles::IsRestricted(FileState& file) {
  if (!has_overruns_ || !file.writer().tokens().Cover(O_RDWR)) return false;
  const uint32_t owner = file.writer().CommittedAttributes().uid();
  const absl::MutexLock lock(&mu_);
  const auto overrun = overruns_.find(owner);
  return overrun != overruns_.end() && overrun->second.bytes > kToleratedOverrunBytes;
}

// The program may only read the pages, so the charge ends at once. That uses up the allowance, and
// the leader grants the next one by what was really stored.
Status MappedHoles::AdmitRead(FileState& file, ByteRange bytes,
                              const std::function<bool()>& may_be_fault) {
  FileWriter& writer = file.writer();
  const ByteRange inside{bytes.begin, std::min(bytes.end, writer.Size())};
  if (inside.begin >= inside.end) return OkStatus();
  const QuotaNeed need = writer.QuotaNeedOf(inside);
  if (need.room.empty()) return OkStatus();
  const std::optional<QuotaIds> quotas = mount_.session.allowances().QuotasOf(need);
  if (quotas && quotas->empty()) return OkStatus();
  if (!IsRestricted(file) && !(mount_.cache.IsRenewed() && may_be_fault())) return OkStatus();

  const KernelPages::LeaseWait wait(*file.pages(), bytes);
  const Status spent = CheckQuotaHasSpace(need, kPatienceOfFault);
  if (spent.ok()) return OkStatus();
  const HoleFinder holes(&mount_.chunks, mount_.options.timeout, /*zeros_are_data=*/true);
  const uint64_t hole = holes.NextHole(writer, inside.begin, inside.end).value_or(inside.end);
  return hole < inside.end ? spent : OkStatus();
}

void MappedHoles::BeforePageWrite(FileState& file, ByteRange bytes) {
  Allowances& allowances = mount_.session.allowances();
  if (!allowances.any()) return;
  const QuotaNeed need = file.writer().QuotaNeedOf(bytes);
  if (need.room.empty() || allowances.TrySpend(need)) return;
  if (has_overruns_) {
    const absl::MutexLock lock(&mu_);
    if (const auto overrun = overruns_.find(need.uid); overrun != overruns_.end())
      overrun->second.bytes += need.room.bytes;
  }
  if (is_asking_.exchange(true)) return;
  pool_.Submit([this, need, bytes, pages = file.pages()] {
    const auto done = [this] { is_asking_ = false; };
    const bool has_space = CheckQuotaHasSpace(need, kPatienceInBackground).ok();
    has_space ? done() : mount_.kernel.OnQuotaFull(pages, bytes.end, done);
  });
}

}  // namespace cairn::client
