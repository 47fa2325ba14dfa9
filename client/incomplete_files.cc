#include "client/incomplete_files.h"

#include <unistd.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "client/metadata/conversions.h"
#include "client/metadata_operations.h"
#include "common/await.h"
#include "common/cluster_version.h"
#include "common/logging.h"
#include "common/mount_request.h"
#include "common/printable.h"
#include "common/retry.h"
#include "namespace/snapshot_ids.h"

namespace cairn::client {
namespace {

constexpr Duration kBackgroundMarkTimeout = std::chrono::seconds(2);  // An unmount waits for it.
constexpr uint32_t kEntriesPerMarkPage = 1000;

// The usage totals are unavailable during a recount, and in directories that the caller may not
// read.
Status IgnoreUnlistable(const Status& status) {
  const ErrorCode code = status.code();
  return code == ErrorCode::kAccessDenied || code == ErrorCode::kNotSupported ||
                 code == ErrorCode::kStaleHandle || code == ErrorCode::kNotFound
             ? OkStatus()
             : status;
}

}  // namespace

Status IncompleteFiles::Change(MetadataClient& metadata, const Identity& who,
                               v1::SetAttributesRequest request) {
  *request.mutable_caller() = ToCaller(who);
  ASSIGN_OR_RETURN(const auto entry, metadata.Change<v1::EntryResponse>(v1::METADATA_SET_ATTRIBUTES,
                                                                        std::move(request)));
  LearnOwnChange(entry);
  return OkStatus();
}

void IncompleteFiles::LearnOwnChange(const v1::EntryResponse& entry) {
  const InodeId inode(entry.attributes().inode());
  if (const FileStatePtr file = mount_.files.Find(inode)) file->writer().LearnOwnChange(entry);
  mount_.kernel.OnMarkChanged(inode);
}

// A mount that may not speak for root proves that it wrote the file, or speaks for its owner.
Status IncompleteFiles::StoreMark(const LossLog::PendingMark& pending, Deadline deadline) {
  if (mount_.session.cluster_version() < kSharedHostsClusterVersion)
    return {ErrorCode::kNotSupported, "marking files as incomplete requires cluster version 4"};
  if (deadline.Passed()) return {ErrorCode::kDeadlineExceeded, "timed out recording lost writes"};
  MetadataClient metadata = mount_.metadata.WithTimeout(deadline.Left());
  v1::SetAttributesRequest request;
  request.set_inode(pending.file.value);
  v1::LossMark& mark = *request.mutable_mark_incomplete() = pending.mark;
  mark.clear_token();
  auto [directory, name] = mount_.session.names().OnlyPlaceOf(pending.file);
  mark.set_directory(directory.value);
  mark.set_name(std::move(name));
  Status as_root = Change(metadata, {0, 0, {}}, request);
  // An export reaches a file in the trash only with the token.
  if (as_root.code() != ErrorCode::kPermission && as_root.code() != ErrorCode::kAccessDenied &&
      as_root.code() != ErrorCode::kStaleHandle)
    return as_root;
  v1::SetAttributesRequest with_token = request;
  with_token.mutable_mark_incomplete()->set_token(pending.mark.token());
  Status as_writer = Change(metadata, {::geteuid(), ::getegid(), {}}, with_token);
  if (as_writer.ok() || as_writer.code() == ErrorCode::kStaleHandle ||
      MayRetryUnchanged(as_writer.code()))
    return as_writer;
  ASSIGN_OR_RETURN(const auto file,
                   metadata.FetchOpenFile(pending.file, mount_.session.Current(), deadline));
  return Change(metadata, {file.attributes().uid(), ::getegid(), {}}, request);
}

// The leader needs the time that the file was left with, which the mount has not kept.
Status IncompleteFiles::StoreMarkOfCommit(LossLog::PendingMark pending, Deadline deadline) {
  RETURN_IF_ERROR(mount_.session.Ensure(deadline));
  const auto file = mount_.metadata.FetchOpenFile(pending.file, mount_.session.Current(), deadline);
  if (!file && file.error().code() == ErrorCode::kStaleHandle) {
    Status in_trash = StoreMark(pending, deadline);
    if (in_trash.ok() || MayRetryUnchanged(in_trash.code())) return in_trash;
    // Its creation is lost too.
    mount_.session.losses().OnToldToProgram(pending.file);
    return OkStatus();
  }
  RETURN_IF_ERROR(internal::StatusOf(file));
  const v1::Attributes& now = file->attributes();
  const v1::CommitWriteRequest& commit = *pending.commit;
  const bool has_its_time =
      !commit.has_modify_time() || FromTime(now.modify_time()) == FromTime(commit.modify_time());
  if (now.size() >= commit.end() && has_its_time) return OkStatus();
  *pending.mark.mutable_change_time() = now.change_time();
  return StoreMark(pending, deadline);
}

Status IncompleteFiles::StorePendingMark(InodeId file, Deadline deadline) {
  LossLog& losses = mount_.session.losses();
  // Another thread may have stored it since it was listed, and a user may have accepted the file.
  const std::optional<LossLog::PendingMark> pending = losses.FindPendingMark(file);
  if (!pending) return OkStatus();
  Status stored =
      pending->commit ? StoreMarkOfCommit(*pending, deadline) : StoreMark(*pending, deadline);
  if (stored.ok()) stored = mount_.metadata.delegation().Flush(deadline);
  if (MayRetryUnchanged(stored.code()) || stored.code() == ErrorCode::kCancelled) return stored;
  if (!stored.ok())
    LOG_INFO("could not mark file as incomplete inode={} cause=\"{}\"", file, stored);
  losses.OnMarkAnswered(*pending, stored.ok());
  return OkStatus();
}

Status IncompleteFiles::StoreMarks(Deadline deadline, const FileFilter& filter) {
  for (const LossLog::PendingMark& pending : mount_.session.losses().ListPendingMarks()) {
    if (!filter(pending.file)) continue;
    {
      absl::MutexLock lock(&mu_);
      marks_in_flight_.insert(pending.file);
    }
    const Status stored = StorePendingMark(pending.file, deadline);
    absl::MutexLock lock(&mu_);
    marks_in_flight_.erase(marks_in_flight_.find(pending.file));
    RETURN_IF_ERROR(stored);
  }
  return OkStatus();
}

Status IncompleteFiles::AwaitMarksInFlight(InodeId file) {
  absl::MutexLock lock(&mu_);
  const auto have_ended = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return !marks_in_flight_.contains(file);
  };
  if (AwaitUntil(mu_, have_ended, Deadline::After(mount_.options.timeout))) return OkStatus();
  return {ErrorCode::kDeadlineExceeded, "timed out recording lost writes"};
}

