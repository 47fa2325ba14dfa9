// Numbers the requests and tracks which are unanswered, so that a change runs once however often it
// is sent (rule M3).
#pragma once

#include <cstdint>
#include <set>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "common/clock.h"

namespace cairn::client {

// Thread-safe.
class RequestNumbers {
 public:
  // Numbers start at the wall clock's nanoseconds, because a mount that restarts with its old
  // client id gets its old session, in which all earlier numbers are used up.
  RequestNumbers();

  struct Number {
    uint64_t sequence;
    uint64_t lowest_unanswered;
  };
  Number Begin();
  void End(uint64_t sequence);
  // Waits while a much older request is unanswered, because metaservers remember a limited number
  // of replies. Returns false on timeout. Only requests that an application waits for call it; the
  // others are few and must make progress.
  bool AwaitRoom(const Deadline& deadline);
  // Skips all numbers below `least`, and returns the next one.
  uint64_t SkipTo(uint64_t least);

 private:
  absl::Mutex mu_;
  uint64_t next_ ABSL_GUARDED_BY(mu_);
  std::set<uint64_t> unanswered_ ABSL_GUARDED_BY(mu_);
};

// Writes a new number into `id` and keeps it unanswered for the lifetime of this object.
class HeldNumber {
 public:
  HeldNumber(RequestNumbers& numbers, v1::RequestId& id) : numbers_(numbers), id_(id) { Begin(); }
  // Releases the number even without a reply: a request below the lowest unanswered number can no
  // longer run.
  ~HeldNumber() { numbers_.End(id_.sequence()); }
  HeldNumber(const HeldNumber&) = delete;
  HeldNumber& operator=(const HeldNumber&) = delete;

  // Takes a new number, so that the metaserver treats the request as a new one.
  void Renew();

 private:
  void Begin();

  RequestNumbers& numbers_;
  v1::RequestId& id_;
};

}  // namespace cairn::client
