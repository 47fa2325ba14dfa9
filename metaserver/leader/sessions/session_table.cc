#include "metaserver/leader/sessions/session_table.h"

#include <algorithm>
#include <climits>
#include <tuple>
#include <utility>

#include "absl/hash/hash.h"
#include "monitoring/activity_counter.h"
#include "namespace/mount_rules.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {

namespace {
constexpr Duration kLongestGap = std::chrono::seconds(5);  // between two looks of a running process
constexpr size_t kMostTroubles = 8;
constexpr size_t kLongestTrouble = 500;  // bytes
constexpr size_t kLongestVersion = 32;   // bytes
constexpr Duration kActivityLife = std::chrono::seconds(3);

// Between two characters: half of one is not taken for text by those it is sent on to.
void CutText(std::string& text, size_t most) {
  if (text.size() <= most) return;
  while (most > 0 && (static_cast<unsigned char>(text[most]) & 0xc0) == 0x80) --most;
  text.resize(most);
}
}  // namespace

Status SessionTable::Restore(const ReadView& view) {
  absl::MutexLock lock(&mu_);
  sessions_.clear();
  openers_.clear();
  unreclaimed_.clear();
  older_mounts_.clear();
  const BootTime now = clock_.Now();
  last_look_ = now;  // The process may be paused before its first look.
  restored_ = now;
  power_losses_ = 0;
  const auto add = [&](std::string_view key, const v1::SessionRecord& row) {
    mu_.AssertHeld();
    const SessionId session(schema::KeyNumber(key.substr(1)));
    Entry& entry = sessions_[session];
    entry.last_heard = now;
    if (row.has_user()) entry.user = row.user();
    if (row.leases()) entry.checked_power_losses = 0;
    unreclaimed_.insert(session);
  };
  return VisitRows<v1::SessionRecord>(view, schema::kSessionPrefix, add);
}

void SessionTable::Add(SessionId session, std::optional<uint32_t> user) {
  absl::MutexLock lock(&mu_);
  auto [entry, fresh] = sessions_.try_emplace(session);
  entry->second.last_heard = clock_.Now();
  if (!fresh) return;
  entry->second.reclaimed = true;
  entry->second.user = user;
}

void SessionTable::Remove(SessionId session) {
  absl::MutexLock lock(&mu_);
  auto entry = sessions_.find(session);
  if (entry == sessions_.end()) return;
  const auto open = std::move(entry->second.open);
  for (const auto& [inode, number] : open) LetGoLocked(session, inode);
  sessions_.erase(entry);
  unreclaimed_.erase(session);
  older_mounts_.erase(session);
}

bool SessionTable::Touch(SessionId session, std::optional<uint32_t> user) {
  absl::MutexLock lock(&mu_);
  auto entry = sessions_.find(session);
  if (entry == sessions_.end() || entry->second.ending) return false;
  if (user && entry->second.user != user) return false;
  entry->second.last_heard = clock_.Now();
  return true;
}

bool SessionTable::Reclaim(SessionId session, const std::vector<InodeId>& open_inodes) {
  absl::MutexLock lock(&mu_);
  auto entry = sessions_.find(session);
  if (entry == sessions_.end()) return false;
  for (InodeId inode : open_inodes) HoldLocked(session, entry->second, inode);
  if (!entry->second.reclaimed) {
    entry->second.reclaimed_files.insert(open_inodes.begin(), open_inodes.end());
  }
  entry->second.reclaimed = true;
  return unreclaimed_.erase(session) > 0;
}

bool SessionTable::IsReclaimed(SessionId session) const {
  absl::MutexLock lock(&mu_);
  auto entry = sessions_.find(session);
  return entry != sessions_.end() && entry->second.reclaimed;
}

bool SessionTable::IsReclaimedFile(SessionId session, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  return entry != sessions_.end() && entry->second.reclaimed_files.contains(inode);
}

void SessionTable::NotePowerLossCheck(SessionId session, uint64_t checked) {
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  if (entry != sessions_.end()) entry->second.checked_power_losses = checked;
}

bool SessionTable::AwaitsPowerLossChecks(uint64_t power_losses) {
  constexpr Duration kLongestCheck = std::chrono::seconds(25);
  constexpr Duration kLongestSilence = std::chrono::seconds(10);
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  if (std::exchange(power_losses_, power_losses) != power_losses) checks_due_ = now + kLongestCheck;
  return now < checks_due_ && std::any_of(
                                  sessions_.begin(), sessions_.end(),
                                  [&](const auto& each) {
                                    return each.second.checked_power_losses < power_losses &&
                                           now - each.second.last_heard < kLongestSilence;
                                  });
}

