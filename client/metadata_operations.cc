#include "client/metadata_operations.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "client/metadata/conversions.h"
#include "client/metadata/quota_calls.h"
#include "common/backoff.h"
#include "namespace/names.h"
#include "namespace/uncommitted.h"
#include "permissions/access.h"
#include "permissions/acl.h"
#include "permissions/xattr_rules.h"

namespace cairn::client {

namespace {

constexpr uint32_t kMostEntries = 1000;
constexpr int kMaxLookups = 8;
// After this time, the attributes of an open file are shown without a lease.
constexpr Duration kAttributeLeaseTimeout = std::chrono::seconds(1);
constexpr Duration kFlushBeforeMoveTime = std::chrono::seconds(10);
// Short, because the kernel holds up other users' renames meanwhile.
constexpr Duration kCommitBeforeArrivalTime = std::chrono::seconds(1);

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

uint64_t BlocksOf(const FileWriter::Reconciled& shown) {
  return (shown.allocated_bytes + 511) / 512;
}

Entry EntryOf(const v1::Attributes& attributes, uint64_t blocks) {
  const v1::Time& birth = attributes.birth_time();
  return {.attributes = ToStat(attributes, blocks),
          .birth_time = {birth.seconds(), birth.nanoseconds()},
          .is_frozen = attributes.frozen_top() != 0,
          .is_incomplete = attributes.is_incomplete()};
}

v1::SetAttributesRequest ToRequest(const Identity& who, InodeId inode,
                                   const AttributeChanges& change) {
  v1::SetAttributesRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_inode(inode.value);
  if (change.mode) request.set_mode(*change.mode);
  if (change.uid) request.set_uid(*change.uid);
  if (change.gid) request.set_gid(*change.gid);
  if (change.size) request.set_size(*change.size);
  if (change.access_time) *request.mutable_access_time() = ToTime(*change.access_time);
  if (change.modify_time) *request.mutable_modify_time() = ToTime(*change.modify_time);
  request.set_access_time_now(change.access_time_now);
  request.set_modify_time_now(change.modify_time_now);
  request.set_by_open_handle(change.by_open_handle);
  return request;
}

// Such a name may stand for snapshots from above, which differ by caller and have no lease.
bool MayBeInherited(InodeId parent, std::string_view name) {
  return IsInSnapshot(parent) ? SlotOf(parent) == kListingSlot : name == kSnapshotsName;
}

// A directory of a removed snapshot must not look empty, or `rsync --delete` would empty its copy.
Status CheckMayVanish(InodeId directory) {
  if (!IsInSnapshot(directory) || SlotOf(directory) == kListingSlot) return OkStatus();
  return Status(ErrorCode::kStaleHandle, "the snapshot was removed");
}

}  // namespace

// ---- Lookups and attributes ----

Status MetadataOperations::CheckChange(InodeId parent, std::string_view name) const {
  RETURN_IF_ERROR(CheckName(name));
  RETURN_IF_ERROR(CheckNotInSnapshot(parent));
  return mount_.CheckWritable();
}

Status MetadataOperations::CheckNotListing(const Identity& who, InodeId parent,
                                           std::string_view name) {
  if (name != kSnapshotsName) return OkStatus();
  const Result<v1::EntryResponse> entry = FindEntry(who, parent, name);
  return entry ? CheckNotInSnapshot(InodeId(entry->attributes().inode())) : OkStatus();
}

FileWriter::Reconciled MetadataOperations::Reconcile(v1::EntryResponse& response) const {
  // What this mount knows of the file may be newer, but lacks the writes of the other sharers.
  std::optional<v1::Attributes> shared;
  if (response.has_committed_size()) shared = response.attributes();
  const FileWriter::Reconciled shown = mount_.files.Reconcile(response);
  if (shared) {
    const bool later = IsLater(shared->modify_time(), response.attributes().modify_time());
    OverlayUncommitted(shared->size(), later ? std::optional(shared->modify_time()) : std::nullopt,
                       *response.mutable_attributes());
  }
  mount_.access_times.Overlay(*response.mutable_attributes());
  if (response.attributes().is_queue())
    mount_.session.names().NoteQueue(InodeId(response.attributes().inode()));
  return shown;
}

Entry MetadataOperations::ToEntry(v1::EntryResponse response) const {
  const FileWriter::Reconciled shown = Reconcile(response);
  return EntryOf(response.attributes(), BlocksOf(shown));
}

Entry MetadataOperations::ToCacheableEntry(v1::EntryResponse response) const {
  const FileWriter::Reconciled shown = Reconcile(response);
  const v1::Attributes& attributes = response.attributes();
  const InodeId inode(attributes.inode());
  if (const FileStatePtr file = mount_.files.Find(inode); file && file->writer().HasHandles()) {
    mount_.kernel.BeforeReportingSize(
        *file->pages(), [&] { return file->writer().Size(); }, mount_.cache.IsRenewed());
  }
  Entry entry = EntryOf(attributes, BlocksOf(shown));
  if (shown.stable && KernelInvalidator::IsCacheable(attributes)) {
    entry.valid = mount_.cache.KernelTimeout(inode, attributes.version());
  }
  return entry;
}

Result<v1::EntryResponse> MetadataOperations::FetchEntry(const Identity& who, InodeId parent,
                                                         std::string_view name) {
  v1::LookupRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_parent(parent.value);
  request.set_name(std::string(name));
  request.set_session(mount_.session.Current().value);
  request.set_may_be_absent(true);
  request.set_with_inherited(MayBeInherited(parent, name));
  request.set_wants_token(mount_.session.may_open_under_lease());
  return mount_.metadata.Query<v1::EntryResponse>(v1::METADATA_LOOKUP, request);
}

Result<v1::EntryResponse> MetadataOperations::FetchAttributes(InodeId inode, const Identity* reader,
                                                              std::optional<Deadline> deadline) {
  v1::GetAttributesRequest request;
  request.set_for_lookup(reader != nullptr);
  if (reader != nullptr && mount_.session.may_open_under_lease()) {
    request.set_wants_token(true);
    *request.mutable_caller() = ToCaller(*reader);
  }
  request.set_inode(inode.value);
  request.set_session(mount_.session.Current().value);
  return mount_.metadata.Query<v1::EntryResponse>(
      v1::METADATA_GET_ATTRIBUTES, request,
      deadline.value_or(Deadline::After(mount_.metadata.timeout())));
}

Result<v1::EntryResponse> MetadataOperations::FindAttributes(InodeId inode,
                                                             const Identity* reader) {
  if (std::optional<v1::EntryResponse> cached = mount_.cache.Find(inode)) return *std::move(cached);
  if (FindInUse(inode) == nullptr) return FetchAttributes(inode, reader);
  // The kernel may apply a reply long after it was sent. Only a recall makes it discard one that is
  // outdated by then, and with an outdated size it reads and writes an open file wrongly.
  v1::GetAttributesRequest request;
  request.set_inode(inode.value);
  request.set_session(mount_.session.Current().value);
  request.set_to_read(true);
  const Deadline deadline = Deadline::After(kAttributeLeaseTimeout);
  Backoff backoff;
  do {
    auto entry =
        mount_.metadata.Query<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request, deadline);
    if (!entry.has_value()) break;
    if (entry->lease() != v1::LEASE_NONE) return entry;
  } while (backoff.Sleep(deadline));
  return FetchAttributes(inode, reader);
}

