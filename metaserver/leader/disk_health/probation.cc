#include "metaserver/leader/disk_health/probation.h"

#include <algorithm>

namespace cairn {
namespace {

Duration ProbationAfter(int strikes) {
  if (strikes < Probation::kStrikes) return Duration::zero();
  Duration length = Probation::kShortest;
  for (int i = Probation::kStrikes; i < strikes && length < Probation::kLongest; ++i) length *= 2;
  return std::min(length, Probation::kLongest);
}

}  // namespace

void Probation::NoteHeard(BootTime now) {
  if (present_) return;
  if (now - changed_ > kMemory) Pardon();
  present_ = true;
  changed_ = now;
}

void Probation::NoteLeft(BootTime last_heard, bool own_fault) {
  const Duration trusted_for = last_heard - changed_ - length_;
  present_ = false;
  changed_ = last_heard;
  if (trusted_for < Duration::zero()) return;  // The same probation begins again.
  if (trusted_for > kMemory) Pardon();
  length_ = Duration::zero();
  if (!own_fault) return;
  if (strikes_ == 0) first_left_ = last_heard;
  length_ = ProbationAfter(++strikes_);
}

void Probation::Pardon() {
  strikes_ = 0;
  length_ = Duration::zero();
}

Duration Probation::Remaining(BootTime now) const {
  if (present_) return std::max(Duration::zero(), length_ - (now - changed_));
  return now - changed_ > kMemory ? Duration::zero() : length_;
}

}  // namespace cairn
