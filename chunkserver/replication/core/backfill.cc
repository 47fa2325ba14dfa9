#include "chunkserver/replication/core/backfill.h"

#include <algorithm>

#include "chunkserver/replication/core/seeded_bug.h"

namespace cairn {

Backfill::Forwarding Backfill::NoteWrite(ChunkId id) {
  if (required_) return Forwarding::kRequired;
  if (failed_) return Forwarding::kNone;
  if (!IsCompared(id)) {
    missed_.insert(id);
    return Forwarding::kNone;
  }
  ++counted_sends_;
  return Forwarding::kCounted;
}

void Backfill::SendEnded(bool ok) {
  if (counted_sends_ > 0) --counted_sends_;
  if (!ok) failed_ = true;
}

bool Backfill::MustHave(ChunkId id) {
  if (ReplicationBugIs(ReplicationBug::kRequiredMemberIgnored)) return false;
  if (!required_ && !IsCompared(id)) missed_.insert(id);
  return required_;
}

void Backfill::MarkCompared(ChunkId id) {
  compared_.insert(id);
  missed_.erase(id);
}

void Backfill::MarkOthersCompared(std::span<const ChunkId> except) {
  missed_.insert(except.begin(), except.end());
  others_compared_ = true;
}

bool Backfill::IsCompared(ChunkId id) const {
  return others_compared_ ? !missed_.contains(id) : compared_.contains(id);
}

void Backfill::CompareAgain(ChunkId id) {
  compared_.erase(id);
  missed_.insert(id);
}

Backfill::Step Backfill::Advance() {
  if (failed_) return {Stage::kFailed, {}};
  if (!missed_.empty()) return {Stage::kComparing, *missed_.begin()};
  required_ = true;
  return {Stage::kRequired, {}};
}

void Backfill::AddProgress(const BackfillProgress& more) {
  if (!progress_) progress_ = BackfillProgress{};
  progress_->total_bytes += more.total_bytes;
  progress_->done_bytes += more.done_bytes;
  progress_->copied_bytes += more.copied_bytes;
}

// Writes wait for a member at the end of its backfill, and again when it next fails. An ailing one
// may also never finish, so it gets only a short turn while a reliable one waits.
BackfillTurn ChooseBackfillTurn(const Assignment& assignment, ServerId member,
                                const std::vector<ServerId>& ailing) {
  const auto ails = [&](ServerId server) {
    return std::ranges::count(ailing, server) > 0 ||
           std::ranges::any_of(assignment.row->members, [&](const GroupMember& each) {
             return each.server == server && each.passed_by;
           });
  };
  if (!ails(member)) return BackfillTurn::kUnlimited;
  if (assignment.row->active_count() >= assignment.min_active) return BackfillTurn::kPassedBy;
  return std::ranges::all_of(assignment.row->Syncing(), ails) ? BackfillTurn::kUnlimited
                                                              : BackfillTurn::kShort;
}

}  // namespace cairn
