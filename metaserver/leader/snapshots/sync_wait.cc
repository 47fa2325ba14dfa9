#include "metaserver/leader/snapshots/sync_wait.h"

#include <memory>
#include <string>
#include <vector>

#include "metaserver/machine/snapshots/past_view.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"
#include "namespace/snapshot_ids.h"

namespace cairn {
namespace {

constexpr size_t kEntriesCheckedPerTask = 2000;
constexpr Duration kUnsyncedGroupPoll = std::chrono::milliseconds(100);

// Confined to the task loop.
class SyncWait : public std::enable_shared_from_this<SyncWait> {
 public:
  SyncWait(const SnapshotParts& parts, const SyncedTree& tree, Deadline deadline,
           std::function<void(const Status&)> done)
      : parts_(parts),
        tree_(tree),
        deadline_(deadline),
        done_(std::move(done)),
        open_{{tree.top, ""}} {}

  void Run() {
    if (const Status leads = parts_.CheckLeadsIn(term_); !leads.ok()) return done_(leads);
    const Eras::SyncCheck check = parts_.eras->MakeSyncCheck(tree_.era, tree_.map_version);
    if (check == nullptr) return done_(OkStatus());
    const std::unique_ptr<ReadView> live = parts_.state.View();
    const PastView view(*live, PastView::Shows::kAlsoUnfinished);
    Status status;
    for (size_t i = 0; i < kEntriesCheckedPerTask && status.ok() && !open_.empty(); ++i) {
      status = CheckNext(view, check);
    }
    const bool waits = status.code() == ErrorCode::kDeadlineExceeded && !deadline_.Passed();
    if (!waits && (!status.ok() || open_.empty())) return done_(status);
    parts_.loop.RunAfter(waits ? kUnsyncedGroupPoll : Duration::zero(),
                         [self = shared_from_this()] { self->Run(); });
  }

 private:
  struct Position {
    InodeId inode;
    std::string next_key;  // In a directory.
  };

  // A file that fails stays next.
  Status CheckNext(const ReadView& view, const Eras::SyncCheck& check) {
    const Position at = open_.back();
    ASSIGN_OR_RETURN(const v1::InodeRecord inode, LoadInode(view, at.inode));
    if (const Status synced = check(inode.file()); !synced.ok()) {
      return Status::Error(synced.code(), "the file with inode {} may have unsynced writes: {}",
                           LiveInodeOf(at.inode), synced.message());
    }
    open_.pop_back();
    if (!IsDirectory(inode)) return OkStatus();
    const size_t place = open_.size();
    const auto add = [&](std::string_view key, const v1::DentryRecord& entry) {
      if (open_.size() - place < kEntriesCheckedPerTask) {
        open_.push_back({InodeId(entry.inode()), ""});
        return true;
      }
      open_.push_back({at.inode, std::string(key)});
      std::swap(open_[place], open_.back());
      return false;
    };
    const std::string prefix = schema::DentryPrefix(at.inode);
    return ScanRows<v1::DentryRecord>(view, prefix, std::max(prefix, at.next_key), add);
  }

  const SnapshotParts& parts_;
  const Term term_ = parts_.LeadingTerm();
  const SyncedTree tree_;
  const Deadline deadline_;
  const std::function<void(const Status&)> done_;
  std::vector<Position> open_;
};

}  // namespace

void AwaitTreeSynced(const SnapshotParts& parts, const SyncedTree& tree, Deadline deadline,
                     std::function<void(const Status&)> done) {
  const auto wait = std::make_shared<SyncWait>(parts, tree, deadline, done);
  parts.eras->Await(Eras::Stage::kFlushed, tree.era, deadline,
                    [&parts, wait, done = std::move(done)](const Status& flushed) {
                      parts.loop.Post([=] { flushed.ok() ? wait->Run() : done(flushed); });
                    });
}

void AfterLossMarks(const SnapshotParts& parts, const std::function<void()>& next) {
  if (parts.LeadingTerm() == Term() || !parts.awaits_loss_marks()) return next();
  parts.loop.RunAfter(kUnsyncedGroupPoll, [&parts, next] { AfterLossMarks(parts, next); });
}

}  // namespace cairn
