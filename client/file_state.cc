#include "client/file_state.h"

namespace cairn::client {

FileState::FileState(const FileContext& context, InodeId id, SessionId session)
    : context_(context),
      pages_(std::make_shared<KernelPages>(id)),
      writer_(context.write, *this, id, session),
      reader_(context.read, writer_) {}

Status FileState::WithWriteLease(const std::function<Status()>& change, bool for_writeback) {
  for (;;) {
    Status status = change();
    if (status.code() != ErrorCode::kWouldBlock) return status;
    // A recall does wait for a writeback, which never queues behind other mounts.
    std::optional<KernelPages::LeaseWait> wait;
    if (!for_writeback) wait.emplace(*pages_);
    RETURN_IF_ERROR(writer_.AcquireLease(for_writeback));
  }
}

void FileState::DropContents() {
  writer_.AcceptWriteback(true);
  pages_->AwaitRaisedSize();
  reader_.Invalidate();
  context_.write.kernel->OnRecall(pages_, [this] { return writer_.WriteCount(); });
  writer_.AcceptWriteback(false);
}

}  // namespace cairn::client
