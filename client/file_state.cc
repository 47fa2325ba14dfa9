#include "client/file_state.h"

namespace cairn::client {

FileState::FileState(const FileContext& context, InodeId id, SessionId session)
    : context_(context),
      pages_(std::make_shared<KernelPages>(id)),
      writer_(context.write, *this, id, session),
      reader_(context.read, writer_) {}

void FileState::OnOpenForMapping() {
  pages_->OnOpenForMapping();
  stale_.OnOpenForMapping(lapses().Latest());
}

Status FileState::WithWriteLease(const std::function<Status()>& change, ByteRange locked) {
  for (;;) {
    Status status = change();
    if (status.code() != ErrorCode::kWouldBlock) return status;
    const KernelPages::LeaseWait wait(*pages_, locked);
    RETURN_IF_ERROR(writer_.AcquireLease(/*for_writeback=*/false));
  }
}

// A recall does wait for a writeback, which never queues behind other mounts.
Status FileState::WithWritebackLease(const std::function<Status()>& write, ByteRange bytes) {
  // A recall takes pages without a lease. After a lapse, only the metaserver knows whether another
  // mount has written.
  if (const uint64_t lapse = lapses().Latest(); stale_.IsInDoubt(lapse, bytes)) {
    if (!writer_.HasLease()) RETURN_IF_ERROR(writer_.AcquireLease(/*for_writeback=*/true));
    stale_.Settle(lapse);
  }
  for (;;) {
    Status status = write();
    if (status.ok()) return status;
    const uint64_t lapse = lapses().Latest();
    const bool is_stale = stale_.IsStale(lapse, bytes);
    if (status.code() != ErrorCode::kWouldBlock) {
      // The kernel keeps a page that was refused, and the next store must find a new one.
      if (is_stale) context_.write.kernel->OnPagesWithoutLease(pages_);
      return status;
    }
    if (!is_stale) {
      RETURN_IF_ERROR(writer_.AcquireLease(/*for_writeback=*/true));
    } else if (!lapses().AwaitEnd(lapse, Deadline::After(context_.write.timeout))) {
      return {ErrorCode::kDeadlineExceeded, "no metaserver renews the leases"};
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
  return complete;
}

Status FileState::CheckPages(uint64_t begin, uint64_t end) const {
  const uint64_t lapse = lapses().Latest();
  if (!stale_.IsStale(lapse, {begin, end})) return OkStatus();
  // The write may be known before the listener's next reply tells whether the leader is the same.
  if (!lapses().AwaitEnd(lapse, Deadline::After(Duration::zero())) || lapses().Latest() != lapse) {
    return {ErrorCode::kWouldBlock, "the leases have lapsed"};
  }
  return {ErrorCode::kIoError, "a mapped page arrived after another mount had written to the file"};
}

}  // namespace cairn::client