void SessionTable::NoteKnownRules(SessionId session, uint32_t rules) {
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  if (entry != sessions_.end()) entry->second.known_rules = rules;
}

void SessionTable::NoteOlderMount(SessionId session) {
  absl::MutexLock lock(&mu_);
  if (sessions_.contains(session)) older_mounts_.insert(session);
}

bool SessionTable::AllReadInlineJournals() const {
  absl::MutexLock lock(&mu_);
  return older_mounts_.empty() && unreclaimed_.empty();
}

uint64_t SessionTable::AddUninvitedBytes(SessionId session, uint64_t bytes) {
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  if (entry == sessions_.end()) return 0;
  return entry->second.uninvited_bytes = bytes == 0 ? 0 : entry->second.uninvited_bytes + bytes;
}

uint32_t SessionTable::KnownRules(SessionId session) const {
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  return entry == sessions_.end() ? 0 : entry->second.known_rules;
}

SessionTable::OpenResult SessionTable::RegisterOpen(SessionId session, InodeId inode,
                                                    std::function<void()> again,
                                                    std::function<void()> stale) {
  if (session.value == 0) return OpenResult::kRegistered;
  absl::MutexLock lock(&mu_);
  auto entry = sessions_.find(session);
  if (entry == sessions_.end() || entry->second.ending) return OpenResult::kUnknownSession;
  if (auto removal = removals_.find(inode); removal != removals_.end()) {
    removal->second.deferred.push_back({std::move(again), std::move(stale)});
    return OpenResult::kDeferred;
  }
  if (entry->second.open.size() >= kMaxOpenFiles) return OpenResult::kTooMany;
  HoldLocked(session, entry->second, inode);
  return OpenResult::kRegistered;
}

void SessionTable::RegisterNew(SessionId session, InodeId inode) {
  absl::MutexLock lock(&mu_);
  auto entry = sessions_.find(session);
  if (entry != sessions_.end()) HoldLocked(session, entry->second, inode);
}

void SessionTable::RegisterUnderDelegation(SessionId session, InodeId inode) {
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  if (entry == sessions_.end() || entry->second.open.size() >= 2 * kMaxOpenFiles) return;
  HoldLocked(session, entry->second, inode);
  entry->second.under_delegation.insert(inode);
}

bool SessionTable::IsOpenUnderDelegation(SessionId session, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  return entry != sessions_.end() && entry->second.under_delegation.contains(inode);
}

bool SessionTable::RegisterReported(SessionId session, InodeId inode) {
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  if (entry == sessions_.end()) return true;
  if (entry->second.open.size() >= kMaxOpenFiles) return false;
  if (!entry->second.open.contains(inode)) entry->second.only_reported.insert(inode);
  HoldLocked(session, entry->second, inode);
  return true;
}

bool SessionTable::IsOnlyReported(SessionId session, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  return entry != sessions_.end() && entry->second.only_reported.contains(inode);
}

void SessionTable::NoteOpenForWriting(SessionId session, InodeId inode) {
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  if (entry != sessions_.end()) entry->second.only_reported.erase(inode);
}

bool SessionTable::RegisterClose(SessionId session, InodeId inode, uint64_t opens) {
  absl::MutexLock lock(&mu_);
  auto entry = sessions_.find(session);
  if (entry == sessions_.end()) return true;
  const auto open = entry->second.open.find(inode);
  if (open == entry->second.open.end()) return true;
  if (open->second > opens) return false;
  entry->second.open.erase(open);
  entry->second.only_reported.erase(inode);
  entry->second.under_delegation.erase(inode);
  entry->second.reclaimed_files.erase(inode);
  LetGoLocked(session, inode);
  return true;
}

uint64_t SessionTable::Opens() const {
  absl::MutexLock lock(&mu_);
  return opens_;
}

bool SessionTable::MayHold(SessionId session, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  auto entry = sessions_.find(session);
  if (entry == sessions_.end()) return false;
  return !entry->second.reclaimed || entry->second.open.contains(inode);
}

bool SessionTable::OthersMayHold(SessionId session, InodeId inode) const {
  absl::MutexLock lock(&mu_);
  if (unreclaimed_.size() > unreclaimed_.count(session)) return true;
  const auto openers = openers_.find(inode);
  return openers != openers_.end() &&
         std::ranges::any_of(openers->second, [&](SessionId opener) { return opener != session; });
}

