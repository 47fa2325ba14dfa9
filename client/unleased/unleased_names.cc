#include "client/unleased/unleased_names.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "client/metadata/conversions.h"
#include "namespace/names.h"
#include "namespace/runs.h"
#include "permissions/access.h"
#include "permissions/xattr_rules.h"

namespace cairn::client {
namespace {

// The kernel's timeouts stand still while the host sleeps, so they are short.
constexpr Duration kLongestKernelTimeout = std::chrono::seconds(10);
constexpr Duration kSpaceTimeout = std::chrono::seconds(1);
constexpr uint32_t kLongestPeekedListing = 1000;

// The time begins only when the caller takes the reply, and the kernel rounds it up.
Duration KernelTimeoutOf(const Stamp& stamp) {
  constexpr Duration kRounding = std::chrono::milliseconds(20);
  return std::clamp(stamp.Left() * 3 / 4 - kRounding, Duration::zero(), kLongestKernelTimeout);
}

struct stat StatOfPeeked(const v1::EntryResponse& entry) {
  const uint64_t bytes =
      entry.has_file() ? AllocatedBytes(entry.file(), entry.attributes().size()) : 0;
  return ToStat(entry.attributes(), (bytes + 511) / 512);
}

v1::PeekRequest PeekAs(const Identity& who, InodeId inode) {
  v1::PeekRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_inode(inode.value);
  return request;
}

}  // namespace

Entry EntryOfPeeked(const PeekedInode& inode, const Stamp& name) {
  return {.attributes = StatOfPeeked(inode.entry),
          .birth_time = FromTime(inode.entry.attributes().birth_time()),
          .valid = KernelTimeoutOf(inode.stamp),
          .name_valid = KernelTimeoutOf(name),
          .is_incomplete = inode.entry.attributes().is_incomplete()};
}

Result<Entry> UnleasedNames::Lookup(const Identity& who, InodeId parent, std::string_view name) {
  const std::optional<PeekedName> known = tree_.cache().FindName(parent, name);
  if (known && known->stamp.IsValid()) {
    RETURN_IF_ERROR(CheckAccess(who, parent, kMayExecute));
    if (known->child == InodeId()) return Fail(ErrorCode::kNotFound, "no such file or directory");
    const PeekedPtr child = tree_.cache().Find(known->child);
    if (child != nullptr && child->stamp.IsValid()) return EntryOfPeeked(*child, known->stamp);
  }
  return FetchEntry(who, parent, name);
}

Result<Entry> UnleasedNames::FetchEntry(const Identity& who, InodeId parent,
                                        std::string_view name) {
  RETURN_IF_ERROR(CheckName(name));
  v1::PeekRequest request = PeekAs(who, parent);
  request.set_name(std::string(name));
  request.set_wants_contents(true);
  ASSIGN_OR_RETURN(const PeekedTree::Answer answer, tree_.Fetch(std::move(request)));
  if (answer.child == nullptr) return Fail(ErrorCode::kNotFound, "no such file or directory");
  return EntryOfPeeked(*answer.child, answer.stamp);
}

Result<Entry> UnleasedNames::GetAttributes(InodeId inode) {
  ASSIGN_OR_RETURN(const PeekedPtr found, tree_.Find(inode));
  return EntryOfPeeked(*found, Stamp());
}

Status UnleasedNames::CheckAccess(const Identity& who, InodeId inode, uint32_t mask) {
  ASSIGN_OR_RETURN(const PeekedPtr found, tree_.Find(inode));
  return cairn::CheckAccess(found->entry.attributes(), ToCaller(who), mask);
}

// A listing does not tell the targets of links.
Result<std::string> UnleasedNames::ReadSymlink(InodeId inode) {
  ASSIGN_OR_RETURN(PeekedPtr link, tree_.Find(inode));
  if (!S_ISLNK(link->entry.attributes().mode())) {
    return Fail(ErrorCode::kInvalidArgument, "inode {} is not a symbolic link", inode);
  }
  if (link->entry.symlink_target().empty()) {
    ASSIGN_OR_RETURN(link, MemberOf(tree_.Fetch(PeekAs({}, inode)), &PeekedTree::Answer::inode));
  }
  return link->entry.symlink_target();
}

Result<std::vector<DirectoryItem>> UnleasedNames::ReadDirectory(const Identity& who, InodeId inode,
                                                                uint64_t cookie, uint32_t limit) {
  v1::PeekRequest request = PeekAs(who, inode);
  request.mutable_listing()->set_cookie(cookie);
  request.mutable_listing()->set_limit(std::clamp(limit, 1u, kLongestPeekedListing));
  Result<PeekedTree::Answer> answer = tree_.Fetch(std::move(request));
  std::vector<DirectoryItem> items;
  if (!answer && answer.error().code() == ErrorCode::kStaleHandle) return items;
  RETURN_IF_ERROR(answer);
  v1::ReadDirectoryResponse& listing = *answer->response.mutable_listing();
  for (v1::DirectoryEntry& entry : *listing.mutable_entries()) {
    DirectoryItem& item = items.emplace_back();
    item.name = std::move(*entry.mutable_name());
    item.cookie = entry.cookie();
    item.attributes.st_mode = entry.mode();
    if (entry.has_entry()) item.attributes = StatOfPeeked(entry.entry());
    item.attributes.st_ino = entry.inode();
  }
  if (listing.end() && !items.empty()) items.back().last = true;
  return items;
}

Result<std::string> UnleasedNames::GetXattr(const Identity& who, InodeId inode,
                                            std::string_view name) {
  ASSIGN_OR_RETURN(const PeekedPtr found, tree_.Find(inode));
  RETURN_IF_ERROR(CheckXattr(found->entry.attributes(), ToCaller(who), name, XattrUse::kRead));
  const std::optional<std::string> value = XattrIn(found->entry.attributes(), name);
  if (value && !value->empty()) return *value;
  if (value) return Fail(ErrorCode::kNoData, "attribute {} of inode {}", name, inode);
  v1::PeekRequest request = PeekAs(who, inode);
  request.set_xattr(std::string(name));
  ASSIGN_OR_RETURN(const PeekedTree::Answer answer, tree_.Fetch(std::move(request)));
  return answer.response.xattr().value();
}

Result<std::vector<std::string>> UnleasedNames::ListXattrs(const Identity& who, InodeId inode) {
  ASSIGN_OR_RETURN(const PeekedPtr found, tree_.Find(inode));
  if (found->entry.attributes().xattrs() == 0) return AclNamesIn(found->entry.attributes());
  v1::PeekRequest request = PeekAs(who, inode);
  request.set_xattr_names(true);
  ASSIGN_OR_RETURN(const PeekedTree::Answer answer, tree_.Fetch(std::move(request)));
  const auto& names = answer.response.xattr_names().names();
  return std::vector<std::string>(names.begin(), names.end());
}

Result<Duration> UnleasedNames::AgeOf(InodeId inode) {
  if (!tree_.may_lag()) return Duration::zero();
  ASSIGN_OR_RETURN(const PeekedPtr found, tree_.Find(inode));
  return SystemClock().Now() - found->stamp.as_of;
}

std::optional<FileSystemSpace> UnleasedNames::Space(InodeId inode) {
  if (!tree_.IsLeaderAway()) {
    v1::StatFsRequest request;
    request.set_quotas_of(inode.value);
    const auto response = tree_.parts().leader.Fetch<v1::StatFsResponse>(
        v1::METADATA_STATFS, request, Deadline::After(kSpaceTimeout));
    if (response) {
      const absl::MutexLock lock(&mu_);
      return last_space_ = ToSpace(*response);
    }
    tree_.NoteLeaderAway();
  }
  const absl::MutexLock lock(&mu_);
  return last_space_;
}

}  // namespace cairn::client
