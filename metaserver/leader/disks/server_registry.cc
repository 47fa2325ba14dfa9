#include "metaserver/leader/disks/server_registry.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/clock_skew.h"
#include "common/cluster_version.h"
#include "common/hash.h"
#include "common/logging.h"
#include "metaserver/placement/chunkserver_of.h"

namespace cairn {
namespace {

constexpr int kMaxDamagedListed = 1000;
constexpr int kMostTimedDisks = 1 << 16;
constexpr Duration kLeaverPatience = std::chrono::seconds(5);
constexpr Duration kRefusalSettles = std::chrono::seconds(1);
constexpr Duration kRefusalEnds = std::chrono::seconds(5);
// A report of a hang outlasts the silence of a shunning. After that the disk is simply down.
constexpr Duration kHangReportLasts = std::chrono::seconds(10);
constexpr uint64_t kLongestHangMs = uint64_t{1} << 40;  // It still fits a Duration.
// Judging a departure looks at every disk. With more than these, such as leave together share one
// verdict.
constexpr size_t kMostDisksJudgedSingly = 256;
// With this pause, a leader at rest gets at most a thousand lists of usage a second.
constexpr uint32_t kUsagePauseMsPerDisk = 1;
// An overload shows in at least so many late heartbeats within a second, and in more than half.
constexpr uint64_t kFewestLateBeats = 8;
// If none of so many disks is heard, the leader is more likely stuck than they are all down.
constexpr size_t kFewestDisksOfStall = 32;
constexpr Duration kOverloadLingers = std::chrono::seconds(2);
constexpr Duration kLongestExcusedSilence = std::chrono::seconds(60);

void TakeUsage(const v1::HeartbeatRequest& request, ServerCounters& counters) {
  counters.has_usage = true;
  counters.usage.assign(request.usage().begin(), request.usage().end());
  counters.led_groups_sum = 0;
  counters.led_bytes = 0;
  for (const v1::GroupUsage& usage : request.usage()) {
    counters.led_groups_sum += MixBits(usage.group());
    counters.led_bytes += usage.bytes();
  }
}

// The vectors keep their memory, because this runs for every heartbeat.
void TakeCounters(const v1::HeartbeatRequest& request, ServerCounters& counters) {
  const int damaged = std::min(request.damaged_size(), kMaxDamagedListed);
  counters.known = true;
  counters.total_bytes = request.total_bytes();
  counters.available_bytes = request.available_bytes();
  counters.stored_bytes =
      request.has_stored_bytes() ? std::optional(request.stored_bytes()) : std::nullopt;
  counters.checksum_errors = request.checksum_errors();
  counters.adopted_blocks = request.adopted_blocks();
  counters.damaged.assign(request.damaged().begin(), request.damaged().begin() + damaged);
  const int diverged = std::min(request.diverged_size(), kMaxDamagedListed);
  counters.diverged.assign(request.diverged().begin(), request.diverged().begin() + diverged);
  counters.copies.assign(request.copies().begin(), request.copies().end());
  if (!request.omits_usage()) TakeUsage(request, counters);
  counters.scrub = request.scrub();
  counters.provisional = request.provisional();
  counters.short_of_inodes = request.short_of_inodes();
  counters.max_cluster_version = ClusterVersionFrom(request.max_cluster_version());
  counters.certificate = request.certificate();
  counters.activity = request.activity();
  counters.activity.clear_disks();
  counters.fences_known = request.fences_known();
  counters.detected_class = IsDiskClass(request.detected_class()) ? request.detected_class() : "";
  counters.hung_ms = std::min(request.hung_ms(), kLongestHangMs);
}

}  // namespace

bool InMaintenance(const v1::ServerRecord& record, WallTime now) {
  if (record.state() != v1::SERVER_MAINTENANCE) return false;
  const v1::Time& until = record.maintenance_until();
  return now < WallTime{until.seconds(), until.nanoseconds()};
}

ServerRegistry::ServerRegistry(const Clock& clock)
    : clock_(clock), patient_since_(clock.Now()), last_look_(patient_since_) {}

void ServerRegistry::Restart() {
  absl::MutexLock lock(&mu_);
  entries_.clear();
  ailing_.clear();
  slow_ = {};
  rebalance_.Clear();
  room_elsewhere_.clear();
  ++look_count_;
  patient_since_ = last_look_ = clock_.Now();
}

void ServerRegistry::NoteLook(Duration rested) {
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  if (now - last_look_ - rested > kAliveWithin) {
    LOG_WARN("process was stalled, restarting chunkserver timeouts ms={}",
             std::chrono::duration_cast<std::chrono::milliseconds>(now - last_look_).count());
    patient_since_ = now;
  }
  last_look_ = now;
  ++look_count_;
  const Duration unheard = now - last_heard_;
  if (entries_.size() >= kFewestDisksOfStall && unheard > kAliveWithin &&
      unheard < kLongestExcusedSilence) {
    NoteOverload(now);
  }
  for (auto& [server, entry] : entries_) {
    if (SilenceOf(&entry) > timing::kMemberRemoved && !IsExcused(&entry)) NoteLeft(entry);
  }
  ListAiling();
  slow_.Tick(now);
}

void ServerRegistry::NoteHeard(Entry& entry, const v1::ServerRecord& record) {
  entry.heard = last_heard_ = clock_.Now();
  entry.chunkserver = ChunkserverOf(record);
  entry.probation.NoteHeard(*entry.heard);
  if (InMaintenance(record, clock_.WallNow())) entry.probation.Pardon();
}

void ServerRegistry::CountLateness(const Entry& entry, bool follows_failure) {
  const BootTime now = clock_.Now();
  if (now - counted_since_ > kAliveWithin) {
    counted_since_ = now;
    counted_beats_ = late_beats_ = 0;
  }
  ++counted_beats_;
  const bool is_late =
      entry.probation.present() && entry.heard &&
      (follows_failure || now - *entry.heard > kAliveWithin);
  if (is_late && ++late_beats_ >= kFewestLateBeats && 2 * late_beats_ > counted_beats_) {
    NoteOverload(now);
  }
}

void ServerRegistry::NoteOverload(BootTime now) {
  if (now >= overloaded_until_)
    LOG_WARN("most heartbeats are late, postponing disk failure detection");
  overloaded_until_ = now + kOverloadLingers;
}

bool ServerRegistry::IsOverloaded() const {
  absl::ReaderMutexLock lock(&mu_);
  return clock_.Now() < overloaded_until_;
}

// A disk that had left before the overload stays gone.
bool ServerRegistry::IsExcused(const Entry* entry) const {
  return clock_.Now() < overloaded_until_ && entry != nullptr && entry->probation.present() &&
         !entry->shunned && SilenceOf(entry) < kLongestExcusedSilence;
}

void ServerRegistry::NoteLeft(Entry& entry) {
  if (!entry.probation.present()) return;
  const BootTime now = clock_.Now();
  const bool shares_verdict =
      entries_.size() > kMostDisksJudgedSingly && last_departure_ &&
      now - last_departure_->judged < kAliveWithin &&
      std::chrono::abs(*entry.heard - last_departure_->heard) < kAliveWithin;
  if (!shares_verdict) last_departure_ = Departure{*entry.heard, now, HasLeftAlone(entry)};
  entry.probation.NoteLeft(*entry.heard, last_departure_->was_alone);
}

// If most of the others fell silent with it, the cause is the leader, the network or an operator.
bool ServerRegistry::HasLeftAlone(const Entry& entry) const {
  std::set<ServerId> others;
  std::set<ServerId> stayed;
  for (const auto& [server, other] : entries_) {
    if (!other.heard || other.chunkserver == entry.chunkserver) continue;
    if (*entry.heard - *other.heard > Probation::kMemory) continue;  // It has been down for long.
    others.insert(other.chunkserver);
    const bool heard_since = *other.heard > *entry.heard + kAliveWithin;
    if (heard_since && other.probation.HasStayedSince(*entry.heard)) {
      stayed.insert(other.chunkserver);
    }
  }
  return !stayed.empty() && 2 * stayed.size() >= others.size();
}

void ServerRegistry::AddAilments(const Entry& entry, ServerView& view) const {
  const BootTime now = clock_.Now();
  view.probation = entry.probation.Remaining(now);
  if (view.probation > Duration::zero()) view.ailing_for = now - entry.probation.first_left();
  view.hung = entry.counters.hung_ms > 0 && now - *entry.heard <= kHangReportLasts;
  if (!view.hung) return;
  const Duration reported = std::chrono::milliseconds(entry.counters.hung_ms);
  view.ailing_for = std::max(view.ailing_for, reported + (now - *entry.heard));
  view.shunned_for_hang = entry.shunned_for_hang;
}

bool ServerRegistry::Ails(const Entry& entry) const {
  ServerView view;
  AddAilments(entry, view);
  return view.ailing();
}

void ServerRegistry::RestoreGrace(ServerId server, Entry& entry) {
  entry.skips_grace = entry.skips_grace && (Ails(entry) || slow_.FindingOf(server, clock_.Now()));
}

void ServerRegistry::ListAiling() {
  ailing_.clear();
  for (const auto& [server, entry] : entries_) {
    if (Ails(entry)) ailing_.push_back(server);
  }
  std::ranges::sort(ailing_);
}

std::vector<ServerId> ServerRegistry::Ailing() const {
  absl::ReaderMutexLock lock(&mu_);
  return ailing_;
}

void ServerRegistry::RenewPatience() {
  absl::MutexLock lock(&mu_);
  patient_since_ = clock_.Now();
}

const ServerRegistry::Entry* ServerRegistry::Find(ServerId server) const {
  const auto found = entries_.find(server);
  return found == entries_.end() ? nullptr : &found->second;
}

Status ServerRegistry::CheckWelcomeLocked(ServerId server, Incarnation incarnation) const {
  const Entry* entry = Find(server);
  if (entry == nullptr || !entry->shunned || entry->incarnation < incarnation) return OkStatus();
  return Status::Error(ErrorCode::kUnavailable, "server {} is fenced until its lease expires",
                       server);
}

Status ServerRegistry::CheckWelcome(ServerId server, Incarnation incarnation) const {
  absl::ReaderMutexLock lock(&mu_);
  return CheckWelcomeLocked(server, incarnation);
}

void ServerRegistry::NoteJoin(const v1::ServerRecord& record) {
  absl::MutexLock lock(&mu_);
  Entry& entry = entries_[ServerId(record.id())];
  const Incarnation incarnation(record.incarnation());
  if (incarnation < entry.incarnation) return;  // overtaken by a later start
  if (entry.incarnation < incarnation) {
    NoteLeft(entry);
    entry.counters.hung_ms = 0;
    entry.shunned = false;
    entry.fences_finished = 0;
    entry.counters.checksum_errors = 0;
    entry.counters.adopted_blocks = 0;
    entry.counters.damaged.clear();
    entry.counters.usage.clear();
    entry.counters.has_usage = false;
    entry.counters.led_groups_sum = 0;
    entry.counters.copies.clear();
    entry.counters.scrub.Clear();
    entry.counters.max_cluster_version = 0;
    entry.refusal.reset();
  }
  entry.incarnation = incarnation;
  if (entry.shunned) return;
  NoteHeard(entry, record);
  const ServerId server(record.id());
  RestoreGrace(server, entry);
  std::erase(ailing_, server);
  if (Ails(entry)) ailing_.insert(std::ranges::lower_bound(ailing_, server), server);
}

Status ServerRegistry::NoteHeartbeat(const v1::HeartbeatRequest& request,
                                     const v1::ServerRecord& record) {
  if (request.incarnation() < record.incarnation()) {
    return Status::Error(ErrorCode::kStaleRequest,
                         "server {} has restarted: this is incarnation {}, the latest is {}",
                         record.id(), request.incarnation(), record.incarnation());
  }
  if (request.incarnation() > record.incarnation()) {
    return Status::Error(ErrorCode::kNotFound, "incarnation {} of server {} has not joined",
                         request.incarnation(), record.id());
  }
  absl::MutexLock lock(&mu_);
  const ServerId server(record.id());
  RETURN_IF_ERROR(CheckWelcomeLocked(server, Incarnation(request.incarnation())));
  Entry& entry = entries_[server];
  if (Incarnation(request.incarnation()) < entry.incarnation) {
    return Status::Error(ErrorCode::kStaleRequest, "server {} has restarted", server);
  }
  CountLateness(entry, request.follows_failure());
  NoteHeard(entry, record);
  entry.incarnation = Incarnation(request.incarnation());
  entry.fences_finished = request.fences_finished();
  TakeCounters(request, entry.counters);
  entry.counters.clock_ahead_seconds =
      request.has_time() ? SecondsAhead(request.time().seconds(), clock_.WallNow().seconds) : 0;
  entry.shunned_for_hang = entry.shunned_for_hang && request.hung_ms() > 0;
  RestoreGrace(server, entry);
  return OkStatus();
}

void ServerRegistry::NoteSpeeds(const v1::HeartbeatRequest& request,
                                const v1::ServerRecord& record) {
  if (request.incarnation() != record.incarnation()) return;
  absl::MutexLock lock(&mu_);
  if (!CheckWelcomeLocked(ServerId(record.id()), Incarnation(request.incarnation())).ok()) return;
  slow_.NoteHeartbeat(request,
                      {ChunkserverOf(record), record.host(), record.rack(), record.disk_class()},
                      clock_.Now());
}

void ServerRegistry::NoteReadTimes(const v1::ActivityReport& report) {
  // Heartbeats wait for the lock, so the work under it is bounded.
  if (report.disks().empty() || report.disks_size() > kMostTimedDisks) return;
  absl::MutexLock lock(&mu_);
  slow_.NoteWaits(WaitTimes::Caller::kMount, report, clock_.Now());
}

void ServerRegistry::Tell(ServerId server, v1::HeartbeatResponse& response) const {
  absl::ReaderMutexLock lock(&mu_);
  for (const ServerId ailing : ailing_) response.add_ailing(ailing.value);
  slow_.Tell(server, clock_.Now(), response);
  response.set_has_room_elsewhere(room_elsewhere_.contains(server));
  response.set_frees_room(room_in_trash_.has_value() || moves_free_space_);
  const Entry* entry = Find(server);
  if (entry == nullptr || !entry->counters.has_usage) return;
  response.set_usage_pause_ms(static_cast<uint32_t>(entries_.size()) * kUsagePauseMsPerDisk);
}

std::optional<v1::SlowFinding> ServerRegistry::SlowFindingOf(ServerId server) const {
  absl::ReaderMutexLock lock(&mu_);
  return slow_.FindingOf(server, clock_.Now());
}

std::set<ServerId> ServerRegistry::Slow() const {
  absl::ReaderMutexLock lock(&mu_);
  return slow_.List();
}

void ServerRegistry::NoteLeaverAsked(ServerId server, bool has_confirmed) {
  {
    absl::MutexLock lock(&mu_);
    const BootTime now = clock_.Now();
    const auto found = entries_.find(server);
    if (found == entries_.end()) return;
    Entry& entry = found->second;
    if (has_confirmed || !slow_.FindingOf(server, now)) return entry.first_unconfirmed.reset();
    const bool goes_on = entry.first_unconfirmed && now - entry.last_unconfirmed < kLeaverPatience;
    const BootTime first = goes_on ? *entry.first_unconfirmed : now;
    entry.first_unconfirmed = first;
    entry.last_unconfirmed = now;
    if (now - first < kLeaverPatience) return;
  }
  Shun(server, "timed out confirming its removal from a placement group");
}

void ServerRegistry::Shun(ServerId server, const std::string& reason) {
  absl::MutexLock lock(&mu_);
  Entry& entry = entries_[server];
  entry.shunned_for_hang = entry.counters.hung_ms > 0;
  if (entry.shunned) return;
  entry.shunned = true;
  LOG_WARN("chunkserver fenced until its lease expires server={} reason=\"{}\"", server, reason);
}

void ServerRegistry::SkipGrace(ServerId server) {
  absl::MutexLock lock(&mu_);
  entries_[server].skips_grace = true;
}

bool ServerRegistry::SkipsGrace(ServerId server) const {
  absl::ReaderMutexLock lock(&mu_);
  const Entry* entry = Find(server);
  return entry != nullptr && entry->skips_grace;
}

bool ServerRegistry::Condemn(const v1::ServerRecord& record) {
  absl::MutexLock lock(&mu_);
  return CondemnLocked(record);
}

bool ServerRegistry::CondemnForRemoval(const v1::ServerRecord& record) {
  absl::MutexLock lock(&mu_);
  if (!CondemnLocked(record)) return false;
  entries_[ServerId(record.id())].being_removed = true;
  return true;
}

void ServerRegistry::Pardon(ServerId server) {
  absl::MutexLock lock(&mu_);
  entries_[server].being_removed = false;
}

bool ServerRegistry::CondemnLocked(const v1::ServerRecord& record) {
  if (ViewLocked(record).presence != ServerView::Presence::kGone) return false;
  Entry& entry = entries_[ServerId(record.id())];
  entry.incarnation = std::max(entry.incarnation, Incarnation(record.incarnation()));
  entry.shunned = true;
  return true;
}

bool ServerRegistry::IsShunned(ServerId server) const {
  absl::ReaderMutexLock lock(&mu_);
  const Entry* entry = Find(server);
  return entry != nullptr && entry->shunned;
}

void ServerRegistry::ReleaseShunned(ServerId server) {
  absl::MutexLock lock(&mu_);
  Entry& entry = entries_[server];
  if (!entry.being_removed) entry.shunned = false;
}

void ServerRegistry::NoteRefusal(ServerId server, Refusal refusal) {
  absl::MutexLock lock(&mu_);
  Entry& entry = entries_[server];
  const BootTime now = clock_.Now();
  const bool goes_on = entry.refusal.has_value() && entry.refusal->kind == refusal.kind &&
                       now - entry.last_refused <= kRefusalEnds;
  if (!goes_on) entry.first_refused = now;
  entry.last_refused = now;
  entry.refusal = std::move(refusal);
}

const Refusal* ServerRegistry::CurrentRefusal(const Entry* entry) const {
  if (entry == nullptr || !entry->refusal.has_value()) return nullptr;
  const Refusal::Kind kind = entry->refusal->kind;
  const bool counts = kind == Refusal::Kind::kFailed || kind == Refusal::Kind::kPaused
                          ? !entry->heard.has_value() || *entry->heard <= entry->last_refused
                          : entry->last_refused - entry->first_refused >= kRefusalSettles &&
                                clock_.Now() - entry->last_refused <= kRefusalEnds;
  return counts ? &*entry->refusal : nullptr;
}

std::optional<Refusal> ServerRegistry::RefusalOf(ServerId server) const {
  absl::ReaderMutexLock lock(&mu_);
  const Refusal* refusal = CurrentRefusal(Find(server));
  return refusal == nullptr ? std::nullopt : std::optional(*refusal);
}

Duration ServerRegistry::SilenceOf(const Entry* entry) const {
  const bool heard = entry != nullptr && entry->heard.has_value();
  const BootTime since = heard ? std::max(*entry->heard, patient_since_) : patient_since_;
  return clock_.Now() - since;
}

Duration ServerRegistry::Silence(ServerId server) const {
  absl::ReaderMutexLock lock(&mu_);
  return SilenceOf(Find(server));
}

ServerView ServerRegistry::View(const v1::ServerRecord& record) const {
  absl::ReaderMutexLock lock(&mu_);
  return ViewLocked(record);
}

ServerView ServerRegistry::ViewLocked(const v1::ServerRecord& record) const {
  using Presence = ServerView::Presence;
  const Entry* entry = Find(ServerId(record.id()));
  const Duration silence = SilenceOf(entry);
  const Duration watched = clock_.Now() - patient_since_;
  const bool patient = watched <= timing::kChunkLease + timing::kMemberRemoved;
  ServerView view{Presence::kQuiet, Incarnation(record.incarnation()), record.boot_id()};
  view.damaged_in = Incarnation(record.damage().incarnation());
  if (entry != nullptr) AddAilments(*entry, view);
  if (const auto finding = slow_.FindingOf(ServerId(record.id()), clock_.Now())) {
    view.slow = true;
    const Duration slow_for = std::chrono::milliseconds(finding->slow_ms());
    view.ailing_for = std::max(view.ailing_for, slow_for);
  }
  const Refusal* refusal = CurrentRefusal(entry);
  view.stays_away = refusal != nullptr && (refusal->kind == Refusal::Kind::kFailed ||
                                           refusal->kind == Refusal::Kind::kOlderCopy);
  if (entry != nullptr && entry->heard && clock_.Now() - *entry->heard <= kAliveWithin) {
    view.presence = Presence::kAlive;
  } else if (IsExcused(entry)) {
    if (silence <= timing::kMemberRemoved) view.presence = Presence::kAlive;
  } else if (!patient && silence > timing::kMemberRemoved) {
    view.presence = Presence::kGone;
  }
  return view;
}

ServerCounters ServerRegistry::Counters(ServerId server) const {
  absl::ReaderMutexLock lock(&mu_);
  const Entry* entry = Find(server);
  return entry == nullptr ? ServerCounters() : entry->counters;
}

void ServerRegistry::ReadCounters(ServerId server,
                                  absl::FunctionRef<void(const ServerCounters&)> read) const {
  absl::ReaderMutexLock lock(&mu_);
  if (const Entry* entry = Find(server)) return read(entry->counters);
  read(ServerCounters());
}

void ServerRegistry::Describe(const v1::ServerRecord& record, PlacementTarget& target) const {
  absl::ReaderMutexLock lock(&mu_);
  const Entry* entry = Find(ServerId(record.id()));
  target.view = ViewLocked(record);
  target.silence = SilenceOf(entry);
  if (entry == nullptr) return;
  target.skip_grace = entry->skips_grace;
  target.total_bytes = entry->counters.total_bytes;
  target.available_bytes = entry->counters.available_bytes;
  target.stored_bytes = entry->counters.stored_bytes;
}

uint64_t ServerRegistry::look_count() const {
  absl::ReaderMutexLock lock(&mu_);
  return look_count_;
}

void ServerRegistry::SetRebalance(v1::Rebalance rebalance) {
  absl::MutexLock lock(&mu_);
  rebalance_ = std::move(rebalance);
}

v1::Rebalance ServerRegistry::rebalance() const {
  absl::ReaderMutexLock lock(&mu_);
  return rebalance_;
}

void ServerRegistry::SetRoomElsewhere(std::set<ServerId> disks) {
  absl::MutexLock lock(&mu_);
  room_elsewhere_ = std::move(disks);
}

void ServerRegistry::SetRoomInTrash(std::optional<uint64_t> bytes) {
  absl::MutexLock lock(&mu_);
  room_in_trash_ = bytes;
}

uint64_t ServerRegistry::RoomInTrash() const {
  absl::ReaderMutexLock lock(&mu_);
  return room_in_trash_.value_or(0);
}

void ServerRegistry::SetTrashOfClasses(std::map<std::string, uint64_t> bytes) {
  absl::MutexLock lock(&mu_);
  trash_of_classes_ = std::move(bytes);
}

uint64_t ServerRegistry::RoomInTrashOf(const std::string& disk_class) const {
  if (disk_class.empty()) return RoomInTrash();
  absl::ReaderMutexLock lock(&mu_);
  const auto found = trash_of_classes_.find(disk_class);
  return found == trash_of_classes_.end() ? 0 : std::min(found->second, room_in_trash_.value_or(0));
}

bool ServerRegistry::HasRoomElsewhere(ServerId disk) const {
  absl::ReaderMutexLock lock(&mu_);
  return room_elsewhere_.contains(disk);
}

uint64_t ServerRegistry::FencesFinished(const v1::ServerRecord& record) const {
  absl::ReaderMutexLock lock(&mu_);
  const Entry* entry = Find(ServerId(record.id()));
  if (entry == nullptr || entry->incarnation != Incarnation(record.incarnation())) return 0;
  return entry->fences_finished;
}

}  // namespace cairn
