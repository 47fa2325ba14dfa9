#include "client/write/quota_charges.h"

#include <algorithm>

#include "common/block_range.h"

namespace cairn::client {

QuotaNeed QuotaCharges::NeedOf(ByteRange bytes) const {
  uint64_t begin = BlockStart(bytes.begin);
  const uint64_t end = BlockEnd(bytes.end);
  if (paid_.begin <= begin && begin < paid_.end) begin = std::min(paid_.end, end);
  return {.session = session_,
          .inode = inode_,
          .directory = directory_,
          .uid = contents_.attributes().uid(),
          .gid = contents_.attributes().gid(),
          .room = {.bytes = contents_.NewBytesAtMost(begin, end)}};
}

bool QuotaCharges::TryCharge(ByteRange bytes, Allowances& allowances,
                             std::optional<Charge>& prepaid) {
  const QuotaNeed need = NeedOf(bytes);
  if (need.room.empty()) return true;
  if (!prepaid || prepaid->room().bytes < need.room.bytes) prepaid = allowances.TrySpend(need);
  if (!prepaid) return false;
  charges_.emplace_back(rounds_.newest() + 1, *std::exchange(prepaid, std::nullopt));
  const uint64_t begin = BlockStart(bytes.begin);
  if (begin < paid_.begin || begin > paid_.end) paid_.begin = begin;
  paid_.end = BlockEnd(bytes.end);
  return true;
}

void QuotaCharges::Hold(Charge charge) {
  charges_.emplace_back(rounds_.newest(), std::move(charge));
  ReleaseCommitted();
}

void QuotaCharges::ReleaseCommitted() {
  while (!charges_.empty() && rounds_.IsCommitted(charges_.front().first)) charges_.pop_front();
  if (charges_.empty()) paid_ = {};
}

}  // namespace cairn::client
