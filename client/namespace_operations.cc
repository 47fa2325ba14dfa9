// Names and attributes.
#include <linux/fs.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "client/attributes.h"
#include "client/mount.h"
#include "common/backoff.h"
#include "permissions/access.h"

namespace cairn::client {

namespace {

constexpr uint32_t kMostEntries = 1000;

template <typename Request>
uint64_t ParentOf(const Request& request) {
  if constexpr (requires { request.new_parent(); })
    return request.new_parent();
  else
    return request.parent();
}
template <typename Request>
std::string NameOf(const Request& request) {
  if constexpr (requires { request.new_name(); })
    return request.new_name();
  else
    return request.name();
}

Entry EntryOf(const v1::Attributes& attributes, uint64_t blocks) {
  const v1::Time& birth = attributes.birth_time();
  return {.attributes = ToStat(attributes, blocks),
          .birth_time = {birth.seconds(), birth.nanoseconds()}};
}

}  // namespace

Status Mount::CheckWritable() const {
  if (!options_.read_only) return OkStatus();
  return Status(ErrorCode::kReadOnly, "the mount is read-only");
}

Status Mount::CheckChange(std::string_view name) const {
  RETURN_IF_ERROR(CheckName(name));
  return CheckWritable();
}

InodeTable::Shown Mount::Show(v1::EntryResponse& response) const {
  const InodeTable::Shown shown = table_.Reconcile(response);
  access_times_.Overlay(*response.mutable_attributes());
  return shown;
}

Entry Mount::ToEntry(v1::EntryResponse response) const {
  const InodeTable::Shown shown = Show(response);
  return EntryOf(response.attributes(), shown.blocks);
}

Entry Mount::ToEntryToKeep(v1::EntryResponse response) const {
  const InodeTable::Shown shown = Show(response);
  const v1::Attributes& attributes = response.attributes();
  Entry entry = EntryOf(attributes, shown.blocks);
  // A write takes these bits away, and the kernel would run the file without looking again.
  const bool lends =
      (entry.attributes.st_mode & (S_ISUID | S_ISGID)) != 0 && S_ISREG(entry.attributes.st_mode);
  if (shown.settled && !lends) {
    entry.valid = leases_.TellKernel(InodeId(attributes.inode()), attributes.version());
  }
  return entry;
}

Result<v1::EntryResponse> Mount::FetchEntry(const Identity& who, InodeId parent,
                                            std::string_view name) {
  v1::LookupRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_parent(parent.value);
  request.set_name(std::string(name));
  request.set_session(session_.Current().value);
  request.set_may_be_absent(true);
  return metadata_.Query<v1::EntryResponse>(v1::METADATA_LOOKUP, request);
}

Result<v1::EntryResponse> Mount::FetchAttributes(InodeId inode) {
  v1::GetAttributesRequest request;
  request.set_inode(inode.value);
  request.set_session(session_.Current().value);
  return metadata_.Query<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request);
}

Result<Entry> Mount::Lookup(const Identity& who, InodeId parent, std::string_view name) {
  RETURN_IF_ERROR(CheckName(name));
  ASSIGN_OR_RETURN(v1::EntryResponse response, LookUp(who, parent, name));
  return ToEntryToKeep(std::move(response));
}

Result<Entry> Mount::GetAttributes(InodeId inode) {
  // A read(2) of pages that the kernel has begins with this question.
  if (const InodeStatePtr state = table_.Find(inode)) recalls_.RefreshKernel(*state);
  ASSIGN_OR_RETURN(v1::EntryResponse response, AttributesOf(inode));
  return ToEntryToKeep(std::move(response));
}

Status Mount::CheckAccess(const Identity& who, InodeId inode, uint32_t mask) {
  if (const auto held = leases_.FindAttributes(inode)) {
    return cairn::CheckAccess(*held, ToCaller(who), mask);
  }
  v1::CheckAccessRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_inode(inode.value);
  request.set_mask(mask);
  return internal::StatusOf(
      metadata_.Query<v1::CheckAccessResponse>(v1::METADATA_CHECK_ACCESS, request));
}

template <typename Request>
Result<Entry> Mount::MakeEntry(v1::Method method, Request request) {
  const InodeId parent(ParentOf(request));
  const std::string name = NameOf(request);
  ASSIGN_OR_RETURN(v1::EntryResponse response,
                   metadata_.Change<v1::EntryResponse>(method, std::move(request)));
  Renamed(response.also(), parent, name, InodeId(response.attributes().inode()));
  return ToEntry(std::move(response));
}

