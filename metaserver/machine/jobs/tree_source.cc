#include "metaserver/machine/jobs/tree_source.h"

#include <utility>

#include "common/cluster_version.h"
#include "metaserver/machine/jobs/entry_moves.h"
#include "metaserver/machine/jobs/surviving_links.h"
#include "metaserver/machine/jobs/trash_source.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/snapshots/kept_settings.h"
#include "metaserver/machine/snapshots/past_view.h"
#include "metaserver/machine/transactions/lives.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/snapshot_ids.h"

namespace cairn {
namespace {

constexpr size_t kMostSourcePageBytes = 1u << 20;

// It reads an inode and all below it, in a snapshot or live. A place is the number of a directory.
class InodeSource final : public TreeSource {
 public:
  InodeSource(const ReadView& view, InodeId top, v1::TreeJobOrder order, bool keeps_access_times)
      : view_(view), top_(top), order_(std::move(order)), keeps_access_times_(keeps_access_times) {}

  Result<SourceEntry> Top() override {
    RETURN_IF_ERROR(CheckStillThere());
    return Load(top_);
  }

  Result<SourcePage> List(std::string_view place, std::string_view cursor, size_t most) override {
    RETURN_IF_ERROR(CheckStillThere());
    const std::string prefix = schema::DentryPrefix(InodeId(schema::KeyNumber(place)));
    std::vector<std::pair<std::string, v1::DentryRecord>> names;
    const auto add = [&](std::string_view key, v1::DentryRecord name) {
      names.emplace_back(key.substr(prefix.size()), std::move(name));
      return names.size() <= most;
    };
    RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(view_, prefix, prefix + std::string(cursor), add));
    SourcePage page;
    size_t bytes = 0;
    size_t seen = 0;
    for (auto& [key, name] : names) {
      if (seen++ == most || bytes > kMostSourcePageBytes) {
        page.next = std::move(key);
        break;
      }
      ASSIGN_OR_RETURN(SourceEntry entry, Load(InodeId(name.inode())));
      if (IsRegistration(entry.inode) || IsEarlierReplacedTree(entry.inode)) continue;
      entry.name = name.name();
      entry.next = std::move(key);
      entry.next.push_back('\0');
      bytes += BytesOf(entry);
      page.entries.push_back(std::move(entry));
    }
    return page;
  }

 private:
  // A restored ephemeral file would announce a service forever.
  bool IsRegistration(const v1::InodeRecord& inode) const {
    if (!order_.is_in_place() && !order_.relinks()) return false;
    return inode.was_ephemeral() ||
           IsEphemeral(view_, LiveInodeOf(InodeId(inode.attributes().inode())));
  }

  // The live one is set aside with the other entries. A second copy would double the directory with
  // each snapshot and rollback.
  bool IsEarlierReplacedTree(const v1::InodeRecord& past) const {
    if (!order_.is_in_place() || !order_.name().empty() || past.parent() != top_.value ||
        !IsDirectory(past)) {
      return false;
    }
    const auto state = LoadState(view_);
    if (!state || !IsNameOfReplacedTree(past.name(), state->books().last_tree_job())) return false;
    const InodeId id = LiveInodeOf(InodeId(past.attributes().inode()));
    const auto live = LoadDirectory(view_, id);
    return live && live->name() == past.name() &&
           LiesInTree(view_, id, InodeId(order_.directory())).value_or(false);
  }

  // The directories of a removed snapshot would pass for empty ones.
  Status CheckStillThere() {
    if (is_there_) return OkStatus();
    ASSIGN_OR_RETURN(const auto row, view_.Get(schema::InodeKey(top_)));
    is_there_ = row.has_value();
    if (is_there_) return OkStatus();
    return {ErrorCode::kStaleHandle,
            IsInSnapshot(top_) ? "the snapshot was removed" : "the source was removed"};
  }

  // Returns whether the directory still has the same path.
  bool IsInPlace(InodeId past) const {
    for (AncestorWalk at(view_, past); at.id() != top_; at.Up()) {
      const auto then = at.LoadDirectory();
      const auto now = LoadDirectory(view_, LiveInodeOf(at.id()));
      if (!then || !now || then->name() != now->name()) return false;
      if (LiveInodeOf(InodeId(then->parent())).value != now->parent()) return false;
    }
    if (order_.name().empty()) return true;
    const auto target = LoadEntry(view_, InodeId(order_.directory()), order_.name());
    return target && target->inode() == LiveInodeOf(top_).value;
  }

  // A directory that was renamed has its present settings, and a removed one those that were saved.
  Status AddSettings(InodeId past, SourceEntry& entry) const {
    v1::InodeRecord& kept = entry.inode;
    if (LoadDirectory(view_, LiveInodeOf(past))) {
      kept.clear_quota();
      kept.clear_queue();
      ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view_));
      KeepDirectorySettings(view_, LiveInodeOf(past), state.books(), kept);
    }
    if (!kept.has_quota() && !kept.has_queue()) return OkStatus();
    if (order_.is_in_place() && IsInPlace(past)) return OkStatus();  // The live directory stays.
    if (kept.has_quota()) entry.quota = kept.quota();
    if (kept.has_queue()) entry.queue = kept.queue();
    return OkStatus();
  }

  // The hidden snapshot of a clone's source has no access times.
  void AddAccessTime(v1::Attributes& past) const {
    const Result<v1::InodeRecord> live = LoadInode(view_, LiveInodeOf(InodeId(past.inode())));
    if (live) *past.mutable_access_time() = live->attributes().access_time();
  }

  Result<SourceEntry> Load(InodeId inode) const {
    SourceEntry entry;
    ASSIGN_OR_RETURN(entry.inode, LoadInode(view_, inode));
    if (order_.relinks()) entry.survivor = FindSurvivor(view_, entry.inode, order_);
    if (keeps_access_times_) AddAccessTime(*entry.inode.mutable_attributes());
    if (IsDirectory(entry.inode)) entry.place = schema::NumberValue(inode.value);
    if (IsDirectory(entry.inode) && order_.relinks()) RETURN_IF_ERROR(AddSettings(inode, entry));
    if (entry.inode.attributes().xattrs() == 0) return entry;
    ASSIGN_OR_RETURN(entry.xattrs, LoadRows<v1::XattrRecord>(view_, schema::XattrPrefix(inode)));
    return entry;
  }

  const PastView view_;
  const InodeId top_;
  const v1::TreeJobOrder order_;
  const bool keeps_access_times_;
  bool is_there_ = false;
};

}  // namespace

size_t BytesOf(const SourceEntry& entry) {
  size_t bytes = entry.inode.ByteSizeLong();
  for (const v1::XattrRecord& xattr : entry.xattrs) bytes += xattr.ByteSizeLong();
  return bytes;
}

Result<std::unique_ptr<TreeSource>> OpenTreeSource(const v1::TreeJobRecord& job,
                                                   const ReadView& view) {
  if (job.order().has_inode()) {
    ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
    const bool keeps_access_times = state.cluster_version() >= kInPlaceRestoreClusterVersion &&
                                    job.source() != job.order().inode();
    return std::make_unique<InodeSource>(view, InodeId(job.source()), job.order(),
                                         keeps_access_times);
  }
  if (job.order().has_trash()) return OpenTrashSource(job.order(), view);
  return Fail(ErrorCode::kInvalidArgument, "job {} has no source", job.id());
}

}  // namespace cairn
