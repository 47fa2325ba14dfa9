// The language of the tests of locks: processes of mounts that lock bytes of files.
#pragma once

#include <string>

#include "namespace/operations/lock_ranges.h"
#include "tests/metaserver/machine/apply/namespace.h"

namespace cairn::testing {

// A process. Of the same mount if `session` is.
struct Process {
  uint64_t session = 0;
  uint64_t owner = 0;
};

class LockingTest : public NamespaceTest {
 protected:
  LockingTest() {
    fs_.MakeFile("/f");
    fs_.MakeFile("/g");
  }

  v1::Command LockOf(const Process& who, const std::string& path, v1::LockType type, uint64_t first,
                     uint64_t last, bool wait) {
    v1::Command command;
    v1::LockRequest& request = *command.mutable_lock();
    request.mutable_id()->set_session(who.session);
    request.mutable_id()->set_sequence(++sequence_);
    request.set_owner(who.owner);
    request.set_inode(fs_.Resolve(path).value);
    request.set_type(type);
    request.set_first(first);
    request.set_last(last);
    request.set_wait(wait);
    return command;
  }
  v1::Outcome Apply(const v1::Command& command) { return last_ = fs_.Apply(fs_.Complete(command)); }

  // "granted", "waits", or the name of the error. The number of the request is sequence_.
  std::string Ask(const v1::Command& command) {
    const v1::Outcome outcome = Apply(command);
    if (outcome.code() != 0) return std::string(ErrorCodeName(Namespace::CodeOf(outcome)));
    return outcome.waits() ? "waits" : "granted";
  }
  std::string Write(const Process& who, const std::string& path, uint64_t first = 0,
                    uint64_t last = kLastByte) {
    return Ask(LockOf(who, path, v1::LOCK_EXCLUSIVE, first, last, /*wait=*/true));
  }
  std::string Read(const Process& who, const std::string& path, uint64_t first = 0,
                   uint64_t last = kLastByte) {
    return Ask(LockOf(who, path, v1::LOCK_SHARED, first, last, /*wait=*/true));
  }
  // Whose waiting requests are granted by it, as their numbers: "3 5".
  std::string Unlock(const Process& who, const std::string& path, uint64_t first = 0,
                     uint64_t last = kLastByte) {
    EXPECT_EQ(Ask(LockOf(who, path, v1::LOCK_NONE, first, last, /*wait=*/false)), "granted");
    return Woken();
  }
  std::string Woken() const {
    std::string numbers;
    for (int i = 1; i < last_.woken_size(); i += 2) {
      numbers += (numbers.empty() ? "" : " ") + std::to_string(last_.woken(i));
    }
    return numbers;
  }
  std::string Flock(const Process& who, v1::LockType type, bool wait = false) {
    v1::Command command = LockOf(who, "/f", type, 0, 0, wait);
    command.mutable_lock()->set_flock(true);
    return Ask(command);
  }

  v1::LockRecord Locks(const std::string& path) {
    return fs_.Find<v1::LockRecord>(schema::LockKey(fs_.Resolve(path))).value_or(v1::LockRecord());
  }
  // Rows about locks, of whatever kind.
  size_t LockRows() {
    size_t rows = 0;
    for (const auto& [key, row] : RowsOf(fs_.store())) rows += key[0] == 'l' || key[0] == 'L';
    return rows;
  }

  const uint64_t mount_ = fs_.OpenSession("mount");
  const uint64_t other_mount_ = fs_.OpenSession("other");
  const Process a_{mount_, 10}, b_{mount_, 11}, c_{other_mount_, 10}, d_{other_mount_, 12};
  uint64_t sequence_ = 0;
  v1::Outcome last_;
};

}  // namespace cairn::testing
