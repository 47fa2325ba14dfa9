#include "tests/simulation/feature_rules.h"

#include <memory>
#include <utility>
#include <vector>

#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/rows/trash_rows.h"
#include "metaserver/machine/snapshots/past_view.h"
#include "metaserver/machine/usage/readiness.h"
#include "namespace/rows/state_hash.h"
#include "tests/metaserver/machine/apply/walk.h"

namespace cairn::simulation {
namespace {

constexpr uint64_t kEntriesBetweenChecks = 50;

template <typename Row, typename Visit>
void ForEachRow(const ReadView& view, std::string_view prefix, const Visit& visit) {
  const auto each = [&](std::string_view, const Row& row) {
    visit(row);
    return true;
  };
  CAIRN_CHECK(ScanRows<Row>(view, prefix, prefix, each).ok());
}

}  // namespace

void FeatureRules::Applied(const State& state, std::span<const AppliedCommand> batch) {
  for (const AppliedCommand& done : batch) {
    const auto code = static_cast<ErrorCode>(done.outcome.code());
    if (code == ErrorCode::kCorruption) violations_.Add("consistent rows", ToString(done));
    if (code == ErrorCode::kQuotaExceeded) coverage_.insert("quota refusal");
    if (done.outcome.purged().entries() > 0) coverage_.insert("trash purge");
  }
  if (state.applied().index.value < checked_.value + kEntriesBetweenChecks) return;
  checked_ = state.applied().index;
  const std::unique_ptr<ReadView> view = state.View();
  const v1::StateRecord record = LoadState(*view).value();
  CheckRows(*view, record);
  if (!violations_.first() && CheckHasSums(record).ok()) FollowFeed(*view, record.books());
}

void FeatureRules::Recovered(const State& state, const std::string& event) {
  const std::unique_ptr<ReadView> view = state.View();
  const v1::StateRecord record = LoadState(*view).value();
  const v1::Books& books = record.books();
  if (!books.next_key().empty()) coverage_.insert(event + " during a scan");
  if (books.trash().sums().entries() > 0 && books.quotas().count() > 0 &&
      books.snapshot_count() > 0) {
    coverage_.insert(event + " with all features");
  }
  CheckRows(*view, record);
}

void FeatureRules::CheckRows(const ReadView& view, const v1::StateRecord& record) {
  if (violations_.first() || !record.has_books()) return;
  if (HashOf(view).value() != record.state_hash()) {
    return violations_.Add("M7", "the state hash does not match the rows");
  }
  if (CheckHasSums(record).ok()) {
    std::string fault = testing::BooksWalk::FindFault(view);
    if (!fault.empty()) violations_.Add("M11", std::move(fault));
  }
  CheckTrash(view, record.books().trash());
  ForEachRow<v1::SnapshotRow>(view, schema::kSnapshotPrefix, [&](const v1::SnapshotRow& snapshot) {
    if (IsShown(snapshot)) CheckSnapshot(view, snapshot);
  });
}

void FeatureRules::CheckTrash(const ReadView& view, const v1::TrashBooks& trash) {
  uint64_t entries = 0;
  ForEachRow<v1::TrashedName>(view, "r", [&](const v1::TrashedName& name) {
    for (const v1::TrashEntry& entry : name.entries()) {
      ++entries;
      if (view.Get(TrashQueueKey(entry)).value()) continue;
      violations_.Add("trash", fmt::format("entry {} is not in the purge queue", entry.id()));
    }
  });
  if (entries == trash.sums().entries()) return;
  violations_.Add("trash", fmt::format("{} entries count as {}", entries, trash.sums().entries()));
}

// Files have random sizes, so the totals recorded with the snapshot serve as its checksum.
void FeatureRules::CheckSnapshot(const ReadView& view, const v1::SnapshotRow& snapshot) {
  const PastView past(view);
  uint64_t files = 0;
  uint64_t bytes = 0;
  for (std::vector<InodeId> pending{RootOf(snapshot)}; !pending.empty();) {
    const std::string prefix = schema::DentryPrefix(pending.back());
    pending.pop_back();
    ForEachRow<v1::DentryRecord>(past, prefix, [&](const v1::DentryRecord& entry) {
      const Result<v1::InodeRecord> inode = LoadInode(past, InodeId(entry.inode()));
      if (!inode) return violations_.Add("S1", inode.error().ToString());
      if (IsDirectory(*inode)) return pending.push_back(InodeId(entry.inode()));
      ++files;
      bytes += inode->attributes().size();
    });
  }
  coverage_.insert("snapshot check");
  if (files == snapshot.sums().files() && bytes == snapshot.sums().bytes()) return;
  violations_.Add("S1", fmt::format("a snapshot now has {} files of {} bytes: {}", files, bytes,
                                    snapshot.ShortDebugString()));
}

// Like any reader of the feed, it starts again from a walk if the feed was trimmed past it.
void FeatureRules::FollowFeed(const ReadView& view, const v1::Books& books) {
  testing::PathTree replayed = std::exchange(paths_, testing::BooksWalk::FindPaths(view));
  const uint64_t after = std::exchange(revision_, books.revision());
  if (after < books.feed_floor()) return;
  coverage_.insert("feed replay");
  if (testing::ReplayFeed(view, after, replayed) && replayed == paths_) return;
  violations_.Add("feed", fmt::format("the events after {} do not lead to the tree", after));
}

}  // namespace cairn::simulation
