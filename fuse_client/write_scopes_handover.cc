// The part of WriteScopes that saves and restores the running jobs for a handover (decision 0072).
#include <memory>
#include <utility>

#include "cairn/v1/crash_state.pb.h"
#include "fuse_client/write_scopes.h"
#include "rpc/handover_fields.h"
#include "rpc/record_store.h"

namespace cairn::fuse {
namespace {

void SaveJob(const JobDescription& job, v1::SavedScope::Job& saved) {
  saved.set_id(job.id);
  saved.set_repeats_work(job.repeats_work);
  saved.set_history(job.history);
  saved.set_subject(job.subject.value);
  saved.set_adopts_orphans(job.adopts_orphans);
  if (!job.history_writer) return;
  v1::Caller& writer = *saved.mutable_history_writer();
  writer.set_uid(job.history_writer->uid);
  writer.set_gid(job.history_writer->gid);
  writer.mutable_groups()->Add(job.history_writer->groups.begin(),
                               job.history_writer->groups.end());
  writer.set_is_unprivileged(job.history_writer->is_unprivileged);
}

JobDescription RestoreJob(const v1::SavedScope::Job& saved) {
  JobDescription job{saved.id(), saved.repeats_work(), saved.history(), InodeId(saved.subject()),
                     saved.adopts_orphans()};
  if (!saved.has_history_writer()) return job;
  const v1::Caller& writer = saved.history_writer();
  job.history_writer = Identity{.uid = writer.uid(),
                                .gid = writer.gid(),
                                .groups = {writer.groups().begin(), writer.groups().end()},
                                .is_unprivileged = writer.is_unprivileged()};
  return job;
}

}  // namespace

void EarlierOutputs::Save(v1::SavedEarlierOutputs& saved) const {
  const absl::MutexLock lock(&mu_);
  saved.set_job(own_.job);
  saved.set_files_written(own_.files_written);
  saved.set_forgets_count(forgets_count_);
  for (const auto& [file, use] : outputs_)
    (*saved.mutable_uses())[file.value] = static_cast<uint32_t>(use);
  SaveInodes(only_read_, saved.mutable_only_read());
}

void EarlierOutputs::Restore(const v1::SavedEarlierOutputs& saved) {
  const absl::MutexLock lock(&mu_);
  own_ = {saved.job(), saved.files_written()};
  forgets_count_ = saved.forgets_count();
  outputs_.clear();
  for (const auto& [file, use] : saved.uses()) outputs_[InodeId(file)] = static_cast<Use>(use);
  RestoreInodes(saved.only_read(), only_read_);
}

void WriteScopes::SaveScope(const Scope& scope, bool with_outputs, v1::SavedScope& saved) {
  saved.set_process(scope.process);
  saved.set_group(scope.group);
  saved.set_uid(scope.uid);
  saved.set_last_earlier_loss(scope.start.last_earlier_loss);
  saved.set_includes_all(scope.start.includes_all);
  saved.set_has_trees(scope.start.has_trees);
  for (const auto& [file, output] : scope.files) {
    if (!with_outputs) break;
    v1::SavedScope::Output& each = *saved.add_outputs();
    each.set_inode(file.value);
    each.set_last_write(output.last_write);
    each.set_has_new_bytes(output.has_new_bytes);
    each.set_was_empty(output.was_empty);
    each.set_is_marked(output.is_marked);
    each.set_is_database(output.is_database);
  }
  SaveInodes(scope.trees, saved.mutable_trees());
  SaveInodes(scope.moved_files, saved.mutable_moved_files());
  SaveInodes(scope.moved_recent, saved.mutable_moved_recent());
  saved.set_lost_reads(scope.of_read.count);
  *saved.mutable_lost_read_error() = SaveStatus(scope.of_read.error);
  for (const std::string& path : scope.of_read.paths) saved.add_lost_read_paths(path);
  for (const auto& [file, path] : scope.incomplete_inputs)
    (*saved.mutable_incomplete_inputs())[file.value] = path;
  saved.set_last_good_write(scope.last_good_write);
  saved.set_has_read_lost_bytes(scope.has_read_lost_bytes);
  SaveJob(scope.job, *saved.mutable_job());
  saved.set_is_synced(scope.is_synced);
  saved.set_files_written(scope.files_written);
  scope.earlier->Save(*saved.mutable_earlier());
  saved.set_cgroup(scope.cgroup);
  saved.set_began(SaveTime(scope.began));
  const Lineage& owner = *scope.owner;
  saved.mutable_owner()->mutable_processes()->Add(owner.processes.begin(), owner.processes.end());
  saved.mutable_owner()->mutable_reapers()->Add(owner.reapers.begin(), owner.reapers.end());
  saved.mutable_older_processes()->Add(scope.older_processes.begin(), scope.older_processes.end());
}

WriteScopes::Scope WriteScopes::RestoreScope(const v1::SavedScope& saved) {
  Scope scope{.process = saved.process(),
              .group = saved.group(),
              .uid = saved.uid(),
              .start = {{}, saved.last_earlier_loss(), saved.includes_all(), saved.has_trees()}};
  for (const v1::SavedScope::Output& each : saved.outputs()) {
    scope.files[InodeId(each.inode())] = {each.last_write(), each.has_new_bytes(), each.was_empty(),
                                          each.is_marked(), each.is_database()};
  }
  RestoreInodes(saved.trees(), scope.trees);
  RestoreInodes(saved.moved_files(), scope.moved_files);
  RestoreInodes(saved.moved_recent(), scope.moved_recent);
  scope.of_read = {saved.lost_reads(),
                   RestoreStatus(saved.lost_read_error()),
                   {saved.lost_read_paths().begin(), saved.lost_read_paths().end()}};
  for (const auto& [file, path] : saved.incomplete_inputs())
    scope.incomplete_inputs[InodeId(file)] = path;
  scope.last_good_write = saved.last_good_write();
  scope.has_read_lost_bytes = saved.has_read_lost_bytes();
  scope.job = RestoreJob(saved.job());
  scope.is_synced = saved.is_synced();
  scope.files_written = saved.files_written();
  scope.earlier = std::make_shared<EarlierOutputs>(files_, scope.uid, scope.job);
  scope.earlier->Restore(saved.earlier());
  scope.cgroup = saved.cgroup();
  scope.began = RestoreTime(saved.began());
  Lineage owner;
  owner.processes.assign(saved.owner().processes().begin(), saved.owner().processes().end());
  owner.reapers.assign(saved.owner().reapers().begin(), saved.owner().reapers().end());
  scope.owner = std::make_shared<const Lineage>(std::move(owner));
  scope.older_processes.assign(saved.older_processes().begin(), saved.older_processes().end());
  return scope;
}

// The record does not follow what the job writes, so after a crash the scope includes all files. A
// job that relies on too many other files fails then, or each of its calls would rewrite the list.
void WriteScopes::Record(uint64_t handle, Scope& scope) {
  constexpr int kMaxRecordedFiles = 256;
  if (records_ == nullptr || scope.is_too_large_to_record) return;
  v1::SavedScope saved;
  saved.set_handle(handle);
  SaveScope(scope, /*with_outputs=*/scope.files.size() <= kMaxRecordedFiles, saved);
  saved.set_includes_all(true);
  const int files = saved.trees_size() + saved.moved_files_size() + saved.moved_recent_size() +
                    saved.incomplete_inputs_size() + saved.earlier().uses_size();
  if (files > kMaxRecordedFiles) {
    scope.is_too_large_to_record = true;
    saved.set_lost_reads(1);
    *saved.mutable_lost_read_error() = SaveStatus(
        {ErrorCode::kIoError, "the mount crashed, and cannot check the files that the job used"});
  }
  records_->Put(v1::CrashState::kScopesFieldNumber, handle, saved);
}

void WriteScopes::RecordScopesUsing(const std::vector<std::shared_ptr<EarlierOutputs>>& retries,
                                    InodeId file) {
  if (retries.empty()) return;
  const absl::MutexLock lock(&mu_);
  for (auto& [handle, scope] : scopes_) {
    if (std::ranges::count(retries, scope.earlier) > 0 && scope.earlier->Contains(file))
      Record(handle, scope);
  }
}

void WriteScopes::EraseRecord(uint64_t handle) {
  if (records_ != nullptr) records_->Erase(v1::CrashState::kScopesFieldNumber, handle);
}

void WriteScopes::Save(v1::SavedScopes& saved) {
  const absl::MutexLock lock(&mu_);
  saved.set_writes(writes_);
  for (const auto& [handle, scope] : scopes_) {
    v1::SavedScope& each = *saved.add_scopes();
    each.set_handle(handle);
    SaveScope(scope, /*with_outputs=*/true, each);
  }
  for (const auto& [handle, mappable] : mappable_) {
    v1::SavedScopes::Mappable& each = *saved.add_mappable();
    each.set_handle(handle);
    each.set_thread(mappable.opener.thread);
    each.set_uid(mappable.opener.uid);
    each.set_inode(mappable.file.value);
  }
  for (const auto& [key, text] : histories_) {
    v1::SavedScopes::History& each = *saved.add_histories();
    each.set_uid(key.first);
    each.set_job(key.second);
    each.set_text(text);
  }
}

void WriteScopes::Restore(const v1::SavedScopes& saved) {
  const absl::MutexLock lock(&mu_);
  writes_ = saved.writes();
  for (const v1::SavedScope& each : saved.scopes())
    Record(each.handle(), scopes_[each.handle()] = RestoreScope(each));
  for (const v1::SavedScopes::Mappable& each : saved.mappable()) {
    mappable_[each.handle()] = {{each.thread(), each.uid()}, InodeId(each.inode())};
  }
  for (const v1::SavedScopes::History& each : saved.histories()) {
    histories_[{each.uid(), each.job()}] = each.text();
  }
  OnScopesChanged();
}

}  // namespace cairn::fuse
