#include "metaserver/machine/jobs/hidden_tree.h"

#include <sys/stat.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/printable.h"
#include "metaserver/machine/jobs/directory_settings.h"
#include "metaserver/machine/jobs/endangered_databases.h"
#include "metaserver/machine/jobs/job_target.h"
#include "metaserver/machine/jobs/lost_data_check.h"
#include "metaserver/machine/jobs/restore_usage.h"
#include "metaserver/machine/jobs/step_recall.h"
#include "metaserver/machine/jobs/surviving_links.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/queues/jobs.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "metaserver/machine/rows/tree_job_rows.h"
#include "namespace/operations/drop_link.h"
#include "namespace/operations/parents.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

// An inode counts once more for each so many bytes of its rows.
constexpr size_t kBytesPerCopiedInode = 2048;
constexpr size_t kMostShownPathBytes = 512;

void NoteUnfilled(const v1::InodeRecord& directory, const SourceEntry& source,
                  v1::TreeJobRecord& job, MetadataTransaction& txn) {
  v1::UnfilledDirectory unfilled;
  unfilled.set_inode(directory.attributes().inode());
  unfilled.set_place(source.place);
  txn.Put(schema::UnfilledDirectoryKey(job.id(), job.tail()), unfilled);
  job.set_tail(job.tail() + 1);
}

// It lives for one command.
class TreeGrowth {
 public:
  TreeGrowth(TreeSource& source, const InodeCopier& copier, const v1::Time& now,
             v1::TreeJobRecord& job, MetadataTransaction& txn)
      : source_(source), copier_(copier), now_(now), job_(job), txn_(txn) {}

  Status Run(size_t most) {
    while (work_ < most && !needs_recall_ && job_.head() < job_.tail()) {
      RETURN_IF_ERROR(FillFirst(most));
    }
    return OkStatus();
  }

 private:
  Status FillFirst(size_t most) {
    std::string key = schema::UnfilledDirectoryKey(job_.id(), job_.head());
    ASSIGN_OR_RETURN(auto unfilled, LoadRow<v1::UnfilledDirectory>(txn_, key));
    if (!unfilled) return {ErrorCode::kCorruption, "a directory of the job is missing"};
    const InodeId directory(unfilled->inode());
    ASSIGN_OR_RETURN(SourcePage page,
                     source_.List(unfilled->place(), unfilled->cursor(), most - work_));
    // From the next step on, the leader recalls what a step changes.
    const auto is_unrecalled = [&](const SourceEntry& entry) {
      return !job_.has_live_links() && MayRelink(entry, job_.order(), txn_);
    };
    needs_recall_ = std::ranges::any_of(page.entries, is_unrecalled);
    if (needs_recall_) {
      job_.set_has_live_links(true);
      return OkStatus();
    }
    if (job_.order().is_in_place()) {
      ASSIGN_OR_RETURN(replaced_, FindLiveCounterpart(txn_, job_, directory));
    }
    uint32_t subdirectories = 0;
    for (const SourceEntry& entry : page.entries) {
      if (const Status added = Add(directory, entry); !added.ok()) {
        return Status::Error(added.code(), "{}: {}", PathOf(directory, entry.name),
                             added.message());
      }
      if (IsDirectory(entry.inode)) ++subdirectories;
      work_ += 1 + BytesOf(entry) / kBytesPerCopiedInode;
      if (work_ < most || &entry == &page.entries.back()) continue;
      page.next = entry.next;
      break;
    }
    ++work_;
    if (page.next.empty()) {
      txn_.Erase(std::move(key));
      job_.set_head(job_.head() + 1);
    } else {
      unfilled->set_cursor(std::move(page.next));
      txn_.Put(std::move(key), *unfilled);
    }
    return subdirectories == 0 ? OkStatus() : AddLinks(directory, subdirectories);
  }

  // The directory keeps the times of its source.
  Status AddLinks(InodeId directory, uint32_t count) {
    ASSIGN_OR_RETURN(v1::InodeRecord record, LoadDirectory(txn_, directory));
    record.mutable_attributes()->set_links(record.attributes().links() + count);
    txn_.StoreInode(record);
    EndHiddenChange(now_, txn_);
    return OkStatus();
  }

