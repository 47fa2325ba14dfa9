#include "client/file_state.h"

#include <fcntl.h>

#include "client/metadata/conversions.h"

namespace cairn::client {

namespace {

constexpr uint64_t kSessionLapse = 1;  // This is the only lapse that `inherited_` hears of.

Status StalePageError() {
  return {ErrorCode::kIoError,
          "a memory-mapped page was written back after another mount had written to the file"};
}

}  // namespace

FileState::FileState(const FileContext& context, InodeId id, SessionId session)
    : context_(context),
      pages_(std::make_shared<KernelPages>(id)),
      writer_(context.write, *this, id, session),
      reader_(context.read, writer_) {}

void FileState::OnOpenForMapping() {
  pages_->OnOpenForMapping();
  stale_.OnOpenForMapping(lapses().Latest());
}

void FileState::OnFilled(ByteRange bytes) {
  pages_->OnFilled();
  stale_.OnFilled(lapses().Latest(), bytes);
  inherited_.OnFilled(kSessionLapse, bytes);
}

void FileState::OnForeignWrite() {
  stale_.OnForeignWrite(lapses().Latest());
  inherited_.OnForeignWrite(kSessionLapse);
}

bool FileState::IsSameFileAs(const FileState& lost) const {
  return FromTime(writer_.CommittedAttributes().birth_time()) ==
         FromTime(lost.writer_.CommittedAttributes().birth_time());
}

// A reply may have told `lost` of such a write before the mount knew that the session was gone.
bool FileState::IsWrittenSince(const FileState& lost, BootTime heard) const {
  if (!writer_.IsClean() || lost.writer_.ForeignWriteSeen() > heard) return true;
  const std::pair now(writer_.Size(), writer_.Times().modify);
  const v1::Attributes* const own = lost.uncommitted_.get();
  if (own != nullptr && now == std::pair(own->size(), FromTime(own->modify_time()))) return false;
  return now != std::pair(lost.writer_.Size(), lost.writer_.Times().modify);
}

void FileState::DropPagesOf(const FileState& lost, BootTime heard) {
  if (IsWrittenSince(lost, heard)) pages_->OnForeignResize();
  if (HaveOtherRights(writer_.CommittedAttributes(), lost.writer_.CommittedAttributes())) {
    pages_->OnForeignRights();
  }
  context_.write.kernel->OnPagesWithoutLease(pages_);
}

void FileState::TakeOver(const FileState& lost, BootTime heard, int open_flags) {
  writer_.InheritUnsynced(lost.writer_.Unsynced());
  if ((open_flags & O_ACCMODE) != O_RDONLY && lost.WasBeingWritten()) writer_.InheritOwedEvent();
  if ((open_flags & O_ACCMODE) == O_RDWR) InheritPages(IsWrittenSince(lost, heard));
}

void FileState::InheritPages(bool is_written_since) {
  inherited_.OnOpenForMapping(kSessionLapse - 1);  // From now on it hears of foreign writes.
  if (is_written_since) inherited_.OnForeignWrite(kSessionLapse);
}

Status FileState::WithWriteLease(const std::function<Status()>& change, ByteRange locked) {
  for (;;) {
    Status status = change();
    if (status.code() != ErrorCode::kWouldBlock) return status;
    const KernelPages::LeaseWait wait(*pages_, locked);
    RETURN_IF_ERROR(writer_.AcquireLease(/*for_writeback=*/false));
  }
}

Status FileState::WithRangeLease(const std::function<Status()>& write, ByteRange bytes) {
  for (;;) {
    Status status = write();
    if (status.code() != ErrorCode::kWouldBlock) return status;
    const KernelPages::LeaseWait wait(*pages_, bytes);
    RETURN_IF_ERROR(writer_.AcquireLease(/*for_writeback=*/false, bytes));
  }
}

// A recall does wait for a writeback, which never queues behind other mounts.
Status FileState::WithWritebackLease(const std::function<Status()>& write, ByteRange bytes) {
  // A recall takes pages without a lease. After a lapse, only the metaserver knows whether another
  // mount has written.
  if (const uint64_t lapse = lapses().Latest();
      stale_.IsInDoubt(lapse, bytes) || inherited_.IsInDoubt(kSessionLapse, bytes)) {
    if (!writer_.HasLease()) RETURN_IF_ERROR(writer_.AcquireLease(/*for_writeback=*/true));
    stale_.Settle(lapse);
    inherited_.Settle(kSessionLapse);
  }
  for (;;) {
    Status status = write();
    if (status.ok()) return status;
    const uint64_t lapse = lapses().Latest();
    const bool is_stale = stale_.IsStale(lapse, bytes);
    if (status.code() != ErrorCode::kWouldBlock) {
      // The kernel keeps a page that was refused, and the next store must find a new one.
      if (is_stale || inherited_.IsStale(kSessionLapse, bytes)) {
        context_.write.kernel->OnPagesWithoutLease(pages_);
      }
      return status;
    }
    if (!is_stale) {
      RETURN_IF_ERROR(writer_.AcquireLease(/*for_writeback=*/true));
    } else if (!lapses().AwaitEnd(lapse, Deadline::After(context_.write.timeout))) {
      return {ErrorCode::kDeadlineExceeded,
              "timed out waiting for a metaserver to renew the leases"};
    }
  }
}

bool FileState::DropContents() {
  writer_.AcceptWriteback(true);
  pages_->AwaitRaisedSize();
  reader_.Invalidate();
  const bool complete =
      context_.write.kernel->OnRecall(pages_, [this] { return writer_.WriteCount(); });
  writer_.AcceptWriteback(false);
  stale_.Settle(lapses().Latest());
  if (complete) inherited_.Settle(kSessionLapse);
  return complete;
}

Status FileState::CheckPages(uint64_t begin, uint64_t end) const {
  if (inherited_.IsStale(kSessionLapse, {begin, end})) return StalePageError();
  const uint64_t lapse = lapses().Latest();
  if (!stale_.IsStale(lapse, {begin, end})) return OkStatus();
  // The write may be known before the listener's next reply tells whether the leader is the same.
  if (!lapses().AwaitEnd(lapse, Deadline::After(Duration::zero())) || lapses().Latest() != lapse) {
    return {ErrorCode::kWouldBlock, "the leases have expired"};
  }
  return StalePageError();
}

}  // namespace cairn::client
