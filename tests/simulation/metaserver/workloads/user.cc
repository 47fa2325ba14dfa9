#include "tests/simulation/metaserver/workloads/user.h"

#include <algorithm>

#include "cairn/v1/quotas.pb.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/rows/trash_rows.h"
#include "tests/simulation/metaserver/workloads/workload.h"

namespace cairn::testing {
namespace {

void SetLimits(World& world, v1::QuotaSubject::Kind kind, uint64_t id, Room limits) {
  v1::SetQuotaRequest request;
  request.mutable_subject()->set_kind(kind);
  request.mutable_subject()->set_id(id);
  request.mutable_change()->set_bytes(limits.bytes);
  request.mutable_change()->set_inodes(limits.inodes);
  world.Expect(world.Call<v1::SetQuotaResponse>(v1::ADMIN_SET_QUOTA, request).has_value(),
               "a quota cannot be set");
}

}  // namespace

void RunHomes(World& world) {
  Workload workload(world);
  workload.Prepare({Mkdir("home", 0777)});
  SharedQuota quota{kBlockSize * (6 + world.random().Below(60))};
  SetLimits(world, v1::QuotaSubject::DIRECTORY, world.InodeAt("home"), {quota.limit_bytes, 0});
  User first(world, 1001, quota);
  User second(world, 1002, quota);
  workload.Spawn([&] { first.Work(); });
  workload.Spawn([&] { second.Work(); });
  workload.Join();
}

User::User(World& world, uint32_t uid, SharedQuota& quota) : world_(world), quota_(quota) {
  caller_.set_uid(uid);
  caller_.set_gid(uid);
  SetUpHome();
  if (random_.Chance(30)) AddLargeDirectory();
  SetLimits(world_, v1::QuotaSubject::USER, uid, {0, inode_limit_});
  tree_ = ReadTree(world_, home_);
}

void User::SetUpHome() {
  const std::string path = fmt::format("home/{}", caller_.uid());
  bool is_done = Send<v1::TransactResponse>(v1::FILES_TRANSACT, TransactionOf({Mkdir(path)})).ok();
  home_ = world_.InodeAt(path);
  if (random_.Chance(600)) {
    auto request = InHome<v1::SetTrashRequest>();
    request.clear_caller();
    request.set_seconds(static_cast<uint32_t>(random_.Between(2, 10)));
    retention_ = 1s * request.seconds();
    is_done &= world_.Call<v1::SetTrashResponse>(v1::FILES_SET_TRASH, request).has_value();
  }
  if (random_.Chance(250)) {
    auto request = InHome<v1::ScheduleSnapshotsRequest>();
    request.clear_caller();
    request.mutable_schedule()->set_every_seconds(4);
    request.mutable_schedule()->add_keep()->set_count(2);
    request.mutable_schedule()->mutable_keep(0)->set_period_seconds(4);
    is_done &= world_.Call<v1::ScheduleSnapshotsResponse>(v1::FILES_SCHEDULE_SNAPSHOTS, request)
                   .has_value();
  }
  world_.Expect(is_done, "a home cannot be set up");
}

// A job needs several steps to copy it.
void User::AddLargeDirectory() {
  Steps steps{Mkdir("large")};
  for (int i = 0; i < 105; ++i) steps.push_back(Put(fmt::format("large/{}", i)));
  v1::TransactRequest request = TransactionOf(steps);
  request.set_inode(home_);
  world_.Expect(Send<v1::TransactResponse>(v1::FILES_TRANSACT, request).ok(),
                "a transaction fails");
  inode_limit_ += 2 * steps.size();
}

void User::Work() {
  for (; world_.IsFaulty(); world_.Sleep(random_.Between(2ms, 100ms))) {
    Operate();
    CheckTrash();
    if (random_.Chance(200)) CheckSnapshots();
  }
  // Without the snapshots their layers merge, which must change no file.
  while (world_.IsSound() && !snapshots_.empty()) RemoveSnapshot();
  world_.Sleep(random_.Chance(300) ? 20s : 1s);
  ExpectEqual("an idle home", tree_, ReadTree(world_, home_));
  CheckSnapshots();
  CheckTrash();
}

void User::Operate() {
  const uint64_t choice = random_.Below(100);
  const std::string file = Pick(tree_, Kind::kFile);
  if (choice < 8 || file.empty()) {
    if (const std::string created = Create(); !created.empty()) return Write(created);
    return RemoveTree();
  }
  if (choice < 34) return Write(file);
  if (choice < 41) return void(Truncate(file, AnyOffset()));
  if (choice < 47) return MakeDirectory();
  if (choice < 52) return Link();
  if (choice < 58) return Rename();
  if (choice < 68) return RemoveTree();
  if (choice < 75) return RestoreTrash();
  if (choice < 79) return CloneFile();
  if (choice < 85) return CloneTree();
  if (choice < 91) return TakeSnapshot();
  if (choice < 95) return RemoveSnapshot();
  RestoreSnapshot();
}

std::string User::Pick(const FileTree& tree, Kind kind) {
  std::vector<std::string> paths;
  for (const auto& [path, file] : tree) {
    if (kind == Kind::kEntry ? !path.empty() : file.is_directory == (kind == Kind::kDirectory))
      paths.push_back(path);
  }
  return paths.empty() ? "" : paths[random_.Below(paths.size())];
}

std::string User::NewPath() {
  return fmt::format("{}/n{}", Pick(tree_, Kind::kDirectory), ++serial_);
}

void User::ExpectEqual(std::string_view what, const FileTree& expected, const FileTree& actual) {
  const std::string difference = FindDifference(expected, actual);
  if (!difference.empty())
    world_.Expect(false, fmt::format("{} of user {}: {}", what, caller_.uid(), difference));
}

bool User::Conclude(const char* what, const Status& status, const FileTree& expected) {
  world_.Trace([&] { return fmt::format("user {}: {}: {}", caller_.uid(), what, status); });
  FileTree actual = ReadTree(world_, home_);
  const ErrorCode code = status.code();
  if (status.ok()) {
    world_.Count(what);
  } else if (code == ErrorCode::kQuotaExceeded) {
    world_.Count("quota refusals");
  } else if (code != ErrorCode::kUnknownSession && code != ErrorCode::kCancelled) {
    world_.Expect(false, fmt::format("{} fail: {}", what, status));
  }
  const bool has_run =
      status.ok() || (code == ErrorCode::kUnknownSession && !FindDifference(tree_, actual).empty());
  ExpectEqual(what, has_run ? expected : tree_, actual);
  const bool has_grown = !(CountUsage(actual) - CountUsage(tree_)).empty();
  tree_ = std::move(actual);
  if (has_grown) CheckQuotas();
  std::set<uint64_t> seen;
  for (const auto& [path, file] : tree_) {
    if (!seen.insert(file.inode).second) linked_.insert(file.inode);
  }
  return status.ok() && world_.IsSound();
}

void User::CheckQuotas() {
  world_.Expect(CountUsage(tree_).inodes <= inode_limit_, "rule Q1: a user quota is exceeded");
  if (quota_.rollbacks > 0) return;
  uint64_t bytes = CountUsage(ReadTree(world_, world_.InodeAt("home"))).bytes;
  world_.Expect(bytes <= quota_.limit_bytes, "rule Q1: a directory quota is exceeded");
  for (const auto& [session, unspent] : quota_.unspent_bytes)
    bytes += world_.Lives(session) ? unspent : 0;
  world_.Expect(bytes <= quota_.limit_bytes, "rule Q1: usage and allowances exceed a quota");
}

void User::CheckSnapshots() {
  size_t own = 0;
  for (const auto& row :
       RowsOf<v1::SnapshotRow>(*world_.View(), schema::SnapshotPrefix(InodeId(home_)))) {
    if (!IsShown(row)) continue;
    const FileTree actual = ReadTree(world_, RootOf(row).value);
    if (row.origin().maker() == v1::SnapshotOrigin::SCHEDULE) {
      const auto [known, is_new] = scheduled_snapshots_.try_emplace(row.era(), actual);
      if (is_new) world_.Count("scheduled snapshots");
      ExpectEqual("rule S1: a scheduled snapshot", known->second, actual);
    } else {
      ++own;
      ExpectEqual("rule S1: a snapshot", snapshots_[row.origin().name()], actual);
    }
  }
  world_.Expect(own == snapshots_.size(), "an acknowledged snapshot is missing");
}

void User::CheckTrash() {
  std::erase_if(trash_, [&](const Removal& removal) { return world_.Now() >= removal.kept_until; });
  for (const Removal& removal : trash_) {
    const auto name = FindTrashedName(*world_.View(), InodeId(removal.directory), removal.name);
    world_.Expect(!name.entries().empty() && !name.entries().rbegin()->is_purged(),
                  "the trash was purged early");
    for (const auto& [path, file] : removal.tree) {
      if (file.blocks.empty() || linked_.contains(file.inode)) continue;
      const auto kept = FindTrashedInode(*world_.View(), InodeId(file.inode));
      world_.Expect(
          kept && (!kept->has_inode() || ReadBlocks(world_, kept->inode()) == file.blocks),
          "the trash has lost the data of a file");
    }
  }
}

}  // namespace cairn::testing
