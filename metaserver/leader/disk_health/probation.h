// Remembers how often one disk has left lately, and says whether it is trusted (decision 0032).
#pragma once

#include "common/clock.h"

namespace cairn {

// A disk gets a strike when it leaves by its own fault while it is trusted. From the third strike
// on, each one begins a probation that is twice as long as the last. The disk must stay for that
// long without a break. Thread-compatible.
class Probation {
 public:
  static constexpr int kStrikes = 3;
  static constexpr Duration kShortest = std::chrono::seconds(15);
  static constexpr Duration kLongest = std::chrono::seconds(60);
  // Strikes are forgotten when the disk has been trusted, or away, for this long.
  static constexpr Duration kMemory = std::chrono::seconds(60);

  void NoteHeard(BootTime now);
  // REQUIRES: present().
  void NoteLeft(BootTime last_heard, bool own_fault);
  // Forgets the strikes.
  void Pardon();

  bool present() const { return present_; }
  bool HasStayedSince(BootTime time) const { return present_ && changed_ <= time; }
  // Returns how long the disk still has to stay; zero if it is trusted.
  Duration Remaining(BootTime now) const;
  // When it left for its first strike.
  BootTime first_left() const { return first_left_; }

 private:
  bool present_ = false;
  BootTime changed_;  // when it came or left
  int strikes_ = 0;
  BootTime first_left_;
  Duration length_{0};  // of the probation that its last leaving began or prolonged
};

}  // namespace cairn
