// Tells the kernel that what it keeps of an inode is not right any more.
#pragma once

#include "client/file_system.h"
#include "fuse_client/fuse_bridge.h"
#include "fuse_client/kernel_link.h"

namespace cairn::fuse {

// Thread-safe. Must not outlive the session.
class KernelCacheOf final : public KernelCache {
 public:
  KernelCacheOf(fuse_session* session, KernelLink& link) : session_(session), link_(link) {}

  // An inode that the kernel does not know has neither attributes nor pages.
  void ForgetAttributes(InodeId inode) override {
    link_.AwaitNewInode(inode);
    link_.ForgetAttributes(inode);
  }
  uint32_t Requester() override { return KernelLink::CallingThread(); }
  void ForgetAttributesUnlessReplied(InodeId directory) override {
    link_.ForgetAttributesUnlessReplied(directory);
  }
  // Waits for pages that are locked: for reads and writes of the file that are under way. Never
  // call it where one of those waits for the caller.
  void ForgetPages(InodeId inode) override {
    (void)fuse_lowlevel_notify_inval_inode(session_, inode.value, 0, 0);
  }
  void ForgetPages(InodeId inode, uint64_t begin, uint64_t end) override {
    (void)fuse_lowlevel_notify_inval_inode(session_, inode.value, static_cast<off_t>(begin),
                                           static_cast<off_t>(end - begin));
  }
  bool AwaitPageWrites(InodeId inode, Deadline deadline) override {
    return link_.AwaitPageWrites(inode, deadline);
  }
  void RaiseSize(InodeId inode, uint64_t size) override { link_.RaiseSize(inode, size); }
  void RevokeNames(InodeId inode) override { link_.expirer().Revoke(inode); }

 private:
  fuse_session* const session_;
  KernelLink& link_;
};

}  // namespace cairn::fuse
