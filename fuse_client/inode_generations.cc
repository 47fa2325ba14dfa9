#include "fuse_client/inode_generations.h"

#include <algorithm>

#include "cairn/v1/crash_state.pb.h"

namespace cairn::fuse {

uint64_t InodeGenerations::Of(InodeId inode) const {
  if (!has_files_) return 0;
  const absl::MutexLock lock(&mu_);
  const auto file = files_.find(inode);
  return file == files_.end() ? 0 : file->second.generation();
}

bool InodeGenerations::HasUnchecked(InodeId inode, const std::vector<uint64_t>& handles) const {
  const auto file = files_.find(inode);
  return std::ranges::any_of(handles, [&, is_known = file != files_.end()](uint64_t handle) {
    return !is_known || std::ranges::count(file->second.checked_handles(), handle) == 0;
  });
}

bool InodeGenerations::NeedsCheck(InodeId inode, const std::vector<uint64_t>& handles) const {
  if (handles.empty()) return false;
  const absl::MutexLock lock(&mu_);
  return HasUnchecked(inode, handles);
}

void InodeGenerations::Put(const v1::SavedGeneration& file) {
  if (records_ != nullptr)
    records_->Put(v1::CrashState::kGenerationsFieldNumber, file.inode(), file);
  files_[InodeId(file.inode())] = file;
  has_files_ = true;
}

bool InodeGenerations::OnChecked(InodeId inode, const std::vector<uint64_t>& handles,
                                 bool is_mapped) {
  const absl::MutexLock lock(&mu_);
  if (!HasUnchecked(inode, handles)) return false;
  v1::SavedGeneration file;
  file.set_inode(inode.value);
  file.set_generation(files_[inode].generation() + (is_mapped ? 1 : 0));
  file.mutable_checked_handles()->Assign(handles.begin(), handles.end());
  Put(file);
  return is_mapped;
}

void InodeGenerations::Save(Saved& saved) const {
  const absl::MutexLock lock(&mu_);
  for (const auto& [inode, file] : files_) *saved.Add() = file;
}

void InodeGenerations::Restore(const Saved& saved,
                               absl::FunctionRef<bool(uint64_t handle)> is_open) {
  for (const v1::SavedGeneration& each : saved) {
    v1::SavedGeneration file = each;
    file.clear_checked_handles();
    for (const uint64_t handle : each.checked_handles()) {
      if (is_open(handle)) file.add_checked_handles(handle);
    }
    const absl::MutexLock lock(&mu_);
    if (file.generation() != 0 || file.checked_handles_size() > 0) Put(file);
  }
}

}  // namespace cairn::fuse
