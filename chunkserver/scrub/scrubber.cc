#include "chunkserver/scrub/scrubber.h"

#include <algorithm>

#include "chunkserver/replication/integrity/divergence_path.h"
#include "common/logging.h"

namespace cairn {
namespace {

constexpr Duration kLook = std::chrono::milliseconds(500);  // for orders and for what is due
constexpr Duration kAgain = std::chrono::seconds(5);
constexpr Duration kKeepMark = std::chrono::seconds(10);
constexpr int kCompareAttempts = 10;

}  // namespace

Scrubber::Scrubber(const ReplicationParts& parts, BlockRepair& repair)
    : parts_(parts), repair_(repair), walk_(parts.disk.store(), parts.table) {
  progress_.set_uncompared_groups(0);
}

Scrubber::~Scrubber() {
  Stop();
}

void Scrubber::Start() {
  worker_.Submit([this] { Run(); });
}

void Scrubber::Stop() {
  worker_.Stop();
}

v1::ScrubProgress Scrubber::Progress() const {
  absl::MutexLock lock(&mu_);
  return progress_;
}

// What would be too dear at every step.
void Scrubber::Look() {
  looked_at_ = clock_.Now();
  walk_.Refresh();
  if (std::vector<PgId> led = parts_.table.Led(); !TakeOrder()) led_before_order_ = std::move(led);
  const int64_t now = clock_.WallNow().seconds;
  const uint64_t total = walk_.total_bytes();
  const uint64_t done = walk_.done_bytes();
  absl::MutexLock lock(&mu_);
  progress_.set_order(mark_.order);
  progress_.set_running(mark_.ordered);
  progress_.set_total_bytes(total);
  progress_.set_done_bytes(mark_.under_way ? done : total);
  const int64_t age = mark_.whole_s == 0 ? 0 : std::max<int64_t>(now - mark_.whole_s, 1);
  progress_.set_seconds_since_whole(static_cast<uint64_t>(age));
}

void Scrubber::Run() {
  if (clock_.Now() - looked_at_ > kLook / 2) Look();
  ArchiveRemoved();
  const Duration rest = Step();
  worker_.RunAfter(rest, [this] { Run(); });
}

std::chrono::seconds Scrubber::Period() const {
  const uint64_t set = parts_.table.settings().scrub_seconds();
  return set == 0 ? kDefaultPeriod : std::chrono::seconds(set);
}

// A pass is spread over the period: a chunk is due at the end of its share of the time. One that is
// late goes as fast as the throttle allows. There is no rest inside a chunk, for each costs a seek.
Duration Scrubber::UntilDue() const {
  if (walk_.is_inside_chunk()) return Duration::zero();
  const Duration rest = rest_until_ - clock_.Now();
  if (mark_.ordered) return rest;
  const double share = walk_.ShareAfterNextStep();
  const double due = static_cast<double>(mark_.started_s) +
                     share * static_cast<double>(Period().count());
  const double left = due - static_cast<double>(clock_.WallNow().seconds);
  const std::chrono::duration<double> most = Period();  // a clock that was set back
  const auto wait = std::min(std::chrono::duration<double>(left), most);
  return std::max(rest, std::chrono::duration_cast<Duration>(wait));
}

Status Scrubber::LoadMark() {
  if (loaded_) return OkStatus();
  ASSIGN_OR_RETURN(mark_, parts_.disk.store().LoadScrubMark());
  walk_.Begin(mark_.group, mark_.after);
  // Other members have led while this disk was down, and may have been past its groups.
  if (mark_.under_way && mark_.ordered) incomplete_.insert(mark_.group);
  loaded_ = true;
  return OkStatus();
}

Status Scrubber::KeepMark() {
  kept_at_ = clock_.Now();
  mark_.group = walk_.group();
  mark_.after = walk_.after();
  return parts_.disk.store().StoreScrubMark(mark_);
}

Status Scrubber::BeginPass(uint64_t order, bool ordered) {
  walk_.Refresh();
  walk_.Begin(PgId(), ChunkId());
  const std::vector<PgId> led = parts_.table.Led();
  to_compare_ = {led.begin(), led.end()};
  // A successor may have heard of the order earlier, and be past these groups.
  to_compare_.insert(led_before_order_.begin(), led_before_order_.end());
  uncompared_.clear();
  incomplete_.clear();
  mark_.order = order;
  mark_.ordered = ordered;
  mark_.under_way = true;
  mark_.started_s = clock_.WallNow().seconds;
  if (ordered) LOG_INFO("scrub started order={} bytes={}", order, walk_.total_bytes());
  return KeepMark();
}

Status Scrubber::EndPass() {
  if (mark_.ordered) {
    for (const PgId skipped : to_compare_) {
      if (parts_.disk.store().Usage(skipped).chunks > 0) incomplete_.insert(skipped);
    }
    LOG_INFO("scrub finished order={} uncompared_groups={}", mark_.order, incomplete_.size());
    absl::MutexLock lock(&mu_);
    progress_.set_uncompared_groups(static_cast<uint32_t>(incomplete_.size()));
  }
  mark_.under_way = false;
  mark_.ordered = false;
  mark_.whole_s = mark_.started_s;
  return KeepMark();
}

// An order that comes while one is under way begins anew: what was written meanwhile counts too.
bool Scrubber::TakeOrder() {
  const std::optional<ServerLocation> self = parts_.table.Locate(parts_.table.self());
  return self.has_value() && self->scrub_order > mark_.order;
}

Duration Scrubber::Step() {
  if (const Status lease = parts_.table.CheckLease(); !lease.ok()) return kLook;
  Status status = LoadMark();
  if (status.ok() && TakeOrder()) {
    status = BeginPass(parts_.table.Locate(parts_.table.self())->scrub_order, true);
  }
  if (status.ok() && !mark_.under_way) {
    if (walk_.total_bytes() == 0) return kLook;
    status = BeginPass(mark_.order, false);
  }
  MendAgain();
  const Duration wait = UntilDue();
  if (status.ok() && wait > Duration::zero()) return std::min(wait, kLook);
  if (status.ok()) {
    const Result<ScrubStep> step = walk_.Next();
    status = step.has_value() ? Take(*step) : step.error();
  }
  parts_.disk.StopIfFailed(status);
  if (!status.ok() && last_.ok()) LOG_WARN("scrub stalled reason={}", status);
  last_ = status;
  return status.ok() ? Duration::zero() : kLook;
}

Status Scrubber::Take(const ScrubStep& step) {
  switch (step.kind) {
    case ScrubStep::Kind::kBlocks:
      RETURN_IF_ERROR(CheckPiece(step));
      break;
    case ScrubStep::Kind::kGroupDone:
      CompareMembers(step.group, [](ReplicaComparer& group) { return group.CompareDigests(); });
      RestoreMissingParts(step.group);
      to_compare_.erase(step.group);
      break;
    case ScrubStep::Kind::kEnd:
      // What waits to be mended belongs to the pass.
      if (again_.empty()) return EndPass();
      rest_until_ = clock_.Now() + kLook;
      return OkStatus();
  }
  return clock_.Now() - kept_at_ < kKeepMark ? OkStatus() : KeepMark();
}

Status Scrubber::CheckPiece(const ScrubStep& step) {
  parts_.disk.queue().YieldToClients();
  const BootTime began = clock_.Now();
  ASSIGN_OR_RETURN(const BlockCheck check,
                   parts_.disk.store().Check(step.chunk, step.first_block, step.count));
  const uint64_t bytes = uint64_t{check.present_blocks} * kBlockSize;
  const uint64_t throttle = parts_.table.settings().copy_bytes_per_second();
  const BootTime now = clock_.Now();
  rest_until_ = now + parts_.disk.throttle().Take(bytes, throttle, now - began);
  {
    absl::MutexLock lock(&mu_);
    progress_.set_found_blocks(progress_.found_blocks() + check.bad_blocks.size());
  }
  const GroupRowPtr row = parts_.table.Current(step.group).row;
  row != nullptr && row->holds_parts ? RepairPart(step, check) : RepairReplica(step, check);
  CompareMembers(step.group, [&](ReplicaComparer& group) {
    return group.ComparePiece(step.chunk, {step.first_block, step.first_block + step.count}, check);
  });
  return OkStatus();
}

void Scrubber::RepairReplica(const ScrubStep& step, const BlockCheck& check) {
  uint32_t good = step.first_block;
  for (const uint32_t block : check.bad_blocks) {
    NoteGood(step.chunk, good, block);
    Mend({step.group, step.chunk, block});
    good = block + 1;
  }
  NoteGood(step.chunk, good, step.first_block + step.count);
}

// A part is repaired or lost as a whole, so its good blocks prove nothing until all have been read.
void Scrubber::RepairPart(const ScrubStep& step, const BlockCheck& check) {
  if (step.first_block == 0) is_part_bad_ = false;
  for (auto block = check.bad_blocks.begin(); block != check.bad_blocks.end() && !is_part_bad_;
       ++block) {
    is_part_bad_ = !Mend({step.group, step.chunk, *block});
  }
  if (!is_part_bad_ && !walk_.is_inside_chunk()) parts_.disk.damage().Remove(step.chunk);
}

// Somebody may have written over what was lost.
void Scrubber::NoteGood(ChunkId chunk, uint32_t first, uint32_t end) {
  if (first < end) parts_.disk.damage().RemoveBlocks(chunk, first, end);
}

bool Scrubber::Mend(const BadBlock& bad) {
  const Assignment assignment = parts_.table.Current(bad.group);
  if (assignment.role != OwnRole::kPrimary && assignment.role != OwnRole::kReplica) return false;
  const Status mended = repair_.RepairRange(bad.group, assignment.row->epoch, bad.chunk,
                                            {bad.block, bad.block + 1});
  if (mended.ok()) {
    absl::MutexLock lock(&mu_);
    progress_.set_mended_blocks(progress_.mended_blocks() + 1);
  } else if (mended.code() != ErrorCode::kIoError) {
    if (again_.empty()) mend_again_at_ = clock_.Now() + kAgain;
    again_.push_back(bad);
  }
  return mended.ok();
}

void Scrubber::MendAgain() {
  if (again_.empty() || clock_.Now() < mend_again_at_) return;
  std::deque<BadBlock> waiting;
  waiting.swap(again_);
  for (const BadBlock& bad : waiting) Mend(bad);
}

// An election or a busy chunk is waited for. After that the rest of the group is left to the next
// pass, so that one unreachable member does not stop the search for damage.
void Scrubber::CompareMembers(PgId id,
                              absl::FunctionRef<Result<uint64_t>(ReplicaComparer&)> compare) {
  if (uncompared_.contains(id) || parts_.disk.store().Usage(id).chunks == 0) return;
  Result<uint64_t> repaired =
      Fail(ErrorCode::kBusy, "the membership of the placement group is changing");
  for (int attempt = 0; attempt < kCompareAttempts && !repaired; ++attempt) {
    if (attempt > 0 && !worker_.Pause(kLook)) break;
    const Assignment assignment = parts_.table.Current(id);
    const bool is_primary = assignment.role == OwnRole::kPrimary;
    if (!is_primary && !to_compare_.contains(id)) return;
    if (!is_primary && assignment.role != OwnRole::kReplica) break;
    if (is_primary && !parts_.groups.Of(*assignment.row).IsServing()) continue;
    if (!assignment.row->Syncing().empty()) incomplete_.insert(id);
    ReplicaComparer comparer(parts_, repair_, assignment.row);
    repaired = compare(comparer);
    if (comparer.has_unsaved()) incomplete_.insert(id);
  }
  if (!repaired) {
    LOG_WARN("cannot compare replicas pg={} reason={}", id, repaired.error());
    uncompared_.insert(id);
    incomplete_.insert(id);
    return;
  }
  absl::MutexLock lock(&mu_);
  progress_.set_differing_chunks(progress_.differing_chunks() + *repaired);
}

// A part that is gone without a trace shows only in the other groups of its set.
void Scrubber::RestoreMissingParts(PgId id) {
  const Assignment assignment = parts_.table.Current(id);
  if (assignment.role != OwnRole::kPrimary || !assignment.row->holds_parts) return;
  if (!assignment.row->activated) return;
  const Result<uint64_t> restored = repair_.part_repair().RestoreMissing(*assignment.row);
  if (!restored) {
    LOG_WARN("cannot compare parts pg={} reason={}", id, restored.error());
    incomplete_.insert(id);
    return;
  }
  absl::MutexLock lock(&mu_);
  progress_.set_differing_chunks(progress_.differing_chunks() + *restored);
}

void Scrubber::ArchiveRemoved() {
  if (clock_.Now() - archived_at_ < kAgain) return;
  archived_at_ = clock_.Now();
  const Status archived = DivergencePath(parts_).ArchiveRemoved();
  if (!archived.ok()) LOG_DEBUG("cannot look up diverged chunks reason={}", archived);
}

}  // namespace cairn
