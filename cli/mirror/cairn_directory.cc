#include "cli/mirror/cairn_directory.h"

#include <fcntl.h>

#include <algorithm>
#include <utility>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "cli/files/change_text.h"
#include "common/hash.h"
#include "common/printable.h"
#include "common/shown_inode.h"

namespace cairn::mirroring {

Result<CairnDirectory> CairnDirectory::Open(const std::string& path) {
  CairnDirectory directory;
  directory.path_ = path;
  ASSIGN_OR_RETURN(directory.mount_, MountCaller::OpenDirectory(path));
  Result<Node> node = copying::OpenRoot(path);
  if (!node) return Fail(PrefixWithPath(path, node.error()));
  directory.node_ = *std::move(node);
  v1::ListMirrorsResponse list;
  RETURN_IF_ERROR(directory.Call(v1::FILES_LIST_MIRRORS, v1::ListMirrorsRequest(), list));
  directory.id_ = {list.cluster_id(), list.inode()};
  return directory;
}

Status CairnDirectory::Call(v1::Method method, const google::protobuf::MessageLite& request,
                            google::protobuf::MessageLite& response, bool changes) const {
  return PrefixWithPath(path_, changes ? mount_.Change(method, request, response)
                                       : mount_.Call(method, request, response));
}

Result<std::vector<v1::MirrorStatus>> CairnDirectory::ListMirrors(bool is_recursive) const {
  std::vector<v1::MirrorStatus> mirrors;
  v1::ListMirrorsRequest request;
  request.set_is_recursive(is_recursive);
  do {
    v1::ListMirrorsResponse page;
    RETURN_IF_ERROR(Call(v1::FILES_LIST_MIRRORS, request, page));
    mirrors.insert(mirrors.end(), page.mirrors().begin(), page.mirrors().end());
    request.set_first_directory(page.next_directory());
  } while (request.first_directory() != 0);
  return mirrors;
}

Result<v1::MirrorStatus> CairnDirectory::FindMirror(const std::string& name) const {
  ASSIGN_OR_RETURN(const auto mirrors, ListMirrors(/*is_recursive=*/false));
  const auto found = std::ranges::find(mirrors, name, &v1::MirrorStatus::name);
  if (found != mirrors.end()) return *found;
  return Fail(ErrorCode::kNotFound, "{} has no mirror named {}: see 'cairn mirror add'",
              QuotedPath(path_), QuotedPath(name));
}

Status CairnDirectory::SetMirror(const std::string& name,
                                 const std::optional<v1::MirrorSettings>& settings) const {
  v1::SetMirrorRequest request;
  request.set_name(Printable(name));
  if (settings) *request.mutable_settings() = *settings;
  v1::SetMirrorResponse response;
  return Call(v1::FILES_SET_MIRROR, request, response, /*changes=*/true);
}

Result<v1::AdvanceMirrorResponse> CairnDirectory::Advance(const std::string& mirror,
                                                          v1::AdvanceMirrorRequest request) const {
  request.set_name(Printable(mirror));
  v1::AdvanceMirrorResponse response;
  RETURN_IF_ERROR(Call(v1::FILES_ADVANCE_MIRROR, request, response));
  return response;
}

Result<v1::SnapshotInfo> CairnDirectory::TakeFor(const std::string& mirror,
                                                 const std::string& suffix) const {
  v1::AdvanceMirrorRequest request;
  request.mutable_take()->set_id(RandomBits() | 1);
  request.mutable_take()->set_suffix(suffix);
  ASSIGN_OR_RETURN(const v1::AdvanceMirrorResponse response, Advance(mirror, std::move(request)));
  return response.snapshot();
}

Status CairnDirectory::Release(const std::string& mirror, uint64_t snapshot_id) const {
  v1::AdvanceMirrorRequest request;
  request.set_release(snapshot_id);
  return internal::StatusOf(Advance(mirror, std::move(request)));
}

Status CairnDirectory::Report(const std::string& mirror, const v1::MirrorReport& report) const {
  v1::AdvanceMirrorRequest request;
  *request.mutable_report() = report;
  return internal::StatusOf(Advance(mirror, std::move(request)));
}

void CairnDirectory::ReportError(const std::string& mirror, const std::string& message) const {
  v1::MirrorReport report;
  report.set_error(Printable(message));
  (void)Report(mirror, report).ok();
}

Result<std::vector<v1::SnapshotInfo>> CairnDirectory::ListSnapshots() const {
  v1::ListSnapshotsResponse list;
  RETURN_IF_ERROR(Call(v1::FILES_LIST_SNAPSHOTS, v1::ListSnapshotsRequest(), list));
  return std::vector<v1::SnapshotInfo>(list.snapshots().begin(), list.snapshots().end());
}

Result<std::optional<v1::SnapshotInfo>> CairnDirectory::FindSnapshot(uint64_t snapshot_id) const {
  if (snapshot_id == 0) return std::nullopt;
  ASSIGN_OR_RETURN(const auto snapshots, ListSnapshots());
  const auto found = std::ranges::find(snapshots, snapshot_id, &v1::SnapshotInfo::id);
  return found == snapshots.end() ? std::nullopt : std::optional(*found);
}

Result<v1::SnapshotInfo> CairnDirectory::CreateSnapshot(const std::string& name) const {
  v1::CreateSnapshotRequest request;
  request.set_name(name);
  request.set_nonce(RandomBits() | 1);
  v1::SnapshotInfo snapshot;
  RETURN_IF_ERROR(Call(v1::FILES_CREATE_SNAPSHOT, request, snapshot, /*changes=*/true));
  return snapshot;
}

Status CairnDirectory::RemoveSnapshot(const std::string& name) const {
  v1::RemoveSnapshotRequest request;
  request.set_name(name);
  v1::RemoveSnapshotResponse response;
  return Call(v1::FILES_REMOVE_SNAPSHOT, request, response, /*changes=*/true);
}

Result<Node> CairnDirectory::OpenSnapshot(const v1::SnapshotInfo& snapshot) const {
  const std::string shown = path_ + "/.snapshots/" + snapshot.name();
  const Result<Node> listing = copying::OpenAt(node_.get(), ".snapshots", O_PATH);
  if (listing && FromShownInode(listing->status.st_ino) < kFirstInodeInSnapshots) {
    return Fail(ErrorCode::kExists, "the existing entry {} hides the snapshots: rename it",
                QuotedPath(path_ + "/.snapshots"));
  }
  if (!listing) return Fail(PrefixWithPath(shown, listing.error()));
  Result<Node> root = copying::OpenAt(listing->get(), snapshot.name(), O_RDONLY | O_DIRECTORY);
  if (!root) return Fail(PrefixWithPath(shown, root.error()));
  return root;
}

Result<Diff> CairnDirectory::FetchDiff(const v1::SnapshotInfo& older,
                                       const v1::SnapshotInfo* newer) const {
  v1::DiffSnapshotsRequest request;
  request.set_is_detailed(true);
  request.set_from(older.name());
  if (newer != nullptr) request.set_to(newer->name());
  Diff diff;
  do {
    v1::DiffSnapshotsResponse page;
    RETURN_IF_ERROR(Call(v1::FILES_DIFF_SNAPSHOTS, request, page));
    for (v1::Difference& each : *page.mutable_differences())
      diff.differences.push_back(std::move(each));
    diff.is_complete = diff.is_complete && page.is_complete();
    request.set_cursor(page.cursor());
  } while (!request.cursor().empty());
  return diff;
}

std::string TimeForName() {
  return absl::FormatTime("%Y-%m-%d_%H%M%E3S", absl::Now(), absl::UTCTimeZone());
}

}  // namespace cairn::mirroring
