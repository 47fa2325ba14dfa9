#include "tests/simulation/metaserver/final_checks.h"

#include <algorithm>

#include "cairn/v1/snapshots.pb.h"
#include "cairn/v1/trash.pb.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/reports/health/task_health.h"
#include "namespace/rows/state_hash.h"
#include "tests/metaserver/machine/apply/walk.h"
#include "tests/support/transaction_words.h"

namespace cairn::testing {
namespace {

constexpr Duration kLongestDrain = 3min;

// Failures are left to the next round.
template <typename Request>
void TryOnce(World& world, v1::Method method, const Request& request) {
  (void)world.Exchange(method, request.SerializeAsString(), Delivery::kConnected).has_value();
}

void RemoveSnapshots(World& world) {
  for (const std::string& home : world.NamesIn("home")) {
    v1::ScheduleSnapshotsRequest request;
    request.set_inode(world.InodeAt("home/" + home));
    TryOnce(world, v1::FILES_SCHEDULE_SNAPSHOTS, request);
  }
  for (const auto& row : RowsOf<v1::SnapshotRow>(*world.View(), schema::kSnapshotPrefix)) {
    v1::RemoveSnapshotRequest request;
    request.set_inode(row.directory());
    request.set_name(row.origin().name());
    if (IsShown(row)) TryOnce(world, v1::FILES_REMOVE_SNAPSHOT, request);
  }
}

void RemoveFiles(World& world) {
  const PathTree paths = BooksWalk::FindPaths(*world.View());
  Steps steps;
  for (auto entry = paths.rbegin(); entry != paths.rend(); ++entry) {
    steps.push_back(Remove(entry->first.substr(1)));
    if (steps.size() < 100 && std::next(entry) != paths.rend()) continue;
    TryOnce(world, v1::FILES_TRANSACT, TransactionOf(std::exchange(steps, {})));
  }
}

void EmptyTheTrash(World& world) {
  v1::EmptyTrashRequest request;
  request.set_inode(kRootInode.value);
  while (world.IsSound() && LoadState(*world.View())->books().trash().sums().entries() > 0) {
    const auto page = world.Call<v1::EmptyTrashResponse>(v1::FILES_EMPTY_TRASH, request);
    if (!page || (page->entries() == 0 && page->cursor().empty())) return;
    request.set_cursor(page->cursor());
  }
}

// Returns the letters of the kinds of rows that an empty cluster should not have.
std::string FindLeftRows(const ReadView& view) {
  using namespace schema;
  constexpr std::array kLasting{kStatePrefix, kPoolPrefix,   kGroupPrefix,      kServerPrefix,
                                kDiskPrefix,  kRepairPrefix, kEventPrefix,      kTokenKeysPrefix,
                                kFencePrefix, kFeedPrefix,   kTreeJobSlotPrefix};
  const std::array of_root{InodeKey(kRootInode), TreeSumsKey(InodeId(), kRootInode),
                           OwnerSumsKey(UserOwner(0)), OwnerSumsKey(GroupOwner(0))};
  std::string left;
  const auto add = [&](std::string_view key, std::string_view) {
    const bool stays =
        std::ranges::count(kLasting, key.substr(0, 1)) > 0 ||
        std::ranges::count(of_root, key) > 0 ||
        (key.starts_with(kQuotaPrefix) && QuotaId{KeyNumber(key.substr(1))}.is_of_owners());
    if (!stays && !left.ends_with(key[0])) left += key[0];
    return true;
  };
  CAIRN_CHECK(view.Scan("", "", add).ok());
  return left;
}

std::string FindUnfinished(World& world) {
  const std::string left = FindLeftRows(*world.View());
  if (!left.empty()) return "rows are left: " + left;
  if (world.chunkserver().disks.CountChunks() > 0) return "chunks are left";
  const v1::Books books = LoadState(*world.View())->books();
  if (books.trash().sums().ByteSizeLong() + books.trash().awaited() + books.snapshot_count() +
          books.tree_job_count() >
      0) {
    return "totals are left: " + books.ShortDebugString();
  }
  for (Host& host : world.hosts()) {
    const HostProcess* process = host.process();
    if (process == nullptr ||
        LoadState(*process->state->View())->applied_index() < world.commit_times().size()) {
      return "a member does not catch up";
    }
    for (const TaskStatus& task : process->tasks.Describe()) {
      if (task.last_progress || task.failing_since || task.backlog > 0)
        return "task " + task.name + " does not finish";
    }
  }
  return "";
}

}  // namespace

void CheckTotals(World& world) {
  if (!world.IsSound()) return;
  const auto view = world.View();
  world.Expect(HashOf(*view).value() == LoadState(*view)->state_hash(),
               "rule M7: the state hash does not match the rows");
  // A walk from the root does not find the unfinished tree of a job.
  if (LoadState(*view)->books().tree_job_count() > 0) return;
  const std::string fault = BooksWalk::FindFault(*view);
  world.Expect(fault.empty(), "rule M11: " + fault);
  world.Count("recounts");
}

void RemoveAllAndCheck(World& world) {
  CheckTotals(world);
  for (const BootTime end = world.Now() + kLongestDrain; world.IsSound();
       world.Sleep(world.random().Around(1s))) {
    const std::string unfinished = FindUnfinished(world);
    if (unfinished.empty()) break;
    RemoveSnapshots(world);
    RemoveFiles(world);
    EmptyTheTrash(world);
    world.Expect(world.Now() < end, unfinished);
  }
  CheckTotals(world);
  for (Host& host : world.hosts()) {
    if (!world.IsSound()) return;
    world.Expect(
        HashOf(*host.process()->state->View()).value() == LoadState(*world.View())->state_hash(),
        "rule M7: the metaservers have different rows");
    const std::vector<TaskStatus> tasks = host.process()->tasks.Describe();
    world.Expect(DiagnoseTasks(tasks, world.Now()).empty(), "health reports a stuck task");
    for (const TaskStatus& task : tasks) world.Count("task " + task.name, task.last_end ? 1 : 0);
  }
}

}  // namespace cairn::testing
