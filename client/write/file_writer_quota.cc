// The part of FileWriter that spends allowances before a write is accepted, and keeps each charge
// until its write is committed (rule Q1).
#include <algorithm>
#include <utility>

#include "client/metadata/quota_calls.h"
#include "client/write/file_writer.h"
#include "common/block_range.h"

namespace cairn::client {

// The wait for an allowance holds neither the lock nor memory of the buffer. The kernel may have
// the pages of the write locked meanwhile (rule L4).
Status FileWriter::BufferPiece(uint64_t& offset, WriteKind kind, std::span<const std::byte> data) {
  std::optional<Charge> charge;
  QuotaNeed need;
  for (;;) {
    Status status = TryBufferPiece(offset, kind, data, charge, need);
    if (status.code() != ErrorCode::kQuotaExceeded) return status;
    const KernelPages::LeaseWait wait(owner_.kernel_pages(), {offset, offset + data.size()});
    ASSIGN_OR_RETURN(charge,
                     SpendAllowance(*context_.metadata, need, Deadline::After(context_.timeout)));
  }
}

QuotaNeed FileWriter::NeedOf(uint64_t begin, uint64_t end) const {
  begin = BlockStart(begin);
  end = BlockEnd(end);
  if (charged_.begin <= begin && begin < charged_.end) begin = std::min(charged_.end, end);
  const v1::Attributes& attributes = contents_.attributes();
  return {session(),        id(),
          directory_,       attributes.uid(),
          attributes.gid(), {.bytes = contents_.NewBytesAtMost(begin, end)}};
}

bool FileWriter::TryCharge(uint64_t begin, uint64_t end, std::optional<Charge>& charge,
                           QuotaNeed& need) {
  need = NeedOf(begin, end);
  if (need.room.empty()) return true;
  if (!charge || charge->room().bytes < need.room.bytes) {
    charge = context_.metadata->session().allowances().TrySpend(need);
  }
  if (!charge) return false;
  charges_.emplace_back(last_write_ + 1, *std::exchange(charge, std::nullopt));
  if (BlockStart(begin) < charged_.begin || BlockStart(begin) > charged_.end) {
    charged_.begin = BlockStart(begin);
  }
  charged_.end = BlockEnd(end);
  return true;
}

void FileWriter::ReleaseCharges() {
  while (!charges_.empty() && Committed(charges_.front().first)) charges_.pop_front();
  if (charges_.empty()) charged_ = {};
}

Status FileWriter::WithCharge(uint64_t begin, uint64_t end, const std::function<Status()>& change) {
  if (!context_.metadata->session().allowances().any()) return change();
  absl::ReleasableMutexLock lock(&mu_);
  RETURN_IF_ERROR(CheckLease());  // Without it the chunks of the file are not known.
  const QuotaNeed need = NeedOf(begin, std::min(end, MaxFileSize(contents_.chunk_size())));
  lock.Release();
  if (need.room.empty()) return change();
  ASSIGN_OR_RETURN(Charge charge,
                   SpendAllowance(*context_.metadata, need, Deadline::After(context_.timeout)));
  Status status = change();
  absl::MutexLock again(&mu_);
  charges_.emplace_back(last_write_, std::move(charge));  // Its commit may be tried again.
  ReleaseCharges();
  return status;
}

void FileWriter::SetDirectory(InodeId directory) {
  absl::MutexLock lock(&mu_);
  directory_ = directory;
}

}  // namespace cairn::client