Status IncompleteFiles::Mark(const std::vector<InodeId>& files) {
  v1::LossMark mark;
  mark.set_generation(UINT64_MAX);  // No truncation is newer.
  for (const InodeId file : files) {
    Status stored = StoreMark({file, 0, mark}, Deadline::After(mount_.options.timeout));
    if (MayRetryUnchanged(stored.code())) return stored;
  }
  return mount_.metadata.delegation().Flush(Deadline::After(mount_.options.timeout));
}

Status IncompleteFiles::MarkRemoved(FileWriter& file, Deadline deadline) {
  v1::LossMark mark;
  mark.set_generation(UINT64_MAX);
  mark.set_token(file.tokens().For(TokenUse::kWrite));
  const Status stored = StoreMark({file.id(), 0, mark}, deadline);
  return MayRetryUnchanged(stored.code()) ? stored : OkStatus();
}

void IncompleteFiles::StoreMarksSoon() {
  if (is_storing_ || mount_.session.losses().ListPendingMarks().empty()) return;
  is_storing_ = true;
  pool_.Submit([this] {
    (void)StoreMarks(Deadline::After(kBackgroundMarkTimeout)).ok();
    is_storing_ = false;
  });
}

void IncompleteFiles::StoreHistorySoon(const Identity& who, InodeId lock,
                                       const std::string& history) {
  v1::SetXattrRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_inode(lock.value);
  request.set_name(kHistoryAttribute);
  request.set_value(history);
  if (mount_.options.read_only) return;
  ++pending_histories_;
  pool_.Submit([this, request] { StoreHistory(request); });
}

