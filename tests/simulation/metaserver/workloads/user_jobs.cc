// The snapshots, clones and restores of a user.
#include <algorithm>

#include "metaserver/machine/rows/trash_rows.h"
#include "tests/simulation/metaserver/workloads/user.h"

namespace cairn::testing {

void User::TakeSnapshot() {
  auto request = InHome<v1::CreateSnapshotRequest>();
  request.clear_caller();  // Under a quota only root may take one.
  request.set_name(fmt::format("s{}", ++serial_));
  request.set_nonce(random_.Next());
  const auto taken = world_.Call<v1::SnapshotInfo>(v1::FILES_CREATE_SNAPSHOT, request);
  if (Conclude("snapshots", internal::StatusOf(taken), tree_)) snapshots_[request.name()] = tree_;
}

void User::RemoveSnapshot() {
  if (snapshots_.empty()) return;
  CheckSnapshots();
  const auto snapshot =
      std::next(snapshots_.begin(), static_cast<int>(random_.Below(snapshots_.size())));
  auto request = InHome<v1::RemoveSnapshotRequest>();
  request.clear_caller();
  request.set_name(snapshots_.extract(snapshot).key());
  const Status status = internal::StatusOf(
      world_.Call<v1::RemoveSnapshotResponse>(v1::FILES_REMOVE_SNAPSHOT, request));
  // A retry does not find what its first attempt has removed.
  Conclude("snapshot removals", status.code() == ErrorCode::kNotFound ? OkStatus() : status, tree_);
}

Result<v1::TreeJobInfo> User::AwaitJob(Result<v1::TreeJobInfo> job) {
  if (!job) return job;
  if (!job->has_ended() && random_.Chance(150)) {
    auto cancel = InHome<v1::CancelTreeJobRequest>();
    cancel.set_job(job->id());
    world_.Sleep(random_.Around(100ms));
    if (world_.Call<v1::TreeJobInfo>(v1::FILES_CANCEL_TREE_JOB, cancel))
      world_.Count("cancellations");
  }
  auto list = InHome<v1::ListTreeJobsRequest>();
  list.set_job(job->id());
  while (world_.IsSound() && job->state() != v1::TreeJobRecord::ENDED) {
    world_.Sleep(100ms);
    ASSIGN_OR_RETURN(const auto listed,
                     world_.Call<v1::ListTreeJobsResponse>(v1::FILES_LIST_TREE_JOBS, list));
    if (listed.jobs().empty()) return Fail(ErrorCode::kInternal, "an acknowledged job is missing");
    job = listed.jobs(0);
  }
  if (job->code() != 0) return Fail(Status(static_cast<ErrorCode>(job->code()), job->message()));
  return job;
}

void User::CloneTree() {
  const std::string from = Pick(tree_, random_.Chance(700) ? Kind::kDirectory : Kind::kFile);
  const std::string to = NewPath();
  auto request = InHome<v1::CloneRequest>();
  request.set_source("." + from);
  request.set_target(to.substr(1));
  request.set_nonce(random_.Next());
  const auto job = AwaitJob(world_.Call<v1::TreeJobInfo>(v1::FILES_CLONE, request));
  Conclude("clone jobs", internal::StatusOf(job), With(tree_, to, Cloned(Subtree(tree_, from))));
}

void User::RestoreSnapshot() {
  if (snapshots_.empty()) return;
  const auto& [name, snapshot] = *snapshots_.begin();
  const std::string from = Pick(snapshot, random_.Chance(500) ? Kind::kDirectory : Kind::kEntry);
  const FileTree source = Cloned(Subtree(snapshot, from));
  const bool replaces = !from.empty() && tree_.contains(from);
  const std::string to = replaces ? from : NewPath();
  auto request = InHome<v1::CloneRequest>();
  request.set_source(fmt::format(".snapshots/{}{}", name, from));
  request.set_target(to.substr(1));
  request.set_nonce(random_.Next());
  request.set_is_restore(true);
  if (replaces) return RollBack(request, source);
  const auto job = AwaitJob(world_.Call<v1::TreeJobInfo>(v1::FILES_CLONE, request));
  Conclude("snapshot restores", internal::StatusOf(job), With(tree_, to, source));
}

// Unchanged files regain their external hard links, which the model does not predict.
void User::RollBack(v1::CloneRequest request, const FileTree& source) {
  const std::string path = "/" + request.target();
  request.set_replaces(true);
  ++quota_.rollbacks;
  const auto job = AwaitJob(world_.Call<v1::TreeJobInfo>(v1::FILES_CLONE, request));
  --quota_.rollbacks;
  const FileTree actual = ReadTree(world_, home_);
  if (job) {
    FileTree expected = With(tree_, path, source);
    if (!job->is_kept_in_trash() && !job->kept_name().empty()) {
      const std::string parent = job->keeps_inside() ? path : path.substr(0, path.rfind('/'));
      expected = With(expected, parent + "/" + job->kept_name(), Subtree(tree_, path));
    }
    ExpectEqual("rollbacks", WithoutHardLinks(expected), WithoutHardLinks(actual));
  }
  Conclude("rollbacks", internal::StatusOf(job), actual);
}

void User::RestoreTrash() {
  if (trash_.empty()) return;
  const Removal removal = trash_.back();
  trash_.pop_back();
  const auto parent = std::ranges::find_if(
      tree_, [&](const auto& entry) { return entry.second.inode == removal.directory; });
  // A file with other names may have changed since.
  const auto is_linked = [&](const auto& entry) { return linked_.contains(entry.second.inode); };
  if (parent == tree_.end() || std::ranges::any_of(removal.tree, is_linked)) return;
  const std::string from = parent->first + "/" + removal.name;
  const std::string to = tree_.contains(from) || random_.Chance(300) ? NewPath() : from;
  auto request = InHome<v1::RestoreTrashRequest>();
  request.set_source(from.substr(1));
  request.set_target(to.substr(1));
  request.set_since_ms(removal.began_ms);
  request.set_nonce(random_.Next());
  const auto name = FindTrashedName(*world_.View(), InodeId(removal.directory), removal.name);
  for (const v1::TrashEntry& entry : name.entries()) {
    if (entry.inode() == removal.tree.at("").inode) request.set_id(entry.id());
  }
  const auto job = AwaitJob(world_.Call<v1::TreeJobInfo>(v1::FILES_RESTORE_TRASH, request));
  FileTree restored = Cloned(removal.tree);
  if (world_.Now() >= removal.kept_until) {  // Any part may have expired before the job reached it.
    if (!job) return ExpectEqual("a failed restore", tree_, ReadTree(world_, home_));
    const FileTree actual = ReadTree(world_, home_);
    std::erase_if(restored, [&](const auto& entry) { return !actual.contains(to + entry.first); });
  }
  Conclude("trash restores", internal::StatusOf(job), With(tree_, to, restored));
}

}  // namespace cairn::testing
