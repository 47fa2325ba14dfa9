// What keeps one file alive on this mount: its open handles and its name.
#pragma once

#include <cstdint>
#include <utility>

namespace cairn::client {

// The change feed must report a file as written only after its last writable handle is gone. If the
// write intent ends earlier, that event is owed, and that handle takes it over. Thread-compatible.
class FileReferences {
 public:
  void AddHandle() {
    ++handles_;
    is_moving_ = false;
  }
  void RemoveHandle() { --handles_; }
  void AddReader() { ++readers_; }
  void RemoveReader() { --readers_; }
  bool has_handles() const { return handles_ + readers_ > 0; }
  bool has_writers() const { return handles_ > 0; }
  void OnUnlinked() { unlinked_ = true; }
  bool unlinked() const { return unlinked_; }
  // Returns whether nobody can read the file's writes any more.
  bool IsAbandoned() const { return unlinked_ && !has_handles(); }

  // After a descriptor of the only handle is closed, no write is expected until one arrives. A
  // handle that has outlived its intent is a shell's log, and the leader must know that it writes.
  void OnClose(bool may_end_intent) {
    closing_ = may_end_intent && !owes_event_ && handles_ + readers_ == 1;
  }
  void OnWrite() { closing_ = false; }
  bool closing() const { return closing_; }

  // The mount has opened the file only to move its inline data into a chunk. Unless a program
  // writes too, that causes no event.
  void OnMoveBegun() { is_moving_ = handles_ == 1 && !owes_event_; }
  bool is_moving() const { return is_moving_; }

  // Returns whether the intent must end without the event, which may be owed from now on.
  bool OnIntentEnding(bool has_feed) {
    owes_event_ = has_feed && has_writers();
    return std::exchange(is_moving_, false) || owes_event_;
  }
  void InheritOwedEvent() { owes_event_ = true; }
  bool owes_event() const { return owes_event_ && has_writers(); }
  // Returns true once, if the handle that is about to be removed must cause the event.
  bool TakeOwedEvent() { return handles_ == 1 && std::exchange(owes_event_, false) && !unlinked_; }

 private:
  uint64_t handles_ = 0;  // Those that may write.
  uint64_t readers_ = 0;
  bool unlinked_ = false;
  bool closing_ = false;
  bool owes_event_ = false;
  bool is_moving_ = false;
};

}  // namespace cairn::client