FileStatePtr MetadataOperations::FindInUse(InodeId inode) const {
  FileStatePtr file = mount_.files.Find(inode);
  const bool in_use = file != nullptr && mount_.cache.IsRenewed() && file->writer().HasHandles();
  return in_use ? file : nullptr;
}

std::optional<DelegatedName> MetadataOperations::FindKnownName(InodeId parent,
                                                               std::string_view name) const {
  if (const std::optional<InodeId> child = mount_.cache.FindName(parent, name)) {
    std::optional<v1::Attributes> directory = mount_.cache.FindAttributes(parent);
    if (directory) return DelegatedName{*std::move(directory), *child};
  }
  return mount_.metadata.delegation().FindName(parent, name);
}

void MetadataOperations::NoteIfDirectory(const v1::EntryResponse& entry, InodeId parent,
                                         std::string_view name) const {
  if (!S_ISDIR(entry.attributes().mode())) return;
  mount_.metadata.delegation().NoteDirectory(InodeId(entry.attributes().inode()), parent, name);
}

Result<v1::EntryResponse> MetadataOperations::FindEntry(const Identity& who, InodeId parent,
                                                        std::string_view name) {
  const std::optional<DelegatedName> known = FindKnownName(parent, name);
  // Where no real entry has this name, it stands for the directory's snapshots.
  const bool is_listing = known && known->child == InodeId(0) && MayBeInherited(parent, name);
  if (known && !is_listing) {
    RETURN_IF_ERROR(cairn::CheckAccess(known->directory, ToCaller(who), kMayExecute));
    if (known->child == InodeId(0)) return Fail(ErrorCode::kNotFound, "no such file or directory");
    if (mount_.cache.VersionOf(known->child) == 0) PrefetchAround(who, parent, name);
    Result<v1::EntryResponse> entry = FindAttributes(known->child, &who);
    // If the inode is gone, the name was removed too or now refers to another inode.
    if (entry || entry.error().code() != ErrorCode::kStaleHandle) return entry;
  }
  Result<v1::EntryResponse> fetched = FetchEntry(who, parent, name);
  // An absent name is no error there, so the directory itself is gone.
  if (!fetched && fetched.error().code() == ErrorCode::kNotFound)
    RETURN_IF_ERROR(CheckMayVanish(parent));
  ASSIGN_OR_RETURN(v1::EntryResponse found, std::move(fetched));
  const InodeId inode(found.attributes().inode());
  if (!found.is_inherited()) CacheName(found.also(), parent, name, inode);
  if (!found.has_attributes()) return Fail(ErrorCode::kNotFound, "no such file or directory");
  if (found.lease() == v1::LEASE_NONE && FindInUse(inode) != nullptr)
    return FindAttributes(inode, &who);
  if (found.lease() != v1::LEASE_NONE && !MayBeInherited(parent, name)) {
    PrefetchAfterMiss(who, parent);
  }
  return found;
}

