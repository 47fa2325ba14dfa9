// A kernel that notes what it is told to forget.
#pragma once

#include <atomic>
#include <functional>
#include <thread>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/file_system.h"

namespace cairn::testing {

// Thread-safe.
class FakeKernel final : public KernelCache {
 public:
  void ForgetAttributes(InodeId inode) override {
    absl::MutexLock lock(&mu_);
    forgotten_.push_back(inode);
  }
  uint32_t Requester() override { return requester; }
  void ForgetAttributesUnlessReplied(InodeId) override { ++left_to_reply; }
  std::atomic<uint32_t> requester{0};
  std::atomic<int> left_to_reply{0};
  void ForgetPages(InodeId) override {
    if (write_back) std::thread(write_back).join();  // it waits for calls of its own
    absl::MutexLock lock(&mu_);
    ++pages_;
  }
  void ForgetPages(InodeId inode, uint64_t, uint64_t) override { ForgetPages(inode); }
  bool AwaitPageWrites(InodeId, Deadline deadline) override {
    page_patience = deadline.Left();
    ++page_waits;
    if (late_write_back) std::thread(late_write_back).join();
    return !keeps_pages;
  }
  std::atomic<bool> keeps_pages{false};  // Their write-back does not end.
  std::atomic<int> page_waits{0};
  std::atomic<Duration> page_patience{};  // The last wait was allowed so long.
  // The pages whose write-back had begun before they were forgotten.
  std::function<void()> late_write_back;
  void RaiseSize(InodeId, uint64_t size) override {
    absl::MutexLock lock(&mu_);
    sizes_.push_back(size);
  }
  void RevokeNames(InodeId inode) override {
    if (on_revoke) on_revoke(inode);
  }
  std::function<void(InodeId)> on_revoke;
  // The sizes that it was given since the last time.
  std::vector<uint64_t> Sizes() {
    absl::MutexLock lock(&mu_);
    return std::exchange(sizes_, {});
  }
  // What was stored in pages, before they are forgotten. To be set before it is told anything.
  std::function<void()> write_back;
  // Whose attributes it has forgotten since the last time.
  std::vector<InodeId> Forgotten() {
    absl::MutexLock lock(&mu_);
    return std::exchange(forgotten_, {});
  }
  // How often it has forgotten pages.
  int pages() {
    absl::MutexLock lock(&mu_);
    return pages_;
  }

 private:
  absl::Mutex mu_;
  int pages_ ABSL_GUARDED_BY(mu_) = 0;
  std::vector<uint64_t> sizes_ ABSL_GUARDED_BY(mu_);
  std::vector<InodeId> forgotten_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::testing
