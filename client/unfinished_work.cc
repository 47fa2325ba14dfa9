#include "client/unfinished_work.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/hash/hash.h"

namespace cairn::client {
namespace {

using v1::CrashState;
using v1::RecordedWrites;

uint64_t KeyOfVisible(InodeId inode, std::string_view name) {
  return absl::Hash<std::pair<uint64_t, std::string_view>>()({inode.value, name});
}

void DescribeUnsynced(const UnsyncedChunks& chunks, RecordedWrites& record) {
  for (const auto& [place, runs] : chunks.places()) {
    for (const auto& [first, run] : runs) {
      if (run.oldest == kNoOwnWrite) continue;
      RecordedWrites::UnsyncedRun& each = *record.add_unsynced();
      each.set_pool(place.pool);
      each.set_generation(place.generation);
      each.set_first(first);
      each.set_end(run.end);
      each.set_oldest_epoch(run.oldest.value);
    }
  }
}

}  // namespace

// ---- Records ----

void UnfinishedWork::NoteWork() {
  if (!has_work_.exchange(true)) hooks_.on_first();
}

const std::string& UnfinishedWork::AncestorsOf(InodeId inode) {
  const auto [known, is_new] = ancestors_.try_emplace(inode);
  if (is_new) {
    v1::SavedNames names;
    mount_.session.names().SaveAncestry(inode, names);
    known->second = names.SerializeAsString();
  }
  return known->second;
}

void UnfinishedWork::Store(InodeId file, const Writes& writes, RecordedWrites& record) {
  record.set_inode(file.value);
  record.set_state(writes.state);
  record.set_change(writes.change);
  record.set_generation(writes.generation);
  record.mutable_users()->Assign(writes.users.begin(), writes.users.end());
  auto [directory, name] = mount_.session.names().OnlyPlaceOf(file);
  record.set_directory(directory.value);
  record.set_name(std::move(name));
  record.set_ancestors(AncestorsOf(directory == InodeId() ? file : directory));
  records_->Put(CrashState::kWritesFieldNumber, file.value, record);
}

void UnfinishedWork::OnWritten(InodeId file, uint32_t user, uint64_t generation) {
  if (records_ == nullptr) return;
  const absl::MutexLock lock(&mu_);
  const auto [entry, is_new] = files_.try_emplace(file);
  Writes& writes = entry->second;
  writes.last_write = ++writes_;
  const bool was_volatile = !is_new && writes.state == RecordedWrites::VOLATILE;
  const bool knows_user = std::ranges::count(writes.users, user) > 0;
  if (was_volatile && knows_user && generation <= writes.generation) return;
  writes.generation = std::max(writes.generation, generation);
  if (!knows_user) writes.users.push_back(user);
  writes.state = RecordedWrites::VOLATILE;
  thread_local RecordedWrites record;
  Store(file, writes, record);
  uncommitted_.insert(file);
  NoteWork();
}

// Sweep() finds out what is left to do.
void UnfinishedWork::OnCommitted(InodeId file) {
  if (records_ == nullptr) return;
  const absl::MutexLock lock(&mu_);
  const auto [entry, is_new] = files_.try_emplace(file);
  if (!is_new) return;
  entry->second.state = RecordedWrites::COMMITTED;
  RecordedWrites record;
  Store(file, entry->second, record);
  uncommitted_.insert(file);
  NoteWork();
}

void UnfinishedWork::OnNameChanged(uint32_t user, InodeId directory, std::string_view name,
                                   InodeId inode) {
  if (records_ == nullptr) return;
  const InodeId changed = directory == InodeId() ? inode : directory;
  const uint64_t change = mount_.metadata.delegation().FindQueuedChange(changed);
  if (change == 0) return;
  thread_local v1::RecordedChange record;
  record.set_change(change);
  record.set_inode(inode.value);
  record.set_directory(directory.value);
  record.set_user(user);
  const absl::MutexLock lock(&mu_);
  if (directory == InodeId()) {
    std::tie(directory, *record.mutable_name()) = mount_.session.names().OnlyPlaceOf(inode);
    record.set_directory(directory.value);
  } else {
    record.mutable_name()->assign(name);
  }
  record.set_ancestors(AncestorsOf(directory == InodeId() ? inode : directory));
  records_->Put(CrashState::kChangesFieldNumber, ++last_change_id_, record);
  changes_.emplace_back(last_change_id_, change);
  for (const uint64_t key : {KeyOfVisible(directory, record.name()), KeyOfVisible(changed, {})}) {
    Queued& queued = visible_[key];
    if (queued.change <= change) queued = {change, user};
  }
  NoteWork();
}

void UnfinishedWork::OnRenamed(InodeId inode) {
  if (!has_work_) return;
  const absl::MutexLock lock(&mu_);
  const auto file = files_.find(inode);
  if (file == files_.end()) return ancestors_.clear();  // It may be a directory.
  if (file->second.state != RecordedWrites::VOLATILE) return;
  RecordedWrites record;
  Store(inode, file->second, record);
}

void UnfinishedWork::Observe(uint32_t user, uint64_t key) {
  const auto queued = visible_.find(key);
  if (queued == visible_.end() || queued->second.user == user) return;
  uint64_t& seen = observers_[user];
  if (seen >= queued->second.change) return;
  seen = queued->second.change;
  v1::RecordedObserver record;
  record.set_user(user);
  record.set_change(seen);
  records_->Put(CrashState::kObserversFieldNumber, user, record);
}

void UnfinishedWork::OnSeen(uint32_t user, InodeId inode, std::string_view name) {
  if (!has_work_) return;
  const absl::MutexLock lock(&mu_);
  Observe(user, KeyOfVisible(inode, name));
  if (!name.empty() || !uncommitted_.contains(inode)) return;
  Writes& writes = files_.at(inode);
  if (writes.users.empty() || std::ranges::count(writes.users, user) > 0) return;
  writes.users.push_back(user);
  if (writes.state != RecordedWrites::VOLATILE) return;
  RecordedWrites record;
  Store(inode, writes, record);
}

// ---- Progress ----

RecordedWrites UnfinishedWork::Examine(InodeId file, bool is_synced) const {
  RecordedWrites record;
  FileWriterPtr writer = unsynced_.Find(file);
  if (const FileStatePtr state = mount_.files.Find(file)) writer = state->writer().Shared();
  const bool is_abandoned = writer == nullptr || (writer->IsUnlinked() && !writer->HasHandles());
  if (!is_abandoned && !is_synced && writer->HasVolatileWrites()) return record;
  if (!is_abandoned && !writer->IsClean()) {
    record.set_state(RecordedWrites::UNCOMMITTED);
    return record;
  }
  record.set_state(RecordedWrites::COMMITTED);
  if (!is_synced) record.set_change(mount_.metadata.delegation().FindQueuedChange(file));
  if (is_abandoned) return record;
  DescribeUnsynced(writer->Unsynced(), record);
  if (record.unsynced_size() > 0) writer->Describe(*record.mutable_file());
  return record;
}

// The descriptors that are left have records of their own.
bool UnfinishedWork::IsFinished(InodeId file) const {
  const FileStatePtr state = mount_.files.Find(file);
  if (state != nullptr && (state->writer().NeedsSync() || state->writer().IsEndingIntent()))
    return false;
  return !unsynced_.Contains(file) && !mount_.session.opens().MustEndIntent(file);
}

void UnfinishedWork::Advance(std::vector<std::pair<InodeId, uint64_t>> files, bool are_synced) {
  std::vector<RecordedWrites> records;
  std::vector<InodeId> done;
  for (const auto& [file, last_write] : files) {
    if (records.emplace_back(Examine(file, are_synced)).state() != RecordedWrites::VOLATILE)
      done.push_back(file);
  }
  if (done.empty()) return;
  hooks_.before_done(done);
  for (size_t i = 0; i < files.size(); ++i) {
    const auto& [file, last_write] = files[i];
    RecordedWrites& record = records[i];
    if (record.state() == RecordedWrites::VOLATILE) continue;
    const bool is_committed = record.state() == RecordedWrites::COMMITTED && record.change() == 0;
    const bool is_finished = is_committed && IsFinished(file);
    const absl::MutexLock lock(&mu_);
    const auto entry = files_.find(file);
    if (entry == files_.end() || entry->second.last_write != last_write) continue;
    if (is_committed) uncommitted_.erase(file);
    if (is_finished) {
      files_.erase(entry);
      records_->Erase(CrashState::kWritesFieldNumber, file.value);
      continue;
    }
    Writes& writes = entry->second;
    // The queue may have later changes of the file, which are none of these writes.
    if (writes.state == RecordedWrites::COMMITTED && !is_committed) continue;
    writes.state = record.state();
    writes.change = record.change();
    if (is_committed) writes.users.clear();
    Store(file, writes, record);
  }
}

uint64_t UnfinishedWork::BeginSync(InodeId file) {
  const absl::MutexLock lock(&mu_);
  const auto entry = files_.find(file);
  return entry == files_.end() ? 0 : entry->second.last_write;
}

bool UnfinishedWork::EndSync(InodeId file, uint64_t begun) {
  if (begun == 0 || BeginSync(file) != begun) return false;
  Advance({{file, begun}}, /*are_synced=*/true);
  return true;
}

bool UnfinishedWork::Sweep() {
  if (!has_work_) return false;
  std::vector<std::pair<InodeId, uint64_t>> files;
  {
    const absl::MutexLock lock(&mu_);
    for (const InodeId file : uncommitted_) files.emplace_back(file, files_.at(file).last_write);
  }
  Advance(std::move(files), /*are_synced=*/false);
  // Lost changes count as committed here.
  const uint64_t committed = mount_.metadata.delegation().committed();
  hooks_.before_done({});
  const absl::MutexLock lock(&mu_);
  for (; !changes_.empty() && changes_.front().second <= committed; changes_.pop_front())
    records_->Erase(CrashState::kChangesFieldNumber, changes_.front().first);
  absl::erase_if(visible_, [&](const auto& entry) { return entry.second.change <= committed; });
  absl::erase_if(observers_, [&](const auto& observer) {
    if (observer.second > committed) return false;
    records_->Erase(CrashState::kObserversFieldNumber, observer.first);
    return true;
  });
  ancestors_.clear();
  return has_work_ = !uncommitted_.empty() || !changes_.empty();
}

void UnfinishedWork::SweepCommitted() {
  std::vector<std::pair<InodeId, uint64_t>> files;
  {
    const absl::MutexLock lock(&mu_);
    for (const auto& [file, writes] : files_) {
      if (!uncommitted_.contains(file)) files.emplace_back(file, writes.last_write);
    }
    ancestors_.clear();
  }
  std::erase_if(files, [this](const auto& file) { return !IsFinished(file.first); });
  Advance(std::move(files), /*are_synced=*/false);
}

}  // namespace cairn::client