std::vector<SessionId> SessionTable::BeginRemoval(InodeId inode) {
  if (inode.value == 0) return {};
  absl::MutexLock lock(&mu_);
  ++removals_[inode].count;
  std::vector<SessionId> holders(unreclaimed_.begin(), unreclaimed_.end());
  if (auto openers = openers_.find(inode); openers != openers_.end()) {
    holders.insert(holders.end(), openers->second.begin(), openers->second.end());
  }
  std::sort(holders.begin(), holders.end());
  holders.erase(std::unique(holders.begin(), holders.end()), holders.end());
  return holders;
}

void SessionTable::EndRemoval(InodeId inode, bool was_replaced) {
  Removal ended;
  {
    absl::MutexLock lock(&mu_);
    auto removal = removals_.find(inode);
    if (removal == removals_.end()) return;
    removal->second.was_replaced |= was_replaced;
    if (--removal->second.count > 0) return;
    ended = std::move(removal->second);
    removals_.erase(removal);
  }
  for (const auto& [again, stale] : ended.deferred) ended.was_replaced && stale ? stale() : again();
}

std::vector<SessionId> SessionTable::TakeSilent(const std::set<SessionId>& blocks_others) {
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  const bool paused = last_look_ && now - *last_look_ > kLongestGap;
  last_look_ = now;
  if (paused) restored_ = now;
  std::vector<SessionId> silent;
  for (auto& [session, entry] : sessions_) {
    if (paused) entry.last_heard = now;
    const BootTime since =
        entry.reclaimed ? entry.last_heard : std::min(entry.last_heard, restored_);
    const bool is_lock_wanted = entry.lock_wanted && *entry.lock_wanted >= entry.last_heard;
    const bool is_spared = entry.hard && !is_lock_wanted && !blocks_others.contains(session);
    const Duration life = is_spared ? kHardSessionLife : timing::kSessionLife;
    if (entry.ending || now - since < life) continue;
    entry.ending = true;
    silent.push_back(session);
  }
  std::sort(silent.begin(), silent.end());
  return silent;
}

void SessionTable::SetHard(SessionId session, bool hard) {
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  if (entry != sessions_.end()) entry->second.hard = hard;
}

void SessionTable::NoteMountedPath(SessionId session, const std::string& path) {
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  if (entry != sessions_.end() && path.size() < PATH_MAX) entry->second.mounted_path = path;
}

std::set<std::string> SessionTable::MountedPaths() const {
  absl::MutexLock lock(&mu_);
  std::set<std::string> paths;
  for (const auto& [session, entry] : sessions_) paths.insert(entry.mounted_path);
  return paths;
}

void SessionTable::NoteLockWanted(SessionId session) {
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  if (entry != sessions_.end()) entry->second.lock_wanted = clock_.Now();
}

std::vector<SessionId> SessionTable::Overdue() const {
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  std::vector<SessionId> overdue;
  for (const auto& [session, entry] : sessions_) {
    if (entry.hard && now - entry.last_heard >= timing::kSessionLife) overdue.push_back(session);
  }
  return overdue;
}

void SessionTable::KeepAfterAll(SessionId session) {
  absl::MutexLock lock(&mu_);
  auto entry = sessions_.find(session);
  if (entry != sessions_.end()) entry->second.ending = false;
}

size_t SessionTable::OpenFiles(SessionId session) const {
  absl::MutexLock lock(&mu_);
  auto entry = sessions_.find(session);
  if (entry == sessions_.end()) return 0;
  return std::min<uint64_t>(entry->second.open.size(), entry->second.files_in_use);
}

void SessionTable::NoteFilesInUse(SessionId session, uint64_t count) {
  absl::MutexLock lock(&mu_);
  auto entry = sessions_.find(session);
  if (entry != sessions_.end()) entry->second.files_in_use = count;
}

void SessionTable::NoteWritableFiles(SessionId session, std::vector<InodeId> files) {
  files.resize(std::min<size_t>(files.size(), kMaxWritableFiles));
  absl::MutexLock lock(&mu_);
  auto entry = sessions_.find(session);
  if (entry != sessions_.end()) entry->second.writable_files.assign(files.begin(), files.end());
}

std::vector<InodeId> SessionTable::WritableFiles(SessionId session) const {
  absl::MutexLock lock(&mu_);
  auto entry = sessions_.find(session);
  if (entry == sessions_.end()) return {};
  std::vector<InodeId> files = entry->second.writable_files;
  std::erase_if(files, [&entry](InodeId file) { return !entry->second.open.contains(file); });
  return files;
}

std::vector<InodeId> SessionTable::SampleOpenFiles(SessionId session, uint64_t held_by_mount) {
  constexpr size_t kSampleSize = 1000;
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  if (entry == sessions_.end() || entry->second.open.size() <= held_by_mount) return {};
  const uint64_t parts = entry->second.open.size() / kSampleSize + 1;
  const uint64_t part = entry->second.samples++ % parts;
  std::vector<InodeId> files;
  for (const auto& [inode, number] : entry->second.open) {
    if (absl::Hash<InodeId>()(inode) % parts == part) files.push_back(inode);
  }
  return files;
}