void MetadataOperations::PrefetchAround(const Identity& who, InodeId parent,
                                        std::string_view name) {
  const auto page = mount_.cache.NoteMissingInode(parent, name);
  if (page) (void)PrefetchPage(who, parent, *page);
}

void MetadataOperations::PrefetchAfterMiss(const Identity& who, InodeId parent) {
  const std::optional<v1::Attributes> directory = mount_.cache.FindAttributes(parent);
  if (!directory || !cairn::CheckAccess(*directory, ToCaller(who), kMayRead).ok()) return;
  // The listing would wait for this mount's queued changes.
  if (mount_.metadata.delegation().AnswersAtOnce(parent)) return;
  const std::optional<ListingPage> page = mount_.cache.NoteMissingName(parent);
  if (!page) return;
  if (const auto reply = PrefetchPage(who, parent, *page))
    mount_.cache.ContinueScan(parent, *reply);
}

Result<v1::ReadDirectoryResponse> MetadataOperations::PrefetchPage(const Identity& who,
                                                                   InodeId directory,
                                                                   ListingPage page) {
  v1::ReadDirectoryRequest request;
  request.set_inode(directory.value);
  request.set_cookie(page.cookie);
  request.set_limit(page.entries);
  request.set_attributes(true);
  request.set_wants_tokens(true);  // Without `by_open_handle`, this marks a prefetch.
  // A leader of release 0.3 waits for the writers of all files. After a failure each name is asked
  // for alone.
  constexpr Duration kPatience = std::chrono::milliseconds(500);
  return FetchListing(who, std::move(request), kPatience);
}

std::optional<PrefetchTarget> MetadataOperations::FindPrefetchTarget(const Identity& who,
                                                                     const ListedFile& file,
                                                                     Deadline deadline) {
  MetadataCache& cache = mount_.cache;
  const InodeId inode = file.inode;
  const uint64_t ticket = cache.Ticket();
  const SessionId session = mount_.session.Current();
  const auto may = [&](const v1::Attributes& attributes, uint32_t mask) {
    return cairn::CheckAccess(attributes, ToCaller(who), mask).ok();
  };
  // A recall drops the directory's names, so readahead stops where another mount makes changes.
  const std::optional<DelegatedName> known = FindKnownName(file.directory, file.name);
  if (!known || known->child != inode || !may(known->directory, kMayExecute)) return std::nullopt;
  if (!mount_.session.may_open_under_lease() || cache.MayWrite(inode) ||
      mount_.metadata.delegation().AnswersAtOnce(inode)) {
    return std::nullopt;
  }
  if (cache.VersionOf(inode) == 0) PrefetchAround(who, file.directory, file.name);
  std::optional<v1::EntryResponse> entry = cache.Find(inode);
  const auto is_usable = [&] {
    return entry && !entry->token().empty() && entry->file().has_layout();
  };
  if (entry && !may(entry->attributes(), kMayRead)) return std::nullopt;
  // A file that is still open here cannot be opened under lease, so a token would save nothing.
  if (!is_usable() && mount_.files.Find(inode) != nullptr) return std::nullopt;
  if (!is_usable() && FetchAttributes(inode, &who, deadline)) entry = cache.Find(inode);
  if (!is_usable() || !may(entry->attributes(), kMayRead)) return std::nullopt;
  const auto is_current = [&cache, ticket, inode, version = entry->attributes().version()] {
    return cache.MayRead(inode, version) && cache.IsUnrecalled(ticket, inode);
  };
  return PrefetchTarget{*std::move(entry), session, std::nullopt, is_current};
}

Result<v1::ReadDirectoryResponse> MetadataOperations::FetchListing(const Identity& who,
                                                                   v1::ReadDirectoryRequest request,
                                                                   Duration timeout) {
  *request.mutable_caller() = ToCaller(who);
  request.set_session(mount_.session.Current().value);
  request.set_with_inherited(SlotOf(InodeId(request.inode())) == kListingSlot);
  const uint64_t ticket = mount_.cache.Ticket();
  ASSIGN_OR_RETURN(auto response,
                   mount_.metadata.Query<v1::ReadDirectoryResponse>(
                       v1::METADATA_READ_DIRECTORY, request, Deadline::After(timeout)));
  if (response.directory().has_attributes() && !request.with_inherited()) {
    mount_.cache.Learn(ticket, response, InodeId(request.inode()));
  }
  return response;
}