void IncompleteFiles::StoreHistory(const v1::SetXattrRequest& request) {
  const auto entry = mount_.metadata.WithTimeout(kBackgroundMarkTimeout)
                         .Change<v1::EntryResponse>(v1::METADATA_SET_XATTR, request);
  if (!entry && MayRetryUnchanged(entry.error().code()))
    return pool_.RunAfter(kBackgroundMarkTimeout / 10, [this, request] { StoreHistory(request); });
  if (entry) LearnOwnChange(*entry);
  --pending_histories_;
}

Result<bool> IncompleteFiles::IsIncomplete(InodeId file) {
  const Result<Entry> entry = files_.GetAttributes(file);
  RETURN_IF_ERROR(IgnoreUnlistable(internal::StatusOf(entry)));
  return entry && entry->is_incomplete && entry->attributes.st_nlink > 0;
}

// With a `first` of 0, a request of root would recall the delegations of all mounts.
Result<v1::GetUsageResponse> IncompleteFiles::FetchUsage(const Identity& who, InodeId directory,
                                                         v1::GetUsageRequest::Parts parts,
                                                         uint64_t first) {
  v1::GetUsageRequest request;
  *request.mutable_caller() = ToCaller(who);
  request.set_inode(directory.value);
  request.set_parts(parts);
  request.set_first(first);
  request.set_finds_linked_incomplete(parts == v1::GetUsageRequest::NONE);
  return mount_.metadata.Query<v1::GetUsageResponse>(v1::FILES_GET_USAGE, request);
}

Status IncompleteFiles::SearchEntries(const Found& directory, uint64_t expected, Search& search) {
  for (uint64_t cookie = 0; expected > 0;) {
    ASSIGN_OR_RETURN(
        const std::vector<DirectoryItem> items,
        files_.ReadDirectory(search.who, directory.inode, cookie, kEntriesPerMarkPage, true));
    for (const DirectoryItem& item : items) {
      if (expected == 0 || search.files.size() == LossLog::kMaxPaths) return OkStatus();
      const InodeId inode(item.attributes.st_ino);
      if (IsInSnapshot(directory.inode) && S_ISDIR(item.attributes.st_mode) && item.name != "." &&
          item.name != "..")
        search.directories.push_back({inode, directory.path + item.name + "/"});
      if (!S_ISREG(item.attributes.st_mode)) continue;
      ASSIGN_OR_RETURN(const bool is_incomplete, IsIncomplete(inode));
      if (is_incomplete) search.files.push_back({inode, directory.path + item.name});
      // A file with several links may count in another directory.
      if (is_incomplete && item.attributes.st_nlink == 1) --expected;
    }
    if (items.empty() || items.back().last) break;
    cookie = items.back().cookie;
  }
  return OkStatus();
}

Status IncompleteFiles::SearchDirectory(const Found& directory, Search& search) {
  if (IsInSnapshot(directory.inode)) return SearchEntries(directory, UINT64_MAX, search);
  uint64_t total = 0;
  uint64_t deeper = 0;
  for (uint64_t first = 1; first != 0;) {
    ASSIGN_OR_RETURN(
        const v1::GetUsageResponse usage,
        FetchUsage(search.who, directory.inode, v1::GetUsageRequest::SUBDIRECTORIES, first));
    for (const v1::GetUsageResponse::Part& part : usage.parts()) {
      if (part.sums().incomplete_files() == 0) continue;
      deeper += part.sums().incomplete_files();
      search.directories.push_back({InodeId(part.id()), directory.path + part.name() + "/"});
    }
    total = usage.total().incomplete_files();
    first = usage.next();
  }
  return SearchEntries(directory, total - std::min(total, deeper), search);
}

