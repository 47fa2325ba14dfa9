// The timeline that `cairn events` shows: a row each, the oldest go.
#pragma once

#include "cairn/v1/records.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

inline constexpr uint64_t kEventsKept = 1000;

// Chooses the text of an event that is composed while a command is applied. The text is stored, so
// all releases in a group must produce the same bytes (rule M7: applying is deterministic).
inline const char* EventWording(const MetadataTransaction& txn, const char* before_version_4,
                                const char* current) {
  return txn.state().cluster_version() < 4 ? before_version_4 : current;
}

inline v1::EventRecord MakeEvent(const char* severity, const char* code, std::string subject,
                                 std::string text) {
  v1::EventRecord event;
  event.set_severity(severity);
  event.set_code(code);
  event.set_subject(std::move(subject));
  event.set_text(std::move(text));
  return event;
}

// Gives the event its sequence and `time`.
inline void AddEvent(v1::EventRecord event, const v1::Time& time, MetadataTransaction& txn) {
  const uint64_t sequence = txn.state().next_event() + 1;
  event.set_sequence(sequence);
  *event.mutable_time() = time;
  txn.Put(schema::EventKey(sequence), event);
  if (sequence > kEventsKept) txn.Erase(schema::EventKey(sequence - kEventsKept));
  txn.mutable_state().set_next_event(sequence);
}

}  // namespace cairn