void MetadataOperations::CacheName(const google::protobuf::RepeatedPtrField<v1::Witness>& also,
                                   InodeId directory, std::string_view name,
                                   std::optional<InodeId> child) {
  for (const v1::Witness& witness : also) {
    if (InodeId(witness.attributes().inode()) != directory) continue;
    const uint64_t version = child ? witness.attributes().version() : 0;
    return mount_.cache.LearnName(directory, version, name, child.value_or(InodeId(0)));
  }
  mount_.cache.LearnName(directory, 0, name, InodeId(0));
}

Result<Entry> MetadataOperations::Lookup(const Identity& who, InodeId parent,
                                         std::string_view name) {
  RETURN_IF_ERROR(CheckName(name));
  Result<v1::EntryResponse> found = FindEntry(who, parent, name);
  // The name and its inode are read one after the other, and may be replaced in between.
  for (int i = 1; i < kMaxLookups && !found && found.error().code() == ErrorCode::kStaleHandle;
       ++i) {
    found = FindEntry(who, parent, name);
  }
  ASSIGN_OR_RETURN(v1::EntryResponse response, std::move(found));
  NoteIfDirectory(response, parent, name);
  return ToCacheableEntry(std::move(response));
}

Result<Entry> MetadataOperations::GetAttributes(InodeId inode) {
  // The kernel requests the attributes before it serves a read(2) from its cached pages.
  bool is_open = false;
  if (const FileStatePtr file = mount_.files.Find(inode)) {
    mount_.kernel.BeforeGetAttributes(*file->pages());
    is_open = true;
  }
  ASSIGN_OR_RETURN(v1::EntryResponse response, FindAttributes(inode));
  Entry entry = ToCacheableEntry(std::move(response));
  entry.may_be_discarded =
      is_open && (!mount_.cache.IsRenewed() || mount_.kernel.HasJustLostAllLeases());
  return entry;
}

std::optional<Entry> MetadataOperations::FindCacheable(InodeId inode) const {
  const FileStatePtr file = mount_.files.Find(inode);
  if (file != nullptr && file->writer().HasHandles()) return std::nullopt;
  return FindLeased(inode);
}

std::optional<Entry> MetadataOperations::FindLeased(InodeId inode) const {
  std::optional<v1::EntryResponse> cached = mount_.cache.Find(inode);
  if (!cached) return std::nullopt;
  const Entry entry = ToCacheableEntry(*std::move(cached));
  return entry.valid > Duration::zero() ? std::optional(entry) : std::nullopt;
}

Status MetadataOperations::CheckAccess(const Identity& who, InodeId inode, uint32_t mask) {
  if (const auto cached = mount_.cache.FindAttributes(inode)) {
    return cairn::CheckAccess(*cached, ToCaller(who), mask);
  }
  v1::CheckAccessRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_inode(inode.value);
  request.set_mask(mask);
  return internal::StatusOf(
      mount_.metadata.Query<v1::CheckAccessResponse>(v1::METADATA_CHECK_ACCESS, request));
}

Result<Entry> MetadataOperations::SetAttributesOf(const Identity& who, InodeId inode,
                                                  const AttributeChanges& change) {
  RETURN_IF_ERROR(CheckNotInSnapshot(inode));
  ASSIGN_OR_RETURN(MetadataClient admitted, mount_.Admit(who));
  const FileStatePtr file = mount_.files.Find(inode);
  // The commit of earlier writes may clear these bits, so it goes first.
  const bool sets_id_bits = change.mode && (*change.mode & (S_ISUID | S_ISGID)) != 0;
  if (file != nullptr && sets_id_bits) RETURN_IF_ERROR(file->writer().Flush());
  if (file != nullptr && mount_.session.allowances().any() && (change.uid || change.gid)) {
    const v1::Attributes now = file->writer().CommittedAttributes();
    const bool stays =
        change.uid.value_or(now.uid()) == now.uid() && change.gid.value_or(now.gid()) == now.gid();
    if (!stays) RETURN_IF_ERROR(FlushIfQuotas(inode));
  }
  const bool sets_access_time = change.access_time || change.access_time_now;
  const bool sets_modify_time = change.modify_time || change.modify_time_now;
  if (sets_access_time) mount_.access_times.Forget(inode, Deadline::After(mount_.options.timeout));

  const bool truncates = file != nullptr && change.size.has_value();
  v1::EntryResponse response;
  const auto send = [&]() -> Status {
    v1::SetAttributesRequest request = ToRequest(who, inode, change);
    request.set_drops_untold(truncates && file->writer().intent_state() == IntentState::kTainted);
    const bool frees = change.size && mount_.MayHaveBlocksPast(inode, *change.size);
    ASSIGN_OR_RETURN(response, admitted.Change<v1::EntryResponse>(v1::METADATA_SET_ATTRIBUTES,
                                                                  std::move(request)));
    if (frees) mount_.near_full.NoteRelease();
    if (change.size == 0) mount_.files.OnEmptied(inode);
    if (const FileStatePtr open = mount_.files.Find(inode)) {
      open->writer().tokens().LearnAfterChange(response.token());
      open->writer().LearnOwnChange(response);
      if (change.size) open->writer().OnTruncated();
      if (change.size == 0) open->writer().OnEmptied();
      if (change.size) open->pages()->AwaitRaisedSize();
    }
    return OkStatus();
  };
  if (truncates) {
    RETURN_IF_ERROR(file->writer().WithWritesPaused(send));
  } else if (file != nullptr && (sets_access_time || sets_modify_time)) {
    // The commit of earlier reads and writes must not replace the time that is set now.
    RETURN_IF_ERROR(file->writer().WithCommitsPaused(sets_modify_time, send));
  } else {
    RETURN_IF_ERROR(send());
  }
  return ToEntry(std::move(response));
}