Result<Entry> Mount::MakeNode(const Identity& who, InodeId parent, std::string_view name,
                              uint32_t mode, uint64_t device) {
  RETURN_IF_ERROR(CheckChange(name));
  v1::MakeNodeRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_parent(parent.value);
  request.set_name(std::string(name));
  request.set_mode(mode);
  request.set_umask(who.umask);
  request.set_device(device);
  return MakeEntry(v1::METADATA_MAKE_NODE, std::move(request));
}

Result<Entry> Mount::MakeDirectory(const Identity& who, InodeId parent, std::string_view name,
                                   uint32_t mode) {
  RETURN_IF_ERROR(CheckChange(name));
  v1::MakeDirectoryRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_parent(parent.value);
  request.set_name(std::string(name));
  request.set_mode(mode);
  request.set_umask(who.umask);
  return MakeEntry(v1::METADATA_MAKE_DIRECTORY, std::move(request));
}

Result<Entry> Mount::MakeSymlink(const Identity& who, InodeId parent, std::string_view name,
                                 std::string_view target) {
  RETURN_IF_ERROR(CheckChange(name));
  v1::MakeSymlinkRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_parent(parent.value);
  request.set_name(std::string(name));
  request.set_target(std::string(target));
  return MakeEntry(v1::METADATA_MAKE_SYMLINK, std::move(request));
}

Result<Entry> Mount::Link(const Identity& who, InodeId inode, InodeId new_parent,
                          std::string_view new_name) {
  RETURN_IF_ERROR(CheckChange(new_name));
  v1::LinkRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_inode(inode.value);
  request.set_new_parent(new_parent.value);
  request.set_new_name(std::string(new_name));
  return MakeEntry(v1::METADATA_LINK, std::move(request));
}

template <typename Request>
Result<v1::RemovedResponse> Mount::Remove(v1::Method method, Request request, InodeId parent,
                                          std::string_view name) {
  const InodeId victim = leases_.FindName(parent, name).value_or(InodeId(0));
  const bool closed = table_.EndRest(victim, /*alone=*/true);
  if (closed) request.set_closed(victim.value);
  auto removed = metadata_.Change<v1::RemovedResponse>(method, std::move(request));
  if (closed) {
    const bool told = removed.has_value() || !IsTransient(removed.error().code());
    session_.opens().FinishAlone(victim, told);
  }
  const bool gone = removed.has_value() && removed->links() == 0 && !removed->still_open();
  if (gone) table_.Removed(InodeId(removed->inode()));
  return removed;
}

Status Mount::Unlink(const Identity& who, InodeId parent, std::string_view name) {
  RETURN_IF_ERROR(CheckChange(name));
  v1::UnlinkRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_parent(parent.value);
  request.set_name(std::string(name));
  ASSIGN_OR_RETURN(const auto removed,
                   Remove(v1::METADATA_UNLINK, std::move(request), parent, name));
  Renamed(removed.also(), parent, name, InodeId(0));
  return OkStatus();
}

Status Mount::RemoveDirectory(const Identity& who, InodeId parent, std::string_view name) {
  RETURN_IF_ERROR(CheckChange(name));
  v1::RemoveDirectoryRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_parent(parent.value);
  request.set_name(std::string(name));
  ASSIGN_OR_RETURN(const auto removed, metadata_.Change<v1::RemovedResponse>(
                                           v1::METADATA_REMOVE_DIRECTORY, std::move(request)));
  Renamed(removed.also(), parent, name, InodeId(0));
  return OkStatus();
}

Status Mount::FlushBeforeReplacing(const Identity& who, InodeId parent, std::string_view name,
                                   InodeId new_parent, std::string_view new_name) {
  if (table_.OwesNothing()) return OkStatus();
  // The rename itself says what else is wrong with the names.
  auto unknown = [](const Result<v1::EntryResponse>& entry) {
    return IsTransient(entry.error().code()) ? entry.error() : OkStatus();
  };
  Result<v1::EntryResponse> replaced = LookUp(who, new_parent, new_name);
  if (!replaced.has_value()) return unknown(replaced);
  Result<v1::EntryResponse> source = LookUp(who, parent, name);
  if (!source.has_value()) return unknown(source);
  InodeId inode(source->attributes().inode());
  InodeStatePtr state = table_.Find(inode);
  return state == nullptr ? table_.TakeUntoldError(inode) : FlushWhole(state);
}

