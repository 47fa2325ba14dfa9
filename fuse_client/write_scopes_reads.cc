// The part of WriteScopes that follows what a job looks at and reads (decision 0062).
#include <algorithm>
#include <set>
#include <utility>

#include "common/retry.h"
#include "fuse_client/write_scopes.h"

namespace cairn::fuse {

std::vector<uint64_t> WriteScopes::FindScopesOf(Actor actor) {
  const std::shared_ptr<const Lineage> lineage = lineages_.Find(actor.thread);
  std::vector<uint64_t> handles;
  const absl::MutexLock lock(&mu_);
  for (const auto& [handle, scope] : scopes_) {
    if (!scope.is_synced && scope.Includes(*lineage, actor.uid)) handles.push_back(handle);
  }
  return handles;
}

// A queue's job answers for its own inputs. Otherwise one bad job would taint all later ones of a
// worker that runs under a lock. The threads of one process cannot be told apart.
std::vector<uint64_t> WriteScopes::FindScopesOfReader(Actor reader) {
  const std::vector<uint64_t> all = FindScopesOf(reader);
  std::vector<uint64_t> innermost;
  const absl::MutexLock lock(&mu_);
  for (const uint64_t handle : all) {
    const auto outer = scopes_.find(handle);
    const auto is_job_inside = [&](uint64_t other) ABSL_SHARED_LOCKS_REQUIRED(mu_) {
      const auto inner = scopes_.find(other);
      return inner != scopes_.end() && outer->second.EnclosesJob(inner->second);
    };
    if (outer != scopes_.end() && std::ranges::none_of(all, is_job_inside))
      innermost.push_back(handle);
  }
  return innermost;
}

// Only the id of a queue's job is the inode of its subject. That of a Python block has the top bit.
bool WriteScopes::Scope::IsQueueJob() const {
  return process != 0 && job.id != 0 && job.id == job.subject.value && job.id >> 63 == 0;
}

bool WriteScopes::Scope::EnclosesJob(const Scope& other) const {
  if (!other.IsQueueJob() || other.began <= began) return false;
  if (process == other.process) return !IsQueueJob();
  return std::ranges::count(other.owner->processes, process) > 0;
}

std::vector<std::shared_ptr<EarlierOutputs>> WriteScopes::FindRetriesOf(Actor actor,
                                                                        bool or_first) {
  if (!(or_first ? has_scopes_ : has_retries_)) return {};
  const std::shared_ptr<const Lineage> lineage = lineages_.Find(actor.thread);
  std::vector<std::shared_ptr<EarlierOutputs>> retries;
  const absl::MutexLock lock(&mu_);
  for (const auto& [handle, scope] : scopes_) {
    if (scope.Includes(*lineage, actor.uid) && (or_first || !scope.earlier->empty()))
      retries.push_back(scope.earlier);
  }
  return retries;
}

void WriteScopes::OnLookedUp(Actor caller, const Entry& entry) {
  if (!S_ISREG(entry.attributes.st_mode)) return;
  const auto retries = FindRetriesOf(caller, entry.is_incomplete);
  for (const auto& retry : retries) retry->OnLookedUp(entry);
  RecordScopesUsing(retries, InodeId(entry.attributes.st_ino));
  if (!entry.is_incomplete) return;
  const absl::MutexLock lock(&mu_);
  OnScopesChanged();
}

void WriteScopes::OnListed(Actor caller, InodeId file) {
  const auto retries = FindRetriesOf(caller);
  for (const auto& retry : retries) retry->OnListed(file);
  RecordScopesUsing(retries, file);
}

void WriteScopes::OnRead(Actor reader, InodeId file, const MountedFileSystem::FileRange& range,
                         bool is_copy) {
  if (!has_scopes_) return;
  std::map<uint64_t, uint64_t> last_earlier_losses;  // Of the scopes that have the file.
  {
    const absl::MutexLock lock(&mu_);
    for (const auto& [handle, scope] : scopes_) {
      if (scope.files.contains(file) || scope.earlier->Contains(file))
        last_earlier_losses[handle] = scope.start.last_earlier_loss;
    }
  }
  if (last_earlier_losses.empty()) return;
  const std::vector<uint64_t> own = FindScopesOfReader(reader);
  for (const auto& [handle, last_earlier_loss] : last_earlier_losses) {
    const Result<LostFiles> lost = files_.CheckReadBack(range, is_copy, last_earlier_loss);
    // Another reader may remove the file next. Its check has put any loss into the log.
    if (std::ranges::count(own, handle) > 0) OnLossUsed(handle, lost, /*was_read=*/true);
  }
}

void WriteScopes::OnCloned(Actor caller, absl::FunctionRef<Result<LostFiles>()> check) {
  if (!has_scopes_) return;
  for (const uint64_t handle : FindScopesOfReader(caller))
    OnLossUsed(handle, check(), /*was_read=*/false);
}

Status WriteScopes::BeforeSnapshot(Actor caller, Duration timeout) {
  if (!has_scopes_) return OkStatus();
  for (const uint64_t handle : FindScopesOf(caller)) {
    const std::optional<WrittenFiles> written = Collect(handle);
    if (!written) continue;
    ASSIGN_OR_RETURN(const LostFiles lost, files_.SyncWritten(*written, timeout));
    OnLossUsed(handle, lost, /*was_read=*/false);
  }
  return OkStatus();
}

Status WriteScopes::CheckInputsOf(Actor caller) {
  if (!has_scopes_) return OkStatus();
  for (const uint64_t handle : FindScopesOf(caller)) {
    const absl::MutexLock lock(&mu_);
    const auto scope = scopes_.find(handle);
    if (scope != scopes_.end() && scope->second.has_read_lost_bytes)
      return {ErrorCode::kIoError,
              "nothing was stored, because this job has read an incomplete file"};
  }
  return OkStatus();
}

void WriteScopes::OnLossUsed(uint64_t handle, const Result<LostFiles>& lost, bool was_read) {
  if (lost ? lost->count == 0 : lost.error().code() == ErrorCode::kCancelled) return;
  const absl::MutexLock lock(&mu_);
  const auto scope = scopes_.find(handle);
  if (scope == scopes_.end()) return;
  scope->second.of_read = lost ? *lost : LostFiles{1, lost.error(), {}};
  if (lost && was_read) {  // Otherwise the job fails, but its other files need no mark.
    scope->second.has_read_lost_bytes = true;
    scope->second.last_good_write = std::min<uint64_t>(scope->second.last_good_write, writes_);
  }
  Record(handle, scope->second);
}

void WriteScopes::OnOpenedInput(Actor reader, const MountedFileSystem::Opened& opened) {
  if (!has_scopes_) return;
  const InodeId file(opened.entry.attributes.st_ino);
  OnRead(reader, file, {opened.file, 0, 0});
  if (opened.entry.is_incomplete)
    OnIncompleteInput(reader, file, Now(opened.entry),
                      /*was_read=*/opened.entry.attributes.st_size == 0);
}

bool WriteScopes::IsOfLock(uint64_t handle) {
  const absl::MutexLock lock(&mu_);
  const auto scope = scopes_.find(handle);
  return scope != scopes_.end() && scope->second.job.id != scope->second.job.subject.value;
}

// The job may have inherited the descriptor. That of its lock is no input.
void WriteScopes::OnClosedInput(uint64_t handle, Actor reader, InodeId file, Moment opened,
                                bool was_read) {
  if (!has_scopes_) return;
  if (!opened.is_incomplete && !files_.HasLostPowerSince(opened.checked_power_losses)) return;
  if (!was_read && IsOfLock(handle)) return;
  if (FindScopesOf(reader).empty()) return;
  // Without an answer, the end of the job decides.
  const Status checked = files_.AwaitPowerLossChecks();
  const Result<Entry> entry = checked.ok() ? files_.GetAttributes(file) : Fail(checked);
  if (!entry) OnIncompleteInput(reader, file, {.writes = UINT64_MAX}, /*was_read=*/false);
  if (entry && entry->is_incomplete) OnIncompleteInput(reader, file, opened, was_read);
}

// A log or a database stays marked, and is no input of a job that writes it.
void WriteScopes::OnIncompleteInput(Actor reader, InodeId file, Moment opened, bool was_read) {
  constexpr size_t kMaxIncompleteInputs = 4096;
  if (!has_scopes_) return;
  const std::vector<uint64_t> handles = FindScopesOfReader(reader);
  const std::string path = files_.DescribePath(file);
  const absl::MutexLock lock(&mu_);
  for (auto& [handle, scope] : scopes_) {
    if (std::ranges::count(handles, handle) == 0) continue;
    const auto output = scope.files.find(file);
    if (output != scope.files.end() && (output->second.has_new_bytes || output->second.is_database))
      continue;
    if (scope.incomplete_inputs.size() == kMaxIncompleteInputs) continue;
    scope.incomplete_inputs[file] = path;
    scope.has_read_lost_bytes |= was_read;
    scope.last_good_write = std::min(scope.last_good_write, opened.writes);
    scope.earlier->OnOpenedIncomplete(file);
    has_retries_ = true;
    Record(handle, scope);
  }
}

// The sqlite3 shell reads the header first, and may then write only to the write-ahead log.
void WriteScopes::OnOpenedReadWrite(Actor opener, InodeId file) {
  if (!has_scopes_) return;
  const std::vector<uint64_t> handles = FindScopesOf(opener);
  const absl::MutexLock lock(&mu_);
  for (auto& [handle, scope] : scopes_) {
    if (std::ranges::count(handles, handle) == 0) continue;
    scope.files[file].is_database = true;
    scope.earlier->OnOpenedReadWrite(file);
    scope.ForgetInput(file);
    Record(handle, scope);
  }
}

void WriteScopes::Scope::OnModified(InodeId file) {
  earlier->OnModified(file);
  ForgetInput(file);
}

void WriteScopes::Scope::ForgetInput(InodeId file) {
  if (incomplete_inputs.erase(file) == 0 || !incomplete_inputs.empty() || of_read.count > 0) return;
  last_good_write = UINT64_MAX;
  has_read_lost_bytes = false;
}

bool WriteScopes::Scope::IsDerived(InodeId file, const Output& output) const {
  return output.was_empty && output.last_write > last_good_write &&
         !incomplete_inputs.contains(file);
}

void WriteScopes::OnClosedOutput(InodeId file) {
  if (!has_scopes_) return;
  bool needs_mark = false;
  absl::ReleasableMutexLock lock(&mu_);
  for (auto& [handle, scope] : scopes_) {
    const auto output = scope.has_read_lost_bytes ? scope.files.find(file) : scope.files.end();
    if (output == scope.files.end() || !scope.IsDerived(file, output->second)) continue;
    needs_mark = output->second.is_marked = true;
  }
  lock.Release();
  if (needs_mark) (void)files_.MarkIncomplete({file}).ok();  // The end of the job repeats it.
}

std::vector<InodeId> WriteScopes::BeforeReplacing(
    const Identity& who, absl::FunctionRef<Result<Entry>()> look_up_source,
    absl::FunctionRef<Result<Entry>()> look_up_target) {
  if (!has_retries_) return {};
  // After a loss on this mount, the mark may be the file's own.
  const auto only_inherits = [last_loss = files_.LastLoss()](const auto& scope) {
    return scope.second.last_good_write != UINT64_MAX &&
           scope.second.start.last_earlier_loss == last_loss;
  };
  absl::ReleasableMutexLock searching(&mu_);
  if (std::none_of(scopes_.begin(), scopes_.end(), only_inherits)) return {};
  searching.Release();
  const Result<Entry> source = look_up_source();
  const Result<Entry> target = look_up_target();
  if (!source || !target || target->is_incomplete) return {};
  const InodeId file(source->attributes.st_ino);
  bool was_marked = false;
  absl::ReleasableMutexLock lock(&mu_);
  for (auto& scope : scopes_) {
    const auto output = scope.second.files.find(file);
    if (output == scope.second.files.end() || !only_inherits(scope)) continue;
    output->second.was_empty = false;
    was_marked |= std::exchange(output->second.is_marked, false);
  }
  lock.Release();
  if (!was_marked) return {};
  (void)files_.AcceptIncomplete(who, file).ok();
  return {file};
}

// rsync opens the files that it repairs, but need not read them.
std::vector<InodeId> WriteScopes::FindDerived(uint64_t handle) {
  absl::ReleasableMutexLock copying(&mu_);
  const auto scope = scopes_.find(handle);
  if (scope == scopes_.end()) return {};
  std::vector<InodeId> later;
  bool has_read = scope->second.has_read_lost_bytes;
  for (const auto& [file, output] : scope->second.files) {
    if (output.is_marked || scope->second.IsDerived(file, output)) later.push_back(file);
    has_read |= output.is_marked;
  }
  const std::map<InodeId, std::string> inputs = scope->second.incomplete_inputs;
  copying.Release();
  std::erase_if(later, [this](InodeId file) {
    const Result<Entry> entry = files_.GetAttributes(file);
    return entry ? entry->attributes.st_nlink == 0 : !MayRetryUnchanged(entry.error().code());
  });
  if (has_read) return later;
  std::set<std::string> paths;
  for (const InodeId file : later) paths.insert(files_.DescribePath(file));
  const auto is_replaced = [&](const auto& input) { return paths.contains(input.second); };
  return std::ranges::all_of(inputs, is_replaced) ? std::vector<InodeId>() : later;
}

}  // namespace cairn::fuse
