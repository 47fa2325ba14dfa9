#include "client/file_state.h"

namespace cairn::client {

FileState::FileState(const FileContext& context, InodeId id, SessionId session)
    : context_(context),
      pages_(std::make_shared<KernelPages>(id)),
      writer_(context.write, *this, id, session),
      reader_(context.read, writer_) {}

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
  // A recall takes pages without a lease. If it may have passed on since these were filled, only
  // the metaserver knows whether another mount has written.
  const MetadataCache& leases = context_.write.metadata->leases();
  if ((!leases.IsRenewed() || pages_->stale().IsInDoubt(bytes)) && !leases.MayWrite(id())) {
    RETURN_IF_ERROR(writer_.AcquireLease(/*for_writeback=*/true));
  }
  for (;;) {
    Status status = write();
    // The kernel keeps a page that was refused, and the next store must find a new one.
    if (!status.ok() && pages_->stale().IsStale(bytes)) {
      context_.write.kernel->OnPagesWithoutLease(pages_);
    }
    if (status.code() != ErrorCode::kWouldBlock) return status;
    RETURN_IF_ERROR(writer_.AcquireLease(/*for_writeback=*/true));
  }
}

bool FileState::DropContents() {
  writer_.AcceptWriteback(true);
  pages_->AwaitRaisedSize();
  reader_.Invalidate();
  const bool complete =
      context_.write.kernel->OnRecall(pages_, [this] { return writer_.WriteCount(); });
  writer_.AcceptWriteback(false);
  return complete;
}

void FileState::OnForeignWrite() {
  // The listener reports missed recalls, and has the pages dropped, only with its next reply.
  if (!context_.write.metadata->leases().IsRenewed()) pages_->stale().OnBlindHandover();
  pages_->stale().OnForeignWrite();
}

Status FileState::CheckPages(uint64_t begin, uint64_t end) const {
  if (!pages_->stale().IsStale({begin, end})) return OkStatus();
  return {ErrorCode::kIoError, "a mapped page arrived after another mount had written to the file"};
}

}  // namespace cairn::client
