#include "fuse_client/deletion_tracker.h"

#include <algorithm>
#include <bit>
#include <initializer_list>
#include <utility>

#include "cairn/v1/crash_state.pb.h"
#include "common/database_files.h"
#include "rpc/handover_fields.h"

namespace cairn::fuse {
namespace {

// A thread's id is not reused within this time.
constexpr Duration kActorLife = std::chrono::milliseconds(200);
// Longer than the default timeout, so that an outage does not split a deletion.
constexpr Duration kPauseThatEndsDeletion = std::chrono::seconds(70);
constexpr int kMaxShellsBelowLauncher = 2;
// The id of a run's record is its actor's key.
constexpr int kDeletionsField = v1::CrashState::kDeletionsFieldNumber;
constexpr uint64_t kSaltRecord = 0;

bool IsNamed(const ProcessInfo& process, std::initializer_list<std::string_view> names) {
  return std::ranges::find(names, process.name) != names.end();
}

bool IsLauncher(const ProcessInfo& process) {
  return IsNamed(process, {"find", "xargs", "parallel", "fd", "fdfind"});
}

uint64_t HashOfPlace(InodeId directory, std::string_view name) {
  return MixBits(directory.value) ^ NameHash(name);
}

// Call it before each insertion. It scans the map only when that has reached a power of two.
template <typename Map>
void EraseOlderThan(Duration age, BootTime now, Map& map, RecordStore* records = nullptr) {
  if (map.size() < 256 || !std::has_single_bit(map.size())) return;
  absl::erase_if(map, [&](const auto& entry) {
    const bool is_old = now - entry.second.seen > age;
    if (is_old && records != nullptr) records->Erase(kDeletionsField, entry.first);
    return is_old;
  });
}

void AddRun(uint64_t actor, uint64_t id, BootTime seen, v1::SavedDeletions& saved) {
  v1::SavedDeletions::Run& run = *saved.add_runs();
  run.set_actor(actor);
  run.set_id(id);
  run.set_seen(SaveTime(seen));
}

}  // namespace

DeletionTracker::DeletionTracker(const Clock& clock, ProcessReader read_process,
                                 RecordStore* records)
    : clock_(clock), read_process_(std::move(read_process)), records_(records) {
  RecordSalt();
}

void DeletionTracker::RecordSalt() {
  if (records_ == nullptr) return;
  v1::SavedDeletions saved;
  saved.set_salt(salt_);
  records_->Put(kDeletionsField, kSaltRecord, saved);
}

void DeletionTracker::RecordRun(uint64_t actor, const Run& run) {
  if (records_ == nullptr) return;
  v1::SavedDeletions saved;
  AddRun(actor, run.id, run.seen, saved);
  records_->Put(kDeletionsField, actor, saved);
}

void DeletionTracker::OnCreated(uint32_t thread, InodeId directory, std::string_view name) {
  const uint64_t place = HashOfPlace(directory, name);
  const absl::MutexLock lock(&mu_);
  creations_[place % kSlots] = {place, listings_[MixBits(directory.value) % kSlots], thread};
}

void DeletionTracker::OnListed(uint32_t thread, InodeId directory) {
  const absl::MutexLock lock(&mu_);
  ++listings_[MixBits(directory.value) % kSlots];
  closings_.erase(thread);
}

void DeletionTracker::OnClosed(uint32_t thread, InodeId file, bool was_writable) {
  const absl::MutexLock lock(&mu_);
  closings_.erase(thread);
  if (!was_writable) return;
  const BootTime now = clock_.Now();
  // A count, because the size may stay at a power of two.
  if (++closes_ % kSlots == 0) {
    absl::erase_if(closings_, [now](const auto& entry) {
      return now - entry.second.seen > kPauseThatEndsDeletion;
    });
  }
  closings_[thread] = {file, now};
}

// `find -exec rm` and `xargs rm` start many processes for one act, so the launcher is the actor.
DeletionTracker::Actor DeletionTracker::ReadActor(uint32_t thread) const {
  const std::optional<ProcessInfo> caller = read_process_(thread);
  if (!caller) return {};
  const auto key_of = [this](const ProcessInfo& process) {
    return MixBits(MixBits(salt_ ^ process.ids.process) ^ process.start_ticks);
  };
  const bool is_remover = IsNamed(*caller, {"rm", "rmdir", "unlink"});
  Actor actor{caller->ids.process, key_of(*caller), caller->name,
              is_remover || IsLauncher(*caller)};
  uint32_t next = caller->ids.parent;
  for (int shells = 0; is_remover && shells <= kMaxShellsBelowLauncher; ++shells) {
    const std::optional<ProcessInfo> parent = read_process_(next);
    if (parent && IsLauncher(*parent)) {
      actor.key = key_of(*parent);
      actor.program = parent->name;
    }
    if (!parent || !IsNamed(*parent, {"sh", "bash", "dash", "zsh", "sudo"})) break;
    next = parent->ids.parent;
  }
  return actor;
}

DeletionTracker::Actor DeletionTracker::FindActor(uint32_t thread) {
  const BootTime now = clock_.Now();
  {
    const absl::MutexLock lock(&mu_);
    const auto known = actors_.find(thread);
    if (known != actors_.end() && now - known->second.seen < kActorLife) return known->second;
  }
  Actor actor = ReadActor(thread);  // This may wait for an execve(2) that waits for the mount.
  actor.seen = now;
  const absl::MutexLock lock(&mu_);
  EraseOlderThan(kActorLife, now, actors_);
  return actors_[thread] = actor;
}

v1::Deletion DeletionTracker::DeletionOf(uint32_t thread) {
  const Actor actor = FindActor(thread);
  v1::Deletion deletion;
  if (actor.process == 0) return deletion;
  deletion.set_program(actor.program);
  deletion.set_id(actor.key);
  if (actor.is_command) return deletion;

  const BootTime now = clock_.Now();
  const absl::MutexLock lock(&mu_);
  if (!runs_.contains(actor.key)) EraseOlderThan(kPauseThatEndsDeletion, now, runs_, records_);
  Run& run = runs_[actor.key];
  if (run.id == 0 || now - run.seen > kPauseThatEndsDeletion) run.id = RandomBits();
  run.seen = now;
  RecordRun(actor.key, run);
  deletion.set_id(run.id);
  return deletion;
}

// A program that deletes a tree lists it first. One that cleans up knows the name.
bool DeletionTracker::IsOwnUnlistedFile(uint32_t thread, InodeId directory, std::string_view name) {
  const uint64_t place = HashOfPlace(directory, name);
  absl::ReleasableMutexLock lock(&mu_);
  const Creation creation = creations_[place % kSlots];
  const bool is_unlisted =
      creation.place == place && creation.listings == listings_[MixBits(directory.value) % kSlots];
  lock.Release();
  return is_unlisted && (creation.thread == thread ||
                         read_process_(creation.thread).value_or(ProcessInfo()).ids.process ==
                             FindActor(thread).process);
}

bool DeletionTracker::HasJustClosed(std::optional<uint32_t> thread, InodeId file) {
  const absl::MutexLock lock(&mu_);
  if (!thread) {
    return std::ranges::any_of(closings_, [file](auto& each) { return each.second.file == file; });
  }
  const auto closing = closings_.find(*thread);
  return closing != closings_.end() && closing->second.file == file;
}

// A database that commits or recovers closes its journal and removes it at once, whoever has
// created the journal or listed the directory. A log that is removed otherwise may hold commits.
v1::Deletion DeletionTracker::OnUnlink(uint32_t thread, InodeId directory, std::string_view name,
                                       absl::FunctionRef<InodeId()> look_up) {
  v1::Deletion deletion = DeletionOf(thread);
  if (FindActor(thread).is_command) return deletion;
  bool is_temporary = IsOwnUnlistedFile(thread, directory, name);
  if (!DatabaseOfJournal(name).empty() && (!is_temporary || name.ends_with("wal"))) {
    is_temporary = HasJustClosed(is_temporary ? std::nullopt : std::optional(thread), look_up());
  }
  if (is_temporary) deletion.set_kind(v1::Deletion::TEMPORARY);
  return deletion;
}

v1::Deletion DeletionTracker::OnRename(uint32_t thread, InodeId directory, std::string_view name) {
  v1::Deletion deletion = DeletionOf(thread);
  deletion.set_is_move(!IsOwnUnlistedFile(thread, directory, name));
  return deletion;
}

void DeletionTracker::Save(v1::SavedDeletions& saved) {
  const absl::MutexLock lock(&mu_);
  saved.set_salt(salt_);
  for (const auto& [actor, run] : runs_) AddRun(actor, run.id, run.seen, saved);
  for (const Creation& creation : creations_) {
    if (creation.place == 0) continue;
    v1::SavedDeletions::Creation& each = *saved.add_creations();
    each.set_place(creation.place);
    each.set_listings(creation.listings);
    each.set_thread(creation.thread);
  }
  saved.mutable_listings()->Add(listings_.begin(), listings_.end());
  for (const auto& [thread, closing] : closings_) {
    v1::SavedDeletions::Closing& each = *saved.add_closings();
    each.set_thread(thread);
    each.set_file(closing.file.value);
    each.set_seen(SaveTime(closing.seen));
  }
}

void DeletionTracker::Restore(const v1::SavedDeletions& saved) {
  const absl::MutexLock lock(&mu_);
  salt_ = saved.salt();
  for (const auto& each : saved.runs()) runs_[each.actor()] = {each.id(), RestoreTime(each.seen())};
  RecordSalt();
  for (const auto& [actor, run] : runs_) RecordRun(actor, run);
  for (const auto& each : saved.closings()) {
    closings_[each.thread()] = {InodeId(each.file()), RestoreTime(each.seen())};
  }
  if (std::cmp_not_equal(saved.listings_size(), kSlots)) return;
  std::ranges::copy(saved.listings(), listings_.begin());
  for (const auto& each : saved.creations()) {
    creations_[each.place() % kSlots] = {each.place(), each.listings(), each.thread()};
  }
}

}  // namespace cairn::fuse