  Status Add(InodeId directory, const SourceEntry& entry) {
    if (replaced_ != InodeId()) NoteEndangeredDatabase(entry, replaced_, job_, txn_);
    std::string link_key;
    if (!IsDirectory(entry.inode) && entry.inode.attributes().links() > 1) {
      link_key = schema::LinkedCopyKey(job_.id(), InodeId(entry.inode.attributes().inode()));
      ASSIGN_OR_RETURN(const auto known, txn_.Get(link_key));
      if (known && known->size() == sizeof(uint64_t) && !MetaBugIs(MetaBug::kJobSplitsHardLinks)) {
        return AddName(directory, entry.name, InodeId(schema::KeyNumber(*known)));
      }
    }
    if (lost_data_.HasLostData(entry.inode)) {
      if (job_.lost_files() == 0) job_.set_first_lost_file(PathOf(directory, entry.name));
      job_.set_lost_files(job_.lost_files() + 1);
    }
    if (MayRelink(entry, job_.order(), txn_)) {
      if (!link_key.empty()) txn_.PutNumber(std::move(link_key), entry.survivor.value);
      job_.set_done_inodes(job_.done_inodes() + 1);
      return AddName(directory, entry.name, entry.survivor);
    }
    RETURN_IF_ERROR(copier_.CheckRights(entry.inode));
    ASSIGN_OR_RETURN(v1::InodeRecord copy, copier_.Copy(entry, txn_));
    const InodeId id(copy.attributes().inode());
    if (replaced_ != InodeId() && IsDirectory(copy)) KeepPolicies(txn_, replaced_, entry, copy);
    HoldOnlyName(txn_.state(), directory, entry.name, copy);
    FlagIfQueue(entry, txn_.state(), copy);
    txn_.AddInode(copy);
    txn_.AddEntry(directory, entry.name, id, copy.attributes().mode());
    EndHiddenChange(now_, txn_);
    RestoreSettings(entry, id, txn_);
    OrderRestoredJob(copy.attributes(), now_, txn_);
    source_.NoteCopy(entry, id, txn_);
    if (job_.order().is_in_place()) CountAdded(copy, txn_, job_);
    if (IsDirectory(copy)) NoteUnfilled(copy, entry, job_, txn_);
    if (!link_key.empty()) txn_.PutNumber(std::move(link_key), id.value);
    job_.set_done_inodes(job_.done_inodes() + 1);
    return OkStatus();
  }

  Status AddName(InodeId directory, const std::string& name, InodeId inode) {
    ASSIGN_OR_RETURN(v1::InodeRecord copy, LoadInode(txn_, inode));
    AddParent(directory, copy);
    copy.mutable_attributes()->set_links(copy.attributes().links() + 1);
    txn_.StoreInode(copy);
    txn_.AddEntry(directory, name, inode, copy.attributes().mode());
    EndHiddenChange(now_, txn_);
    return OkStatus();
  }

  // Returns the path below the top, or its end if it is long.
  std::string PathOf(InodeId directory, std::string path) const {
    for (AncestorWalk at(txn_, directory); at.id().value != job_.top(); at.Up()) {
      const Result<v1::InodeRecord> record = at.LoadDirectory();
      if (!record || path.size() > kMostShownPathBytes) return Printable(path.insert(0, ".../"));
      path = fmt::format("{}/{}", record->name(), path);
    }
    return Printable(path);
  }

  TreeSource& source_;
  const InodeCopier& copier_;
  const v1::Time& now_;
  v1::TreeJobRecord& job_;
  MetadataTransaction& txn_;
  LostDataCheck lost_data_{txn_};
  InodeId replaced_;  // The live directory whose place the one being filled will take, or 0.
  size_t work_ = 0;
  bool needs_recall_ = false;
};

// A file has chunks of its own if it has become the only user of a layer, and the reaper removes
// those.
Status RemoveHiddenFile(InodeId directory, const v1::DentryRecord& entry, bool may_be_open,
                        const v1::Time& now, MetadataTransaction& txn) {
  const InodeId id(entry.inode());
  ASSIGN_OR_RETURN(v1::InodeRecord file, LoadInode(txn, id));
  txn.RemoveEntry(directory, entry.name(), id);
  if (!may_be_open && IsRegularFile(file) && file.attributes().links() == 1 &&
      TopLayerOf(id, file.file()) == InodeId()) {
    txn.RemoveInode(file);
  } else {
    v1::Command unlink;
    *unlink.mutable_time() = now;
    if (!may_be_open) unlink.set_expected_victim(id.value);
    RemoveParent(directory, entry.name(), file);
    RETURN_IF_ERROR(DropLink(unlink, file, txn));
  }
  EndHiddenChange(now, txn);
  return OkStatus();
}

// The walk goes on in the parent, behind the rows that it has erased there.
Status RemoveEmptiedDirectory(const v1::Time& now, v1::TreeJobRecord& job,
                              MetadataTransaction& txn) {
  const InodeId id(job.emptied_directory());
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, LoadDirectory(txn, id));
  txn.RemoveInode(directory);
  job.set_emptied_directory(directory.parent());
  job.clear_emptied_key();
  if (id.value == job.top()) {
    job.clear_top();
  } else {
    const InodeId parent_id(directory.parent());
    ASSIGN_OR_RETURN(v1::InodeRecord parent, LoadDirectory(txn, parent_id));
    txn.RemoveEntry(parent_id, directory.name(), id);
    parent.mutable_attributes()->set_links(parent.attributes().links() - 1);
    txn.StoreInode(parent);
    job.set_emptied_key(schema::DentryKey(parent_id, directory.name()));
  }
  EndHiddenChange(now, txn);
  return OkStatus();
}