Status IncompleteFiles::Run(InodeId top, Search& search) {
  if (mount_.session.cluster_version() < kSharedHostsClusterVersion) return OkStatus();
  ASSIGN_OR_RETURN(const Entry entry, files_.GetAttributes(top));
  if (entry.is_incomplete) search.files.push_back({top, ""});
  if (!S_ISDIR(entry.attributes.st_mode)) return OkStatus();
  auto usage = FetchUsage(search.who, top, v1::GetUsageRequest::NONE);
  // Whoever may not list a directory can still publish it. They get the count, but no names.
  for (const uid_t user : {entry.attributes.st_uid, uid_t{0}}) {
    if (usage || usage.error().code() != ErrorCode::kAccessDenied) break;
    auto counted = FetchUsage({user, entry.attributes.st_gid, {}}, top, v1::GetUsageRequest::NONE);
    if (counted || MayRetryUnchanged(counted.error().code())) usage = std::move(counted);
  }
  RETURN_IF_ERROR(IgnoreUnlistable(internal::StatusOf(usage)));
  search.count = usage ? usage->total().incomplete_files() : 0;
  if (search.count > 0) search.directories.push_back({top, ""});
  if (IsInSnapshot(top)) search.count = 0;  // That is the total of the whole snapshot.
  while (!search.directories.empty() && search.files.size() < LossLog::kMaxPaths) {
    const Found directory = std::move(search.directories.back());
    search.directories.pop_back();
    RETURN_IF_ERROR(IgnoreUnlistable(SearchDirectory(directory, search)));
  }
  const auto add = [&](InodeId file) {
    search.files.push_back({file, fmt::format("<inode {}>", file)});
  };
  if (usage) {
    for (const uint64_t file : usage->linked_incomplete()) add(InodeId(file));
    return OkStatus();
  }
  for (const InodeId file : mount_.session.losses().ListFiles()) {
    if (std::ranges::count(mount_.session.names().Ancestry(file), top) == 0) continue;
    ASSIGN_OR_RETURN(const bool is_incomplete, IsIncomplete(file));
    if (is_incomplete) add(file);
    if (search.files.size() == LossLog::kMaxPaths) break;
  }
  return OkStatus();
}

Result<LostFiles> IncompleteFiles::FindAtOrBelow(const Identity& who, InodeId top) {
  Search search{who};
  RETURN_IF_ERROR(Run(top, search));
  std::string names;
  for (const Found& file : search.files) {
    if (!file.path.empty() && names.size() < size_t{2} * kMaxNameBytes)
      names += (names.empty() ? ", such as " : ", ") + Printable(file.path, kMaxNameBytes);
  }
  LostFiles lost;
  lost.count = std::max<uint64_t>(search.count, search.files.size());
  if (lost.count == 0) return lost;
  lost.error =
      Status::Error(ErrorCode::kIoError, "incomplete files remain{}. {}", names, kIncompleteAdvice);
  return lost;
}

Status IncompleteFiles::Accept(const Identity& who, InodeId file) {
  RETURN_IF_ERROR(CheckNotInSnapshot(file));
  RETURN_IF_ERROR(AwaitMarksInFlight(file));  // A late one would undo the acceptance.
  ASSIGN_OR_RETURN(MetadataClient admitted, mount_.Admit(who));
  v1::SetAttributesRequest request;
  request.set_inode(file.value);
  request.set_accept_incomplete(true);
  ASSIGN_OR_RETURN(const bool is_incomplete, IsIncomplete(file));
  if (!is_incomplete) return {ErrorCode::kNoData, "the file is not incomplete"};
  RETURN_IF_ERROR(Change(admitted, who, request));
  (void)mount_.files.TakeUnreportedError(file).ok();
  mount_.session.losses().OnToldToProgram(file);
  return mount_.metadata.delegation().Flush(Deadline::After(mount_.options.timeout));
}

}  // namespace cairn::client