// ---- Names ----

template <typename Request>
Result<Entry> MetadataOperations::MakeEntry(const Identity& who, v1::Method method,
                                            Request request) {
  ASSIGN_OR_RETURN(MetadataClient admitted, mount_.Admit(who));
  const InodeId parent(ParentOf(request));
  const std::string name = NameOf(request);
  ASSIGN_OR_RETURN(v1::EntryResponse response,
                   admitted.Change<v1::EntryResponse>(method, std::move(request)));
  CacheName(response.also(), parent, name, InodeId(response.attributes().inode()));
  NoteIfDirectory(response, parent, name);
  return ToEntry(std::move(response));
}

Result<Entry> MetadataOperations::MakeNode(const Identity& who, InodeId parent,
                                           std::string_view name, uint32_t mode, uint64_t device) {
  RETURN_IF_ERROR(CheckChange(parent, name));
  v1::MakeNodeRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_parent(parent.value);
  request.set_name(std::string(name));
  request.set_mode(mode);
  request.set_umask(who.umask);
  request.set_device(device);
  return MakeEntry(who, v1::METADATA_MAKE_NODE, std::move(request));
}

Result<Entry> MetadataOperations::MakeDirectory(const Identity& who, InodeId parent,
                                                std::string_view name, uint32_t mode) {
  RETURN_IF_ERROR(CheckChange(parent, name));
  v1::MakeDirectoryRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_parent(parent.value);
  request.set_name(std::string(name));
  request.set_mode(mode);
  request.set_umask(who.umask);
  return MakeEntry(who, v1::METADATA_MAKE_DIRECTORY, std::move(request));
}

Result<Entry> MetadataOperations::MakeSymlink(const Identity& who, InodeId parent,
                                              std::string_view name, std::string_view target) {
  RETURN_IF_ERROR(CheckChange(parent, name));
  v1::MakeSymlinkRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_parent(parent.value);
  request.set_name(std::string(name));
  request.set_target(std::string(target));
  return MakeEntry(who, v1::METADATA_MAKE_SYMLINK, std::move(request));
}

Result<Entry> MetadataOperations::Link(const Identity& who, InodeId inode, InodeId new_parent,
                                       std::string_view new_name) {
  RETURN_IF_ERROR(CheckChange(new_parent, new_name));
  if (IsInSnapshot(inode)) return Fail(ErrorCode::kCrossDevice, "the file is in a snapshot");
  const FileStatePtr file = mount_.files.Find(inode);
  const bool is_first_name = file != nullptr && file->writer().CommittedAttributes().links() == 0;
  if (is_first_name) RETURN_IF_ERROR(FlushIfQuotas(inode));
  if (file != nullptr) file->writer().BeforeNewName();
  v1::LinkRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_inode(inode.value);
  request.set_new_parent(new_parent.value);
  request.set_new_name(std::string(new_name));
  Result<Entry> linked = MakeEntry(who, v1::METADATA_LINK, std::move(request));
  if (is_first_name) file->writer().SetDirectory(InodeId());
  return linked;
}

template <typename Request>
Result<v1::RemovedResponse> MetadataOperations::Remove(MetadataClient& admitted, v1::Method method,
                                                       Request request, InodeId parent,
                                                       std::string_view name) {
  // A file that is open under lease must outlive its name (rule C11). An unknown name may stand for
  // any of them. A known one changes only after a recall, which has its new file reported.
  OpenRegistry& opens = mount_.session.opens();
  opens.BeginRemoval();
  bool answered = true;
  const absl::Cleanup end_removal = [&] { opens.EndRemoval(answered); };
  const std::optional<DelegatedName> known = FindKnownName(parent, name);
  const InodeId victim = known ? known->child : InodeId();
  if (!known || victim != InodeId()) {
    RETURN_IF_ERROR(mount_.session.ReportOpens(victim, Deadline::After(admitted.timeout())));
  }
  const bool closed = mount_.files.CloseIfIdle(victim, /*by_caller=*/true);
  if (closed) request.set_closed(victim.value);
  auto removed = admitted.Change<v1::RemovedResponse>(method, std::move(request));
  answered = removed.has_value() || !IsTransient(removed.error().code());
  if (closed) opens.FinishAlone(victim, answered);
  if (removed && removed->links() == 0) {
    mount_.files.OnUnlinked(InodeId(removed->inode()));
    if (removed->inode() != 0) mount_.near_full.NoteRelease();
  }
  const bool gone = removed.has_value() && removed->links() == 0 && !removed->still_open();
  if (gone) {
    mount_.files.OnRemoved(InodeId(removed->inode()));
    mount_.access_times.OnRemoved(InodeId(removed->inode()));
  }
  // The file may have become idle while the request was under way.
  if (removed.has_value() && removed->still_open()) {
    mount_.files.CloseIfIdle(InodeId(removed->inode()));
  }
  return removed;
}