Status Mount::FlushWhole(const InodeStatePtr& state) {
  uint64_t errors = 0;
  {
    absl::MutexLock lock(&state->mu);
    errors = state->errors - (std::exchange(state->error_untold, false) ? 1 : 0);
  }
  Status flushed = writes_.Flush(state);
  absl::MutexLock lock(&state->mu);
  if (state->errors == errors) return flushed;
  state->error_untold = false;
  return state->error;
}

Status Mount::Rename(const Identity& who, InodeId parent, std::string_view name, InodeId new_parent,
                     std::string_view new_name, uint32_t flags) {
  RETURN_IF_ERROR(CheckName(name));
  RETURN_IF_ERROR(CheckChange(new_name));
  if ((flags & (RENAME_NOREPLACE | RENAME_EXCHANGE)) == 0) {
    RETURN_IF_ERROR(FlushBeforeReplacing(who, parent, name, new_parent, new_name));
  }
  v1::RenameRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_parent(parent.value);
  request.set_name(std::string(name));
  request.set_new_parent(new_parent.value);
  request.set_new_name(std::string(new_name));
  request.set_flags(flags);
  const std::optional<InodeId> moved = leases_.FindName(parent, name);
  const std::optional<InodeId> replaced = leases_.FindName(new_parent, new_name);
  ASSIGN_OR_RETURN(const auto removed,
                   Remove(v1::METADATA_RENAME, std::move(request), new_parent, new_name));
  // What is not known for sure is asked for again.
  const bool exchanged = (flags & RENAME_EXCHANGE) != 0;
  Renamed(removed.also(), parent, name, exchanged ? replaced : std::optional(InodeId(0)));
  Renamed(removed.also(), new_parent, new_name, moved);
  return OkStatus();
}

Result<std::string> Mount::ReadSymlink(InodeId inode) {
  v1::ReadSymlinkRequest request;
  request.set_inode(inode.value);
  ASSIGN_OR_RETURN(auto response,
                   metadata_.Query<v1::ReadSymlinkResponse>(v1::METADATA_READ_SYMLINK, request));
  if (const auto held = leases_.FindAttributes(inode)) {
    access_times_.NoteRead(inode, TimesOf(*held));
  }
  return response.target();
}

Result<std::vector<DirectoryItem>> Mount::ReadDirectory(const Identity& who, InodeId inode,
                                                        uint64_t cookie, uint32_t limit,
                                                        bool attributes) {
  v1::ReadDirectoryRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_inode(inode.value);
  request.set_cookie(cookie);
  request.set_limit(std::clamp(limit, 1u, kMostEntries));
  request.set_attributes(attributes);
  request.set_by_open_handle(true);
  request.set_session(session_.Current().value);
  const uint64_t asked = leases_.Now();
  ASSIGN_OR_RETURN(auto response, metadata_.Query<v1::ReadDirectoryResponse>(
                                      v1::METADATA_READ_DIRECTORY, request));
  if (!response.directory().has_attributes()) return std::vector<DirectoryItem>();  // removed
  leases_.Learn(asked, response, inode);
  access_times_.NoteRead(inode, TimesOf(response.directory().attributes()));
  std::vector<DirectoryItem> items;
  items.reserve(static_cast<size_t>(response.entries_size()));
  for (v1::DirectoryEntry& entry : *response.mutable_entries()) {
    DirectoryItem& item = items.emplace_back();
    item.name = std::move(*entry.mutable_name());
    item.cookie = entry.cookie();
    const bool complete = entry.entry().has_attributes();
    if (complete) {
      const InodeTable::Shown shown = Show(*entry.mutable_entry());
      item.attributes = ToStat(entry.entry().attributes(), shown.blocks);
    }
    item.attributes.st_ino = entry.inode();
    if (!complete) item.attributes.st_mode = entry.mode();
  }
  if (response.end() && !items.empty()) items.back().last = true;
  return items;
}

Result<FileSystemSpace> Mount::Space() {
  ASSIGN_OR_RETURN(auto response,
                   metadata_.Query<v1::StatFsResponse>(v1::METADATA_STATFS, v1::StatFsRequest()));
  return FileSystemSpace{response.total_bytes(), response.available_bytes(), response.inodes()};
}

Status Mount::FsyncDirectory(InodeId) {
  // An acknowledged change of the namespace is on disk on a majority of metaservers already.
  return OkStatus();
}

}  // namespace cairn::client
