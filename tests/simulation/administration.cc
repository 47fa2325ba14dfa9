#include "tests/simulation/administration.h"

#include <string>
#include <vector>

#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/usage/readiness.h"
#include "namespace/quota_id.h"
#include "namespace/rows/rows.h"
#include "tests/support/new_cluster.h"

namespace cairn::simulation {
namespace {

// These keep the state small, and make a short run trim the feed and purge the trash.
constexpr uint64_t kFeedLimitBytes = 6000;
constexpr uint64_t kMaxTrashEntries = 20;

// The quota of the shared directory refuses creations. That of a client's own directory exactly
// fits all its names, so the client sees an error if the usage totals are ever too high.
v1::Command DrawQuota(const ClientFiles& files, Random& random) {
  const bool is_shared = random.Chance(600);
  v1::Command command;
  v1::SetQuotaCommand& set = *command.mutable_set_quota();
  set.set_quota(QuotaId::OfDirectory(is_shared ? files.shared() : files.own()).value);
  set.mutable_change()->set_inodes(is_shared ? 2 + random.Below(3) : 1 + files.name_count());
  set.mutable_change()->set_remove(random.Chance(200));
  return command;
}

// Takes a snapshot, or advances one to its next state.
v1::Command DrawSnapshotStep(const ReadView& view, InodeId directory, Random& random) {
  const std::vector<v1::SnapshotRow> snapshots = FindSnapshots(view, directory).value();
  v1::Command command;
  v1::SnapshotCommand::Step& step = *command.mutable_snapshot()->add_steps();
  step.set_directory(directory.value);
  if (snapshots.empty() || (snapshots.size() == 1 && random.Chance(300))) {
    step.set_kind(v1::SnapshotCommand::TAKE);
    step.mutable_origin()->set_name(std::to_string(random.Below(3)));
    step.mutable_origin()->set_nonce(random.Next());
    return command;
  }
  const v1::SnapshotRow& snapshot = snapshots[random.Below(snapshots.size())];
  step.set_era(snapshot.era());
  if (snapshot.state() == v1::SnapshotRow::REMOVING) {
    step.set_kind(v1::SnapshotCommand::COLLECT);
  } else if (IsShown(snapshot) || random.Chance(100)) {
    step.set_kind(v1::SnapshotCommand::REMOVE);
  } else {
    step.set_kind(v1::SnapshotCommand::FINISH);
  }
  return command;
}

v1::Command RetentionOf(InodeId directory, uint32_t seconds) {
  v1::Command command;
  command.mutable_trash()->mutable_set()->set_directory(directory.value);
  command.mutable_trash()->mutable_set()->set_seconds(seconds);
  return command;
}

v1::Command DrawFeatureUse(const ReadView& view, const ClientFiles& files, Random& random) {
  const InodeId directory = random.Chance(500) ? files.own() : files.shared();
  const uint64_t choice = random.Below(100);
  if (choice < 20) return DrawSnapshotStep(view, kRootInode, random);
  if (choice < 60) return DrawSnapshotStep(view, directory, random);
  if (choice < 80) return DrawQuota(files, random);
  if (choice < 86) return RetentionOf(directory, static_cast<uint32_t>(random.Below(20)));
  v1::Command command;
  if (choice < 98) {
    command.mutable_trash()->mutable_purge()->set_entries(random.Below(3));
  } else {
    command.mutable_keep_books()->set_recount(true);
  }
  return command;
}

}  // namespace

std::optional<v1::Command> DrawAdministration(const ReadView& view, const ClientFiles& files,
                                              bool may_finalize, Random& random) {
  const v1::StateRecord state = LoadState(view).value();
  if (state.cluster_version() < kMaxClusterVersion) {
    return may_finalize ? std::optional(UpgradeTo()) : std::nullopt;
  }
  const v1::TrashBooks& trash = state.books().trash();
  v1::Command command;
  if (state.books().feed_limit() == 0) {
    command.mutable_keep_books()->set_feed_limit(kFeedLimitBytes);
  } else if (!CheckHasSums(state).ok()) {
    command.mutable_keep_books()->set_count_rows(static_cast<uint32_t>(random.Between(1, 40)));
  } else if (trash.root_seconds() == 0) {
    command = RetentionOf(kRootInode, kDefaultTrashSeconds);  // An upgrade leaves the trash off.
  } else if (trash.sums().entries() > kMaxTrashEntries) {
    command.mutable_trash()->mutable_purge()->set_entries(trash.sums().entries() / 2);
  } else {
    command = DrawFeatureUse(view, files, random);
  }
  return command;
}

}  // namespace cairn::simulation