Status MetadataOperations::Unlink(const Identity& who, InodeId parent, std::string_view name) {
  RETURN_IF_ERROR(CheckChange(parent, name));
  ASSIGN_OR_RETURN(MetadataClient admitted, mount_.Admit(who));
  v1::UnlinkRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_parent(parent.value);
  request.set_name(std::string(name));
  ASSIGN_OR_RETURN(const auto removed,
                   Remove(admitted, v1::METADATA_UNLINK, std::move(request), parent, name));
  CacheName(removed.also(), parent, name, InodeId(0));
  return OkStatus();
}

Status MetadataOperations::RemoveDirectory(const Identity& who, InodeId parent,
                                           std::string_view name) {
  RETURN_IF_ERROR(CheckChange(parent, name));
  RETURN_IF_ERROR(CheckNotListing(who, parent, name));
  ASSIGN_OR_RETURN(MetadataClient admitted, mount_.Admit(who));
  v1::RemoveDirectoryRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_parent(parent.value);
  request.set_name(std::string(name));
  ASSIGN_OR_RETURN(const auto removed, admitted.Change<v1::RemovedResponse>(
                                           v1::METADATA_REMOVE_DIRECTORY, std::move(request)));
  mount_.access_times.OnRemoved(InodeId(removed.inode()));
  CacheName(removed.also(), parent, name, InodeId(0));
  return OkStatus();
}

Status MetadataOperations::FlushBeforeReplacing(const Identity& who, InodeId parent,
                                                std::string_view name, InodeId new_parent,
                                                std::string_view new_name) {
  if (mount_.files.IsSettled()) return OkStatus();
  // The rename request itself reports any other error with the names.
  auto unknown = [](const Result<v1::EntryResponse>& entry) {
    return IsTransient(entry.error().code()) ? entry.error() : OkStatus();
  };
  Result<v1::EntryResponse> replaced = FindEntry(who, new_parent, new_name);
  if (!replaced.has_value()) return unknown(replaced);
  Result<v1::EntryResponse> source = FindEntry(who, parent, name);
  if (!source.has_value()) return unknown(source);
  InodeId inode(source->attributes().inode());
  FileStatePtr file = mount_.files.Find(inode);
  return file == nullptr ? mount_.files.TakeUnreportedError(inode)
                         : file->writer().FlushAndTakeError();
}

Status MetadataOperations::CheckNoChangesLost(const Identity& who, InodeId parent,
                                              std::string_view name) {
  Delegation& delegation = mount_.metadata.delegation();
  HaltedUsers& users = mount_.session.halted_users();
  if (delegation.losses() == 0 && !users.has_untold()) return OkStatus();
  const Result<v1::EntryResponse> source = FindEntry(who, parent, name);
  if (!source) return IsTransient(source.error().code()) ? source.error() : OkStatus();
  const InodeId inode(source->attributes().inode());
  RETURN_IF_ERROR(users.TakeLostChange(who.uid, inode));
  return delegation.CheckLoss(inode, {});
}

Status MetadataOperations::FlushIfQuotas(InodeId inode) {
  const FileStatePtr file = mount_.session.allowances().any() ? mount_.files.Find(inode) : nullptr;
  return file == nullptr ? OkStatus() : file->writer().Flush();
}

// The rename request itself reports any other error with the names.
Result<bool> MetadataOperations::FlushBeforeMoving(const Identity& who,
                                                   const v1::RenameRequest& request) {
  if (!mount_.session.allowances().any()) return false;
  const InodeId parent(request.parent());
  const Result<bool> same =
      FetchHaveSameQuotas(mount_.metadata, parent, InodeId(request.new_parent()),
                          Deadline::After(mount_.options.timeout));
  if (!same && IsTransient(same.error().code())) return Fail(same.error());
  if (same.value_or(false)) return false;
  const Result<v1::EntryResponse> source = FindEntry(who, parent, request.name());
  if (!source) return true;
  // A file that cannot be committed must not hold up this move, and so all others of the mount.
  const Deadline deadline = Deadline::After(kFlushBeforeMoveTime);
  if (!S_ISDIR(source->attributes().mode()) && (request.flags() & RENAME_EXCHANGE) == 0) {
    if (const FileStatePtr file = mount_.files.Find(InodeId(source->attributes().inode())))
      (void)file->writer().AwaitCommittedUntil(file->writer().StartFlush(), deadline).ok();
    return true;
  }
  // Any file may lie below a directory.
  std::vector<std::pair<std::shared_ptr<FileWriter>, uint64_t>> flushes;
  for (const auto& file : mount_.files.Dirty()) flushes.emplace_back(file, file->StartFlush());
  const Deadline if_elsewhere = Deadline::After(kCommitBeforeArrivalTime);
  for (const auto& [file, write] : flushes) {
    const auto ancestry = mount_.session.names().Ancestry(file->id());
    const bool seems_elsewhere =
        (request.flags() & RENAME_EXCHANGE) == 0 && ancestry.back() == kRootInode &&
        std::ranges::count(ancestry, InodeId(source->attributes().inode())) == 0;
    (void)file->AwaitCommittedUntil(write, seems_elsewhere ? if_elsewhere : deadline).ok();
  }
  return true;
}