// Removes the files up to the next subdirectory, and then enters that. Returns the work done.
Result<size_t> EmptyHiddenDirectory(size_t most, const v1::Command& command, v1::TreeJobRecord& job,
                                    MetadataTransaction& txn) {
  const v1::Time& now = command.time();
  if (job.emptied_directory() == 0) job.set_emptied_directory(job.top());
  const InodeId directory(job.emptied_directory());
  const std::string prefix = schema::DentryPrefix(directory);
  std::vector<v1::DentryRecord> entries;
  const auto add = [&](std::string_view, v1::DentryRecord entry) {
    return !S_ISDIR(entries.emplace_back(std::move(entry)).mode()) && entries.size() < most;
  };
  RETURN_IF_ERROR(
      ScanRows<v1::DentryRecord>(txn, prefix, std::max(prefix, job.emptied_key()), add));
  if (entries.empty()) RETURN_IF_ERROR(RemoveEmptiedDirectory(now, job, txn));
  for (const v1::DentryRecord& entry : entries) {
    if (S_ISDIR(entry.mode())) {
      job.set_emptied_directory(entry.inode());
      job.clear_emptied_key();
    } else {
      const bool may_be_open = job.has_live_links() && MayBeOpen(command, entry.inode());
      RETURN_IF_ERROR(RemoveHiddenFile(directory, entry, may_be_open, now, txn));
      job.set_emptied_key(schema::DentryKey(directory, entry.name()));
    }
  }
  return std::max<size_t>(entries.size(), 1);
}

// Returns true if no such row is left.
Result<bool> EraseLinkedCopies(size_t most, v1::TreeJobRecord& job, MetadataTransaction& txn) {
  const std::string prefix = schema::LinkedCopyPrefix(job.id());
  std::vector<InodeId> sources;
  const auto add = [&](std::string_view key, std::string_view) {
    sources.emplace_back(schema::KeyNumber(key.substr(prefix.size())));
    return sources.size() < most;
  };
  RETURN_IF_ERROR(
      txn.Scan(prefix, schema::LinkedCopyKey(job.id(), InodeId(job.first_link())), add));
  for (const InodeId source : sources) {
    txn.Erase(schema::LinkedCopyKey(job.id(), source));
    job.set_first_link(source.value);
  }
  return sources.size() < most;
}

}  // namespace

void EndHiddenChange(const v1::Time& now, MetadataTransaction& txn) {
  txn.NoteHidden();
  txn.EndChange(now);
}

Status BeginHiddenTree(const SourceEntry& top, const InodeCopier& copier, const v1::Time& now,
                       v1::TreeJobRecord& job, MetadataTransaction& txn) {
  RETURN_IF_ERROR(copier.CheckRights(top.inode));
  ASSIGN_OR_RETURN(v1::InodeRecord copy, copier.Copy(top, txn));
  const bool is_merge =
      job.order().name().empty() && job.order().has_trash() && job.order().relinks();
  if (!job.order().name().empty()) FlagIfQueue(top, txn.state(), copy);
  v1::InodeRecord stored = copy;
  if (is_merge) {  // Only its entries will appear, so it must not count for its owner's quotas.
    stored.mutable_attributes()->set_uid(0);
    stored.mutable_attributes()->set_gid(0);
  }
  txn.AddInode(stored);
  EndHiddenChange(now, txn);
  job.set_top(copy.attributes().inode());
  if (!job.order().name().empty()) {
    RestoreSettings(top, InodeId(job.top()), txn);
  } else if (is_merge) {
    RETURN_IF_ERROR(MergeSettings(top, InodeId(job.order().directory()), txn));
    RETURN_IF_ERROR(SucceedRemoved(copy, InodeId(job.order().directory()), now, txn));
  }
  if (job.order().is_in_place()) CountAdded(copy, txn, job);
  job.set_done_inodes(1);
  if (!job.order().without_entries()) NoteUnfilled(copy, top, job, txn);
  return OkStatus();
}

Status GrowHiddenTree(TreeSource& source, const InodeCopier& copier, size_t most,
                      const v1::Time& now, v1::TreeJobRecord& job, MetadataTransaction& txn) {
  return TreeGrowth(source, copier, now, job, txn).Run(most);
}

Result<bool> ShrinkHiddenTree(size_t most, const v1::Command& command, v1::TreeJobRecord& job,
                              MetadataTransaction& txn) {
  size_t work = 0;
  while (work < most && job.top() != 0) {
    ASSIGN_OR_RETURN(const size_t done, EmptyHiddenDirectory(most - work, command, job, txn));
    work += done;
  }
  for (; work < most && job.head() < job.tail(); ++work) {
    txn.Erase(schema::UnfilledDirectoryKey(job.id(), job.head()));
    job.set_head(job.head() + 1);
  }
  if (work >= most) return false;
  return EraseLinkedCopies(most - work, job, txn);
}

}  // namespace cairn
