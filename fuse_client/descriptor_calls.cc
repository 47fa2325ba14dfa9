#include "fuse_client/descriptor_calls.h"

#include <algorithm>

#include "absl/container/flat_hash_map.h"
#include "common/hash.h"

namespace cairn::fuse {
namespace {

constexpr size_t kMostChangeKeys = 4096;
constexpr size_t kMostUnfinishedBytes = 256u << 20;

std::atomic<size_t> unfinished_bytes{0};  // All descriptors have so much of their requests.

}  // namespace

DescriptorCalls::DescriptorCalls() : owner_(RandomBits() | 1) {}

DescriptorCalls::DescriptorCalls(const v1::SavedCalls& saved)
    : may_change(saved.may_change()),
      owner_(saved.owner()),
      request_(saved.partial_request()),
      method_(saved.method()),
      left_(saved.bytes_left()),
      directory_(saved.directory()) {
  unfinished_bytes += request_.size();
  reply_.SetUnread(saved.unread_reply());
  if (!saved.has_covered()) return;
  const v1::SavedCalls::Covered& covered = saved.covered();
  covered_ = {{covered.barriers().begin(), covered.barriers().end()},
              {covered.hidden().begin(), covered.hidden().end()}};
}

void DescriptorCalls::SaveIdentity(v1::SavedCalls& saved) const {
  saved.set_may_change(may_change);
  saved.set_owner(owner_);
  const absl::MutexLock lock(&mu_);
  saved.set_directory(directory_.value);
}

bool DescriptorCalls::IsWithinCall() {
  if (is_broken || reply_.HasUnread()) return true;
  const absl::MutexLock lock(&mu_);
  return !request_.empty();
}

void DescriptorCalls::Save(v1::SavedCalls& saved) {
  SaveIdentity(saved);
  saved.set_unread_reply(reply_.Unread());
  const absl::MutexLock lock(&mu_);
  saved.set_partial_request(request_);
  saved.set_method(method_);
  saved.set_bytes_left(left_);
  if (!covered_) return;
  v1::SavedCalls::Covered& covered = *saved.mutable_covered();
  covered.mutable_barriers()->Add(covered_->barriers.begin(), covered_->barriers.end());
  covered.mutable_hidden()->Add(covered_->hidden.begin(), covered_->hidden.end());
}

DescriptorCalls::~DescriptorCalls() {
  unfinished_bytes -= request_.size();
}

std::string DescriptorCalls::TakeRequest() {
  unfinished_bytes -= request_.size();
  return std::exchange(request_, {});
}

Result<std::optional<std::string>> DescriptorCalls::AddPart(const MountCall& call) {
  const absl::MutexLock lock(&mu_);
  // A program may have given up its last request halfway.
  if (call.method != method_ || uint64_t{call.size} + call.left != left_) TakeRequest();
  method_ = call.method;
  left_ = call.left;
  const uint64_t whole = uint64_t{call.size} + call.left + request_.size();
  if (call.size > call.bytes.size() || whole > kLongestCallBytes) {
    TakeRequest();
    return Fail(ErrorCode::kTooLarge, "the request is {} bytes, and the limit is {}", whole,
                kLongestCallBytes);
  }
  if (call.left > 0 && unfinished_bytes > kMostUnfinishedBytes) {
    TakeRequest();
    return Fail(ErrorCode::kBusy, "the mount has too many incomplete requests");
  }
  request_.append(call.bytes.data(), call.size);
  unfinished_bytes += call.size;
  if (call.left > 0) return std::nullopt;
  return TakeRequest();
}

std::optional<CoveredInodes> DescriptorCalls::covered() const {
  const absl::MutexLock lock(&mu_);
  return covered_;
}

void DescriptorCalls::set_covered(CoveredInodes covered) {
  const absl::MutexLock lock(&mu_);
  covered_ = std::move(covered);
}

InodeId DescriptorCalls::Bind(InodeId directory) {
  const absl::MutexLock lock(&mu_);
  if (directory_ == InodeId()) directory_ = directory;
  return directory_;
}

Status ChangeKeys::Add(InodeId directory, std::string_view key) {
  if (key.size() != kChangesKeyBytes) return {ErrorCode::kInvalidArgument, "invalid key"};
  const absl::MutexLock lock(&mu_);
  if (keys_.size() == kMostChangeKeys) keys_.pop_front();
  keys_.emplace_back(directory, key);
  return OkStatus();
}

bool ChangeKeys::Take(InodeId directory, std::string_view key) {
  const absl::MutexLock lock(&mu_);
  const auto found = std::ranges::find(keys_, std::pair(directory, std::string(key)));
  if (found == keys_.end()) return false;
  keys_.erase(found);
  return true;
}

InodeId ChangeKeys::TakeDirectory(std::string_view key) {
  const absl::MutexLock lock(&mu_);
  const auto found = std::ranges::find(keys_, key, &std::pair<InodeId, std::string>::second);
  if (found == keys_.end()) return {};
  const InodeId directory = found->first;
  keys_.erase(found);
  return directory;
}

void ChangeKeys::Save(google::protobuf::RepeatedPtrField<v1::SavedKey>& saved) {
  const absl::MutexLock lock(&mu_);
  for (const auto& [directory, key] : keys_) {
    v1::SavedKey& each = *saved.Add();
    each.set_directory(directory.value);
    each.set_key(key);
  }
}

bool IsShownByAnyMount(const std::vector<MountEntry>& mounts, std::string_view device,
                       const std::string& path) {
  return std::ranges::any_of(mounts, [&](const MountEntry& mount) {
    const std::string root = mount.root == "/" ? "" : mount.root;
    if (mount.device != device || !(path + "/").starts_with(root + "/")) return false;
    const std::string place = mount.mount_point == "/" ? "" : mount.mount_point;
    return MountOf(mounts, place + path.substr(root.size())) == &mount;
  });
}

std::vector<std::string> CoveredPaths(const std::vector<MountEntry>& mounts,
                                      std::string_view device) {
  absl::flat_hash_map<std::string_view, const MountEntry*> ours;
  for (const MountEntry& mount : mounts) {
    if (mount.device == device) ours[mount.id] = &mount;
  }
  std::vector<std::string> paths;
  for (const MountEntry& mount : mounts) {
    const auto parent = ours.find(mount.parent_id);
    if (parent == ours.end()) continue;
    const MountEntry& below = *parent->second;
    const size_t prefix = below.mount_point == "/" ? 0 : below.mount_point.size();
    if (mount.mount_point.size() <= below.mount_point.size()) continue;
    paths.push_back((below.root == "/" ? "" : below.root) + mount.mount_point.substr(prefix));
  }
  return paths;
}

}  // namespace cairn::fuse