void MetadataOperations::PrepareArrival(InodeId moved) {
  if (const FileStatePtr file = mount_.files.Find(moved)) return file->writer().BeforeNewName();
  const std::optional<v1::Attributes> attributes = mount_.cache.FindAttributes(moved);
  if (attributes && !S_ISDIR(attributes->mode())) return;
  std::vector<std::pair<std::shared_ptr<FileWriter>, uint64_t>> flushes;
  for (const auto& file : mount_.files.Dirty()) {
    if (!file->HasHandles() &&
        std::ranges::count(mount_.session.names().Ancestry(file->id()), moved) > 0)
      flushes.emplace_back(file, file->StartFlush());
  }
  const Deadline deadline = Deadline::After(kCommitBeforeArrivalTime);
  for (const auto& [file, write] : flushes) (void)file->AwaitCommittedUntil(write, deadline).ok();
}

void MetadataOperations::NoteMoved(const v1::RemovedResponse& moved, InodeId parent,
                                   InodeId new_parent, bool changes_quotas) {
  for (const v1::Witness& witness : moved.also()) {
    const InodeId inode(witness.attributes().inode());
    if (inode == parent || inode == new_parent) continue;
    if (!S_ISDIR(witness.attributes().mode())) {
      if (const FileStatePtr file = mount_.files.Find(inode))
        file->writer().SetDirectory(InodeId());
    } else if (changes_quotas) {
      mount_.session.allowances().ForgetDirectories();
    }
  }
}

Status MetadataOperations::Rename(const Identity& who, InodeId parent, std::string_view name,
                                  InodeId new_parent, std::string_view new_name, uint32_t flags) {
  RETURN_IF_ERROR(CheckName(name));
  RETURN_IF_ERROR(CheckChange(new_parent, new_name));
  RETURN_IF_ERROR(CheckNotInSnapshot(parent));
  RETURN_IF_ERROR(CheckNotListing(who, parent, name));
  RETURN_IF_ERROR(CheckNotListing(who, new_parent, new_name));
  ASSIGN_OR_RETURN(MetadataClient admitted, mount_.Admit(who));
  if ((flags & (RENAME_NOREPLACE | RENAME_EXCHANGE)) == 0) {
    RETURN_IF_ERROR(FlushBeforeReplacing(who, parent, name, new_parent, new_name));
    RETURN_IF_ERROR(CheckNoChangesLost(who, parent, name));
  }
  v1::RenameRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_parent(parent.value);
  request.set_name(std::string(name));
  request.set_new_parent(new_parent.value);
  request.set_new_name(std::string(new_name));
  request.set_flags(flags);
  ASSIGN_OR_RETURN(const bool changes_quotas, FlushBeforeMoving(who, request));
  if (const std::optional<DelegatedName> known = FindKnownName(parent, name))
    PrepareArrival(known->child);
  const auto source = mount_.cache.BeforeChange(parent, name);
  const auto target = mount_.cache.BeforeChange(new_parent, new_name);
  ASSIGN_OR_RETURN(const auto removed,
                   Remove(admitted, v1::METADATA_RENAME, std::move(request), new_parent, new_name));
  if (parent != new_parent) NoteMoved(removed, parent, new_parent, changes_quotas);
  // A name whose new target is uncertain is dropped from the cache and looked up again later.
  const bool certain =
      mount_.cache.IsOnlyChange(source, removed) && mount_.cache.IsOnlyChange(target, removed);
  const std::optional<InodeId> left = (flags & RENAME_EXCHANGE) != 0 ? target.child : InodeId(0);
  CacheName(removed.also(), parent, name, certain ? left : std::nullopt);
  CacheName(removed.also(), new_parent, new_name, certain ? source.child : std::nullopt);
  return OkStatus();
}

Result<std::string> MetadataOperations::ReadSymlink(InodeId inode) {
  v1::ReadSymlinkRequest request;
  request.set_inode(inode.value);
  ASSIGN_OR_RETURN(auto response, mount_.metadata.Query<v1::ReadSymlinkResponse>(
                                      v1::METADATA_READ_SYMLINK, request));
  if (const auto cached = mount_.cache.FindAttributes(inode)) {
    mount_.access_times.NoteRead(inode, TimesOf(*cached));
  }
  return response.target();
}

