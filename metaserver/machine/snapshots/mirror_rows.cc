#include "metaserver/machine/snapshots/mirror_rows.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

constexpr size_t kMaxMirrorNameBytes = 64;
constexpr size_t kMaxMirrorsOfDirectory = 16;
// A pass needs two. The third may be left by a request whose reply was lost.
constexpr size_t kMaxSnapshotsOfMirror = 3;

Status SetMirror(const v1::SnapshotCommand::Step& step, const v1::Time& now,
                 MetadataTransaction& txn) {
  const InodeId directory(step.directory());
  const std::string key = schema::MirrorKey(directory, step.origin().mirror());
  RETURN_IF_ERROR(LoadDirectory(txn, directory));
  ASSIGN_OR_RETURN(auto row, LoadRow<v1::MirrorRow>(txn, key));
  if (!row) {
    ASSIGN_OR_RETURN(const std::vector<Mirror> others, FindMirrors(txn, directory));
    if (others.size() >= kMaxMirrorsOfDirectory) {
      return Status::Error(ErrorCode::kTooLarge, "a directory can have at most {} mirrors",
                           kMaxMirrorsOfDirectory);
    }
    *row.emplace().mutable_added_time() = now;
    row->set_uid(step.origin().uid());
    row->set_is_restricted(step.origin().is_restricted());
  }
  *row->mutable_settings() = step.mirror_settings();
  txn.Put(key, *row);
  return OkStatus();
}

Status RecordCompletion(uint64_t id, const ReadView& view, Mirror& mirror) {
  ASSIGN_OR_RETURN(const auto held, FindHeldSnapshots(view, mirror));
  for (const v1::SnapshotRow& snapshot : held) {
    if (snapshot.origin().nonce() != id || !IsShown(snapshot)) continue;
    *mirror.row.mutable_backup_time() = snapshot.time();
    mirror.row.clear_error();
    return OkStatus();
  }
  return {ErrorCode::kNotFound, "the snapshot was removed during the pass"};
}

}  // namespace

Status CheckMirrorName(std::string_view name) {
  const auto is_allowed = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' || c == '_' || c == '-';
  };
  if (!name.empty() && name.size() <= kMaxMirrorNameBytes && std::ranges::all_of(name, is_allowed))
    return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument,
                       "a mirror name consists of 1 to {} letters, digits, '.', '_' and '-'",
                       kMaxMirrorNameBytes);
}

Result<Mirror> LoadMirror(const ReadView& view, InodeId directory, const std::string& name) {
  RETURN_IF_ERROR(CheckMirrorName(name));
  ASSIGN_OR_RETURN(auto row, LoadRow<v1::MirrorRow>(view, schema::MirrorKey(directory, name)));
  if (!row) return Fail(ErrorCode::kNotFound, "the directory has no mirror named {}", name);
  return Mirror{directory, name, *std::move(row)};
}

Result<std::vector<Mirror>> FindMirrors(const ReadView& view, InodeId directory) {
  std::vector<Mirror> mirrors;
  const auto add = [&](std::string_view key, v1::MirrorRow row) {
    const InodeId owner = schema::KeyInode(key);
    key.remove_prefix(schema::MirrorPrefix(owner).size());
    mirrors.push_back({owner, std::string(key), std::move(row)});
  };
  const std::string prefix =
      directory == InodeId() ? std::string(schema::kMirrorPrefix) : schema::MirrorPrefix(directory);
  RETURN_IF_ERROR(VisitRows<v1::MirrorRow>(view, prefix, add));
  return mirrors;
}

Result<std::vector<v1::SnapshotRow>> FindHeldSnapshots(const ReadView& view, const Mirror& mirror) {
  ASSIGN_OR_RETURN(std::vector<v1::SnapshotRow> snapshots, FindSnapshots(view, mirror.directory));
  std::erase_if(snapshots, [&](const v1::SnapshotRow& snapshot) {
    return snapshot.origin().mirror() != mirror.name ||
           snapshot.state() == v1::SnapshotRow::REMOVING;
  });
  return snapshots;
}

Status CheckMirrorMayTake(const ReadView& view, InodeId directory,
                          const v1::SnapshotOrigin& origin) {
  ASSIGN_OR_RETURN(const Mirror mirror, LoadMirror(view, directory, origin.mirror()));
  ASSIGN_OR_RETURN(const auto held, FindHeldSnapshots(view, mirror));
  if (held.size() < kMaxSnapshotsOfMirror) return OkStatus();
  return Status::Error(ErrorCode::kTooLarge, "mirror {} already holds {} snapshots", mirror.name,
                       held.size());
}

Status RunMirrorStep(const v1::SnapshotCommand::Step& step, const v1::Time& now,
                     MetadataTransaction& txn) {
  if (step.has_mirror_settings()) return SetMirror(step, now, txn);
  ASSIGN_OR_RETURN(Mirror mirror,
                   LoadMirror(txn, InodeId(step.directory()), step.origin().mirror()));
  const std::string key = schema::MirrorKey(mirror.directory, mirror.name);
  if (!step.has_mirror_report()) {
    ASSIGN_OR_RETURN(const auto held, FindHeldSnapshots(txn, mirror));
    if (!held.empty()) return {ErrorCode::kBusy, "the mirror has started another pass"};
    txn.Erase(key);
    return OkStatus();
  }
  const v1::MirrorReport& report = step.mirror_report();
  if (report.has_completed()) RETURN_IF_ERROR(RecordCompletion(report.completed(), txn, mirror));
  if (report.has_error()) mirror.row.set_error(report.error());
  if (report.has_differences()) mirror.row.set_differences(report.differences());
  txn.Put(key, mirror.row);
  return OkStatus();
}

}  // namespace cairn