Duration SessionTable::Silence(SessionId session) const {
  absl::MutexLock lock(&mu_);
  auto entry = sessions_.find(session);
  return entry == sessions_.end() ? Duration(0) : clock_.Now() - entry->second.last_heard;
}

void SessionTable::NoteTroubles(SessionId session, std::vector<std::string> troubles) {
  if (troubles.size() > kMostTroubles) troubles.resize(kMostTroubles);
  for (std::string& trouble : troubles) CutText(trouble, kLongestTrouble);
  absl::MutexLock lock(&mu_);
  auto entry = sessions_.find(session);
  if (entry != sessions_.end()) entry->second.troubles = std::move(troubles);
}

std::map<SessionId, std::vector<std::string>> SessionTable::Troubles() const {
  absl::MutexLock lock(&mu_);
  std::map<SessionId, std::vector<std::string>> all;
  for (const auto& [session, entry] : sessions_) {
    if (!entry.troubles.empty()) all.emplace(session, entry.troubles);
  }
  return all;
}

void SessionTable::NoteActivity(SessionId session, v1::ActivityReport report) {
  CutText(*report.mutable_version(), kLongestVersion);
  if (report.inodes_size() > kMaxReportedInodes) report.clear_inodes();
  report.clear_disks();
  report.DiscardUnknownFields();
  auto kept = std::make_shared<const v1::ActivityReport>(report);  // A copy has no spare memory.
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  if (entry == sessions_.end()) return;
  entry->second.activity.swap(kept);
  entry->second.activity_heard = clock_.Now();
}

std::map<SessionId, v1::ActivityReport> SessionTable::Activity(bool with_inodes) const {
  std::vector<std::tuple<SessionId, BootTime, std::shared_ptr<const v1::ActivityReport>>> reports;
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [session, entry] : sessions_) {
      if (entry.activity) reports.emplace_back(session, entry.activity_heard, entry.activity);
    }
  }
  std::map<SessionId, v1::ActivityReport> all;
  for (const auto& [session, heard, report] : reports) {
    v1::ActivityReport& copy = all[session];
    copy.set_version(report->version());
    *copy.mutable_total() = report->total();
    const Duration age = clock_.Now() - heard;
    // A mount that stops reporting while calls are in progress must not look idle.
    const bool is_stale = age >= kActivityLife;
    const auto silent_us = static_cast<uint64_t>(is_stale ? age / std::chrono::microseconds(1) : 0);
    copy.set_waiting_calls(report->waiting_calls());
    if (report->waiting_calls() > 0) copy.set_oldest_wait_us(report->oldest_wait_us() + silent_us);
    if (report->has_timed_calls()) copy.set_timed_calls(is_stale ? 0 : report->timed_calls());
    if (is_stale) continue;
    copy.set_mean_latency_us(report->mean_latency_us());
    copy.set_p99_latency_us(report->p99_latency_us());
    copy.set_interval_ms(report->interval_ms());
    *copy.mutable_recent() = report->recent();
    if (with_inodes) *copy.mutable_inodes() = report->inodes();
  }
  return all;
}

void SessionTable::NoteCertificate(SessionId session, const v1::CertificateExpiry& expiry) {
  std::string file = expiry.file();
  CutText(file, kLongestTrouble);
  absl::MutexLock lock(&mu_);
  const auto entry = sessions_.find(session);
  if (entry == sessions_.end()) return;
  entry->second.certificate.set_file(file);
  entry->second.certificate.set_not_after(expiry.not_after());
}

std::map<SessionId, v1::CertificateExpiry> SessionTable::Certificates() const {
  absl::MutexLock lock(&mu_);
  std::map<SessionId, v1::CertificateExpiry> all;
  for (const auto& [session, entry] : sessions_) {
    if (entry.certificate.not_after() != 0) all.emplace(session, entry.certificate);
  }
  return all;
}

void SessionTable::HoldLocked(SessionId session, Entry& entry, InodeId inode) {
  const auto [open, fresh] = entry.open.try_emplace(inode);
  open->second = ++opens_;
  if (fresh) openers_[inode].push_back(session);
}

void SessionTable::LetGoLocked(SessionId session, InodeId inode) {
  auto openers = openers_.find(inode);
  std::erase(openers->second, session);
  if (openers->second.empty()) openers_.erase(openers);
}

}  // namespace cairn