Result<std::vector<DirectoryItem>> MetadataOperations::ReadDirectory(const Identity& who,
                                                                     InodeId inode, uint64_t cookie,
                                                                     uint32_t limit,
                                                                     bool attributes) {
  v1::ReadDirectoryRequest request;
  request.set_inode(inode.value);
  request.set_cookie(cookie);
  request.set_limit(std::clamp(limit, 1u, kMostEntries));
  request.set_attributes(attributes);
  request.set_by_open_handle(true);
  request.set_wants_tokens(attributes && mount_.session.may_open_under_lease());
  auto listing = FetchListing(who, std::move(request), mount_.metadata.timeout());
  // An export reports a removed directory as stale. Unlike that of a snapshot, it was empty.
  if (!listing && listing.error().code() == ErrorCode::kStaleHandle && !IsInSnapshot(inode)) {
    return std::vector<DirectoryItem>();
  }
  ASSIGN_OR_RETURN(auto response, std::move(listing));
  // A reply without attributes means that the directory was removed.
  if (!response.directory().has_attributes()) {
    RETURN_IF_ERROR(CheckMayVanish(inode));
    return std::vector<DirectoryItem>();
  }
  if (!who.keeps_access_time) {
    mount_.access_times.NoteRead(inode, TimesOf(response.directory().attributes()));
  }
  std::vector<DirectoryItem> items;
  items.reserve(static_cast<size_t>(response.entries_size()));
  for (v1::DirectoryEntry& entry : *response.mutable_entries()) {
    DirectoryItem& item = items.emplace_back();
    item.name = std::move(*entry.mutable_name());
    item.cookie = entry.cookie();
    const bool complete = entry.entry().has_attributes();
    if (complete) {
      const FileWriter::Reconciled shown = Reconcile(*entry.mutable_entry());
      item.attributes = ToStat(entry.entry().attributes(), BlocksOf(shown));
    }
    item.attributes.st_ino = entry.inode();
    if (!complete) item.attributes.st_mode = entry.mode();
  }
  if (response.end() && !items.empty()) items.back().last = true;
  return items;
}

Status MetadataOperations::SyncChanges(InodeId inode, SessionId opened_under) {
  return mount_.metadata.delegation().Sync(inode, opened_under,
                                           Deadline::After(mount_.options.timeout));
}

Result<FileSystemSpace> MetadataOperations::Space(InodeId inode) {
  // The count of inodes needs the queued changes.
  RETURN_IF_ERROR(mount_.metadata.delegation().Flush(Deadline::After(mount_.options.timeout)));
  v1::StatFsRequest request;
  request.set_quotas_of(inode.value);
  ASSIGN_OR_RETURN(auto response,
                   mount_.metadata.Query<v1::StatFsResponse>(v1::METADATA_STATFS, request));
  return ToSpace(response);
}

// ---- Extended attributes ----

std::optional<v1::Attributes> MetadataOperations::AttributesForXattr(InodeId inode,
                                                                     std::string_view name) const {
  std::optional<v1::Attributes> leased = mount_.cache.FindAttributes(inode);
  if (leased || name != kCapabilityName) return leased;
  // The kernel requests the capability before each write, so an open file's last known attributes
  // must suffice. If another mount sets a capability meanwhile, the write removes it.
  const FileStatePtr file = mount_.files.Find(inode);
  if (file == nullptr) return std::nullopt;
  return file->writer().CommittedAttributes();
}

Result<std::string> MetadataOperations::GetXattr(const Identity& who, InodeId inode,
                                                 std::string_view name) {
  if (const auto attributes = AttributesForXattr(inode, name)) {
    RETURN_IF_ERROR(CheckXattr(*attributes, ToCaller(who), name, XattrUse::kRead));
    const std::optional<std::string> value = XattrIn(*attributes, name);
    if (value && !value->empty()) return *value;
    if (value) return Fail(ErrorCode::kNoData, "attribute {} of inode {}", name, inode);
  }
  v1::GetXattrRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_inode(inode.value);
  request.set_name(std::string(name));
  request.set_session(mount_.session.Current().value);
  ASSIGN_OR_RETURN(auto response,
                   mount_.metadata.Query<v1::GetXattrResponse>(v1::METADATA_GET_XATTR, request));
  return std::move(*response.mutable_value());
}

Result<std::vector<std::string>> MetadataOperations::ListXattrs(const Identity& who,
                                                                InodeId inode) {
  const std::optional<v1::Attributes> leased = mount_.cache.FindAttributes(inode);
  if (leased && leased->xattrs() == 0) return AclNamesIn(*leased);
  v1::ListXattrsRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_inode(inode.value);
  request.set_session(mount_.session.Current().value);
  ASSIGN_OR_RETURN(auto response, mount_.metadata.Query<v1::ListXattrsResponse>(
                                      v1::METADATA_LIST_XATTRS, request));
  return std::vector<std::string>(response.names().begin(), response.names().end());
}

// A write removes the capability.
bool MetadataOperations::MustFollowWrites(const v1::SetXattrRequest& request) {
  return !request.remove() && request.name() == kCapabilityName;
}

}  // namespace cairn::client
